/** Lenient accessors for JSON fields: an absent or mistyped value yields an empty result. */
import type { Accessor } from './field-names';
import { isJsonArray, isJsonObject } from './json';
import { JsonNumber, type Json, type JsonObject } from './object';

const empty: JsonObject = {};

/** The object at a path; an empty one if there is none. */
export const objectAt: Accessor<JsonObject> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  const found = find(value, path);
  return isJsonObject(found) ? found : empty;
};

/** The list at a path; an empty one if there is none. */
export const listAt: Accessor<readonly Json[]> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  const found = find(value, path);
  return isJsonArray(found) ? found : [];
};

/** The objects of the list at a path; anything else in it counts as an empty one. */
export const objectsAt: Accessor<readonly JsonObject[]> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  const found = find(value, path);
  if (!isJsonArray(found)) return [];
  return found.map((item) => (isJsonObject(item) ? item : empty));
};

/** The strings of the list at a path. */
export const textsAt: Accessor<readonly string[]> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  return listAt(value, ...path).filter((item) => typeof item === 'string');
};

/** The string at a path; empty if there is none. */
export const textAt: Accessor<string> = (value: Json | undefined, ...path: readonly string[]) => {
  const found = find(value, path);
  return typeof found === 'string' ? found : '';
};

/** The number at a path; undefined if there is none. */
export const numberAt: Accessor<number | undefined> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  const found = find(value, path);
  if (found instanceof JsonNumber) return Number(found.text);
  return typeof found === 'number' ? found : undefined;
};

/** Whether there is `true` at a path. */
export const isTrueAt: Accessor<boolean> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  return find(value, path) === true;
};

/** The value at a path; undefined if it is absent or null. */
export const valueAt: Accessor<Json | undefined> = (
  value: Json | undefined,
  ...path: readonly string[]
) => {
  return find(value, path);
};

/** The value at `path`. This is validation's hottest function, so the path is not spread. */
function find(value: Json | undefined, path: readonly string[]): Json | undefined {
  let found = value;
  for (const name of path) {
    if (!isJsonObject(found)) return undefined;
    found = found[name];
  }
  return found ?? undefined;
}

/** The condition of this type in an object's status. */
export function conditionOf(object: Json, type: string): JsonObject | undefined {
  return objectsAt(object, 'status', 'conditions').find((each) => textAt(each, 'type') === type);
}

/** The object without some of its fields. */
export function withoutFields(object: JsonObject, ...names: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)));
}

/** A value as a field selector compares it: numbers and booleans as text, absent as empty. */
export function selectableText(value: Json | undefined): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  return '';
}
