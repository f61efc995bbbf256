/**
 * Merges a configuration into an object (K55), and removes fields from it. Ownership is decided
 * elsewhere. Arguments are never mutated, and the result shares their unchanged parts.
 */
import { isEmptyJson } from '../machinery/dropped-values';
import { isJsonArray, isJsonObject } from '../machinery/json';
import { setField } from '../../base/encoding/json-parser';
import type { Json, JsonObject } from '../machinery/object';
import { childOf, isMember, isNothing, MEMBER, type FieldSet } from './field-set';
import { itemsByName, namedItems, onlyItem, type NamedItem } from './list-items';
import { fieldTypeOf, type ListType, type MapType, type MergeType } from './merge-type';

/** The live object with the configuration merged into it. */
export function mergeConfiguration(
  type: MergeType,
  live: JsonObject,
  configuration: JsonObject,
): JsonObject {
  return type.map === undefined ? configuration : mergeFields(type.map, live, configuration);
}

function mergeFields(map: MapType, live: JsonObject, configuration: JsonObject): JsonObject {
  const merged: Record<string, Json> = {};
  for (const [name, value] of Object.entries(live)) {
    if (value !== undefined) setField(merged, name, value);
  }
  for (const [name, value] of Object.entries(configuration)) {
    if (value === undefined) continue;
    const current = Object.hasOwn(live, name) ? live[name] : undefined;
    setField(merged, name, mergeValue(fieldTypeOf(map, name), current, value));
  }
  return merged;
}

function mergeValue({ map, list }: MergeType, live: Json | undefined, value: Json): Json {
  // An empty `labels:` in a manifest is null. It names no label, so existing labels are kept.
  if (isJsonObject(live) && map?.isAtomic === false) {
    if (isJsonObject(value)) return mergeFields(map, live, value);
    if (value === null && Object.keys(live).length > 0) return live;
  }
  if (isJsonArray(live) && list?.isAtomic === false) {
    if (isJsonArray(value)) return mergeItems(list, live, value);
    if (value === null && live.length > 0) return live;
  }
  return value;
}

/**
 * Applied items follow the configuration's order, and other items keep their position among them.
 * Duplicates in the live list are replaced by the configuration's single item.
 */
function mergeItems(
  list: ListType,
  live: readonly Json[],
  configuration: readonly Json[],
): readonly Json[] {
  const old = namedItems(list, live);
  const applied = namedItems(list, configuration);
  const oldByName = itemsByName(old);
  const appliedNames = new Set(applied.map(({ name }) => name));
  const shared = applied.filter(({ name }) => oldByName.has(name)).map(({ name }) => name);
  let sharedNext = 0;
  const merged: Json[] = [];
  const take = ({ name, item }: NamedItem): void => {
    merged.push(mergeValue(list.items, onlyItem(oldByName.get(name)), item));
    if (shared[sharedNext] === name) sharedNext += 1;
  };
  let next = 0;
  const takeNext = (): void => {
    const item = applied[next++];
    if (item !== undefined) take(item);
  };
  for (const { name, item } of old) {
    if (!appliedNames.has(name)) merged.push(item);
    // An item that is not next in the configuration's order is emitted later.
    else while (name === shared[sharedNext]) takeNext();
  }
  while (next < applied.length) takeNext();
  return merged;
}

/** What becomes of a map or list that is emptied but still owned. */
export interface Pruning {
  /**
   * A map stays empty. A list goes, and with it a map that has nothing else. By default both
   * become null, which a schema may reject.
   */
  readonly keepsEmptied?: boolean | undefined;
}

/** The object without the fields of a set and their descendants. */
export function removeFields(
  type: MergeType,
  object: JsonObject,
  fields: FieldSet,
  pruning: Pruning = {},
): JsonObject {
  if (isNothing(fields) || type.map?.isAtomic !== false) return object;
  const kept: Record<string, Json> = {};
  for (const [name, value] of Object.entries(object)) {
    if (value === undefined) continue;
    const node = childOf(fields, `f:${name}`);
    const left = remaining(fieldTypeOf(type.map, name), value, node, pruning);
    if (left !== undefined) setField(kept, name, left);
  }
  return kept;
}

/** What is left of a value; undefined if it is gone. */
function remaining(
  type: MergeType,
  value: Json,
  node: FieldSet | undefined,
  pruning: Pruning,
): Json | undefined {
  if (node === undefined) return value;
  // k8s removes only what a manager could own, which an empty list that is merged is not.
  const isOwnable = !isJsonArray(value) || value.length > 0 || type.list?.isAtomic !== false;
  if (isMember(node) && isOwnable) return undefined;
  // Only a removal empties a map or list. One that was empty before stays as it is.
  if (isEmptyJson(value)) return value;
  const { keepsEmptied = false } = pruning;
  if (isJsonObject(value)) {
    const kept = removeFields(type, value, node, pruning);
    if (Object.keys(kept).length > 0) return kept;
    if (!keepsEmptied) return null;
    // A field that is gone without being removed itself was an emptied list, or held only such.
    const isRemoved = (name: string): boolean => isMember(childOf(node, `f:${name}`) ?? MEMBER);
    return Object.keys(value).every(isRemoved) ? kept : undefined;
  }
  if (!isJsonArray(value) || type.list?.isAtomic !== false) return value;
  const { list } = type;
  const left: Json[] = [];
  for (const { name, item } of namedItems(list, value)) {
    const each = remaining(list.items, item, childOf(node, name), pruning);
    if (each !== undefined) left.push(each);
  }
  if (left.length > 0) return left;
  return keepsEmptied ? undefined : null;
}
