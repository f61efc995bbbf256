/**
 * Computes the fields that a write changed, the basis of ownership tracking (K54). One walk covers
 * both objects and their type, and is cheap where they are equal.
 */
import { isJsonArray, isJsonObject, sameJson } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';
import { MEMBER, nodeOf, type FieldSet } from './field-set';
import { itemsByName, namedItems, onlyItem } from './list-items';
import { fieldTypeOf, type ListType, type MapType, type MergeType } from './merge-type';

/** The fields that differ between two objects. */
export interface Changes {
  /** Fields that were removed. */
  readonly removed: FieldSet;
  /** Fields that were added or changed. */
  readonly set: FieldSet;
}

/** Compares two objects of one type. */
export function compareObjects(type: MergeType, old: JsonObject, now: JsonObject): Changes {
  const comparison = new Comparison();
  if (type.map !== undefined) comparison.fields(type.map, withMetadata(old), withMetadata(now));
  return comparison;
}

/** Every object has metadata, so no write adds or removes the field itself. */
function withMetadata(object: JsonObject): JsonObject {
  return { ...object, metadata: object['metadata'] ?? emptyObject };
}

const emptyObject: JsonObject = {};
const emptyList: readonly Json[] = [];

class Comparison implements Changes {
  readonly removed: FieldSet = {};
  readonly set: FieldSet = {};
  readonly #path: string[] = [];

  fields(map: MapType, old: JsonObject, now: JsonObject): void {
    for (const name of Object.keys(now)) this.#field(map, name, old, now);
    for (const name of Object.keys(old)) {
      if (!Object.hasOwn(now, name)) this.#field(map, name, old, now);
    }
  }

  #field(map: MapType, name: string, old: JsonObject, now: JsonObject): void {
    const before = Object.hasOwn(old, name) ? old[name] : undefined;
    const after = Object.hasOwn(now, name) ? now[name] : undefined;
    if (before !== after) this.#value(`f:${name}`, fieldTypeOf(map, name), before, after);
  }

  #value(name: string, type: MergeType, old: Json | undefined, now: Json | undefined): void {
    if (old === undefined) {
      if (now !== undefined) insert(this.set, this.#path, name, wholeOf(type, now));
      return;
    }
    if (now === undefined) {
      insert(this.removed, this.#path, name, wholeOf(type, old));
      return;
    }
    const { map, list } = type;
    if (map?.isAtomic === false && isObjectOrNull(old) && isObjectOrNull(now)) {
      if (old === null && now === null) return;
      // Between null and an empty map, it is the map itself that changes.
      if ((old === null || now === null) && sameJson(old ?? now, emptyObject)) {
        insert(this.set, this.#path, name, MEMBER);
      }
      this.#path.push(name);
      this.fields(map, old ?? emptyObject, now ?? emptyObject);
      this.#path.pop();
    } else if (list?.isAtomic === false && isListOrNull(old) && isListOrNull(now)) {
      // Most writes leave most lists unchanged, so skip naming their items.
      if (sameJson(old, now)) return;
      // Between null and an empty list, it is the list itself that changes.
      if (!old?.length && !now?.length) insert(this.set, this.#path, name, MEMBER);
      this.#path.push(name);
      this.#items(list, old ?? emptyList, now ?? emptyList);
      this.#path.pop();
    } else if (!sameJson(old, now)) {
      insert(this.set, this.#path, name, MEMBER);
    }
  }

  #items(list: ListType, old: readonly Json[], now: readonly Json[]): void {
    const before = itemsByName(namedItems(list, old));
    const after = itemsByName(namedItems(list, now));
    for (const [name, items] of after) {
      const item = onlyItem(items);
      const others = before.get(name);
      // Items with the same key are owned as one value, so the single item's fields are gone.
      if (item === undefined) this.#value(name, list.items, onlyItem(others), undefined);
      if (item !== undefined) this.#value(name, list.items, onlyItem(others), item);
      else if (!sameJson(others, items)) insert(this.set, this.#path, name, MEMBER);
    }
    for (const [name, items] of before) {
      if (!after.has(name)) insert(this.removed, this.#path, name, wholeItem(list, items));
    }
  }
}

function wholeItem(list: ListType, items: readonly Json[]): FieldSet {
  const item = onlyItem(items);
  return item === undefined ? MEMBER : wholeOf(list.items, item);
}

function isObjectOrNull(value: Json): value is JsonObject | null {
  return value === null || isJsonObject(value);
}

function isListOrNull(value: Json): value is readonly Json[] | null {
  return value === null || isJsonArray(value);
}

/** The field set of an added or removed value: the value itself and all its descendants. */
function wholeOf(type: MergeType, value: Json): FieldSet {
  const contents: Record<string, Json> = {};
  const { map, list } = type;
  if (map?.isAtomic === false && isJsonObject(value)) {
    for (const [name, field] of Object.entries(value)) {
      if (field !== undefined) contents[`f:${name}`] = wholeOf(fieldTypeOf(map, name), field);
    }
  } else if (list?.isAtomic === false && isJsonArray(value)) {
    for (const [name, items] of itemsByName(namedItems(list, value))) {
      contents[name] = wholeItem(list, items);
    }
  }
  return nodeOf(contents, true) ?? MEMBER;
}

/** Inserts a node into a set under construction, without making its ancestors members. */
function insert(set: FieldSet, path: readonly string[], name: string, node: FieldSet): void {
  let at = set as Record<string, Json>;
  for (const step of path) {
    const next = at[step] ?? {};
    at[step] = next;
    at = next as Record<string, Json>;
  }
  at[name] = node;
}
