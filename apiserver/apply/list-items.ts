/** The items of a list that is merged, by the names they have in a field set (K55). */
import { isJsonArray, isJsonObject } from '../machinery/json';
import type { Json } from '../machinery/object';
import { keyName, valueName, type FieldSet } from './field-set';
import type { ListType } from './merge-type';

/** A list item and its name. */
export interface NamedItem {
  readonly name: string;
  readonly item: Json;
}

/** Thrown for a list item that cannot be identified. The message is that of Kubernetes. */
export class UnnamedItem extends Error {
  override readonly name = 'UnnamedItem';
}

/** The name of an item; throws {@link UnnamedItem}. */
export function itemName(list: ListType, item: Json): string {
  return list.keys.length > 0 ? keyedName(list, item) : setName(item);
}

function keyedName(list: ListType, item: Json): string {
  const start = 'associative list with keys';
  if (item === null) throw new UnnamedItem(`${start} may not have a null element`);
  if (!isJsonObject(item)) throw new UnnamedItem(`${start} may not have non-map elements`);
  const keys: [string, Json][] = [];
  for (const key of list.keys) {
    const value = item[key] === null ? null : (item[key] ?? list.defaultOf(key));
    if (value !== undefined) keys.push([key, value]);
  }
  if (keys.length > 0) return keyName(keys);
  const names = list.keys.map((key) => JSON.stringify(key)).join(' ');
  throw new UnnamedItem(
    `${start} has an element that omits all key fields [${names}] ` +
      `(and doesn't have default values for any key fields)`,
  );
}

function setName(item: Json): string {
  const start = 'associative list without keys has an element';
  if (item === null) throw new UnnamedItem(`${start} that's an explicit null`);
  if (isJsonObject(item)) throw new UnnamedItem(`${start} that's a map type`);
  if (!isJsonArray(item)) return valueName(item);
  throw new UnnamedItem('not supported: associative list with lists as elements');
}

/** All items with their names. An item without a valid key is named by its index. */
export function namedItems(list: ListType, items: readonly Json[]): readonly NamedItem[] {
  return items.map((item, index) => {
    try {
      return { name: itemName(list, item), item };
    } catch (error) {
      if (!(error instanceof UnnamedItem)) throw error;
      return { name: `i:${String(index)}`, item };
    }
  });
}

/** Whether a set has an item that is identified only by its index. */
export function hasUnnamedItem(set: FieldSet): boolean {
  for (const name in set) {
    if (name.startsWith('i:') || hasUnnamedItem(set[name] as FieldSet)) return true;
  }
  return false;
}

/** Groups items by name. Items that share a name cannot be distinguished. */
export function itemsByName(items: readonly NamedItem[]): ReadonlyMap<string, readonly Json[]> {
  const found = new Map<string, Json[]>();
  for (const { name, item } of items) {
    const others = found.get(name);
    if (others === undefined) found.set(name, [item]);
    else others.push(item);
  }
  return found;
}

/** The item, if it is the only one of its name. */
export function onlyItem(items: readonly Json[] | undefined): Json | undefined {
  return items?.length === 1 ? items[0] : undefined;
}
