/**
 * Rejects schema keywords that CRDs do not support, and contradictory ones. k8s:
 * ValidateCustomResourceDefinitionOpenAPISchema. The schema is not yet known to be structural: it
 * may hold anything that the CRD's Go type allows.
 */
import {
  appendErrors,
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
  type FieldError,
} from '../../../machinery/field-error';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import { isTrueAt, listAt, objectAt, textAt } from '../../../machinery/fields';
import type { Json, JsonObject } from '../../../machinery/object';
import { listTypeErrors } from './list-types';
import { ruleErrors } from './rules';

type Errors = readonly FieldError[];

/** What a schema inherits from its ancestors. */
interface Surroundings {
  readonly isRoot: boolean;
  /** Whether it describes kind, apiVersion or metadata of a resource. */
  readonly isOfResource: boolean;
  /** Why a default is forbidden here; undefined if it is allowed. */
  readonly noDefaults: string | undefined;
}

const types = ['array', 'boolean', 'integer', 'number', 'object', 'string'];

const unsupportedWords: readonly (readonly [word: string, text?: string])[] = [
  ['id'],
  ['additionalItems'],
  ['patternProperties'],
  ['definitions'],
  ['dependencies'],
  ['$ref'],
];

/** Validates the keywords of a schema and its subschemas. */
export function schemaWordErrors(schema: JsonObject, at: string): Errors {
  const errors: FieldError[] = [];
  const around = { isRoot: true, isOfResource: false, noDefaults: undefined };
  addErrors(errors, schema, at, around);
  return errors;
}

function addErrors(
  errors: FieldError[],
  schema: JsonObject,
  at: string,
  around: Surroundings,
): void {
  appendErrors(errors, ownErrors(schema, at, around));
  if (
    schema['additionalProperties'] !== undefined ||
    schema['x-kubernetes-map-type'] !== undefined
  ) {
    appendErrors(errors, mapErrors(schema, at));
  }
  appendErrors(errors, listTypeErrors(schema, at), ruleErrors(schema, at));
  addErrorsBelow(errors, schema, at, around);
}

function ownErrors(schema: JsonObject, at: string, around: Surroundings): Errors {
  const errors: FieldError[] = [];
  const type = textAt(schema, 'type');
  if (type !== '' && !types.includes(type)) {
    errors.push(unsupportedField(`${at}.type`, type, types));
  }
  if (schema['default'] !== undefined && around.noDefaults !== undefined) {
    errors.push(forbiddenField(`${at}.default`, `must not be set ${around.noDefaults}`));
  }
  for (const [word] of unsupportedWords) {
    const isSaid = schema[word] !== undefined;
    if (isSaid) errors.push(forbiddenField(`${at}.${word}`, `${word} is not supported`));
  }
  if (type === 'null') {
    const text = 'type cannot be set to null, use nullable as an alternative';
    errors.push(forbiddenField(`${at}.type`, text));
  }
  if (isJsonArray(schema['items'])) {
    errors.push(forbiddenField(`${at}.items`, 'items must be a schema object and not an array'));
  }
  if (around.isOfResource && isTrueAt(schema, 'x-kubernetes-embedded-resource')) {
    const text = 'must not be used inside of resource meta';
    errors.push(forbiddenField(`${at}.x-kubernetes-embedded-resource`, text));
  }
  if (isTrueAt(schema, 'uniqueItems')) {
    const text = 'uniqueItems cannot be set to true since the runtime complexity becomes quadratic';
    errors.push(forbiddenField(`${at}.uniqueItems`, text));
  }
  if (schema['x-kubernetes-preserve-unknown-fields'] === false) {
    const text = 'must be true or undefined';
    errors.push(invalidField(`${at}.x-kubernetes-preserve-unknown-fields`, false, text));
  }
  return errors;
}

function mapErrors(schema: JsonObject, at: string): Errors {
  const errors: FieldError[] = [];
  const values = schema['additionalProperties'];
  const hasProperties = Object.keys(objectAt(schema, 'properties')).length > 0;
  if (hasProperties && values !== undefined && values !== true) {
    const text = 'additionalProperties and properties are mutual exclusive';
    errors.push(forbiddenField(`${at}.additionalProperties`, text));
  }
  const mapType = textAt(schema, 'x-kubernetes-map-type');
  if (schema['x-kubernetes-map-type'] === undefined) return errors;
  const type = textAt(schema, 'type');
  const text = 'must be object if x-kubernetes-map-type is specified';
  if (type === '') errors.push(requiredField(`${at}.type`, text));
  else if (type !== 'object') errors.push(invalidField(`${at}.type`, type, text));
  if (mapType !== 'atomic' && mapType !== 'granular') {
    const supported = ['atomic', 'granular'];
    errors.push(unsupportedField(`${at}.x-kubernetes-map-type`, mapType, supported));
  }
  return errors;
}

const resourceFields: ReadonlySet<string> = new Set(['metadata', 'kind', 'apiVersion']);

function addErrorsBelow(
  errors: FieldError[],
  schema: JsonObject,
  at: string,
  around: Surroundings,
): void {
  const inside = around.isRoot ? { ...around, isRoot: false } : around;
  const visit = (each: Json | undefined, place: string, surroundings = inside): void => {
    if (isJsonObject(each)) addErrors(errors, each, `${at}.${place}`, surroundings);
  };
  const values = schema['additionalProperties'];
  const noValueDefaults = 'inside additionalProperties applying to object metadata';
  if (!around.isOfResource) visit(values, 'additionalProperties');
  else visit(values, 'additionalProperties', { ...inside, noDefaults: noValueDefaults });
  const isResource = around.isRoot || isTrueAt(schema, 'x-kubernetes-embedded-resource');
  for (const [name, property] of Object.entries(objectAt(schema, 'properties'))) {
    const isOfResource = isResource && resourceFields.has(name);
    const noDefaults = around.isRoot ? `in top-level ${name}` : around.noDefaults;
    const surroundings = isOfResource ? { ...inside, isOfResource, noDefaults } : inside;
    visit(property, `properties[${name}]`, surroundings);
  }
  visit(schema['not'], 'not');
  for (const word of ['allOf', 'oneOf', 'anyOf']) {
    for (const [i, each] of listAt(schema, word).entries()) visit(each, `${word}[${String(i)}]`);
  }
  visit(schema['items'], 'items');
}
