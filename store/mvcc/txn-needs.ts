/** What a transaction may read and write, whichever path it takes. */
import { asRange, isEmptyRange } from '../key-range';
import type { KeyRange, Operation, Revision, Txn } from '../kv';

/** A range that may be read. */
interface RangeNeed {
  readonly range: KeyRange;
  /** The revision to read at; 0 for the current column. */
  readonly revision: Revision;
}

/** Merges ranges into disjoint ones in key order. */
export function joinRanges(ranges: readonly KeyRange[]): readonly KeyRange[] {
  const joined: KeyRange[] = [];
  const sorted = ranges.filter((range) => !isEmptyRange(range));
  sorted.sort((a, b) => Buffer.compare(a.start, b.start));
  for (const range of sorted) {
    const last = joined.at(-1);
    const isApart = last?.end !== undefined && Buffer.compare(last.end, range.start) < 0;
    if (last === undefined || isApart) joined.push(range);
    else if (!reaches(last, range.end)) joined.splice(-1, 1, { start: last.start, end: range.end });
  }
  return joined;
}

/** Whether a range extends at least to `end`. */
function reaches(range: KeyRange, end: Uint8Array | undefined): boolean {
  return range.end === undefined || (end !== undefined && Buffer.compare(end, range.end) <= 0);
}

/** Whether a transaction changes nothing, whichever path it takes. */
export function isReadOnly({ success, failure }: Txn): boolean {
  return success.every(isRead) && failure.every(isRead);
}

function isRead(operation: Operation): boolean {
  return operation.kind === 'txn' ? isReadOnly(operation.txn) : operation.kind === 'range';
}

/** Reports the ranges of both branches, without single keys at the latest revision. */
export function needsOfTxn(txn: Txn, add: (need: RangeNeed) => void): void {
  for (const { range } of txn.compare) {
    if (!('key' in range)) add({ range, revision: 0 as Revision });
  }
  for (const operation of txn.success) needsOfOperation(operation, add);
  for (const operation of txn.failure) needsOfOperation(operation, add);
}

function needsOfOperation(operation: Operation, add: (need: RangeNeed) => void): void {
  if (operation.kind === 'txn') needsOfTxn(operation.txn, add);
  else if (operation.kind === 'range') {
    const { range, revision } = operation;
    if (revision !== 0) add({ range: asRange(range), revision });
    else if (!('key' in range)) add({ range, revision });
  } else if (operation.kind === 'deleteRange' && !('key' in operation.range)) {
    add({ range: operation.range, revision: 0 as Revision });
  }
}
