/**
 * Whole objects in Kubernetes' protobuf encoding (K31), as bodies and stored values hold them:
 *
 *   6b 38 73 00 | { 1: { 1: apiVersion, 2: kind }, 2: message, 3: encoding, 4: content type }
 *
 * A frame of a watch stream holds one such object:
 *
 *   length (4 bytes, big-endian) | { 1: event type, 2: { 1: object } }
 */
import { assert, InvariantError } from '../../../base/assert';
import { EMPTY_BYTES, equalBytes } from '../../../base/encoding/bytes';
import { textAt } from '../../machinery/fields';
import { apiVersionOf, type GroupVersionKind, type JsonObject } from '../../machinery/object';
import { TooLarge, type SizeBudget } from '../../machinery/size-budget';
import type { BuiltinTypes, TypeMeta } from '../builtin-types';
import type { StructType } from '../go-types';
import { readMessage } from './read-message';
import { FieldReader, FieldWriter } from './codec';
import { transcode } from './transcode';
import { writeMessage } from './write-message';

export type ProtobufParseResult =
  | {
      readonly kind: 'parsed';
      readonly value: JsonObject;
      /** Always empty: protobuf allows a field to repeat. */
      readonly duplicateFields: readonly [];
    }
  | { readonly kind: 'invalid'; readonly message: string };

/** The media type of the encoding. */
export const PROTOBUF_TYPE = 'application/vnd.kubernetes.protobuf';

const PREFIX = Uint8Array.from([0x6b, 0x38, 0x73, 0x00]);
/** Fields 3 and 4, both empty. */
const ENVELOPE_END = Uint8Array.from([0x1a, 0x00, 0x22, 0x00]);

/** Whether bytes begin as this encoding does. */
export function isProtobuf(bytes: Uint8Array): boolean {
  return equalBytes(bytes.subarray(0, PREFIX.length), PREFIX);
}

/**
 * Parses an object. One that does not state its kind is of `defaultKind`. A request's body has a
 * `budget` for the zero values that it leaves out.
 */
export function parseProtobuf(
  types: BuiltinTypes,
  defaultKind: GroupVersionKind,
  bytes: Uint8Array,
  budget?: SizeBudget,
): ProtobufParseResult {
  if (!isProtobuf(bytes)) {
    const expected = `expected prefix [${PREFIX.join(' ')}]`;
    const message = `provided data does not appear to be a protobuf message, ${expected}`;
    return { kind: 'invalid', message };
  }
  try {
    const { kind, apiVersion, raw } = readEnvelope(bytes.subarray(PREFIX.length), defaultKind);
    const type = types.typeOfKind({ kind, apiVersion });
    if (type === undefined) {
      const version = JSON.stringify(apiVersion);
      const message = `no kind ${JSON.stringify(kind)} is registered for version ${version}`;
      return { kind: 'invalid', message };
    }
    const value = { kind, apiVersion, ...readMessage(type, raw, budget) };
    return { kind: 'parsed', value, duplicateFields: [] };
  } catch (error) {
    if (error instanceof TooLarge) throw error;
    // protobufjs reports malformed input with plain errors.
    if (error instanceof InvariantError || !(error instanceof Error)) throw error;
    return { kind: 'invalid', message: error.message };
  }
}

function readEnvelope(
  bytes: Uint8Array,
  defaultKind: GroupVersionKind,
): TypeMeta & { readonly raw: Uint8Array } {
  const found = { kind: defaultKind.kind, apiVersion: apiVersionOf(defaultKind), raw: EMPTY_BYTES };
  const envelope = new FieldReader(bytes);
  while (envelope.next()) {
    if (envelope.number === 2) found.raw = envelope.bytes();
    if (envelope.number !== 1) continue;
    const typeMeta = envelope.message();
    while (typeMeta.next()) {
      if (typeMeta.number === 1) found.apiVersion = typeMeta.string() || found.apiVersion;
      else if (typeMeta.number === 2) found.kind = typeMeta.string() || found.kind;
    }
  }
  return found;
}

/** Encodes a well-typed object of a built-in kind, which it must state. */
export function encodeProtobuf(types: BuiltinTypes, object: JsonObject): Uint8Array {
  const message = writeMessage(typeOf(types, object), object);
  return Buffer.concat([envelopeStart(object, message.length), message, ENVELOPE_END]);
}

/** Encodes a list in pieces, which joined are the result of {@link encodeProtobuf}. */
export interface ProtobufListWriter {
  /** What precedes the items, given their total size. */
  start(itemsBytes: number): Uint8Array;
  item(object: JsonObject): Uint8Array;
  /** An item that has only metadata, from the stored JSON of that; undefined if it is unusual. */
  metadataItem(json: readonly Uint8Array[]): Uint8Array | undefined;
  end(): Uint8Array;
}

/** The writer of a list of a built-in kind. `head` is the list without its items. */
export function protobufListWriter(types: BuiltinTypes, head: JsonObject): ProtobufListWriter {
  const type = typeOf(types, head);
  const withoutItems = writeMessage(type, head);
  const itemsOnly = {
    ...type,
    byNumber: new Map([...type.byNumber].filter(([, { name }]) => name === 'items')),
  };
  const [itemsNumber, item] = structField(type, 'items');
  const [metadataNumber, metadata] = structField(item, 'metadata');
  return {
    start: (itemsBytes) =>
      Buffer.concat([envelopeStart(head, withoutItems.length + itemsBytes), withoutItems]),
    item: (object) => writeMessage(itemsOnly, { items: [object] }),
    metadataItem: (json) => transcode([itemsNumber, metadataNumber], metadata, json),
    end: () => ENVELOPE_END,
  };
}

/** The number and the type of a field that holds one struct or several. */
function structField({ byNumber }: StructType, name: string): readonly [number, StructType] {
  const [number, field] = [...byNumber].find(([, each]) => each.name === name) ?? [];
  const type = field?.type.kind === 'slice' ? field.type.item : field?.type;
  assert(number !== undefined && type?.kind === 'struct', 'a list has objects', { name });
  return [number, type];
}

function typeOf(types: BuiltinTypes, object: JsonObject): StructType {
  const kind = textAt(object, 'kind');
  const apiVersion = textAt(object, 'apiVersion');
  const type = types.typeOfKind({ kind, apiVersion });
  assert(type !== undefined, 'only built-in kinds are encoded as protobuf', { kind, apiVersion });
  return type;
}

function envelopeStart(object: JsonObject, messageBytes: number): Uint8Array {
  const out = new FieldWriter();
  out.message(1, () => {
    out.string(1, textAt(object, 'apiVersion'));
    out.string(2, textAt(object, 'kind'));
  });
  out.lengthOf(2, messageBytes);
  return Buffer.concat([PREFIX, out.finish()]);
}

/** A watch event around the result of {@link encodeProtobuf}. */
export function protobufWatchEvent(eventType: string, object: Uint8Array): Uint8Array {
  const out = new FieldWriter();
  out.string(1, eventType);
  out.message(2, () => out.bytes(1, object));
  return out.finish();
}

/** A watch event as a frame of a stream. */
export function withLengthPrefix(event: Uint8Array): Uint8Array {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(event.length);
  return Buffer.concat([length, event]);
}
