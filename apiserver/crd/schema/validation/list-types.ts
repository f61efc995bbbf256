/** The requirements on the schema of a set or map list (`x-kubernetes-list-type`). */
import {
  appendErrors,
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
  type FieldError,
} from '../../../machinery/field-error';
import { isTrueAt, listAt, objectAt, textAt, textsAt } from '../../../machinery/fields';
import type { JsonObject } from '../../../machinery/object';

type Errors = readonly FieldError[];

const listTypes = ['atomic', 'set', 'map'];

/** Validates the list type of a schema, its keys and its items. */
export function listTypeErrors(schema: JsonObject, at: string): Errors {
  const listType = textAt(schema, 'x-kubernetes-list-type');
  const isUnset = schema['x-kubernetes-list-type'] === undefined;
  const keys = listAt(schema, 'x-kubernetes-list-map-keys');
  const errors: FieldError[] = [];
  if (keys.length > 0 && listType !== 'map') {
    const text = 'must be map if x-kubernetes-list-map-keys is non-empty';
    const place = `${at}.x-kubernetes-list-type`;
    errors.push(isUnset ? requiredField(place, text) : invalidField(place, listType, text));
  }
  if (isUnset) return errors;
  const type = textAt(schema, 'type');
  if (type !== 'array') {
    const text = 'must be array if x-kubernetes-list-type is specified';
    const place = `${at}.type`;
    errors.push(type === '' ? requiredField(place, text) : invalidField(place, type, text));
  }
  if (!listTypes.includes(listType)) {
    errors.push(unsupportedField(`${at}.x-kubernetes-list-type`, listType, listTypes));
  }
  const items = objectAt(schema, 'items');
  if (isTrueAt(items, 'nullable') && (listType === 'set' || listType === 'map')) {
    const text = `cannot be nullable when x-kubernetes-list-type is ${listType}`;
    errors.push(forbiddenField(`${at}.items.nullable`, text));
  }
  if (listType === 'set' && type === 'array') appendErrors(errors, setErrors(items, `${at}.items`));
  if (listType === 'map') appendErrors(errors, keyErrors(schema, at));
  return errors;
}

/** Items of a set are compared as a whole, so they must be atomic. */
function setErrors(items: JsonObject, at: string): Errors {
  const text = 'must be atomic as item of a list with x-kubernetes-list-type=set';
  const listType = textAt(items, 'x-kubernetes-list-type');
  switch (textAt(items, 'type')) {
    case 'array':
      if (listType === '' || listType === 'atomic') return [];
      return [invalidField(`${at}.x-kubernetes-list-type`, listType, text)];
    case 'object':
      if (textAt(items, 'x-kubernetes-map-type') === 'atomic') return [];
      return [invalidField(`${at}.x-kubernetes-map-type`, 'null', text)];
    default:
      return [];
  }
}

function keyErrors(schema: JsonObject, at: string): Errors {
  const keys = textsAt(schema, 'x-kubernetes-list-map-keys');
  const items = objectAt(schema, 'items');
  const place = `${at}.x-kubernetes-list-map-keys`;
  const errors: FieldError[] = [];
  if (keys.length === 0) {
    const text = 'must not be empty if x-kubernetes-list-type is map';
    errors.push(requiredField(place, text));
  }
  if (schema['items'] === undefined) {
    const text = 'must have a schema if x-kubernetes-list-type is map';
    return [...errors, requiredField(`${at}.items`, text)];
  }
  const type = textAt(items, 'type');
  if (type !== 'object') {
    const text = "must be object if parent array's x-kubernetes-list-type is map";
    return [...errors, invalidField(`${at}.items.type`, type, text)];
  }
  const seen = new Set<string>();
  const required = new Set(textsAt(items, 'required'));
  for (const key of keys) {
    if (objectAt(items, 'properties')[key] === undefined) {
      errors.push(invalidField(place, keys, 'entries must all be names of item properties'));
    } else
      appendErrors(
        errors,
        keyPropertyErrors(items, key, required.has(key), `${at}.items.properties[${key}]`),
      );
    if (seen.has(key)) {
      errors.push(invalidField(place, keys, 'must not contain duplicate entries'));
    }
    seen.add(key);
  }
  return errors;
}

/** A key must be a scalar that every item has. */
function keyPropertyErrors(
  items: JsonObject,
  key: string,
  isRequired: boolean,
  at: string,
): Errors {
  const property = objectAt(items, 'properties', key);
  const errors: FieldError[] = [];
  const type = textAt(property, 'type');
  if (type === 'array' || type === 'object') {
    const text = "must be a scalar type if parent array's x-kubernetes-list-type is map";
    errors.push(invalidField(`${at}.type`, 'object', text));
  }
  const reason = 'this property is in x-kubernetes-list-map-keys, so it';
  if (!isRequired && property['default'] === undefined) {
    const text = `${reason} must have a default or be a required property`;
    errors.push(requiredField(`${at}.default`, text));
  }
  if (isTrueAt(property, 'nullable')) {
    errors.push(forbiddenField(`${at}.nullable`, `${reason} cannot be nullable`));
  }
  return errors;
}
