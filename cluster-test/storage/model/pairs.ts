/** What a read makes of the keys at one revision. */
import type { Pair, RangeOrKey, Selection } from './plain';

/** The keys at one revision. */
export type Keys = ReadonlyMap<string, Pair>;

/** The options of a list. A selection always has an order. */
export interface Wanted {
  readonly limit: number;
  readonly keysOnly: boolean;
  readonly selection?: Selection;
}

export function contains(range: RangeOrKey, key: string): boolean {
  if ('key' in range) return key === range.key;
  return key >= range.start && (range.end === undefined || key < range.end);
}

export function order(a: string | number, b: string | number): number {
  return Number(a > b) - Number(a < b);
}

/** The pairs of a range, in key order. */
export function pairsIn(keys: Keys, range: RangeOrKey): Pair[] {
  const pairs = [...keys.values()].filter(({ key }) => contains(range, key));
  return pairs.sort((a, b) => order(a.key, b.key));
}

export function select(
  pairs: readonly Pair[],
  { limit, keysOnly, selection = {} }: Wanted,
): { readonly keyValues: Pair[]; readonly more: boolean } {
  const { sortBy = 'key', minModRevision = 0 } = selection;
  const sign = selection.order === 'descending' ? -1 : 1;
  const sorted = pairs
    .filter(({ modRevision }) => modRevision >= minModRevision)
    .sort((a, b) => sign * order(a[sortBy], b[sortBy]));
  const page = limit === 0 ? sorted : sorted.slice(0, limit);
  return {
    keyValues: page.map((pair) => (keysOnly ? { ...pair, value: '' } : pair)),
    more: page.length < sorted.length,
  };
}
