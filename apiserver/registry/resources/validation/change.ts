/** Checks of a write as a whole, and of what an update changes. */
import { forbiddenField, invalidField } from '../../../machinery/field-error';
import type { DottedPath } from '../../../machinery/field-names';
import { valueAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import type { KubernetesObject } from '../../../machinery/object';
import { all, type Check, type FieldErrors } from './check';

/** Validates an object. `old` is the one that it replaces, and undefined on create. */
export type Validation = (object: KubernetesObject, old?: KubernetesObject) => FieldErrors;

/** Runs checks on the whole object. */
export function always(...checks: readonly Check[]): Validation {
  const check = all(...checks);
  return (object) => check(object, '');
}

/** Runs checks on the whole object, if it is new. */
export function onCreate(...checks: readonly Check[]): Validation {
  const check = always(...checks);
  return (object, old) => (old === undefined ? check(object) : []);
}

/** Runs validations in order and collects their errors. */
export function validations(...parts: readonly Validation[]): Validation {
  return (object, old) => parts.flatMap((part) => part(object, old));
}

/** Validates an update against the stored object. */
export type ChangeCheck = (object: KubernetesObject, old: KubernetesObject) => FieldErrors;

/** Runs `check` on the new value at a dotted path if it differs, and reports at `shownAs`. */
export function onChange<Path extends string>(
  path: DottedPath<Path>,
  check: Check,
  shownAs: string = path,
): ChangeCheck {
  const names = path.split('.');
  return (object, old) => {
    const value = valueAt(object, ...names);
    return sameJson(value, valueAt(old, ...names)) ? [] : check(value, shownAs);
  };
}

/** Rejects a changed value as invalid. */
export const immutableValue: Check = (value, at) => [invalidField(at, value, 'field is immutable')];

/** Rejects a changed value as forbidden. */
export function forbiddenValue(detail: string): Check {
  return (_, at) => [forbiddenField(at, detail)];
}

/** Rejects any change to the fields at these dotted paths, such as `spec.selector`. */
export function immutable<Path extends string>(...paths: readonly DottedPath<Path>[]): ChangeCheck {
  return allChanges(...paths.map((path: string) => onChange(path, immutableValue)));
}

/** Runs change checks in order and collects their errors. */
export function allChanges(...checks: readonly ChangeCheck[]): ChangeCheck {
  return (object, old) => checks.flatMap((check) => check(object, old));
}
