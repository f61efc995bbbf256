/** The fields in which two states of an object differ. */
import { textAt } from '../../machinery/fields';
import { isJsonArray, isJsonObject, sameJson } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';

/** One difference. A value is undefined where the field is absent. */
export interface FieldChange {
  /** The field, such as `spec.containers[name=web].image` or `metadata.labels["a.com/tier"]`. */
  readonly path: string;
  readonly before: Json | undefined;
  readonly after: Json | undefined;
}

/** Metadata fields that the server changes along with any other field. */
const BOOKKEEPING = ['resourceVersion', 'generation', 'managedFields'];

/** The fields by which Kubernetes' lists usually identify their items. */
const LIST_KEYS = ['name', 'type'];

/** Descends to scalars, except in a list whose items cannot be paired or were reordered. */
export function changedFields(before: JsonObject, after: JsonObject): readonly FieldChange[] {
  const changes: FieldChange[] = [];
  compareObjects(changes, '', before, after);
  return changes;
}

function compare(changes: FieldChange[], { path, before, after }: FieldChange): void {
  const old = before ?? emptyLike(after);
  const now = after ?? emptyLike(before);
  if (isJsonObject(old) && isJsonObject(now)) {
    compareObjects(changes, path, old, now);
    return;
  }
  const items = isJsonArray(old) && isJsonArray(now) ? pairItems(path, old, now) : undefined;
  if (items === undefined) changes.push({ path, before, after });
  else for (const item of items) if (!sameJson(item.before, item.after)) compare(changes, item);
}

function emptyLike(value: Json | undefined): Json | undefined {
  if (isJsonArray(value)) return [];
  return isJsonObject(value) ? {} : undefined;
}

function compareObjects(
  changes: FieldChange[],
  path: string,
  old: JsonObject,
  now: JsonObject,
): void {
  for (const name of new Set([...Object.keys(old), ...Object.keys(now)])) {
    if (path === 'metadata' && BOOKKEEPING.includes(name)) continue;
    const before = ownField(old, name);
    const after = ownField(now, name);
    // Comparing the whole metadata first would walk through managedFields.
    const isMetadata = path === '' && name === 'metadata';
    if (!isMetadata && sameJson(before, after)) continue;
    compare(changes, { path: fieldPath(path, name), before, after });
  }
}

function ownField(object: JsonObject, name: string): Json | undefined {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}

function fieldPath(parent: string, name: string): string {
  if (!/^[\w-]+$/.test(name)) return `${parent}[${JSON.stringify(name)}]`;
  return parent === '' ? name : `${parent}.${name}`;
}

/** Pairs by key, else objects by position. */
function pairItems(
  path: string,
  old: readonly Json[],
  now: readonly Json[],
): readonly FieldChange[] | undefined {
  for (const key of LIST_KEYS) {
    const before = itemsBy(key, old);
    const after = itemsBy(key, now);
    if (before === undefined || after === undefined) continue;
    const kept = [...before.keys()].filter((id) => after.has(id));
    if (
      !sameJson(
        kept,
        [...after.keys()].filter((id) => before.has(id)),
      )
    )
      return undefined;
    return [...new Set([...before.keys(), ...after.keys()])].map((id) => ({
      path: `${path}[${key}=${id}]`,
      before: before.get(id),
      after: after.get(id),
    }));
  }
  if (old.length !== now.length || !old.every(isJsonObject)) return undefined;
  return old.map((before, i) => ({ path: `${path}[${i}]`, before, after: now[i] }));
}

/** Undefined unless every item has its own value of the key. */
function itemsBy(key: string, items: readonly Json[]): ReadonlyMap<string, Json> | undefined {
  const byId = new Map(items.map((item) => [textAt(item, key), item]));
  return byId.size === items.length && !byId.has('') ? byId : undefined;
}
