/**
 * Combinators for validation. A check returns the errors of one value, with Kubernetes' messages.
 * Checks nest as the objects do: `fields` of an object, `each` item of a list. They run in the
 * order in which they are written, which is the order of the causes.
 *
 *   const port = fields({ name: text(portNameProblems), port: required(portNumber) });
 *   const service = fields({ spec: fields({ ports: each(port) }) });
 *
 * An absent value is undefined, and the checks of strings and numbers let it pass. Decoding drops
 * the zero values that Go omits, so a "" or 0 that is still there is checked, like any value.
 */
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
  tooLongField,
  tooManyField,
  unsupportedField,
  type FieldError,
} from '../../../machinery/field-error';
import type { ByField, FieldName } from '../../../machinery/field-names';
import { numberAt, textAt } from '../../../machinery/fields';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import type { Json, JsonObject } from '../../../machinery/object';

/** The errors of a value; empty if it is valid. */
export type FieldErrors = readonly FieldError[];

/** Validates a value. `at` is its field path, such as `spec.ports[0]`. */
export type Check = (value: Json | undefined, at: string) => FieldErrors;

/** Validates a value that is known to be an object. */
export type ObjectCheck = (object: JsonObject, at: string) => FieldErrors;

const nothing: FieldErrors = [];

/** Appends a field name to the path `at`. */
export function fieldAt(at: string, name: string): string {
  return at === '' ? name : `${at}.${name}`;
}

/** `flatMap` that allocates nothing while every item is valid, which is the common case. */
export function collect<Item>(
  items: readonly Item[],
  errorsOf: (item: Item, index: number) => FieldErrors,
): FieldErrors {
  let errors: FieldError[] | undefined;
  let index = 0;
  for (const item of items) {
    const found = errorsOf(item, index++);
    if (found.length === 0) continue;
    errors ??= [];
    for (const error of found) errors.push(error);
  }
  return errors ?? nothing;
}

/** Checks the fields of an object, if it is present. */
export function fields<Name extends string>(checks: ByField<Name, Check>): Check {
  const entries = Object.entries<Check>(checks).map(([name, check]) => ({ name, check }));
  return (value, at) =>
    isJsonObject(value)
      ? collect(entries, ({ name, check }) => check(value[name], fieldAt(at, name)))
      : nothing;
}

/** Checks a field, but reports it under another name, or by default at its parent. */
export function misplaced(name: FieldName, check: Check, shownAs?: string): Check {
  return object((found, at) =>
    check(found[name], shownAs === undefined ? at : fieldAt(at, shownAs)),
  );
}

/** Runs checks on an object for which a condition holds. */
export function when(
  condition: (found: JsonObject) => boolean,
  ...checks: readonly Check[]
): Check {
  const check = all(...checks);
  return (value, at) => (isJsonObject(value) && condition(value) ? check(value, at) : nothing);
}

/** Runs checks in order, and stops at the first that fails. */
export function untilError(...checks: readonly Check[]): Check {
  return (value, at) => {
    for (const check of checks) {
      const errors = check(value, at);
      if (errors.length > 0) return errors;
    }
    return nothing;
  };
}

/** Checks an object as a whole, if it is present. */
export function object(check: ObjectCheck): Check {
  return (value, at) => (isJsonObject(value) ? check(value, at) : nothing);
}

/** Checks each item of a list. */
export function each(...checks: readonly Check[]): Check {
  const check = all(...checks);
  return (value, at) =>
    isJsonArray(value) ? collect(value, (item, index) => check(item, `${at}[${index}]`)) : nothing;
}

/** Checks each item of a list, but reports at the list. */
export function eachUnindexed(check: Check): Check {
  return (value, at) => (isJsonArray(value) ? collect(value, (item) => check(item, at)) : nothing);
}

/** Checks each entry of a map; the key is part of the path, `limits[cpu]`. */
export function eachEntry(check: (key: string, value: Json, at: string) => FieldErrors): Check {
  return (value, at) =>
    isJsonObject(value)
      ? Object.entries(value).flatMap(([key, item]) => check(key, item ?? null, `${at}[${key}]`))
      : nothing;
}

/** Runs checks in order and collects their errors. */
export function all(...checks: readonly Check[]): Check {
  return (value, at) => collect(checks, (check) => check(value, at));
}

/** The value must be set, and pass `check`. */
export function required(check: Check = () => nothing, detail = ''): Check {
  return (value, at) => (isUnset(value) ? [requiredField(at, detail)] : check(value, at));
}

/** The value must be unset. */
export function forbidden(detail: string): Check {
  return (value, at) => (isUnset(value) ? nothing : [forbiddenField(at, detail)]);
}

/** Checks a value only if it is set: neither absent nor Go's zero value. */
export function present(check: Check): Check {
  return (value, at) => (isUnset(value) ? nothing : check(value, at));
}

/** Checks a value that is not absent, even a zero one: a Go pointer that is not nil. */
export function optional(check: Check): Check {
  return (value, at) => (value === undefined || value === null ? nothing : check(value, at));
}

/** Any value is forbidden, even a zero one. */
export function forbiddenIfSet(detail: string): Check {
  return optional((_, at) => [forbiddenField(at, detail)]);
}

/** Any value is invalid, even a zero one. */
export function invalidIfSet(detail: string): Check {
  return optional((value, at) => [invalidField(at, value, detail)]);
}

/** The value must not be absent; a zero value is accepted. */
export function requiredPointer(detail = ''): Check {
  return (value, at) => (value === undefined ? [requiredField(at, detail)] : nothing);
}

/** A list of at most `most` items. */
export function maxItems(most: number): Check {
  return (value, at) =>
    isJsonArray(value) && value.length > most ? [tooManyField(at, value.length, most)] : nothing;
}

/** A string of at most `most` bytes. */
export function maxBytes(most: number): Check {
  return (value, at) =>
    Buffer.byteLength(textAt(value)) > most ? [tooLongField(at, most)] : nothing;
}

/** A string whose absence means the empty string. */
export function orEmpty(check: Check): Check {
  return (value, at) => check(value ?? '', at);
}

/** A string that must pass a test. */
export function textThat(isValid: (found: string) => boolean, detail: string): Check {
  return optional((value, at) =>
    isValid(textAt(value)) ? nothing : [invalidField(at, value, detail)],
  );
}

/** Accepts one of the given strings, or an absent value. */
export function oneOf(...supported: readonly string[]): Check {
  return optional(alwaysOneOf(...supported));
}

/** Accepts one of the given strings. An absent value counts as the empty string. */
export function alwaysOneOf(...supported: readonly string[]): Check {
  return (value, at) =>
    supported.includes(textAt(value)) ? nothing : [unsupportedField(at, value ?? '', supported)];
}

/** A number whose absence means zero. */
export function orZero(check: Check): Check {
  return (value, at) => check(value ?? 0, at);
}

/** Checks a string with a function that returns its error messages. */
export function text(problemsOf: (text: string) => readonly string[]): Check {
  return optional((value, at) =>
    problemsOf(textAt(value)).map((problem) => invalidField(at, value, problem)),
  );
}

/** A number from `least` to `most`. */
export function between(least: number, most: number): Check {
  const detail = `must be between ${String(least)} and ${String(most)}, inclusive`;
  return number((found) => found >= least && found <= most, detail);
}

/** A number that is not below `least`. */
export function atLeast(least: number): Check {
  return number((found) => found >= least, `must be greater than or equal to ${String(least)}`);
}

/** A number that must pass a test, even if it is zero. */
export function number(isValid: (found: number) => boolean, detail: string): Check {
  return (value, at) => {
    const found = numberAt(value);
    return found === undefined || isValid(found) ? nothing : [invalidField(at, value, detail)];
  };
}

/** No two items of a list have the same value in a field, or are the same string. */
export function distinct(field?: FieldName): Check {
  return (value, at) => {
    if (!isJsonArray(value)) return nothing;
    const seen = new Set<string>();
    const errors: FieldError[] = [];
    for (const [index, item] of value.entries()) {
      const found = field === undefined ? textAt(item) : textAt(item, field);
      const place = `${at}[${String(index)}]`;
      if (found !== '' && seen.has(found)) {
        errors.push(duplicateField(field === undefined ? place : fieldAt(place, field), found));
      }
      seen.add(found);
    }
    return errors;
  };
}

/** Whether a value is absent or Go's zero value. An empty object counts as set. */
export function isUnset(value: Json | undefined): boolean {
  if (value === undefined || value === null || value === '' || value === 0) return true;
  return isJsonArray(value) && value.length === 0;
}

/** Adds a value to those seen, and returns whether it was among them already. */
export function isRepeat<Value>(seen: Set<Value>, value: Value): boolean {
  return seen.size === seen.add(value).size;
}
