/** Collects encoded messages in a protobufjs writer, whose memory is reused. */
import { Writer } from 'protobufjs/minimal';
import type { Allocate } from '../encoding/byte-pool';

/** A writer that has grown beyond this is replaced once it is emptied. */
const KEPT_BYTES_MAX = 512 * 1024;

/** Encodes the fields of a message into a writer. */
export type Encode = (message: object, writer: Writer) => Writer;

/** Writes a 64-bit field's small number without the object that protobufjs makes for its halves. */
class NumberWriter extends Writer {
  override uint64(value: Parameters<Writer['uint64']>[0]): Writer {
    const isSmall = typeof value === 'number' && value >>> 0 === value;
    return isSmall ? this.uint32(value) : super.uint64(value);
  }

  override int64(value: Parameters<Writer['int64']>[0]): Writer {
    return this.uint64(value);
  }
}

/** Bytes that are being collected. `MessageType.write` adds to them. */
export class MessageBuffer {
  #writer: Writer = new NumberWriter();

  /** Bytes written since the buffer was last emptied. */
  get length(): number {
    return this.#writer.pos;
  }

  /** Appends a message. If `encode` throws, nothing is appended. */
  append(encode: Encode, message: object): void {
    const before = this.#writer.pos;
    try {
      encode(message, this.#writer);
    } catch (error) {
      this.rewind(before);
      throw error;
    }
  }

  /** Makes room for `bytes` more. Growing to megabytes step by step costs more than encoding. */
  reserve(bytes: number): void {
    const size = this.length + bytes;
    const capacity = this.#writer.buf.length;
    if (size <= capacity) return;
    this.#writer.buf = this.#writer.finishInto(new Uint8Array(Math.max(size, 2 * capacity)));
    this.#writer.view = null;
  }

  /** Drops everything after the first `length` bytes. */
  rewind(length: number): void {
    this.#writer.pos = length;
    this.#writer.states = null;
  }

  /** Empties the buffer and returns its content, which the caller owns. */
  take(): Uint8Array {
    const { buf, pos } = this.#writer;
    this.#empty();
    return buf.length > KEPT_BYTES_MAX ? buf.subarray(0, pos) : buf.slice(0, pos);
  }

  /** Like {@link take}, in memory from `allocate`, after `headroom` uninitialized bytes. */
  takePooled(allocate: Allocate, headroom = 0): Uint8Array {
    if (headroom === 0 && this.#writer.pos > KEPT_BYTES_MAX) return this.take();
    const bytes = this.#writer.finishInto(allocate(headroom + this.#writer.pos), headroom);
    this.#empty();
    return bytes;
  }

  /** Empties the buffer, after showing its content to `use`, which must copy what it keeps. */
  drain(use: (bytes: Uint8Array) => void): void {
    try {
      use(this.#writer.buf.subarray(0, this.length));
    } finally {
      this.#empty();
    }
  }

  #empty(): void {
    if (this.#writer.buf.length > KEPT_BYTES_MAX) this.#writer = new NumberWriter();
    else this.#writer.reset();
  }
}
