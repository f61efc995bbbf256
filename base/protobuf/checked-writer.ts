/** protobufjs's writer for our field values. It rejects what protobufjs would round or wrap. */
import { Writer } from 'protobufjs/minimal';
import { bitsOfId } from './ids';

/** Writes the fields of a message. */
export type Encode = (writer: CheckedWriter, message: object) => void;

/** Generated encoders call it. `field` is the name for an error. */
export class CheckedWriter extends Writer {
  /** `uint32` writes the same bytes as `uint64`, which allocates an object. */
  counter(value: number, field: string): void {
    if (Number.isInteger(value) && value >>> 0 === value) this.uint32(value);
    else if (Number.isSafeInteger(value) && value > 0) this.uint64(value);
    else throw new RangeError(`${field} must be an integer from 0 to 2^53-1, got ${value}`);
  }

  /** Like {@link counter}, with negative values allowed. */
  integer(value: number, field: string): void {
    if (Number.isInteger(value) && value >>> 0 === value) this.uint32(value);
    else if (Number.isSafeInteger(value)) this.int64(value);
    else throw new RangeError(`${field} must be a safe integer, got ${value}`);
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
    this.uint32(number);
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
