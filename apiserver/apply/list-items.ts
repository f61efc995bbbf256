/** The items of a list that is merged, by the names they have in a field set (K55). */
import { isJsonArray, isJsonObject } from '../machinery/json';
import { keysIn } from '../machinery/list-keys';
import type { Json } from '../machinery/object';
import { keyName, valueName, type FieldSet } from './field-set';
import type { ListType } from './merge-type';

/** A list item and its name. */
export interface NamedItem {
  readonly name: string;
  readonly item: Json;
}

/** The name of an item; undefined if it cannot be identified. */
export function itemName(list: ListType, item: Json): string | undefined {
  if (list.keys.length === 0) {
    return item === null || isJsonObject(item) || isJsonArray(item) ? undefined : valueName(item);
  }
  if (!isJsonObject(item)) return undefined;
  const keys = keysIn(item, list.keys).map((key): readonly [string, Json] => [
    key,
    item[key] ?? null,
  ]);
  for (const each of list.keyDefaults) if (item[each[0]] === undefined) keys.push(each);
  return keys.length > 0 ? keyName(keys) : undefined;
}

/** Each of many short lists can have such an item. */
const keyTexts = new WeakMap<ListType, string>();

/** Kubernetes' message for an item that has no name. */
export function whyUnnamed(list: ListType, item: Json): string {
  if (list.keys.length === 0) {
    const start = 'associative list without keys has an element';
    if (item === null) return `${start} that's an explicit null`;
    if (isJsonObject(item)) return `${start} that's a map type`;
    return 'not supported: associative list with lists as elements';
  }
  const start = 'associative list with keys';
  if (item === null) return `${start} may not have a null element`;
  if (!isJsonObject(item)) return `${start} may not have non-map elements`;
  const names = keyTexts.getOrInsertComputed(list, ({ keys }) =>
    keys.map((key) => JSON.stringify(key)).join(' '),
  );
  return (
    `${start} has an element that omits all key fields [${names}] ` +
    `(and doesn't have default values for any key fields)`
  );
}

/** All items with their names. An item without a valid key is named by its index. */
export function namedItems(list: ListType, items: readonly Json[]): readonly NamedItem[] {
  return items.map((item, index) => ({ name: itemName(list, item) ?? `i:${String(index)}`, item }));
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
  for (const { name, item } of items) found.getOrInsert(name, []).push(item);
  return found;
}

/** The item, if it is the only one of its name. */
export function onlyItem(items: readonly Json[] | undefined): Json | undefined {
  return items?.length === 1 ? items[0] : undefined;
}
