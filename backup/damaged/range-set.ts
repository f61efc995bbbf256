/** A union of key ranges that grows one range at a time. */
import { countBelow, isEmptyRange, overlapping } from '../../store/key-range';
import type { KeyRange } from '../../store/kv';
import { joinRanges } from '../../store/mvcc';

/** A set of keys. */
export class RangeSet {
  /** Disjoint, and in key order. */
  readonly ranges: KeyRange[];

  constructor(ranges: readonly KeyRange[] = []) {
    this.ranges = [...joinRanges(ranges)];
  }

  get isEmpty(): boolean {
    return this.ranges.length === 0;
  }

  add(range: KeyRange): void {
    if (isEmptyRange(range)) return;
    const { ranges } = this;
    const below = (key: Uint8Array): number => countBelow(ranges, key, ({ start }) => start);
    const from = Math.max(0, below(range.start) - 1);
    const to = range.end === undefined ? ranges.length : below(range.end) + 1;
    ranges.splice(from, to - from, ...joinRanges([range, ...ranges.slice(from, to)]));
  }

  overlaps(range: KeyRange): boolean {
    return overlapping(this.ranges, range).length > 0;
  }
}
