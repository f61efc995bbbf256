/**
 * Lists that are sets or maps (`x-kubernetes-list-type`): no two items may be the same, or have the
 * same keys. k8s: apiextensions-apiserver/pkg/apiserver/schema/listtype.
 */
import { duplicateField, invalidField, type FieldError } from '../../../machinery/field-error';
import { canonicalJson, isJsonArray, isJsonObject } from '../../../machinery/json';
import { keysIn } from '../../../machinery/list-keys';
import type { Json, JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';

/** Items that occur twice, anywhere in a value. */
export function duplicateItems(
  schema: StructuralSchema,
  value: Json,
  at = '',
): readonly FieldError[] {
  if (isJsonArray(value)) {
    const { items } = schema;
    const below = items === undefined ? [] : value.map((item, i) => [items, item, i] as const);
    return [
      ...duplicatesOf(schema, value, at),
      ...below.flatMap(([own, item, i]) => duplicateItems(own, item, `${at}[${String(i)}]`)),
    ];
  }
  if (!isJsonObject(value)) return [];
  const { properties = {}, additionalProperties } = schema;
  return Object.entries(value).flatMap(([name, field]) => {
    const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
    const own = property ?? additionalProperties;
    if (typeof own !== 'object' || field === undefined) return [];
    const child = at === '' ? name : `${at}.${name}`;
    return duplicateItems(own, field, property === undefined ? `${at}[${name}]` : child);
  });
}

/** Returns a lookup of an item's old counterpart. Only lists of type map can correlate items. */
export function oldItemsOf(
  schema: StructuralSchema,
  old: Json | undefined,
): (item: Json) => Json | undefined {
  if (schema['x-kubernetes-list-type'] !== 'map' || !isJsonArray(old)) return () => undefined;
  const identityOf = (item: Json): string => canonicalJson(keysOf(schema, item));
  // Of several items with the same key, the first wins.
  const items = new Map(old.toReversed().map((item) => [identityOf(item), item]));
  return (item) => items.get(identityOf(item));
}

function duplicatesOf(
  schema: StructuralSchema,
  list: readonly Json[],
  at: string,
): readonly FieldError[] {
  switch (schema['x-kubernetes-list-type']) {
    case 'set':
      return repeated(list, at);
    case 'map': {
      const wrong = list.findIndex((item) => item !== null && !isJsonObject(item));
      if (wrong === -1)
        return repeated(
          list.map((item) => keysOf(schema, item)),
          at,
        );
      const text = 'must be an object for an array of list-type map';
      return [invalidField(`${at}[${String(wrong)}]`, list[wrong], text)];
    }
    default:
      return [];
  }
}

/** Each value that occurs more than once is reported at its second place. */
function repeated(values: readonly Json[], at: string): readonly FieldError[] {
  const times = new Map<string, number>();
  return values.flatMap((value, index) => {
    const text = canonicalJson(value);
    const count = (times.get(text) ?? 0) + 1;
    times.set(text, count);
    return count === 2 ? [duplicateField(`${at}[${String(index)}]`, value)] : [];
  });
}

/** The key fields that an item has. */
function keysOf(schema: StructuralSchema, item: Json): JsonObject {
  if (!isJsonObject(item)) return {};
  const keys = schema['x-kubernetes-list-map-keys'] ?? [];
  return Object.fromEntries(keysIn(item, keys).map((key) => [key, item[key]]));
}
