/** Sets of completion indexes, written as ascending intervals: `1,3-5,7`. */
import { text, type Check } from '../../validation/check';

interface Interval {
  readonly first: number;
  readonly last: number;
}

const outOfOrder = (previous: number, current: number): string =>
  `non-increasing order, previous: ${previous}, current: ${current}`;

/** Returns the interval, or an error message. */
function parseInterval(fragment: string, completions: number): Interval | string {
  const bounds = fragment.split('-');
  if (bounds.length > 2) {
    const rule = "an index interval can have at most two parts separated by '-'";
    return `the fragment ${JSON.stringify(fragment)} violates the requirement that ${rule}`;
  }
  for (const bound of bounds) {
    const shown = JSON.stringify(bound);
    if (!/^\+?\d+$/.test(bound)) return `cannot convert string to integer for index: ${shown}`;
    if (Number(bound) >= completions) return `too large index: ${shown}`;
  }
  const [first = 0, last = first] = bounds.map(Number);
  return bounds.length === 2 && first >= last ? outOfOrder(first, last) : { first, last };
}

function parseIntervals(indexes: string, completions: number): readonly (Interval | string)[] {
  return indexes === '' ? [] : indexes.split(',').map((part) => parseInterval(part, completions));
}

/** Returns the number of indexes in a set, or an error message. */
export function countIndexes(indexes: string, completions: number): number | string {
  let count = 0;
  let previous = -1;
  for (const interval of parseIntervals(indexes, completions)) {
    if (typeof interval === 'string') return interval;
    if (interval.first <= previous) return outOfOrder(previous, interval.first);
    count += interval.last - interval.first + 1;
    previous = interval.last;
  }
  return count;
}

/** Checks the set in the field `name`. */
export function indexSet(name: string, completions: number): Check {
  return text((indexes) => {
    const count = countIndexes(indexes, completions);
    return typeof count === 'string' ? [`error parsing ${name}: ${count}`] : [];
  });
}

/** The first index that is in both sets; malformed intervals are skipped. */
export function firstCommonIndex(
  sets: readonly [string, string],
  completions: number,
): number | undefined {
  const [left = [], right = []] = sets.map((indexes) =>
    parseIntervals(indexes, completions)
      .filter((interval) => typeof interval !== 'string')
      .reverse(),
  );
  for (;;) {
    const a = left.at(-1);
    const b = right.at(-1);
    if (a === undefined || b === undefined) return undefined;
    if (a.first <= b.last && b.first <= a.last) return Math.max(a.first, b.first);
    (a.first <= b.first ? left : right).pop();
  }
}
