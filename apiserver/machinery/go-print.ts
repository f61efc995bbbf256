/** Prints a JSON value as Go's `%v` does, which is how some of Kubernetes' messages show it. */
import { isJsonArray, isJsonObject, stringifyJson } from './json';
import type { Json } from './object';

/** For example, `map[a:[1 <nil>]]`. */
export function goPrint(value: Json | undefined): string {
  if (value === null || value === undefined) return '<nil>';
  if (isJsonArray(value)) return `[${value.map(goPrint).join(' ')}]`;
  if (!isJsonObject(value)) return typeof value === 'string' ? value : stringifyJson(value);
  const fields = Object.keys(value)
    .sort()
    .map((name) => `${name}:${goPrint(value[name])}`);
  return `map[${fields.join(' ')}]`;
}
