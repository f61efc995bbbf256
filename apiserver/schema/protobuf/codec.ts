/** The protobuf wire format, on protobufjs: fields by number, with their wire types checked. */
import { Reader, Writer } from 'protobufjs/minimal';

const VARINT = 0;
const FIXED_64 = 1;
const DELIMITED = 2;

/** Reads the fields of one message. Throws on malformed input. */
export class FieldReader {
  readonly #reader: Reader;
  #wireType = 0;
  #isConsumed = true;
  /** The number of the current field. */
  number = 0;

  constructor(bytes: Uint8Array) {
    this.#reader = Reader.create(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  }

  /** Moves to the next field, skipping the current one if it was not read. False at the end. */
  next(): boolean {
    if (!this.#isConsumed) this.#reader.skipType(this.#wireType);
    if (this.#reader.pos >= this.#reader.len) return false;
    const tag = this.#reader.tag();
    this.number = tag >>> 3;
    this.#wireType = tag & 7;
    this.#isConsumed = false;
    if (this.number === 0) throw new RangeError('proto: illegal tag 0');
    return true;
  }

  string(): string {
    return this.#consume(DELIMITED).string();
  }

  /** A view of the input, not a copy. */
  bytes(): Uint8Array {
    return this.#consume(DELIMITED).bytes();
  }

  message(): FieldReader {
    return new FieldReader(this.bytes());
  }

  double(): number {
    return this.#consume(FIXED_64).double();
  }

  integer(): bigint {
    return readInt64(this.#consume(VARINT));
  }

  /** The items that one occurrence of a repeated integer field holds: several if it is packed. */
  integers(): readonly bigint[] {
    if (this.#wireType !== DELIMITED) return [this.integer()];
    const packed = Reader.create(this.bytes());
    const items: bigint[] = [];
    while (packed.pos < packed.len) items.push(readInt64(packed));
    return items;
  }

  #consume(wireType: number): Reader {
    if (this.#wireType !== wireType) {
      throw new RangeError(`proto: wrong wireType = ${this.#wireType} for field ${this.number}`);
    }
    this.#isConsumed = true;
    return this.#reader;
  }
}

function readInt64(reader: Reader): bigint {
  const { high, low } = reader.int64();
  return (BigInt(high) << 32n) | BigInt(low >>> 0);
}

/** Writes the fields of a message, zero values included. */
export class FieldWriter {
  readonly #writer = Writer.create();

  string(number: number, value: string): void {
    // Buffer replaces a lone surrogate, which protobufjs would write as invalid UTF-8.
    this.bytes(number, Buffer.from(value));
  }

  bytes(number: number, value: Uint8Array): void {
    this.#tag(number, DELIMITED).bytes(value);
  }

  /** Begins a field whose `length` bytes the caller appends to the finished output. */
  lengthOf(number: number, length: number): void {
    this.#tag(number, DELIMITED).uint32(length);
  }

  double(number: number, value: number): void {
    this.#tag(number, FIXED_64).double(value);
  }

  /** A string holds the decimal digits of an integer beyond 2^53. */
  integer(number: number, value: number | string): void {
    this.#tag(number, VARINT).int64(value);
  }

  /** Writes a nested message, whose fields `writeFields` writes to this writer. */
  message(number: number, writeFields: () => void): void {
    this.#tag(number, DELIMITED).fork();
    writeFields();
    this.#writer.ldelim();
  }

  finish(): Uint8Array {
    return this.#writer.finish();
  }

  #tag(number: number, wireType: number): Writer {
    return this.#writer.uint32((number << 3) | wireType);
  }
}
