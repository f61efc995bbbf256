/** The key fields of an item in a list of type map. A schema can name thousands. */
import type { JsonObject } from './object';

/** Up to this many keys are looked up in the item, which is the fastest for the usual few. */
const FEW_KEYS_MAX = 8;

const positions = new WeakMap<readonly string[], ReadonlyMap<string, number>>();

/** The keys that an item has, in the schema's order. It costs no more than the item's size. */
export function keysIn(item: JsonObject, keys: readonly string[]): readonly string[] {
  const isSet = (key: string): boolean => item[key] !== undefined;
  if (keys.length <= FEW_KEYS_MAX) return keys.filter(isSet);
  const known = positions.getOrInsertComputed(keys, () => new Map(keys.map((key, i) => [key, i])));
  return Object.keys(item)
    .filter((name) => known.has(name) && isSet(name))
    .sort((a, b) => (known.get(a) ?? 0) - (known.get(b) ?? 0));
}
