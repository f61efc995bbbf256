/** Lenient accessors for JSON fields: an absent or mistyped value yields an empty result. */
import { isJsonArray, isJsonObject } from './json';
import { JsonNumber, type Json, type JsonObject } from './object';

const empty: JsonObject = {};

/** The object at a path; an empty one if there is none. */
export function objectAt(value: Json | undefined, ...path: readonly string[]): JsonObject {
  const found = find(value, path);
  return isJsonObject(found) ? found : empty;
}

/** The list at a path; an empty one if there is none. */
export function listAt(value: Json | undefined, ...path: readonly string[]): readonly Json[] {
  const found = find(value, path);
  return isJsonArray(found) ? found : [];
}

/** The objects of the list at a path; anything else in it counts as an empty one. */
export function objectsAt(
  value: Json | undefined,
  ...path: readonly string[]
): readonly JsonObject[] {
  const found = find(value, path);
  if (!isJsonArray(found)) return [];
  return found.map((item) => (isJsonObject(item) ? item : empty));
}

/** The strings of the list at a path. */
export function textsAt(value: Json | undefined, ...path: readonly string[]): readonly string[] {
  return listAt(value, ...path).filter((item) => typeof item === 'string');
}

/** The string at a path; empty if there is none. */
export function textAt(value: Json | undefined, ...path: readonly string[]): string {
  const found = find(value, path);
  return typeof found === 'string' ? found : '';
}

/** The number at a path; undefined if there is none. */
export function numberAt(value: Json | undefined, ...path: readonly string[]): number | undefined {
  const found = find(value, path);
  if (found instanceof JsonNumber) return Number(found.text);
  return typeof found === 'number' ? found : undefined;
}

/** Whether there is `true` at a path. */
export function isTrueAt(value: Json | undefined, ...path: readonly string[]): boolean {
  return find(value, path) === true;
}

/** The value at a path; undefined if it is absent or null. */
export function valueAt(value: Json | undefined, ...path: readonly string[]): Json | undefined {
  return find(value, path);
}

/** This is validation's hottest function, so the path is passed as an array and not spread. */
function find(value: Json | undefined, path: readonly string[]): Json | undefined {
  let found = value;
  for (const name of path) {
    if (!isJsonObject(found)) return undefined;
    found = found[name];
  }
  return found ?? undefined;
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
