/**
 * A program's state as bytes, from which it is restored exactly (R49).
 *
 *   format 1   as in `value-codec.ts`: JSON, or one byte array. Used whenever it is exact.
 *   format 2   2, then [state, traits] in V8's serialization format. 0.3.0 cannot read it.
 */
import { types } from 'node:util';
import { DefaultDeserializer, serialize } from 'node:v8';
import { concatBytes } from '../../base/encoding/bytes';
import { surveyState, type Traits } from './state-survey';
import { decodeValue, encodeJson, encodeValue } from './value-codec';

const V8_TAG = 2;

/** The format of an encoded state. */
export type StateFormat = 1 | 2;

/**
 * Throws a `TypeError` that names the first part which would not be restored exactly. `heldBy` says
 * why format 2 must not be used, if so.
 */
export function encodeState(state: unknown, heldBy?: string): Uint8Array {
  // An undefined state is a missing `return`, which would lose everything at the next start.
  if (state === undefined || types.isUint8Array(state)) return encodeValue(state, 'snapshot()');
  const { beyondJson, traits } = surveyState(state);
  if (beyondJson === undefined) return encodeJson(state);
  if (heldBy !== undefined) {
    throw new TypeError(`${beyondJson}, which needs snapshot format 2, but ${heldBy}`);
  }
  return concatBytes(Uint8Array.of(V8_TAG), serialize([state, traits]));
}

/** Returns a state that shares no memory with `bytes`. */
export function decodeState(bytes: Uint8Array): unknown {
  if (formatOf(bytes) === 1) return decodeValue(bytes);
  const deserializer = new CopyingDeserializer(bytes.subarray(1));
  deserializer.readHeader();
  const [state, traits] = deserializer.readValue() as [unknown, Traits];
  for (const each of traits.nullPrototype) Object.setPrototypeOf(each, null);
  for (const each of traits.frozen) Object.freeze(each);
  for (const each of traits.sealed) Object.seal(each);
  for (const each of traits.inextensible) Object.preventExtensions(each);
  return state;
}

/** The format that `encodeState` chose. */
export function formatOf(bytes: Uint8Array): StateFormat {
  return bytes[0] === V8_TAG ? 2 : 1;
}

/** A documented hook of Node.js that its type declarations lack. */
const Deserializer = DefaultDeserializer as new (
  bytes: Uint8Array,
) => DefaultDeserializer & { _readHostObject(): ArrayBufferView };

/** By default a typed array would be a view on the whole snapshot, at some offset. */
class CopyingDeserializer extends Deserializer {
  override _readHostObject(): ArrayBufferView {
    const view = super._readHostObject();
    if (Buffer.isBuffer(view)) return Buffer.from(view);
    const { buffer, byteOffset, byteLength } = view;
    const View = view.constructor as new (buffer: ArrayBufferLike) => ArrayBufferView;
    return new View(buffer.slice(byteOffset, byteOffset + byteLength));
  }
}
