/** Decides whether an update left a value as it was, in which case its errors are ratcheted. */
import { isJsonArray, isJsonObject, sameJson } from '../../../machinery/json';
import type { Json, JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';
import { oldItemsOf } from './list-types';

/**
 * Compares by the schema (k8s: CorrelatedObject). The order of a map list does not matter. An
 * object with a field that the schema does not declare always counts as changed.
 */
export function isUnchanged(schema: StructuralSchema, old: Json | undefined, value: Json): boolean {
  if (old === undefined) return false;
  if (isJsonObject(old) && isJsonObject(value)) return hasUnchangedFields(schema, old, value);
  const { items } = schema;
  const isMapList = schema['x-kubernetes-list-type'] === 'map' && items !== undefined;
  if (!isMapList || !isJsonArray(old) || !isJsonArray(value)) return sameJson(old, value);
  if (old.length !== value.length) return false;
  const oldItemOf = oldItemsOf(schema, old);
  return value.every((item) => isUnchanged(items, oldItemOf(item), item));
}

function hasUnchangedFields(
  { properties = {}, additionalProperties }: StructuralSchema,
  old: JsonObject,
  object: JsonObject,
): boolean {
  const names = namesOf(object);
  if (names.length !== namesOf(old).length) return false;
  return names.every((name) => {
    const own = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
    if (typeof own !== 'object' || !Object.hasOwn(old, name)) return false;
    return isUnchanged(own, old[name], object[name] ?? null);
  });
}

function namesOf(object: JsonObject): readonly string[] {
  return Object.keys(object).filter((name) => object[name] !== undefined);
}
