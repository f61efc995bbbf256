/**
 * Converts the API server's compare-and-set operations to transactions, and their results back. A
 * failed comparison is not an error: the result carries the key's actual state.
 */
import { NO_ID } from '../../base/encoding/hex-id';
import type { Compare, OptimisticResult, Revision, Txn, TxnResult } from '../kv';

/** Puts if the key's modRevision is `expectedModRevision` (0: if the key does not exist). */
export function optimisticPutTxn(
  key: Uint8Array,
  value: Uint8Array,
  expectedModRevision: Revision,
  leaseId = NO_ID,
): Txn {
  return {
    compare: [modRevisionIs(key, expectedModRevision)],
    success: [{ kind: 'put', key, value, leaseId, withPrevious: true }],
    failure: [readOf(key)],
  };
}

/** Deletes if the key's modRevision is `expectedModRevision`. */
export function optimisticDeleteTxn(key: Uint8Array, expectedModRevision: Revision): Txn {
  return {
    compare: [modRevisionIs(key, expectedModRevision)],
    success: [{ kind: 'deleteRange', range: { key }, withPrevious: true }],
    failure: [readOf(key)],
  };
}

/** Converts the result of an optimistic put or delete transaction. */
export function optimisticResult(result: TxnResult): OptimisticResult {
  const { revision, succeeded } = result;
  const answer = result.results[0];
  if (succeeded) {
    const previous = answer?.kind === 'deleteRange' ? answer.previous[0] : undefined;
    return {
      succeeded,
      revision,
      previous: answer?.kind === 'put' ? answer.previous : previous,
    };
  }
  return {
    succeeded,
    revision,
    keyValue: answer?.kind === 'range' ? answer.keyValues[0] : undefined,
  };
}

function modRevisionIs(key: Uint8Array, number: Revision): Compare {
  return { range: { key }, operator: 'equal', target: 'modRevision', number };
}

function readOf(key: Uint8Array): Txn['failure'][number] {
  return {
    kind: 'range',
    range: { key },
    revision: 0 as Revision,
    limit: 1,
    keysOnly: false,
    countOnly: false,
  };
}
