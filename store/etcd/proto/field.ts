/**
 * The fields of a message as a table: number, kind and, by inference, the type of the property. One
 * table serves the bytes, the JSON of the gateway, and the test that compares it with the `.proto`.
 */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { ProtoWriter } from '../../../base/encoding/proto-writer';
import type { ProtoReader } from '../../../base/encoding/protobuf';

/** The names of an enum's values. Others than these may arrive: a newer peer knows more. */
export type EnumValues = Readonly<Record<string, number>>;

/**
 * What a field holds. 64-bit numbers are safe integers; ids, which take all 64 bits, are hex ids
 * inside, whatever the sign that the `.proto` gives them.
 */
export type FieldKind =
  | { readonly name: 'int64' | 'uint64' | 'uint32' | 'bool' | 'string' | 'bytes' }
  | { readonly name: 'id'; readonly isSigned: boolean }
  | { readonly name: 'enum'; readonly values: EnumValues }
  /** A function, since messages may contain each other. */
  | { readonly name: 'message'; readonly type: () => MessageCodec<object> };

/** What a field needs of the messages that it holds. */
export interface MessageCodec<T extends object> {
  readonly name: string;
  readonly fields: readonly NamedField[];
  write(writer: ProtoWriter, message: object): void;
  read(reader: ProtoReader, depth: number): T;
}

/** One field. */
export interface Field<T> {
  readonly number: number;
  readonly kind: FieldKind;
  /** In the `.proto` and in JSON, where it is not the property's name in snake case. */
  readonly protoName: string | undefined;
  readonly isRepeated: boolean;
  /** The same object goes into many messages: its bytes are made once and kept with it. */
  readonly isShared: boolean;
  /** One of several of which a message has one: it is there or not, also if it is 0. */
  readonly isOfUnion: boolean;
  /** What a message holds that does not name the field. */
  readonly zero: T;
}

/** A field with all its names. */
export interface NamedField extends Field<unknown> {
  readonly property: string;
  readonly protoName: string;
}

function field<T>(number: number, kind: FieldKind, zero: T, protoName?: string): Field<T> {
  return { number, kind, protoName, isRepeated: false, isShared: false, isOfUnion: false, zero };
}

/** A signed number. What is beyond a safe integer is read as the last safe one. */
export function int64<T extends number = number>(number: number, protoName?: string): Field<T> {
  return field(number, { name: 'int64' }, 0 as T, protoName);
}

/** A counter. */
export function uint64(number: number, protoName?: string): Field<number> {
  return field<number>(number, { name: 'uint64' }, 0, protoName);
}

/** A counter that JSON writes as a number. */
export function uint32(number: number): Field<number> {
  return field<number>(number, { name: 'uint32' }, 0);
}

/** The id of a lease or a watch: `int64`. */
export function signedId(number: number, protoName?: string): Field<string> {
  return field<string>(number, { name: 'id', isSigned: true }, NO_ID, protoName);
}

/** The id of a member or a cluster: `uint64`. */
export function unsignedId(number: number, protoName?: string): Field<string> {
  return field<string>(number, { name: 'id', isSigned: false }, NO_ID, protoName);
}

/** Whether something is so. */
export function bool(number: number, protoName?: string): Field<boolean> {
  return field<boolean>(number, { name: 'bool' }, false, protoName);
}

/** A text. */
export function string(number: number, protoName?: string): Field<string> {
  return field<string>(number, { name: 'string' }, '', protoName);
}

/** Raw bytes. */
export function bytes(number: number): Field<Uint8Array> {
  return field(number, { name: 'bytes' }, EMPTY_BYTES);
}

/** One of several values. */
export function oneOf(number: number, values: EnumValues, protoName?: string): Field<number> {
  return field<number>(number, { name: 'enum', values }, 0, protoName);
}

/** A message of its own. */
export function nested<T extends object>(
  number: number,
  type: () => MessageCodec<T>,
  protoName?: string,
): Field<T | undefined> {
  return field<T | undefined>(number, { name: 'message', type }, undefined, protoName);
}

/** The same field any number of times. */
export function repeated<T>(one: Field<T>): Field<readonly Exclude<T, undefined>[]> {
  return { ...one, isRepeated: true, zero: [] };
}

/** The same field for lists and messages that go into many others and do not change. */
export function shared<T>(one: Field<T>): Field<T> {
  return { ...one, isShared: true };
}

/** The same field as one of a union. */
export function ofUnion<T>(one: Field<T>): Field<T | undefined> {
  return { ...one, isOfUnion: true, zero: undefined };
}
