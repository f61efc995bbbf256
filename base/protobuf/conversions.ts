/**
 * Conversions between protobufjs's field values and ours, which generated code calls. No `Long`
 * gets past them, and no id passes through a double (R90).
 */
import type { Long } from 'protobufjs/minimal';
import { hexIdFromBytes, NO_ID, writeHexId } from '../encoding/hex-id';
import { isCounter } from '../encoding/safe-integer';
import type { GeneratedCodec } from './message-type';

const idBytes = new Uint8Array(8);
const idHalves = new DataView(idBytes.buffer);

/** An id as protobufjs takes 64 bits. */
export function encodeId(id: string): Long {
  if (id === NO_ID) return { low: 0, high: 0, unsigned: true };
  writeHexId(idBytes, 0, id);
  return { low: idHalves.getInt32(4), high: idHalves.getInt32(0), unsigned: true };
}

/** 64 bits as an id, whatever their sign. */
export function decodeId(value: Long | number): string {
  const { high, low } = requireLong(value);
  idHalves.setInt32(0, high);
  idHalves.setInt32(4, low);
  return hexIdFromBytes(idBytes);
}

/** Rejects what protobufjs would silently round or wrap. */
export function encodeCounter(value: number, field: string): number {
  if (isCounter(value)) return value;
  throw new RangeError(`${field} must be an integer from 0 to 2^53-1, got ${String(value)}`);
}

/** Rejects a value that a number cannot hold exactly. */
export function decodeCounter(value: Long | number, field: string): number {
  const number = typeof value === 'number' ? value : toNumber(value);
  if (isCounter(number)) return number;
  throw new RangeError(`${field} exceeds 2^53-1`);
}

/** Like {@link encodeCounter}, with negative values allowed. */
export function encodeInteger(value: number, field: string): number {
  if (Number.isSafeInteger(value)) return value;
  throw new RangeError(`${field} must be a safe integer, got ${value}`);
}

/**
 * Clamps to the safe range. No real revision, count or time comes near it, so the meaning is kept:
 * revision 2^63-1 is still in the future, and such a TTL is still too long.
 */
export function decodeInteger(value: Long | number): number {
  const number = typeof value === 'number' ? value : toNumber(value);
  if (Number.isSafeInteger(number)) return number;
  return Math.sign(number) * Number.MAX_SAFE_INTEGER;
}

/** The number of an enum value. `names` is indexed by number. */
export function encodeEnum(name: string, field: string, names: readonly unknown[]): number {
  const number = names.indexOf(name);
  if (number < 0) throw new RangeError(`unknown ${field} ${name}`);
  return number;
}

/** The name of an enum value. */
export function decodeEnum(number: number, field: string, names: readonly unknown[]): string {
  const name = names[number];
  if (typeof name !== 'string') throw new RangeError(`unknown ${field} ${number}`);
  return name;
}

/** Called for a mandatory field that is absent. */
export function missing(field: string): never {
  throw new RangeError(`${field} is missing`);
}

/** Checks a tagged oneof, of which `count` fields are set. */
export function requireOne(count: number, oneof: string): void {
  if (count === 0) throw new RangeError(`${oneof} is missing or of an unknown kind`);
  if (count > 1) throw new RangeError(`${oneof} has more than one kind`);
}

/** A larger message is mostly one value, which is as cheap to encode again as to copy. */
const CACHED_BYTES_MAX = 32 * 1024;

/** A codec that encodes a small object once, and keeps the bytes as long as the object lives. */
export function cached(codec: GeneratedCodec): Pick<GeneratedCodec, 'encode'> {
  const cache = new WeakMap<object, Uint8Array>();
  return {
    encode: (message, writer) => {
      const bytes = cache.get(message);
      if (bytes !== undefined) return writer.raw(bytes);
      const start = writer.pos;
      codec.encode(message, writer);
      if (writer.pos - start > CACHED_BYTES_MAX) return writer;
      cache.set(message, Buffer.from(writer.buf.subarray(start, writer.pos)));
      return writer;
    },
  };
}

function toNumber({ low, high, unsigned }: Long): number {
  return (unsigned ? high >>> 0 : high) * 2 ** 32 + (low >>> 0);
}

/** A program that shares our protobufjs can turn `Long` off, and ids would then be rounded. */
function requireLong(value: Long | number): Long {
  if (typeof value === 'object') return value;
  throw new TypeError('protobufjs is configured without Long, which 64-bit fields need');
}
