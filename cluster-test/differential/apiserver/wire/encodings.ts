/** Bodies in YAML and protobuf. Responses are compared as the JSON that they stand for. */
import { parse, stringify } from 'yaml';
import { textAt } from '../../../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import {
  encodeProtobuf,
  isProtobuf,
  parseProtobuf,
  PROTOBUF_TYPE,
} from '../../../../apiserver/schema';
import { FieldReader } from '../../../../apiserver/schema/protobuf/codec';
import { types } from '../../../../apiserver/registry/resources/validation/test-support/judge';
import type { Step } from '../cases/case';

/** Undefined where the body is sent as it is, which includes kinds that have no protobuf. */
export function encodeBody({ body = '', encoding }: Step): Uint8Array | undefined {
  if (encoding === undefined || body === '') return undefined;
  if (encoding === 'yaml') return Buffer.from(stringify(body));
  const type = { kind: textAt(body, 'kind'), apiVersion: textAt(body, 'apiVersion') };
  return types.typeOfKind(type) && encodeProtobuf(types, body as JsonObject);
}

/** The text of a response, as JSON if it is a document or a watch. */
export function decodeBody(contentType: string, bytes: Buffer): string {
  if (bytes.length === 0) return '';
  if (contentType === 'application/yaml') return JSON.stringify(parse(bytes.toString()));
  if (!contentType.startsWith(PROTOBUF_TYPE)) return bytes.toString();
  const documents = isProtobuf(bytes) ? [objectOf(bytes)] : [...eventsOf(bytes)];
  return documents.map((each) => JSON.stringify(each)).join('\n');
}

function objectOf(bytes: Uint8Array): Json {
  const parsed = parseProtobuf(types, { group: '', version: '', kind: '' }, bytes);
  return parsed.kind === 'parsed' ? parsed.value : parsed.message;
}

function* eventsOf(stream: Buffer): Iterable<Json> {
  for (let at = 0; at < stream.length; at += 4 + stream.readUInt32BE(at)) {
    const event = new FieldReader(stream.subarray(at + 4, at + 4 + stream.readUInt32BE(at)));
    event.next();
    const type = event.string();
    event.next();
    const extension = event.message();
    extension.next();
    yield { type, object: objectOf(extension.bytes()) };
  }
}
