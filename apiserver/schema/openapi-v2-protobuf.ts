/**
 * OpenAPI v2 as protobuf, in which kubectl asks for it: `openapi.v2.Document` of
 * google/gnostic-models. `openapi-v2.proto` beside this file has the part that is written here.
 */
import { ProtoWriter } from '../../base/encoding/proto-writer';
import { isTrueAt, objectAt, objectsAt, textAt, textsAt } from '../machinery/fields';
import type { Json, JsonObject } from '../machinery/object';

/** Writes a message's fields. */
type Write = (writer: ProtoWriter, value: JsonObject) => void;

/** The bytes of a document as `openapiV2Document` makes it. */
export function encodeOpenapiV2(document: JsonObject): Uint8Array {
  const { info, paths, definitions } = document;
  return new ProtoWriter()
    .text(1, textAt(document, 'swagger'))
    .message(2, (writer) => writer.text(1, textAt(info, 'title')).text(2, textAt(info, 'version')))
    .message(8, (writer) => writeNamed(writer, 2, paths, writePathItem))
    .message(9, (writer) => writeNamed(writer, 1, definitions, writeSchema))
    .take();
}

/** A map: one message with name and value for each entry. */
function writeNamed(writer: ProtoWriter, field: number, map: Json | undefined, write: Write): void {
  for (const [name, value] of Object.entries(objectAt(map))) {
    writer.message(field, () => {
      writer.text(1, name).message(2, () => write(writer, objectAt(value)));
    });
  }
}

/** Fields whose names begin with `x-`; their values are YAML, of which JSON is a part. */
function writeExtensions(writer: ProtoWriter, field: number, owner: JsonObject): void {
  for (const [name, value] of Object.entries(owner)) {
    if (!name.startsWith('x-')) continue;
    writer.message(field, () => writer.text(1, name).message(2, () => writeAny(writer, value)));
  }
}

function writeAny(writer: ProtoWriter, value: Json | undefined): void {
  writer.text(2, JSON.stringify(value));
}

function writeTexts(writer: ProtoWriter, field: number, texts: readonly string[]): void {
  for (const text of texts) writer.textAlways(field, text);
}

const methods = [
  [2, 'get'],
  [3, 'put'],
  [4, 'post'],
  [5, 'delete'],
  [8, 'patch'],
] as const;

function writePathItem(writer: ProtoWriter, item: JsonObject): void {
  for (const [field, method] of methods) {
    if (item[method] === undefined) continue;
    writer.message(field, () => writeOperation(writer, objectAt(item, method)));
  }
  writeParameters(writer, 9, item);
}

function writeOperation(writer: ProtoWriter, operation: JsonObject): void {
  writeTexts(writer, 1, textsAt(operation, 'tags'));
  writer.text(3, textAt(operation, 'description')).text(5, textAt(operation, 'operationId'));
  writeTexts(writer, 6, textsAt(operation, 'produces'));
  writeTexts(writer, 7, textsAt(operation, 'consumes'));
  writeParameters(writer, 8, operation);
  writer.message(9, () => {
    writeNamed(writer, 1, operation['responses'], (_, response) => {
      writer.message(1, () => writeResponse(writer, response));
    });
  });
  writeExtensions(writer, 13, operation);
}

function writeResponse(writer: ProtoWriter, response: JsonObject): void {
  writer.text(1, textAt(response, 'description'));
  if (response['schema'] === undefined) return;
  writer.message(2, () => {
    writer.message(1, () => writeSchema(writer, objectAt(response, 'schema')));
  });
}

/** ParametersItem, Parameter, and for all but bodies NonBodyParameter: a choice in a choice. */
function writeParameters(writer: ProtoWriter, field: number, owner: JsonObject): void {
  for (const parameter of objectsAt(owner, 'parameters')) {
    const place = textAt(parameter, 'in');
    writer.message(field, () => {
      writer.message(1, () => {
        if (place === 'body') writer.message(1, () => writeBodyParameter(writer, parameter));
        else writer.message(2, () => writePlainParameter(writer, place, parameter));
      });
    });
  }
}

function writeBodyParameter(writer: ProtoWriter, parameter: JsonObject): void {
  writer.text(2, textAt(parameter, 'name')).text(3, 'body').flag(4, true);
  writer.message(5, () => writeSchema(writer, objectAt(parameter, 'schema')));
}

function writePlainParameter(writer: ProtoWriter, place: string, parameter: JsonObject): void {
  const isQuery = place === 'query';
  writer.message(isQuery ? 3 : 4, () => {
    writer.flag(1, isTrueAt(parameter, 'required')).text(2, place);
    writer.text(4, textAt(parameter, 'name')).text(isQuery ? 6 : 5, textAt(parameter, 'type'));
    writer.flag(isQuery ? 20 : 19, isTrueAt(parameter, 'uniqueItems'));
  });
}

function writeSchema(writer: ProtoWriter, schema: JsonObject): void {
  const { default: initial, additionalProperties, type, items, properties } = schema;
  writer.text(1, textAt(schema, '$ref')).text(2, textAt(schema, 'format'));
  writer.text(4, textAt(schema, 'description'));
  if (initial !== undefined) writer.message(5, () => writeAny(writer, initial));
  writeTexts(writer, 19, textsAt(schema, 'required'));
  for (const value of textsAt(schema, 'enum')) writer.message(20, () => writeAny(writer, value));
  if (additionalProperties !== undefined) {
    writer.message(21, () => {
      writer.message(1, () => writeSchema(writer, objectAt(additionalProperties)));
    });
  }
  if (type !== undefined) writer.message(22, () => writer.text(1, textAt(type)));
  if (items !== undefined) {
    writer.message(23, () => writer.message(1, () => writeSchema(writer, objectAt(items))));
  }
  if (properties !== undefined) {
    writer.message(25, () => writeNamed(writer, 1, properties, writeSchema));
  }
  writeExtensions(writer, 31, schema);
}
