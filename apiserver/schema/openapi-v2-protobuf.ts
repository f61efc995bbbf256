/**
 * OpenAPI v2 as protobuf, the form that kubectl requests: `openapi.v2.Document` of
 * google/gnostic-models. `openapi-v2.proto` has the part of it that keelson uses.
 */
import type { Given } from '../../base/protobuf';
import { isTrueAt, listAt, objectAt, objectsAt, textAt, textsAt } from '../machinery/fields';
import type { Json, JsonObject } from '../machinery/object';
import { stringifyYaml } from '../machinery/yaml';
import * as proto from './generated/openapi-v2';

/** Encodes a document that `openapiV2Document` produced. */
export function encodeOpenapiV2(document: JsonObject): Uint8Array {
  const { info, paths, definitions } = document;
  return proto.Document.encode({
    swagger: textAt(document, 'swagger'),
    info: { title: textAt(info, 'title'), version: textAt(info, 'version') },
    paths: { path: named(paths, pathItemToProto) },
    definitions: { additionalProperties: named(definitions, schemaToProto) },
  });
}

function pathItemToProto(item: JsonObject): Given<proto.PathItem> {
  return {
    get: optional(item['get'], operationToProto),
    put: optional(item['put'], operationToProto),
    post: optional(item['post'], operationToProto),
    delete: optional(item['delete'], operationToProto),
    patch: optional(item['patch'], operationToProto),
    parameters: objectsAt(item, 'parameters').map(parameterToProto),
  };
}

function operationToProto(operation: JsonObject): Given<proto.Operation> {
  return {
    tags: textsAt(operation, 'tags'),
    description: textAt(operation, 'description'),
    operationId: textAt(operation, 'operationId'),
    produces: textsAt(operation, 'produces'),
    consumes: textsAt(operation, 'consumes'),
    parameters: objectsAt(operation, 'parameters').map(parameterToProto),
    responses: { responseCode: named(operation['responses'], responseToProto) },
    vendorExtension: extensionsOf(operation),
  };
}

function responseToProto(response: JsonObject): Given<proto.ResponseValue> {
  const schema = optional(response['schema'], schemaItemToProto);
  return { response: { description: textAt(response, 'description'), schema } };
}

function parameterToProto(parameter: JsonObject): Given<proto.ParametersItem> {
  const name = textAt(parameter, 'name');
  const place = textAt(parameter, 'in');
  if (place === 'body') {
    const schema = schemaToProto(objectAt(parameter, 'schema'));
    return { parameter: { bodyParameter: { name, in: place, required: true, schema } } };
  }
  const plain = {
    name,
    in: place,
    required: isTrueAt(parameter, 'required'),
    type: textAt(parameter, 'type'),
    uniqueItems: isTrueAt(parameter, 'uniqueItems'),
  };
  const nonBodyParameter = place === 'query' ? { queryParameter: plain } : { pathParameter: plain };
  return { parameter: { nonBodyParameter } };
}

function schemaToProto(schema: JsonObject): Given<proto.Schema> {
  const { default: initial, additionalProperties, type, items, properties } = schema;
  return {
    ref: textAt(schema, '$ref'),
    format: textAt(schema, 'format'),
    title: textAt(schema, 'title'),
    description: textAt(schema, 'description'),
    pattern: textAt(schema, 'pattern'),
    default: initial === undefined ? undefined : anyToProto(initial),
    required: textsAt(schema, 'required'),
    enum: listAt(schema, 'enum').map(anyToProto),
    additionalProperties:
      typeof additionalProperties === 'boolean'
        ? { boolean: additionalProperties }
        : optional(additionalProperties, schemaItemToProto),
    type: optional(type, () => ({ value: [textAt(type)].filter((name) => name !== '') })),
    items: optional(items, (item) => ({ schema: [schemaToProto(item)] })),
    properties: optional(properties, (all) => ({
      additionalProperties: named(all, schemaToProto),
    })),
    vendorExtension: extensionsOf(schema),
  };
}

function schemaItemToProto(schema: JsonObject): Given<proto.SchemaItem> {
  return { schema: schemaToProto(schema) };
}

function extensionsOf(owner: JsonObject): readonly proto.NamedAny[] {
  return Object.entries(owner)
    .filter(([name]) => name.startsWith('x-'))
    .map(([name, value]) => ({ name, value: anyToProto(value) }));
}

function anyToProto(value: Json | undefined): proto.Any {
  return { yaml: stringifyYaml(value ?? null, 'kubernetes') };
}

/** gnostic represents a map as a list of names and values. */
function named<T>(
  map: Json | undefined,
  convert: (value: JsonObject) => T,
): readonly { readonly name: string; readonly value: T }[] {
  const entries = Object.entries(objectAt(map));
  return entries.map(([name, value]) => ({ name, value: convert(objectAt(value)) }));
}

function optional<T>(value: Json | undefined, convert: (value: JsonObject) => T): T | undefined {
  return value === undefined ? undefined : convert(objectAt(value));
}
