/** Checks and warnings about a list as a whole. */
import { duplicateField, invalidField } from '../../../machinery/field-error';
import type { DottedPath, FieldName } from '../../../machinery/field-names';
import { listAt, textAt, valueAt } from '../../../machinery/fields';
import { canonicalJson, isJsonArray } from '../../../machinery/json';
import type { Json, JsonObject } from '../../../machinery/object';
import { collect, fieldAt, fields, isRepeat, type Check, type FieldErrors } from './check';

/** Runs `check` on each item whose key an earlier item has too. */
export function repeats(keyOf: (item: Json) => Json | undefined, check: Check = duplicate): Check {
  return (value, at) => {
    const seen = new Set<string>();
    return collect(listAt(value), (item, i) =>
      isRepeat(seen, canonicalJson(keyOf(item) ?? '')) ? check(item, `${at}[${i}]`) : [],
    );
  };
}

function duplicate(value: Json | undefined, at: string): FieldErrors {
  return [duplicateField(at, value ?? '')];
}

/** No two items are equal. */
export const uniqueItems = repeats((item) => item);

/** No two items have the same value in a field; unlike `distinct`, not even an empty one. */
export function uniqueBy(field: FieldName): Check {
  return repeats((item) => valueAt(item, field), fields({ [field]: duplicate }));
}

/** A list that must pass a test. */
export function listThat(isValid: (items: readonly Json[]) => boolean, detail: string): Check {
  return (value, at) => (isValid(listAt(value)) ? [] : [invalidField(at, value, detail)]);
}

/** A list with `*` has no other item. */
export function loneWildcard(noun: string): Check {
  return listThat(
    (items) => items.length < 2 || !items.includes('*'),
    `if '*' is present, must not specify other ${noun}`,
  );
}

/** The warnings about each value at a dotted path, which runs through every item of a list. */
export function warningsAt<Path extends string>(
  root: JsonObject,
  path: DottedPath<Path>,
  warningsOf: (value: string, at: string) => readonly string[],
): readonly string[] {
  const visit = (
    value: Json | undefined,
    names: readonly string[],
    at: string,
  ): readonly string[] => {
    if (value === undefined) return [];
    if (isJsonArray(value)) return value.flatMap((item, i) => visit(item, names, `${at}[${i}]`));
    const [name, ...rest] = names;
    if (name === undefined) return warningsOf(textAt(value), at);
    return visit(valueAt(value, name), rest, fieldAt(at, name));
  };
  return visit(root, path.split('.'), '');
}
