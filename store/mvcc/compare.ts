/** The comparisons of a transaction (S24). */
import { NO_ID } from '../../base/encoding/hex-id';
import type { Compare, KeyValue } from '../kv';

/** Whether one pair, or a missing key, satisfies a compare. */
export function holdsFor(compare: Compare, keyValue: KeyValue | undefined): boolean {
  switch (compare.target) {
    case 'value':
      if (keyValue === undefined) return false;
      return matches(compare.operator, Buffer.compare(keyValue.value, compare.value));
    case 'leaseId': {
      const leaseId = keyValue?.leaseId ?? NO_ID;
      const order = leaseId === compare.leaseId ? 0 : leaseId < compare.leaseId ? -1 : 1;
      return matches(compare.operator, order);
    }
    case 'version':
    case 'createRevision':
    case 'modRevision':
      return matches(compare.operator, (keyValue?.[compare.target] ?? 0) - compare.number);
  }
}

function matches(operator: Compare['operator'], order: number): boolean {
  switch (operator) {
    case 'equal':
      return order === 0;
    case 'notEqual':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
  }
}
