/** A union of key ranges, for checking that permissions cover a requested range. */
import { compareBytes } from '../../base/encoding/bytes';
import { isInRange } from '../key-range';
import type { KeyRange } from '../kv';

/** A set of keys. Overlapping and adjacent ranges are merged. */
export class KeySet {
  /** Sorted, with a gap between any two. */
  readonly ranges: readonly KeyRange[];

  constructor(ranges: readonly KeyRange[]) {
    const joined: KeyRange[] = [];
    for (const range of [...ranges].sort((a, b) => compareBytes(a.start, b.start))) {
      const last = joined.at(-1);
      if (last === undefined || endsBefore(last.end, range.start)) joined.push(range);
      else joined.splice(-1, 1, { start: last.start, end: laterEnd(last.end, range.end) });
    }
    this.ranges = joined;
  }

  /** The widest range of the set that contains `key`, if there is one. */
  rangeOf(key: Uint8Array): KeyRange | undefined {
    return this.ranges.find((range) => isInRange(key, range));
  }

  /** Whether every key of `range` is in the set. An empty range has to lie within it too. */
  covers({ start, end }: KeyRange): boolean {
    return this.ranges.some(
      (each) =>
        compareBytes(each.start, start) <= 0 &&
        !endsBefore(each.end, start) &&
        laterEnd(each.end, end) === each.end,
    );
  }
}

/** Whether a range with this end leaves a gap before `start`. */
function endsBefore(end: Uint8Array | undefined, start: Uint8Array): boolean {
  return end !== undefined && compareBytes(end, start) < 0;
}

/** The later of two ends; the first if they are equal. */
function laterEnd(
  first: Uint8Array | undefined,
  second: Uint8Array | undefined,
): Uint8Array | undefined {
  if (first === undefined || second === undefined) return undefined;
  return compareBytes(first, second) >= 0 ? first : second;
}
