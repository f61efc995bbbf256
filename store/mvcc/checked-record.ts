/**
 * Checksummed engine records: value = body ‖ crc32(full key ‖ body). The checksum detects bit rot,
 * and also a valid value under the wrong key. The engine detects neither: classic-level returns a
 * table file's flipped byte as a valid value.
 */
import { assert } from '../../base/assert';
import { bytesId, viewOf } from '../../base/encoding/bytes';
import { crc32, crc32Between } from '../../base/encoding/crc32';
import { hexIdFromBytes, NO_ID, writeHexId } from '../../base/encoding/hex-id';
import { writeU64 } from '../../base/encoding/safe-integer';
import { VarintReader, writeVarint } from '../../base/encoding/varint';
import { corrupt } from '../errors';
import { CHANGE_KEY_BYTES, NAMESPACE } from './keyspace';

/** The checksum at the end of each value. */
export const CRC_BYTES = 4;
const SLAB_BYTES = 32 * 1024;
/** Room for 16 numbers of any type. */
const NUMBERS_BYTES = 16 * 8;

/** Where encoded records go. It may keep the bytes, so they are never modified. */
export interface RecordSink {
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
}

/**
 * Builds records one after the other in shared slabs: call `key`, write its fields, call `body`,
 * write its fields, then call `putInto`. One checksum pass covers both, and no sink has to copy.
 * Bytes and ids make their own room. A list of numbers alone must call {@link reserve}.
 */
export class RecordWriter {
  #bytes = new Uint8Array(0);
  #view = new DataView(this.#bytes.buffer);
  /** Where the record begins and ends in the slab. */
  #start = 0;
  #end = 0;
  #keyBytes = 0;

  /** Starts a record; what follows belongs to its key. */
  key(namespace: number): this {
    this.#start = this.#end;
    this.#keyBytes = 0;
    return this.reserve(1).u8(namespace);
  }

  /** Ends the key; what follows belongs to the body. */
  body(): this {
    this.#keyBytes = this.#end - this.#start;
    return this;
  }

  u8(value: number): this {
    this.#bytes[this.#end++] = value;
    return this;
  }

  u32(value: number): this {
    this.#view.setUint32(this.#end, value);
    this.#end += 4;
    return this;
  }

  u64(value: number): this {
    writeU64(this.#view, this.#end, value);
    this.#end += 8;
    return this;
  }

  varint(value: number): this {
    if (value < 0x80 && value >= 0) this.#bytes[this.#end++] = value;
    else this.#end = writeVarint(this.#bytes, this.#end, value);
    return this;
  }

  raw(bytes: Uint8Array): this {
    this.reserve(bytes.length);
    this.#bytes.set(bytes, this.#end);
    this.#end += bytes.length;
    return this;
  }

  /** Length, then bytes. */
  lengthAndRaw(bytes: Uint8Array): this {
    return this.varint(bytes.length).raw(bytes);
  }

  /** One byte for "none", nine for an id. */
  optionalId(id: string): this {
    if (id === NO_ID) return this.u8(0);
    return this.u8(1).id(id);
  }

  /** Eight bytes. */
  id(id: string): this {
    this.reserve(8);
    writeHexId(this.#bytes, this.#end, id);
    this.#end += 8;
    return this;
  }

  /** A view on the body so far. */
  bodySoFar(): Uint8Array {
    return this.#bytes.subarray(this.#start + this.#keyBytes, this.#end);
  }

  /** Appends the checksum and writes the record to `sink`. */
  putInto(sink: RecordSink): void {
    const { key, value } = this.finish();
    sink.put(key, value);
  }

  /** The record as views on its slab. A cache must copy them (R94). */
  finish(): { readonly key: Uint8Array; readonly value: Uint8Array } {
    assert(this.#keyBytes > 0, 'a record has a key before its body');
    const start = this.#start;
    this.u32(crc32Between(this.#bytes, start, this.#end, 0));
    return { key: this.#bytes.subarray(start, start + this.#keyBytes), value: this.bodySoFar() };
  }

  /** Makes room for `bytes` and 16 numbers, if necessary by moving the record to a new slab. */
  reserve(bytes = 0): this {
    if (this.#end + bytes + NUMBERS_BYTES <= this.#bytes.length) return this;
    assert(this.#end <= this.#bytes.length, 'a record stays within what was reserved');
    const begun = this.#bytes.subarray(this.#start, this.#end);
    this.#bytes = new Uint8Array(2 * begun.length + bytes + SLAB_BYTES);
    this.#bytes.set(begun);
    this.#view = new DataView(this.#bytes.buffer);
    this.#start = 0;
    this.#end = begun.length;
    return this;
  }
}

/** The checksum that a record's value ends with. */
export function recordCrc(value: Uint8Array, end = value.length): number {
  const at = end - CRC_BYTES;
  const high = ((value[at] as number) << 8) | (value[at + 1] as number);
  return high * 0x1_0000 + (((value[at + 2] as number) << 8) | (value[at + 3] as number));
}

/** Reads fields of a body, in the order they were written. */
export class BodyReader extends VarintReader {
  u8(): number {
    const byte = this.bytes[this.offset++];
    if (byte === undefined) throw new RangeError('Truncated record: expected a byte');
    return byte;
  }

  u32(): number {
    return this.u8() * 0x100_0000 + (this.u8() << 16) + (this.u8() << 8) + this.u8();
  }

  optionalId(): string {
    return this.u8() === 0 ? NO_ID : this.id();
  }

  id(): string {
    const id = hexIdFromBytes(this.bytes, this.offset);
    this.offset += 8;
    return id;
  }

  /** The next `length` bytes, a view. */
  raw(length: number): Uint8Array {
    const start = this.offset;
    this.offset += length;
    if (this.offset > this.bytes.length)
      throw new RangeError('Truncated record: expected more bytes');
    return this.bytes.subarray(start, this.offset);
  }

  /** The remaining bytes, a view. */
  rest(): Uint8Array {
    return this.raw(this.bytes.length - this.offset);
  }
}

/**
 * Verifies a record read from the engine at `location`, and returns a view of its body. Throws
 * `STORE_CORRUPT`, with the location and the remedy, on a checksum mismatch.
 */
export function checkedBody(location: string, key: Uint8Array, value: Uint8Array): Uint8Array {
  const length = value.length - CRC_BYTES;
  if (length >= 0) {
    const body = value.subarray(0, length);
    if (crc32(body, crc32(key)) === recordCrc(value)) return body;
  }
  throw corrupt(location, `checksum mismatch in record ${describeKey(key)}`);
}

/** Verifies and decodes a record. A body that cannot be decoded is corruption too. */
export function decodeBody<T>(
  location: string,
  key: Uint8Array,
  value: Uint8Array,
  decode: (body: BodyReader) => T,
): T {
  const body = checkedBody(location, key, value);
  try {
    return decode(new BodyReader(body));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw corrupt(location, `record ${describeKey(key)} cannot be decoded`, error);
  }
}

/** A key for messages: printable characters as they are, the rest in hex. */
export function describeKey(key: Uint8Array): string {
  if (key[0] === NAMESPACE.change && key.length === CHANGE_KEY_BYTES) {
    const view = viewOf(key);
    return `${view.getUint32(9)} of revision ${view.getBigUint64(1)}`;
  }
  const text = bytesId(key.subarray(1, 200)).replace(
    /[^\x20-\x7e]/g,
    (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
  return `${(key[0] ?? 0).toString(16).padStart(2, '0')} "${text}"`;
}
