/**
 * A program's state as bytes, from which it is restored (R49).
 *
 *   format 1   as in `value-codec.ts`: JSON, or one byte array. Used whenever it is exact.
 *   format 2   2, then [state, bare] in V8's serialization format.
 */
import { types } from 'node:util';
import { DefaultDeserializer, serialize } from 'node:v8';
import { concatBytes } from '../../base/encoding/bytes';
import { describeThrown } from '../../base/thrown';
import { raftError } from '../errors';
import { surveyState } from './state-survey';
import { decodeValue, encodeJson, encodeValue } from './value-codec';

const V8_TAG = 2;
/** V8's header is 0xff and the version. */
const V8_VERSION_AT = 1;

/** The format of an encoded state. */
export type StateFormat = 1 | 2;

/** Throws a `TypeError` that names the first part which would not be restored. */
export function encodeState(state: unknown): Uint8Array {
  // An undefined state is a missing `return`, which would lose everything at the next start.
  if (state === undefined || types.isUint8Array(state)) return encodeValue(state, 'snapshot()');
  const { beyondJson, bare } = surveyState(state);
  if (beyondJson === undefined) return encodeJson(state);
  return concatBytes(Uint8Array.of(V8_TAG), serialize([state, bare]));
}

/** Returns a state that shares no memory with `bytes`, or throws `RAFT_SNAPSHOT_UNREADABLE`. */
export function decodeState(bytes: Uint8Array): unknown {
  if (formatOf(bytes) === 1) return decodeValue(bytes);
  const serialized = bytes.subarray(1);
  try {
    return deserialize(serialized);
  } catch (cause) {
    // A checksum has ruled out damage. Node.js can also add types without a new version.
    const [written, own] = [serialized, serialize(null)].map((each) => each[V8_VERSION_AT]);
    throw raftError(
      'RAFT_SNAPSHOT_UNREADABLE',
      `This Node.js cannot read the snapshot, which has V8 serialization version ${written} ` +
        `(its own is ${own}). Nothing was replaced. Restart this member on a Node.js at least ` +
        `as new as the one that wrote the snapshot. ${describeThrown(cause)}`,
      { cause },
    );
  }
}

function deserialize(serialized: Uint8Array): unknown {
  const deserializer = new CopyingDeserializer(serialized);
  deserializer.readHeader();
  const [state, bare] = deserializer.readValue() as [unknown, object[]];
  for (const each of bare) Object.setPrototypeOf(each, null);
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
