/** What a generated module exports for each message of its `.proto` file. */
import type { Allocate } from '../encoding/byte-pool';
import { CheckedReader, type DecodeOptions } from './checked-reader';
import type { FieldDescriptor, MessageDescriptor } from './descriptor';
import { MessageBuffer, type Encode } from './message-buffer';

/** A message to encode: zero values may be left out, at any depth. */
export type Given<T> = T extends number | string | boolean | Uint8Array | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Given<Item>[]
    : { readonly [Name in keyof T]?: Given<T[Name]> | undefined };

/** The decoded message of a {@link MessageType}. */
export type Of<Type> = Type extends MessageType<infer T> ? T : never;

/** The generated functions of one message type. */
export interface GeneratedCodec {
  readonly encode: Encode;
  readonly decode: (reader: CheckedReader, length?: number) => object;
  readonly describe: () => readonly FieldDescriptor[];
}

const scratch = new MessageBuffer();
const nodePool: Allocate = (size) => Buffer.allocUnsafe(size);

/** Encodes and decodes one type of message. Invalid values and bytes throw a `RangeError`. */
export class MessageType<T extends object> implements MessageDescriptor {
  readonly name: string;
  readonly #codec: GeneratedCodec;
  #fields: readonly FieldDescriptor[] | undefined;

  constructor(name: string, codec: GeneratedCodec) {
    this.name = name;
    this.#codec = codec;
  }

  get fields(): readonly FieldDescriptor[] {
    return (this.#fields ??= this.#codec.describe());
  }

  /** Returns bytes that the caller owns. */
  encode(message: Given<T>): Uint8Array {
    this.write(scratch, message);
    return scratch.take();
  }

  /**
   * Encodes into Node's buffer pool, for bytes that are not kept for long (R94), or into what
   * `allocate` returns. The message follows `headroom` uninitialized bytes, which the caller fills.
   */
  encodePooled(message: Given<T>, headroom = 0, allocate = nodePool): Uint8Array {
    this.write(scratch, message);
    return scratch.takePooled(allocate, headroom);
  }

  /** Appends to `buffer`. Concatenated messages decode as one, with their lists joined. */
  write(buffer: MessageBuffer, message: Given<T>): void {
    buffer.append(this.#codec.encode, message);
  }

  decode(bytes: Uint8Array, options: DecodeOptions = {}): T {
    const reader = new CheckedReader(bytes, options);
    try {
      return this.#codec.decode(reader) as T;
    } catch (error) {
      // protobufjs also throws Error and TypeError for malformed input.
      const { name } = reader.currentType ?? this;
      throw new RangeError(`Invalid ${name}: ${(error as Error).message}`, { cause: error });
    }
  }
}
