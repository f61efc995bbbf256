/**
 * Whether two values are equal. For CEL's own types, values of different types just differ. The
 * types of Kubernetes, and lists and maps of a schema, cannot be compared with another type at all.
 */
import { itemKey, listSchemaOf } from './collections';
import { compare } from './order';
import {
  isKind,
  isList,
  isMap,
  textCost,
  type CelList,
  type CelMap,
  type CelValue,
  type MapSchema,
  type Spend,
} from './values';

/** Undefined if the values cannot be compared: `==` then fails, and `!=` is true. */
export type Equality = boolean | undefined;

/** `a == b`. Anything can be compared with null. */
export function equals(a: CelValue, b: CelValue, spend: Spend): Equality {
  return a === null || b === null ? a === b : equalTo(a, b, spend);
}

function equalTo(a: CelValue, b: CelValue, spend: Spend): Equality {
  spend(1 + textCost(a) / 10);
  if (typeof a !== 'object' || a === null) {
    return a === b || (typeof a !== typeof b && compare(a, b) === 0);
  }
  if (isList(a)) return equalLists(a, b, spend);
  if (a instanceof Uint8Array) return compare(a, b) === 0;
  switch (a.kind) {
    case 'uint':
    case 'timestamp':
    case 'duration':
      return compare(a, b) === 0;
    case 'map':
      return a.schema ? equalObjects(a, a.schema, b, spend) : equalMaps(a, b, spend);
    case 'optional':
      return isKind(b, 'optional') && equalIfPresent(a.value, b.value, spend);
    case 'type':
      return isKind(b, 'type') && a.name === b.name;
    case 'quantity':
      // k8s: the result of `add` or `sub` is not recognized on the right side.
      return isKind(b, 'quantity') && !b.isComputed ? a.nanos === b.nanos : undefined;
    case 'url':
    case 'ip':
    case 'cidr':
    case 'semver':
    case 'format':
      spend(a.text.length / 100);
      return isKind(b, a.kind) ? a.text === b.text : undefined;
    case 'Authorizer':
    case 'PathCheck':
    case 'GroupCheck':
    case 'ResourceCheck':
    case 'Decision':
      return undefined;
  }
}

function equalIfPresent(a: CelValue | undefined, b: CelValue | undefined, spend: Spend): Equality {
  return a === undefined || b === undefined ? a === b : equalTo(a, b, spend);
}

/** The first result that is not true. */
function allEqual<Item>(
  items: readonly Item[],
  test: (item: Item, index: number) => Equality,
): Equality {
  for (const [index, item] of items.entries()) {
    const result = test(item, index);
    if (result !== true) return result;
  }
  return true;
}

function equalLists(a: CelList, b: CelValue, spend: Spend): Equality {
  const schema = listSchemaOf(a);
  if (!isList(b)) return schema === undefined ? false : undefined;
  if (a.length !== b.length) return false;
  // cel-go: items that cannot be compared do not make two lists differ.
  if (schema === undefined) return a.every((x, i) => equals(x, b[i] ?? null, spend) !== false);
  if (schema.listType === 'atomic') return allEqual(a, (x, i) => equalIfPresent(x, b[i], spend));
  spend(2 * (a.length + b.length));
  const items = new Map(a.map((item) => [itemKey(schema, item), item]));
  return allEqual(b, (item) => equalIfPresent(items.get(itemKey(schema, item)), item, spend));
}

function equalMaps(a: CelMap, b: CelValue, spend: Spend): boolean {
  if (!isMap(b) || a.typeName !== b.typeName || a.keys.length !== b.keys.length) return false;
  return a.keys.every((key) => {
    const other = b.get(key);
    return other !== undefined && equals(a.get(key) ?? null, other, spend) !== false;
  });
}

function equalObjects(a: CelMap, schema: MapSchema, b: CelValue, spend: Spend): Equality {
  if (!isMap(b)) return undefined;
  if (a.keys.length !== b.keys.length) return false;
  return allEqual(a.keys, (key) => {
    if (schema.declares(key)) {
      if (!schema.hasNullEquality && b.get(key) === undefined) return false;
      return equalIfPresent(a.get(key), b.get(key), spend);
    }
    const ours = schema.plain();
    const theirs = b.schema?.plain() ?? null;
    if (!isMap(ours) || !isMap(theirs)) return undefined;
    // k8s compares a preserved field only if both sides have it.
    const other = theirs.get(key);
    spend(1);
    return other === undefined || equals(ours.get(key) ?? null, other, spend);
  });
}

/** `item in list`. Only the list of a schema reports items that cannot be compared. */
export function contains(list: CelList, item: CelValue, spend: Spend): Equality {
  if (listSchemaOf(list) === undefined) return list.some((x) => equalTo(item, x, spend) === true);
  let result: Equality = false;
  for (const each of list) {
    const isEqual = equalTo(each, item, spend);
    if (isEqual === true) return true;
    if (isEqual === undefined) result = undefined;
  }
  return result;
}
