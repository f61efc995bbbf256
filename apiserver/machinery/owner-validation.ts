/** Validates `metadata.ownerReferences`, with the messages of Kubernetes. */
import { invalidField, type FieldError } from './field-error';
import { isJsonArray, isJsonObject } from './json';
import type { Json } from './object';

/** Returns the errors of the list at the field path `at`. */
export function ownerErrors(owners: Json | undefined, at: string): readonly FieldError[] {
  if (!isJsonArray(owners)) return [];
  const errors: FieldError[] = [];
  const controllers: string[] = [];
  for (const owner of owners.filter(isJsonObject)) {
    const text = (field: string): string => (typeof owner[field] === 'string' ? owner[field] : '');
    // k8s names the fields without the reference's index.
    if (!/^([^/]*\/)?[^/]+$/.test(text('apiVersion'))) {
      errors.push(
        invalidField(`${at}.apiVersion`, text('apiVersion'), 'version must not be empty'),
      );
    }
    for (const field of ['kind', 'name', 'uid']) {
      if (text(field) === '') errors.push(invalidField(`${at}.${field}`, '', 'must not be empty'));
    }
    if (text('apiVersion') === 'v1' && text('kind') === 'Event') {
      errors.push(invalidField(at, owner, '/v1, Kind=Event is disallowed from being an owner'));
    }
    if (owner['controller'] === true) controllers.push(`${text('kind')}/${text('name')}`);
  }
  const [first = '', ...others] = controllers;
  for (const other of others) {
    const text =
      'Only one reference can have Controller set to true. ' +
      `Found "true" in references for ${first} and ${other}`;
    errors.push(invalidField(at, owners, text));
  }
  return errors;
}
