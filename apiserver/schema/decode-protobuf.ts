/**
 * Reads protobuf bodies as the JSON objects that the same client would send (K31), so that
 * everything after it is as for JSON. What the messages are comes from the generated `proto.json`.
 * A body is an envelope that names the kind, around the message:
 *
 *   6b 38 73 00 | Unknown { 1: TypeMeta { 1: apiVersion, 2: kind }, 2: raw message }
 */
import { equalBytes } from '../../base/encoding/bytes';
import { ProtoReader } from '../../base/encoding/protobuf';
import { setField } from '../machinery/json-parser';
import {
  apiVersionOf,
  type GroupVersionKind,
  type Json,
  type JsonObject,
} from '../machinery/object';
import type { BuiltinTypes } from './builtin-types';
import { formOf, readInteger } from './protobuf-forms';
import type { ProtobufField } from './protobuf-message';

/** What a body gave. */
export type ProtobufParseResult =
  | {
      readonly kind: 'parsed';
      readonly value: JsonObject;
      /** None: the last value of a field wins. */
      readonly duplicateFields: readonly [];
    }
  | { readonly kind: 'invalid'; readonly message: string };

const prefix = Uint8Array.from([0x6b, 0x38, 0x73, 0x00]);

/** Messages in messages; no more than JSON may have levels, as each may be in a list. */
const messageDepthMax = 500;

/** Parses a body; one that does not say its kind is of `defaultKind`. */
export function parseProtobuf(
  types: BuiltinTypes,
  defaultKind: GroupVersionKind,
  bytes: Uint8Array,
): ProtobufParseResult {
  if (!equalBytes(bytes.subarray(0, prefix.length), prefix)) {
    const expected = `expected prefix [${prefix.join(' ')}]`;
    const message = `provided data does not appear to be a protobuf message, ${expected}`;
    return { kind: 'invalid', message };
  }
  try {
    return parseEnvelope(types, defaultKind, new ProtoReader(bytes, { start: prefix.length }));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return { kind: 'invalid', message: error.message };
  }
}

function parseEnvelope(
  types: BuiltinTypes,
  defaultKind: GroupVersionKind,
  envelope: ProtoReader,
): ProtobufParseResult {
  let [apiVersion, kind] = [apiVersionOf(defaultKind), defaultKind.kind];
  let raw: ProtoReader | undefined;
  while (envelope.next()) {
    if (envelope.field === 1) {
      const typeMeta = envelope.message();
      while (typeMeta.next()) {
        if (typeMeta.field === 1) apiVersion = typeMeta.text() || apiVersion;
        else if (typeMeta.field === 2) kind = typeMeta.text() || kind;
        else typeMeta.skip();
      }
    } else if (envelope.field === 2) raw = envelope.message();
    else envelope.skip();
  }
  const slash = apiVersion.indexOf('/');
  const [group, version] = [apiVersion.slice(0, Math.max(slash, 0)), apiVersion.slice(slash + 1)];
  const message = types.schemaName({ group, version, kind });
  if (message === undefined) {
    const text = `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)}`;
    return { kind: 'invalid', message: text };
  }
  const object: Record<string, Json> = { kind, apiVersion };
  if (raw !== undefined) new MessageWalker(types).fields(message, raw, object);
  return { kind: 'parsed', value: object, duplicateFields: [] };
}

class MessageWalker {
  readonly #types: BuiltinTypes;
  #depth = 0;

  constructor(types: BuiltinTypes) {
    this.#types = types;
  }

  /** Sets the fields of a message in `object`. */
  fields(name: string, message: ProtoReader, object: Record<string, Json>): void {
    if (++this.#depth > messageDepthMax) throw new RangeError('exceeded max depth');
    const fields = this.#types.message(name);
    while (message.next()) {
      const field = fields[message.field];
      // Of a newer Kubernetes: dropped, as Kubernetes does.
      if (field === undefined) message.skip();
      else if (field.name === '') this.fields(field.type, message.message(), object);
      else this.#field(field, message, object);
    }
    this.#depth--;
  }

  #field(field: ProtobufField, message: ProtoReader, object: Record<string, Json>): void {
    const { name, type, shape } = field;
    if (shape === 'map') {
      const [key, value] = this.#entry(type, message.message());
      setField((object[name] ??= {}) as Record<string, Json>, key, value);
      return;
    }
    const value = this.#value(type, message);
    if (value === undefined) return;
    if (shape === 'list') ((object[name] ??= []) as Json[]).push(value);
    else if (field.omitsEmpty !== true || isSet(value)) object[name] = value;
  }

  #value(type: string, message: ProtoReader): Json | undefined {
    switch (type) {
      case 'string':
        return message.text();
      case 'bool':
        return message.flag();
      case 'integer':
        return readInteger(message);
      case 'double':
        return finite(message.double());
      case 'bytes':
        return base64(message.bytes());
      default:
        return this.#message(type, message.message());
    }
  }

  #message(name: string, message: ProtoReader): Json | undefined {
    const form = formOf(name);
    if (form !== undefined) return form(message, this.#readMessage);
    return this.#readMessage(name, message);
  }

  readonly #readMessage = (name: string, message: ProtoReader): JsonObject => {
    const object: Record<string, Json> = {};
    this.fields(name, message, object);
    return object;
  };

  #entry(type: string, entry: ProtoReader): readonly [key: string, value: Json] {
    let key = '';
    let value: Json | undefined;
    while (entry.next()) {
      if (entry.field === 1) key = entry.text();
      else if (entry.field === 2) value = this.#value(type, entry);
      else entry.skip();
    }
    // Go leaves out the value if it is no bytes; a message without one is its null: a zero time.
    return [key, value ?? (type === 'string' || type === 'bytes' ? '' : null)];
  }
}

/** JSON has no other numbers. */
function finite(value: number): number {
  if (!Number.isFinite(value)) throw new RangeError(`Cannot decode a number: received ${value}`);
  return value;
}

function isSet(value: Json): boolean {
  return value !== '' && value !== 0 && value !== false;
}

function base64({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('base64');
}
