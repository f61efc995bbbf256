/** protobufjs's writer for our field values. It rejects what protobufjs would round or wrap. */
import { Writer } from 'protobufjs/minimal';
import { VARINT_BYTES_MAX } from '../encoding/varint';
import { bitsOfId } from './ids';

/** Writes the fields of a message. */
export type Encode = (writer: CheckedWriter, message: object) => void;

/** Generated encoders call it. `field` is the name for an error. */
export class CheckedWriter extends Writer {
  /** Makes room for `bytes` more. */
  reserve(bytes: number): void {
    const size = this.pos + bytes;
    if (size <= this.buf.length) return;
    this.buf = this.finishInto(new Uint8Array(Math.max(size, 2 * this.buf.length)));
    this.view = null;
  }

  /** A tag or a counter. protobufjs's `uint64` allocates an object for each. */
  counter(value: number, field?: string): this {
    if (!Number.isSafeInteger(value) || value < 0) {
      throw new RangeError(`${field} must be an integer from 0 to 2^53-1, got ${String(value)}`);
    }
    if (this.pos + VARINT_BYTES_MAX > this.buf.length) this.reserve(VARINT_BYTES_MAX);
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.buf[this.pos++] = rest | 0x80;
    this.buf[this.pos++] = rest;
    return this;
  }

  /** Like {@link counter}, with negative values allowed. */
  integer(value: number, field: string): void {
    if (!Number.isSafeInteger(value)) {
      throw new RangeError(`${field} must be a safe integer, got ${value}`);
    }
    if (value < 0) this.int64(value);
    else this.counter(value);
  }

  fixedId(id: string): void {
    this.raw(bitsOfId(id).fixed);
  }

  varintId(id: string): void {
    this.uint64(bitsOfId(id));
  }

  /** `names` is indexed by number. */
  enum(name: string, field: string, names: readonly unknown[]): void {
    const number = names.indexOf(name);
    if (number < 0) throw new RangeError(`unknown ${field} ${name}`);
    this.counter(number);
  }

  /** Encodes each object once, and keeps the bytes for as long as the object lives. */
  cached(message: object, encode: Encode, cache: WeakMap<object, Uint8Array>): void {
    const bytes = cache.get(message);
    if (bytes !== undefined) {
      this.raw(bytes);
      return;
    }
    const start = this.pos;
    encode(this, message);
    cache.set(message, Buffer.from(this.buf.subarray(start, this.pos)));
  }
}
