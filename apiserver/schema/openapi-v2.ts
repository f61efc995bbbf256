/**
 * Merges all OpenAPI v3 documents into one v2 document (K61). It omits alternatives and null, which
 * v2 cannot express, and defaults, as Kubernetes does.
 */
import { isTrueAt, objectAt, objectsAt, textAt, textsAt, withoutFields } from '../machinery/fields';
import { isJsonObject } from '../machinery/json';
import type { Json, JsonObject } from '../machinery/object';

const componentsPrefix = '#/components/schemas/';
const definitionsPrefix = '#/definitions/';

/** Builds the document. A definition that occurs in several inputs must be the same in each. */
export function openapiV2Document(documents: readonly JsonObject[]): JsonObject {
  const paths: Record<string, Json> = {};
  const definitions: Record<string, Json> = {};
  for (const document of documents) {
    for (const [path, item] of Object.entries(objectAt(document, 'paths'))) {
      paths[path] = pathItem(objectAt(item));
    }
    for (const [name, schema] of Object.entries(objectAt(document, 'components', 'schemas'))) {
      definitions[name] ??= definition(objectAt(schema));
    }
  }
  return { swagger: '2.0', info: objectAt(documents[0], 'info'), paths, definitions };
}

function pathItem(item: JsonObject): JsonObject {
  const operations = Object.entries(withoutFields(item, 'parameters')).map(
    ([method, each]) => [method, operation(objectAt(each))] as const,
  );
  return {
    ...Object.fromEntries(operations),
    parameters: objectsAt(item, 'parameters').map(parameter),
  };
}

function operation(item: JsonObject): JsonObject {
  const content = objectAt(item, 'requestBody', 'content');
  const consumes = Object.keys(content);
  const body = consumes.length === 0 ? [] : [bodyParameter(content)];
  const responses = Object.entries(objectAt(item, 'responses')).map(([code, answer]) => {
    const schema = schemaOfContent(objectAt(answer, 'content'));
    return [code, { description: textAt(answer, 'description'), ...schema }] as const;
  });
  return {
    ...withoutFields(item, 'requestBody', 'parameters', 'responses'),
    consumes: consumes.length === 0 ? ['*/*'] : consumes,
    produces: ['application/json', 'application/yaml'],
    parameters: [...body, ...objectsAt(item, 'parameters').map(parameter)],
    responses: Object.fromEntries(responses),
  };
}

function bodyParameter(content: JsonObject): JsonObject {
  return { name: 'body', in: 'body', required: true, ...schemaOfContent(content) };
}

/** Every media type of a request or a response has the same schema. */
function schemaOfContent(content: JsonObject): JsonObject {
  const [first] = Object.values(content);
  return first === undefined ? {} : { schema: schemaOf(objectAt(first, 'schema')) };
}

/** Converts a parameter to v2, which has its type beside its name and not in `schema`. */
function parameter(item: JsonObject): JsonObject {
  return { ...withoutFields(item, 'schema'), ...objectAt(item, 'schema') };
}

const SAME_IN_BOTH: ReadonlySet<string> = new Set([
  'title',
  'description',
  'required',
  'enum',
  'type',
  'format',
  'pattern',
  'minimum',
  'maximum',
  'exclusiveMinimum',
  'exclusiveMaximum',
  'multipleOf',
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
  'minProperties',
  'maxProperties',
]);

const KINDS = 'x-kubernetes-group-version-kind';
const IS_OPEN = 'x-kubernetes-preserve-unknown-fields';

/** Converts a definition. An open kind loses its properties, or kubectl would reject others. */
function definition(schema: JsonObject): JsonObject {
  if (!isTrueAt(schema, IS_OPEN) || schema[KINDS] === undefined) return schemaOf(schema);
  const selectable = 'x-kubernetes-selectable-fields';
  return { type: 'object', [KINDS]: schema[KINDS], [selectable]: schema[selectable] };
}

function schemaOf(schema: JsonObject): JsonObject {
  const reference = textAt(schema, '$ref') || textAt(objectsAt(schema, 'allOf')[0], '$ref');
  const result: Record<string, Json | undefined> = {};
  for (const [word, value] of Object.entries(schema)) {
    if (word.startsWith('x-') || SAME_IN_BOTH.has(word)) result[word] = value;
  }
  if (reference !== '') {
    return { ...result, $ref: definitionsPrefix + reference.slice(componentsPrefix.length) };
  }
  // Omitting the type allows any value, including null and unknown fields.
  const isOpen =
    isTrueAt(schema, IS_OPEN) && ['object', 'array', ''].includes(textAt(schema, 'type'));
  const isUntyped = isOpen || isTrueAt(schema, 'nullable');
  if (textAt(schema, 'format') === 'int-or-string') return { ...result, type: 'string' };
  const { properties, items, additionalProperties } = schema;
  if (additionalProperties !== undefined) {
    const isSchema = isJsonObject(additionalProperties);
    result['additionalProperties'] = isSchema
      ? schemaOf(additionalProperties)
      : additionalProperties;
    if (isTrueAt(additionalProperties, 'nullable')) result['required'] = undefined;
  }
  if (isOpen && isTrueAt(schema, 'x-kubernetes-embedded-resource')) {
    result['required'] = requiredWithout(schema, ['kind', 'apiVersion']);
  }
  if (isUntyped) return withoutFields(result, 'type');
  if (isJsonObject(properties)) {
    const entries = Object.entries(properties);
    const maybeNull = entries.filter(([, each]) => isTrueAt(each, 'nullable'));
    if (maybeNull.length > 0) {
      const names = maybeNull.map(([name]) => name);
      result['required'] = requiredWithout(schema, names);
    }
    result['properties'] = Object.fromEntries(
      entries.map(([name, each]) => [name, schemaOf(objectAt(each))]),
    );
  }
  if (isJsonObject(items)) result['items'] = schemaOf(items);
  return result;
}

function requiredWithout(schema: JsonObject, names: readonly string[]): Json | undefined {
  const required = textsAt(schema, 'required').filter((name) => !names.includes(name));
  return required.length === 0 ? undefined : required;
}
