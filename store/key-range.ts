/** The keys that an operation addresses. */
import { EMPTY_BYTES, keyAfter } from '../base/encoding/bytes';
import type { KeyRange } from './kv';

/** One key or a range, as transactions name them. */
export type RangeOrKey = KeyRange | { readonly key: Uint8Array };

/** The range that has every key. */
export const ALL_KEYS: KeyRange = { start: EMPTY_BYTES, end: undefined };

/** Converts a single key to the range that contains only it. A range is returned unchanged. */
export function asRange(range: RangeOrKey): KeyRange {
  return 'key' in range ? { start: range.key, end: keyAfter(range.key) } : range;
}

/** Whether a key is in a range. */
export function isInRange(key: Uint8Array, range: KeyRange): boolean {
  return Buffer.compare(key, range.start) >= 0 && isBelow(key, range.end);
}

/** Whether a range can hold no key. */
export function isEmptyRange({ start, end }: KeyRange): boolean {
  return !isBelow(start, end);
}

/** The parts of `ranges`, which are disjoint and in key order, that lie inside `within`. */
export function overlapping(ranges: readonly KeyRange[], within: KeyRange): KeyRange[] {
  const parts: KeyRange[] = [];
  const first = Math.max(0, countBelow(ranges, within.start, ({ start }) => start) - 1);
  for (let at = first; at < ranges.length; at++) {
    const { start, end } = ranges[at] as KeyRange;
    if (!isBelow(start, within.end)) break;
    const part = {
      start: isBelow(start, within.start) ? within.start : start,
      end: end !== undefined && isBelow(end, within.end) ? end : within.end,
    };
    if (!isEmptyRange(part)) parts.push(part);
  }
  return parts;
}

/** What remains of a range without `holes`, which are disjoint and in key order. */
export function subtractRanges(range: KeyRange, holes: readonly KeyRange[]): KeyRange[] {
  const parts: KeyRange[] = [];
  let start: Uint8Array | undefined = range.start;
  for (const hole of overlapping(holes, range)) {
    if (start !== undefined) parts.push({ start, end: hole.start });
    start = hole.end;
  }
  if (start !== undefined) parts.push({ start, end: range.end });
  return parts.filter((part) => !isEmptyRange(part));
}

/** How many of `items`, which are in key order, lie below `key`. */
export function countBelow<Item>(
  items: readonly Item[],
  key: Uint8Array,
  keyOf: (item: Item) => Uint8Array,
): number {
  // Not `firstWhere`, whose callback would add a tenth to a search that every transaction makes.
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (Buffer.compare(keyOf(items[middle] as Item), key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** An undefined `end` is above all keys. */
function isBelow(key: Uint8Array, end: Uint8Array | undefined): boolean {
  return end === undefined || Buffer.compare(key, end) < 0;
}
