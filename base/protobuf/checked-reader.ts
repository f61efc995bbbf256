/**
 * protobufjs's reader with the checks that untrusted input needs (R93). They apply while the input
 * is decoded, before it can fill the heap or the stack.
 */
import { Reader } from 'protobufjs/minimal';
import type { MessageDescriptor } from './descriptor';

/**
 * Replaces protobufjs's process-wide limit of 100, which is too low: transactions may nest 128
 * deep, with two messages a level.
 */
const DEPTH_MAX = 1_000;
const START_GROUP = 3;
const SHORT_VARINT_BYTES = 7;

export interface DecodeOptions {
  /** The offset of the message in the input. */
  readonly start?: number;
  /** Copies `bytes` fields. By default they are views on the input (R94). */
  readonly copiesBytes?: boolean;
  /** With `copiesBytes`, the direct children of these types share one copy of the input. */
  readonly sharesBytesIn?: readonly MessageDescriptor[];
  /** How many messages any one message may directly contain. */
  readonly childrenMax?: number;
  /** How many messages, and how many `bytes` values, the whole input may contain. */
  readonly itemsMax?: number;
  /** Whether an unknown field in a message of this type is an error. By default it is skipped. */
  readonly rejectsUnknownFields?: (type: MessageDescriptor) => boolean;
}

/** The cause of a decoding error, if the input has more than `itemsMax` items. */
export class TooManyItemsError extends RangeError {}

interface OpenMessage {
  readonly type: MessageDescriptor;
  readonly parent: OpenMessage | undefined;
  readonly depth: number;
  /** Where the input ends after this message. */
  readonly outerEnd: number;
  children: number;
}

/** Generated decoders call {@link enter} and {@link leave} around each message. */
export class CheckedReader extends Reader {
  readonly #options: DecodeOptions;
  #current: OpenMessage | undefined;
  #sharedCopy: Uint8Array | undefined;
  #messages = 0;
  #values = 0;

  constructor(bytes: Uint8Array, options: DecodeOptions) {
    super(bytes);
    this.pos = options.start ?? 0;
    this.#options = options;
  }

  /** The innermost message that is being decoded. */
  get currentType(): MessageDescriptor | undefined {
    return this.#current?.type;
  }

  /** Confines reading to the next `length` bytes. */
  enter(type: MessageDescriptor, length = this.len - this.pos): void {
    const parent = this.#current;
    const depth = parent === undefined ? 0 : parent.depth + 1;
    if (depth > DEPTH_MAX) throw new RangeError('nested too deep');
    const { childrenMax = Infinity, itemsMax = Infinity } = this.#options;
    if (parent !== undefined && ++parent.children > childrenMax) {
      throw new RangeError(`too many nested messages (the limit is ${childrenMax})`);
    }
    if (++this.#messages > itemsMax) throw tooManyItems(itemsMax);
    this.#current = { type, parent, depth, outerEnd: this.len, children: 0 };
    if (this.pos + length > this.len) throw new RangeError('index out of range');
    this.len = this.pos + length;
  }

  leave(): void {
    const { parent, outerEnd } = this.#current as OpenMessage;
    this.#current = parent;
    this.len = outerEnd;
  }

  /** Reads a varint of up to 49 bits without a `Long`. Leaves any other unread. */
  shortVarint(): number | undefined {
    const end = Math.min(this.len, this.pos + SHORT_VARINT_BYTES);
    let value = 0;
    let scale = 1;
    for (let at = this.pos; at < end; at++) {
      const byte = this.buf[at] as number;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        this.pos = at + 1;
        return value;
      }
      scale *= 0x80;
    }
    return undefined;
  }

  override raw(start: number, end: number): Uint8Array {
    const { copiesBytes, sharesBytesIn, itemsMax = Infinity } = this.#options;
    if (++this.#values > itemsMax) throw tooManyItems(itemsMax);
    if (copiesBytes !== true) return this.buf.subarray(start, end);
    const container = this.#current?.parent?.type;
    if (container && sharesBytesIn?.includes(container) === true) {
      this.#sharedCopy ??= new Uint8Array(this.buf);
      return this.#sharedCopy.subarray(start, end);
    }
    // A Buffer's own slice() returns a view.
    return Uint8Array.prototype.slice.call(this.buf, start, end);
  }

  /** Called for an unknown field, and also for a known one that has the wrong wire type. */
  override skipType(wireType: number, _depth?: number, number = 0): Reader {
    const type = this.currentType as MessageDescriptor;
    if (wireType === START_GROUP || type.fields.some((field) => field.number === number)) {
      throw new RangeError(`wrong wire type ${wireType} for field ${number}`);
    }
    if (this.#options.rejectsUnknownFields?.(type) === true) {
      throw new RangeError(`unknown field ${number}`);
    }
    return super.skipType(wireType, 0, number);
  }
}

function tooManyItems(itemsMax: number): Error {
  return new TooManyItemsError(`too many items (the limit is ${itemsMax})`);
}
