/**
 * The fields of a stored object that a server's version does not have, because a newer server wrote
 * them. The server neither shows nor loses them. Types are those of the server's version.
 */
import { objectAt } from '../machinery/fields';
import { canonicalJson, isJsonArray, isJsonObject, sameJson } from '../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../machinery/object';
import { compareObjects } from './compare';
import { childOf, difference, nodeOf, operandOf, union, type FieldSet } from './field-set';
import { namedItems } from './list-items';
import { ownerId, readManagedFields, writeManagedFields } from './managed-fields';
import type { ListType, MapType, MergeType } from './merge-type';
import { withoutIdleTimes } from './update-tracking';

/** The object without the fields that its type lacks; its argument if there are none. */
export function withoutNewerFields(type: MergeType, object: KubernetesObject): KubernetesObject {
  return known(type, object) as KubernetesObject;
}

/** Copies the newer fields of `stored`, and their owners, into the `object` that replaces it. */
export function withNewerFields(
  type: MergeType,
  object: KubernetesObject,
  stored: KubernetesObject,
): KubernetesObject {
  if (known(type, stored) === stored) return object;
  const whole = restored(type, object, stored) as KubernetesObject;
  const before = readManagedFields(stored.metadata['managedFields']);
  const now = readManagedFields(object.metadata['managedFields']);
  // Without entries, the client has reset them.
  if ('invalid' in before || 'invalid' in now || now.length === 0) return whole;
  const present = operandOf(compareObjects(type, object, whole).set);
  const entries = new Map(now.map((entry) => [ownerId(entry), entry]));
  for (const old of before) {
    const newer = newerPart(type, old.fields);
    const entry = entries.get(ownerId(old)) ?? { ...old, fields: {} };
    const fields = union(difference(entry.fields, newer), present.sharedWith(newer));
    entries.set(ownerId(old), { ...entry, fields });
  }
  const managedFields = writeManagedFields([...entries.values()]);
  return withoutIdleTimes({ ...whole, metadata: { ...whole.metadata, managedFields } }, stored);
}

function typeOfField(map: MapType, name: string): MergeType | undefined {
  return map.field(name) ?? map.values;
}

function known({ list, map, scalar }: MergeType, value: Json): Json {
  if (scalar !== undefined) return value;
  if (list !== undefined && isJsonArray(value)) {
    const items = value.map((item) => known(list.items, item));
    return items.every((item, index) => item === value[index]) ? value : items;
  }
  if (map === undefined || !isJsonObject(value)) return value;
  let result: Record<string, Json | undefined> | undefined;
  for (const name in value) {
    const field = value[name] ?? null;
    const type = typeOfField(map, name);
    const shown = type && known(type, field);
    if (shown !== field) (result ??= { ...value })[name] = shown;
  }
  return result ?? value;
}

/** Puts the newer fields of `stored` back into `value`, wherever their parent still exists. */
function restored(type: MergeType, value: Json | undefined, stored: Json): Json | undefined {
  const shown = known(type, stored);
  if (shown === stored) return value;
  // A client sees no reason to send an object that has only newer fields.
  if (sameJson(value ?? {}, shown)) return stored;
  const { list, map } = type;
  if (list && isJsonArray(value) && isJsonArray(stored)) return restoredItems(list, value, stored);
  if (map === undefined || !isJsonObject(value) || !isJsonObject(stored)) return value;
  const result: Record<string, Json | undefined> = { ...value };
  for (const [name, field] of Object.entries(stored)) {
    const inner = typeOfField(map, name);
    if (field === undefined || isReplacedSource(name, value, objectAt(shown))) continue;
    result[name] = inner === undefined ? field : restored(inner, value[name], field);
  }
  return result;
}

/** An environment variable has exactly one source, so a known one replaces a newer one. */
function isReplacedSource(name: string, value: JsonObject, shown: JsonObject): boolean {
  return (
    name === 'valueFrom' &&
    (value['value'] !== undefined || !sameJson(value[name] ?? {}, shown[name]))
  );
}

/** Pairs each item with a stored one that is equal or, failing that, has its key or position. */
function restoredItems(list: ListType, items: readonly Json[], stored: readonly Json[]): Json {
  const shown = stored.map((item) => known(list.items, item));
  const keys = keysOf(list, items);
  const storedKeys = keysOf(list, shown);
  // Last to first, so that `pop` takes the first index of a group.
  const indexes = [...stored.keys()].reverse();
  const byContent = Map.groupBy(indexes, (index) => canonicalJson(shown[index] ?? null));
  const equals = items.map((item) => byContent.get(canonicalJson(item))?.pop());
  const taken = new Set(equals);
  const byKey = Map.groupBy(
    indexes.filter((index) => !taken.has(index)),
    (index) => storedKeys[index],
  );
  return items.map((item, at) => {
    const old = stored[equals[at] ?? byKey.get(keys[at])?.pop() ?? -1];
    return old === undefined ? item : (restored(list.items, item, old) ?? item);
  });
}

/** An item of an atomic list is known by its name or type, or else by its position and fields. */
function keysOf(list: ListType, items: readonly Json[]): readonly Json[] {
  if (list.keys.length > 0) return namedItems(list, items).map(({ name }) => name);
  return items.map((item, index) => {
    const { name, type, ...rest } = objectAt(item);
    return name ?? type ?? `${index} ${Object.keys(rest).sort().join()}`;
  });
}

/** The part of a field set that its type lacks. */
function newerPart({ list, map }: MergeType, set: FieldSet): FieldSet {
  const part: Record<string, Json | undefined> = {};
  for (const name of Object.keys(set)) {
    const node = childOf(set, name);
    if (name === '.' || node === undefined) continue;
    const type = name.startsWith('f:') ? map && typeOfField(map, name.slice(2)) : list?.items;
    const newer = type === undefined ? node : nodeOf(newerPart(type, node), false);
    if (newer !== undefined) part[name] = newer;
  }
  return part;
}
