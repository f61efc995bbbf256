/**
 * Checks that a schema is structural: every field declares its type, and `allOf`, `anyOf`, `oneOf`
 * and `not` only constrain fields that are declared outside them. Pruning unknown fields needs such
 * a schema. k8s: apiextensions-apiserver/pkg/apiserver/schema/validation.go.
 */
import {
  appendErrors,
  forbiddenField,
  invalidField,
  requiredField,
  type FieldError,
} from '../../../machinery/field-error';
import { sameJson } from '../../../machinery/json';
import type { Json } from '../../../machinery/object';
import type { SpendSteps } from '../../../machinery/pattern-program';
import { limitedSteps, patternProblem, StepsExceeded } from '../../../machinery/re2';
import type { StructuralSchema } from '../../../schema';
import { PATTERN_STEPS_MAX } from '../values';
import { unfoundedRules } from './completeness';

type Errors = readonly FieldError[];

/** A schema's position, which selects the message for a missing type. */
type Level = 'root' | 'items' | 'field';

const missingTypes: Readonly<Record<Level, string>> = {
  root: 'must not be empty at the root',
  items: 'must not be empty for specified array items',
  field: 'must not be empty for specified object fields',
};

/** The reasons why a schema is not structural, sorted. */
export function structuralErrors(schema: StructuralSchema, at: string): Errors {
  const errors: FieldError[] = [];
  addErrors({ errors, spend: limitedSteps(PATTERN_STEPS_MAX) }, schema, 'root', at);
  appendErrors(errors, unfoundedRules(schema, at));
  const textOf = ({ field, message }: FieldError): string => `${field}: ${message}`;
  return errors.sort((a, b) => (textOf(a) < textOf(b) ? -1 : 1));
}

/** The errors so far, and the step budget for checking the schema's patterns. */
interface Findings {
  readonly errors: FieldError[];
  readonly spend: SpendSteps;
}

function addErrors(found: Findings, schema: StructuralSchema, level: Level, at: string): void {
  const { errors, spend } = found;
  const { items, properties = {}, additionalProperties } = schema;
  if (schema.type === 'array' && items === undefined) {
    errors.push(requiredField(`${at}.items`, 'must be specified'));
  }
  if (items !== undefined) addErrors(found, items, 'items', `${at}.items`);
  for (const [name, property] of Object.entries(properties)) {
    addErrors(found, property, 'field', `${at}.properties[${name}]`);
  }
  if (additionalProperties !== undefined && level === 'root') {
    errors.push(forbiddenField(`${at}.additionalProperties`, 'must not be used at the root'));
  }
  if (typeof additionalProperties === 'object') {
    addErrors(found, additionalProperties, 'field', `${at}.additionalProperties`);
  }
  appendErrors(errors, extensionErrors(schema, at), ruleErrors(schema, at, spend));
  appendErrors(errors, typeErrors(schema, level, at), resourceErrors(schema, level, at));
}

function extensionErrors(schema: StructuralSchema, at: string): Errors {
  if (schema['x-kubernetes-int-or-string'] !== true) return [];
  return (['x-kubernetes-preserve-unknown-fields', 'x-kubernetes-embedded-resource'] as const)
    .filter((name) => schema[name] === true)
    .map((name) =>
      invalidField(`${at}.${name}`, true, 'must be false if x-kubernetes-int-or-string is true'),
    );
}

function typeErrors(schema: StructuralSchema, level: Level, at: string): Errors {
  const { type = '' } = schema;
  const errors: FieldError[] = [];
  const isFree =
    schema['x-kubernetes-int-or-string'] === true ||
    schema['x-kubernetes-preserve-unknown-fields'] === true;
  if (schema['x-kubernetes-embedded-resource'] === true) {
    const text = 'must be object if x-kubernetes-embedded-resource is true';
    if (type === '') errors.push(requiredField(`${at}.type`, text));
    else if (type !== 'object') errors.push(invalidField(`${at}.type`, type, text));
  } else if (type === '' && !isFree) {
    errors.push(requiredField(`${at}.type`, missingTypes[level]));
  }
  if (level === 'root' && type !== '' && type !== 'object') {
    errors.push(invalidField(`${at}.type`, type, 'must be object at the root'));
  }
  return errors;
}

/** Rules of schemas that describe a whole resource: the root, and embedded ones. */
function resourceErrors(schema: StructuralSchema, level: Level, at: string): Errors {
  const { properties = {}, additionalProperties } = schema;
  const isEmbedded = schema['x-kubernetes-embedded-resource'] === true;
  const isResource = isEmbedded || level === 'root';
  const errors: FieldError[] = [];
  if (isEmbedded && additionalProperties !== undefined) {
    const text = 'must not be used if x-kubernetes-embedded-resource is set';
    errors.push(forbiddenField(`${at}.additionalProperties`, text));
  }
  for (const name of isResource ? ['kind', 'apiVersion'] : []) {
    const type = properties[name]?.type ?? '';
    if (properties[name] === undefined || type === 'string') continue;
    errors.push(invalidField(`${at}.properties[${name}].type`, type, 'must be string'));
  }
  const { metadata } = properties;
  if (metadata !== undefined && isResource && metadata.type !== 'object') {
    const type = metadata.type ?? '';
    errors.push(invalidField(`${at}.properties[metadata].type`, type, 'must be object'));
  }
  if (metadata !== undefined && level === 'root' && !isPlainMetadata(metadata)) {
    const text =
      'must not specify anything other than name and generateName, but metadata is implicitly ' +
      'specified';
    errors.push(forbiddenField(`${at}.properties[metadata]`, text));
  }
  const isOpen = schema['x-kubernetes-preserve-unknown-fields'] === true;
  if (isEmbedded && !isOpen && Object.keys(properties).length === 0) {
    const text =
      'must not be empty if x-kubernetes-embedded-resource is true without ' +
      'x-kubernetes-preserve-unknown-fields';
    errors.push(requiredField(`${at}.properties`, text));
  }
  return errors;
}

/** A schema may constrain only `name` and `generateName` of the metadata. */
function isPlainMetadata({ properties = {}, ...others }: StructuralSchema): boolean {
  const names = Object.keys(properties);
  return (
    names.every((name) => name === 'name' || name === 'generateName') &&
    Object.keys(others).every((name) => name === 'type' || name === 'default')
  );
}

const integerOrString: Json = [{ type: 'integer' }, { type: 'string' }];

function isIntOrString({ anyOf }: StructuralSchema): boolean {
  return sameJson(anyOf as Json | undefined, integerOrString);
}

/** Checks `allOf`, `anyOf`, `oneOf` and `not`, which may have a type only for int-or-string. */
function ruleErrors(schema: StructuralSchema, at: string, spend: SpendSteps): Errors {
  const { anyOf = [], allOf = [], oneOf = [], not, pattern = '' } = schema;
  const errors: FieldError[] = [];
  if (!isIntOrString(schema)) {
    for (const [i, rule] of anyOf.entries()) {
      appendErrors(errors, narrowingErrors(rule, `${at}.anyOf[${String(i)}]`, spend));
    }
  }
  for (const [i, rule] of allOf.entries()) {
    const place = `${at}.allOf[${String(i)}]`;
    const isException = i === 0 && isIntOrString(rule);
    appendErrors(
      errors,
      narrowingErrors(isException ? without(rule, 'anyOf') : rule, place, spend),
    );
  }
  for (const [i, rule] of oneOf.entries()) {
    appendErrors(errors, narrowingErrors(rule, `${at}.oneOf[${String(i)}]`, spend));
  }
  if (not !== undefined) appendErrors(errors, narrowingErrors(not, `${at}.not`, spend));
  const problem = pattern === '' ? undefined : problemOf(pattern, spend);
  if (problem !== undefined) {
    const text = `must be a valid regular expression, but isn't: ${problem}`;
    errors.push(invalidField(`${at}.pattern`, pattern, text));
  }
  return errors;
}

function problemOf(pattern: string, spend: SpendSteps): string | undefined {
  try {
    return patternProblem(pattern, spend);
  } catch (error) {
    if (!(error instanceof StepsExceeded)) throw error;
    return 'the patterns of one schema are too large for keelson';
  }
}

/** The keywords that such a constraint may not have, with their messages. */
const forbiddenInRules = [
  ['type', 'must be empty to be structural'],
  ['additionalProperties', 'must be undefined to be structural'],
  ['default', 'must be undefined to be structural'],
  ['title', 'must be empty to be structural'],
  ['description', 'must be empty to be structural'],
  ['nullable', 'must be false to be structural'],
  ['x-kubernetes-preserve-unknown-fields', 'must be false to be structural'],
  ['x-kubernetes-embedded-resource', 'must be false to be structural'],
  ['x-kubernetes-int-or-string', 'must be false to be structural'],
  ['x-kubernetes-list-map-keys', 'must be empty to be structural'],
  ['x-kubernetes-list-type', 'must be undefined to be structural'],
  ['x-kubernetes-map-type', 'must be undefined to be structural'],
  ['x-kubernetes-validations', 'must be empty to be structural'],
] as const satisfies readonly (readonly [keyof StructuralSchema, string])[];

function narrowingErrors(rule: StructuralSchema, at: string, spend: SpendSteps): Errors {
  const { items, properties = {} } = rule;
  const errors: FieldError[] = [...ruleErrors(rule, at, spend)];
  if (items !== undefined) appendErrors(errors, narrowingErrors(items, `${at}.items`, spend));
  for (const [name, property] of Object.entries(properties)) {
    appendErrors(errors, narrowingErrors(property, `${at}.properties[${name}]`, spend));
  }
  for (const [name, text] of forbiddenInRules) {
    const value = rule[name];
    const isSaid =
      value !== undefined && value !== '' && (value !== false || name === 'additionalProperties');
    if (isSaid) errors.push(forbiddenField(`${at}.${name}`, text));
  }
  if (properties['metadata'] !== undefined) {
    const text = 'must not be specified in a nested context';
    errors.push(forbiddenField(`${at}.properties[metadata]`, text));
  }
  return errors;
}

function without(schema: StructuralSchema, name: keyof StructuralSchema): StructuralSchema {
  return Object.fromEntries(Object.entries(schema).filter(([each]) => each !== name));
}
