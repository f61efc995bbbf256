/**
 * Messages in bytes, by their tables of fields. There are ninety of them, most of them rare, so
 * none has code of its own. Unknown fields are passed over, as every protobuf reader does.
 */
import { assertNever } from '../../../base/assert';
import { NO_ID } from '../../../base/encoding/hex-id';
import { ProtoWriter } from '../../../base/encoding/proto-writer';
import { ProtoReader, WIRE } from '../../../base/encoding/protobuf';
import type { Field, MessageCodec, NamedField } from './field';

/** A table of fields by the names of their properties. */
export type Fields = Readonly<Record<string, Field<unknown>>>;

/** The message that a table describes: every property is there. */
export type MessageOf<F extends Fields> = {
  readonly [Name in keyof F]: F[Name] extends Field<infer T> ? T : never;
};

/** What is written may leave out what is zero, at any depth. */
export type Given<T> = T extends number | string | boolean | Uint8Array | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Given<Item>[]
    : { readonly [Name in keyof T]?: Given<T[Name]> | undefined };

/** A transaction may hold another, and each is two messages deep: 128 operations fit. */
const DEPTH_MAX = 1_000;
const INTEGER_MAX = Number.MAX_SAFE_INTEGER;

/** One kind of message. */
export class MessageType<T extends object> implements MessageCodec<T> {
  /** With its package. */
  readonly name: string;
  readonly fields: readonly NamedField[];
  readonly #byNumber: (NamedField | undefined)[] = [];
  readonly #union: readonly NamedField[];
  readonly #ownFields: readonly NamedField[];
  /** The last one, if it is shared. */
  readonly #sharedField: NamedField | undefined;
  readonly #zero: Readonly<Record<string, unknown>>;

  constructor(name: string, fields: Fields) {
    this.name = name;
    this.fields = Object.entries(fields).map(([property, field]) => ({
      ...field,
      property,
      protoName: field.protoName ?? snakeCase(property),
    }));
    for (const field of this.fields) this.#byNumber[field.number] = field;
    this.#union = this.fields.filter(({ isOfUnion }) => isOfUnion);
    const last = this.fields.at(-1);
    this.#sharedField = last?.isShared === true ? last : undefined;
    this.#ownFields = this.fields.filter((field) => field !== this.#sharedField);
    this.#zero = Object.fromEntries(this.fields.map(({ property, zero }) => [property, zero]));
  }

  /** The bytes of a message, which the caller owns. */
  encode(message: Given<T>): Uint8Array {
    const writer = new ProtoWriter();
    this.write(writer, message);
    return writer.take();
  }

  /** Appends them to what is in `writer`. */
  write(writer: ProtoWriter, message: Given<T>): void {
    this.writeOwn(writer, message);
    const shared = this.sharedBytes(message);
    if (shared !== undefined) writer.fields(shared);
  }

  /** The bytes that other messages may end with too: the same ones for the same list. */
  sharedBytes(message: Given<T>): Uint8Array | undefined {
    const field = this.#sharedField;
    const values = field && (message as Readonly<Record<string, unknown>>)[field.property];
    return field && values ? encodeShared(field, values) : undefined;
  }

  /** Appends all before {@link sharedBytes}. Between items `pause` may take what is there. */
  writeOwn(writer: ProtoWriter, message: Given<T>, pause?: () => void): void {
    const values = message as Readonly<Record<string, unknown>>;
    for (const field of this.#ownFields) {
      const value = values[field.property];
      if (value === undefined) continue;
      if (field.isShared) writer.fields(encodeShared(field, value as object));
      else if (field.isRepeated) writeAll(writer, field, value as readonly unknown[], pause);
      else if (field.isOfUnion || !isZero(value)) writeValue(writer, field, value);
    }
  }

  /** Byte strings are views on `bytes`. Malformed bytes throw a `RangeError`. */
  decode(bytes: Uint8Array): T {
    return this.read(new ProtoReader(bytes));
  }

  /** Reads to the end of `reader`. */
  read(reader: ProtoReader, depth = 0): T {
    if (depth > DEPTH_MAX) throw new RangeError(`Cannot decode ${this.name}: nested too deep`);
    const message: Record<string, unknown> = { ...this.#zero };
    while (reader.next()) {
      const field = this.#byNumber[reader.field];
      if (field === undefined) reader.skip();
      else if (!field.isRepeated) {
        // Of a union the last one counts.
        if (field.isOfUnion) for (const { property } of this.#union) message[property] = undefined;
        message[field.property] = readValue(reader, field, depth);
      } else {
        if (message[field.property] === field.zero) message[field.property] = [];
        readInto(message[field.property] as unknown[], reader, field, depth);
      }
    }
    return message as T;
  }
}

/** Makes the type of the messages that `fields` describe. */
export function message<F extends Fields>(name: string, fields: F): MessageType<MessageOf<F>> {
  return new MessageType(name, fields);
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

function isZero(value: unknown): boolean {
  if (value instanceof Uint8Array) return value.length === 0;
  return value === 0 || value === '' || value === false || value === NO_ID;
}

/** Of shared fields, by their values: they go when these go. */
const encodedValues = new WeakMap<object, Uint8Array>();

function encodeShared(field: NamedField, value: object): Uint8Array {
  const known = encodedValues.get(value);
  if (known !== undefined) return known;
  const writer = new ProtoWriter();
  if (field.isRepeated) writeAll(writer, field, value as readonly unknown[]);
  else writeValue(writer, field, value);
  const encoded = writer.take();
  encodedValues.set(value, encoded);
  return encoded;
}

function writeAll(
  writer: ProtoWriter,
  field: NamedField,
  values: readonly unknown[],
  pause?: () => void,
): void {
  if (field.kind.name === 'enum') {
    writer.packed(field.number, values as readonly number[]);
    return;
  }
  for (const value of values) {
    writeValue(writer, field, value);
    pause?.();
  }
}

function writeValue(writer: ProtoWriter, { number, kind }: NamedField, value: unknown): void {
  switch (kind.name) {
    case 'int64':
    case 'uint64':
    case 'uint32':
    case 'enum':
      writer.integerAlways(number, value as number);
      return;
    case 'id':
      writer.varintIdAlways(number, value as string);
      return;
    case 'bool':
      writer.counterAlways(number, value === true ? 1 : 0);
      return;
    case 'string':
      writer.textAlways(number, value as string);
      return;
    case 'bytes':
      writer.bytesAlways(number, value as Uint8Array);
      return;
    case 'message': {
      const start = writer.open(number);
      kind.type().write(writer, value as object);
      writer.close(start);
      return;
    }
    default:
      assertNever(kind);
  }
}

function readInto(target: unknown[], reader: ProtoReader, field: NamedField, depth: number): void {
  const isPacked = field.kind.name === 'enum' && reader.wireType === WIRE.bytes;
  if (isPacked) reader.counters(target as number[]);
  else target.push(readValue(reader, field, depth));
}

function readValue(reader: ProtoReader, { kind }: NamedField, depth: number): unknown {
  switch (kind.name) {
    case 'int64':
    case 'uint64':
    case 'uint32':
    case 'enum':
      return safeInteger(reader.integer());
    case 'id':
      return reader.varintId();
    case 'bool':
      return reader.flag();
    case 'string':
      return reader.text();
    case 'bytes':
      return reader.bytes();
    case 'message':
      return kind.type().read(reader.message(), depth + 1);
    default:
      return assertNever(kind);
  }
}

/**
 * No revision, count or time comes near 2^53, so a number beyond it compares as the last one does:
 * a revision of 2^63-1 is a future one, a TTL of that is too long.
 */
function safeInteger(value: number | bigint): number {
  if (typeof value === 'number') return value;
  return value > 0n ? INTEGER_MAX : -INTEGER_MAX;
}
