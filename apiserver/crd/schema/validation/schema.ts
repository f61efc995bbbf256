/** Everything a version's schema must be, in the order in which Kubernetes looks (K89). */
import { forbiddenField, invalidField, type FieldError } from '../../../machinery/field-error';
import { textAt } from '../../../machinery/fields';
import type { JsonObject } from '../../../machinery/object';
import { expressionErrors, validateDefaultsByRules } from '../rules';
import { defaultErrors } from './defaults';
import { schemaWordErrors } from './schema-words';
import { structuralErrors } from './structural';

/** What the root may say if `status` is validated for itself, as k8s names it in Go. */
const rootWords: readonly string[] = [
  ...['Description', 'Type', 'Format', 'Title', 'Maximum', 'ExclusiveMaximum', 'Minimum'],
  ...['ExclusiveMinimum', 'MaxLength', 'MinLength', 'Pattern', 'MaxItems', 'MinItems'],
  ...['UniqueItems', 'MultipleOf', 'Required', 'Items', 'Properties', 'ExternalDocs', 'Example'],
  ...['XPreserveUnknownFields', 'XValidations'],
];

/** What else matters of a schema. */
export interface SchemaFacts {
  /** Whether there is a status subresource. */
  readonly hasStatus: boolean;
  /** Whether the version had this schema before. */
  readonly isOld: boolean;
}

/** What is wrong with a schema. */
export function schemaErrors(
  schema: JsonObject,
  at: string,
  { hasStatus, isOld }: SchemaFacts,
): readonly FieldError[] {
  const errors: FieldError[] = hasStatus ? [...rootErrors(schema, at)] : [];
  if (schema['nullable'] === true) {
    errors.push(forbiddenField(`${at}.nullable`, 'nullable cannot be true at the root'));
  }
  const words = schemaWordErrors(schema, at);
  // A word that no structural schema has makes it unreadable as one; the word is reported.
  const isReadable = !words.some(({ message }) => / is not supported$|not an array$/.test(message));
  if (isReadable) {
    const structural = structuralErrors(schema, at);
    errors.push(...structural);
    if (structural.length === 0) errors.push(...defaultErrors(schema, at));
  }
  const all = [...errors, ...words];
  // k8s: what is wrong with a schema would make no sense as a fault of an expression.
  if (all.length > 0) return all;
  const expressions = expressionErrors(schema, at, isOld);
  return expressions.length > 0 || isOld ? expressions : validateDefaultsByRules(schema, at);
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
