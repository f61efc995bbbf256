/**
 * protobufjs's reader with the checks that untrusted input needs (R93). They apply while the input
 * is decoded, before it can fill the heap or the stack.
 */
import { Reader, type Long } from 'protobufjs/minimal';
import type { MessageDescriptor } from './descriptor';
import { idOfBits } from './ids';

/**
 * Replaces protobufjs's process-wide limit of 100, which is too low: transactions may nest 128
 * deep, with two messages a level.
 */
const DEPTH_MAX = 1_000;
const START_GROUP = 3;
/** A varint of this length has 28 bits, so `uint32` reads it whole. */
const SHORT_VARINT_BYTES = 4;

/** How a message is decoded. */
export interface DecodeOptions {
  /** The offset of the message in the input. */
  readonly start?: number;
  /** Copies `bytes` fields. By default they are views on the input (R94). */
  readonly copiesBytes?: boolean;
  /** With `copiesBytes`, the direct children of these types share one copy of the input. */
  readonly sharesBytesIn?: readonly MessageDescriptor[];
  /** How many messages any one message may directly contain. */
  readonly childrenMax?: number;
  /** Whether an unknown field in a message of this type is an error. By default it is skipped. */
  readonly rejectsUnknownFields?: (type: MessageDescriptor) => boolean;
}

/** Reads the fields of a message, up to `reader.len`. */
export type Decode = (reader: CheckedReader, kind?: string) => object;

/** Generated decoders call it. `field` is the name for an error. No `Long` gets past it. */
export class CheckedReader extends Reader {
  /** The innermost message that is being decoded. */
  type: MessageDescriptor;
  readonly #options: DecodeOptions;
  readonly #childrenMax: number;
  #container: MessageDescriptor | undefined;
  #depth = 0;
  #sharedCopy: Uint8Array | undefined;

  constructor(type: MessageDescriptor, bytes: Uint8Array, options: DecodeOptions) {
    super(bytes);
    this.pos = options.start ?? 0;
    this.type = type;
    this.#options = options;
    this.#childrenMax = options.childrenMax ?? Infinity;
  }

  /** Reads a nested message, with which the current one has `children`. */
  message(type: MessageDescriptor, decode: Decode, children: number, kind?: string): object {
    if (++this.#depth > DEPTH_MAX) throw new RangeError('nested too deep');
    if (children > this.#childrenMax) {
      throw new RangeError(`too many nested messages (the limit is ${this.#childrenMax})`);
    }
    const parent = this.type;
    const grandparent = this.#container;
    this.#container = parent;
    this.type = type;
    const outerEnd = this.#narrow();
    const message = decode(this, kind);
    this.len = outerEnd;
    this.type = parent;
    this.#container = grandparent;
    this.#depth -= 1;
    return message;
  }

  /** Appends the values of a packed list to `items`. */
  packed<Item>(items: Item[], read: (reader: this) => Item): void {
    const outerEnd = this.#narrow();
    while (this.pos < this.len) items.push(read(this));
    this.len = outerEnd;
  }

  /** Rejects a value that a number cannot hold exactly. */
  counter(field: string): number {
    const number = this.#varint(false);
    if (number > Number.MAX_SAFE_INTEGER) throw new RangeError(`${field} exceeds 2^53-1`);
    return number;
  }

  /**
   * Clamps to the safe range. No real revision, count or time comes near it, so the meaning is
   * kept: revision 2^63-1 is still in the future, and such a TTL is still too long.
   */
  integer(isSigned: boolean): number {
    const number = this.#varint(isSigned);
    return Number.isSafeInteger(number) ? number : Math.sign(number) * Number.MAX_SAFE_INTEGER;
  }

  fixedId(): string {
    return idOfBits(this.sfixed32(), this.sfixed32());
  }

  varintId(): string {
    const { low, high } = requireLong(this.int64());
    return idOfBits(low, high);
  }

  /** `names` is indexed by number. Zero may have no name, and then stands for an absent field. */
  enum(field: string, names: readonly (string | undefined)[]): string | undefined {
    const number = this.int32();
    const name = names[number];
    if (name === undefined && number !== 0) throw new RangeError(`unknown ${field} ${number}`);
    return name;
  }

  override raw(start: number, end: number): Uint8Array {
    const { copiesBytes, sharesBytesIn } = this.#options;
    if (copiesBytes !== true) return this.buf.subarray(start, end);
    if (this.#container && sharesBytesIn?.includes(this.#container) === true) {
      this.#sharedCopy ??= new Uint8Array(this.buf);
      return this.#sharedCopy.subarray(start, end);
    }
    // A Buffer's own slice() returns a view.
    return Uint8Array.prototype.slice.call(this.buf, start, end);
  }

  /** Called for an unknown field, and also for a known one that has the wrong wire type. */
  skipField(tag: number): void {
    const number = tag >>> 3;
    const wireType = tag & 7;
    if (wireType === START_GROUP || this.type.fields.some((field) => field.number === number)) {
      throw new RangeError(`wrong wire type ${wireType} for field ${number}`);
    }
    if (this.#options.rejectsUnknownFields?.(this.type) === true) {
      throw new RangeError(`unknown field ${number}`);
    }
    this.skipType(wireType, 0, number);
  }

  /** Reads a length, and ends the input after that many bytes. Returns the previous end. */
  #narrow(): number {
    const outerEnd = this.len;
    this.len = this.size() + this.pos;
    if (this.len > outerEnd) throw new RangeError('index out of range');
    return outerEnd;
  }

  /** Rounded beyond the safe range. Only a long varint is worth the allocation of a `Long`. */
  #varint(isSigned: boolean): number {
    const start = this.pos;
    const short = this.uint32();
    if (this.pos - start <= SHORT_VARINT_BYTES) return short;
    this.pos = start;
    const { low, high } = requireLong(this.int64());
    return (isSigned ? high : high >>> 0) * 2 ** 32 + (low >>> 0);
  }
}

/** A program that shares our protobufjs can turn `Long` off, and ids would then be rounded. */
function requireLong(value: Long | number): Long {
  if (typeof value === 'object') return value;
  throw new TypeError('protobufjs is configured without Long, which 64-bit fields need');
}
