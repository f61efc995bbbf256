/** All validation of a version's schema, in Kubernetes' order (K89). */
import { forbiddenField, invalidField, type FieldError } from '../../../machinery/field-error';
import { textAt } from '../../../machinery/fields';
import type { JsonObject } from '../../../machinery/object';
import { expressionErrors, validateDefaultsByRules, type RuleCompiler } from '../rules';
import { subschemasOf } from '../subschemas';
import { defaultErrors } from './defaults';
import { schemaWordErrors } from './schema-words';
import { structuralErrors } from './structural';

/** The keywords that the root may have with a status subresource, by their Go names. */
const rootWords: readonly string[] = [
  'Description',
  'Type',
  'Format',
  'Title',
  'Maximum',
  'ExclusiveMaximum',
  'Minimum',
  'ExclusiveMinimum',
  'MaxLength',
  'MinLength',
  'Pattern',
  'MaxItems',
  'MinItems',
  'UniqueItems',
  'MultipleOf',
  'Required',
  'Items',
  'Properties',
  'ExternalDocs',
  'Example',
  'XPreserveUnknownFields',
  'XValidations',
];

/** Errors of keywords with which a schema cannot even be read as a structural one. */
const UNREADABLE = / is not supported$|not an array$|must be true or undefined$/;
/** With more keyword errors, CEL rules are not compiled: matching both takes quadratic time. */
const KEYWORD_ERRORS_MAX = 100;

/** The context in which a schema is validated. */
export interface SchemaFacts {
  /** Whether there is a status subresource. */
  readonly hasStatus: boolean;
  /** Whether the version had this schema before. */
  readonly isOld: boolean;
  /** Whether the CRD had and keeps `preserveUnknownFields`, which allows any schema. */
  readonly isUnpruned: boolean;
  readonly compiler: RuleCompiler;
}

/** Validates a schema's keywords, structure, defaults and CEL rules. */
export function schemaErrors(
  schema: JsonObject,
  at: string,
  { hasStatus, isOld, isUnpruned, compiler }: SchemaFacts,
): readonly FieldError[] {
  const errors: FieldError[] = hasStatus ? [...rootErrors(schema, at)] : [];
  if (schema['nullable'] === true) {
    errors.push(forbiddenField(`${at}.nullable`, 'nullable cannot be true at the root'));
  }
  const words = schemaWordErrors(schema, at);
  const plain = [...errors, ...words];
  if (words.some(({ message }) => UNREADABLE.test(message))) return plain;
  if (subschemasOf(schema).some((each) => each['$schema'] !== undefined)) {
    const unsupported = invalidField(at, '', "OpenAPIV3Schema 'schema' is not supported");
    return plain.length > 0 ? plain : [unsupported];
  }
  // Each stage relies on the one before.
  let blocking = structuralErrors(schema, at);
  if (blocking.length > 0 && isUnpruned) return plain;
  if (blocking.length === 0) blocking = defaultErrors(schema, at, compiler.gates);
  if (blocking.length === 0 && !isOld)
    blocking = validateDefaultsByRules(schema, at, compiler.gates);
  if (blocking.length > 0) return [...errors, ...blocking, ...words];
  // k8s compiles the rules of a schema only if it and the schemas in it have no other error.
  const isValidAt = (path: string): boolean => !words.some(({ field }) => field.startsWith(path));
  const expressions =
    words.length > KEYWORD_ERRORS_MAX ? [] : expressionErrors(schema, at, compiler, isOld);
  return [
    ...plain,
    ...expressions.filter(({ field }) =>
      isValidAt(field.replace(/x-kubernetes-validations.*/, '')),
    ),
  ];
}

function rootErrors(schema: JsonObject, at: string): readonly FieldError[] {
  const type = textAt(schema, 'type');
  if (type !== 'object' && type !== '') {
    const text =
      'only "object" is allowed as the type at the root of the schema if the status subresource ' +
      'is enabled';
    return [invalidField(`${at}.type`, type, text)];
  }
  const allowed = new Set(rootWords.map((word) => word.toLowerCase()));
  const wordOf = (name: string): string => name.replace(/^x-kubernetes-/, 'x').replaceAll('-', '');
  const other = Object.keys(schema).find((name) => !allowed.has(wordOf(name).toLowerCase()));
  if (other === undefined) return [];
  const text =
    `only [${rootWords.join(' ')}] fields are allowed at the root of the schema if the status ` +
    'subresource is enabled';
  return [invalidField(at, schema, text)];
}
