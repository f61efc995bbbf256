/**
 * Messages in the JSON of etcd's gateway: names as in the `.proto`, bytes in base64, 64-bit numbers
 * as strings, and what is zero left out.
 */
import { assertNever } from '../../../base/assert';
import { JsonNumber } from '../../../base/encoding/json-value';
import type {
  FieldDescriptor,
  Given,
  MessageDescriptor,
  MessageType,
} from '../../../base/protobuf';

/** A JSON object. */
export type Json = Readonly<Record<string, unknown>>;

/** The JSON of a message. */
export function toJson<T extends object>(type: MessageType<T>, message: Given<T>): Json {
  return objectOf(type, message);
}

/**
 * Decodes a message, ignoring unknown fields. A number that a double would round must be a string
 * or a `JsonNumber`. Throws a `RangeError` for a wrong type.
 */
export function fromJson<T extends object>(type: MessageType<T>, json: unknown): T {
  return messageOf(type, json) as T;
}

function objectOf(type: MessageDescriptor, message: object): Json {
  const values = message as Json;
  const shown: Record<string, unknown> = {};
  for (const field of type.fields) {
    const value = values[field.property];
    if (value === undefined || (!field.isInOneof && isZero(field, value))) continue;
    shown[field.protoName] = field.isRepeated
      ? (value as readonly unknown[]).map((each) => shownValue(field, each))
      : shownValue(field, value);
  }
  return shown;
}

function isZero({ zero, isRepeated }: FieldDescriptor, value: unknown): boolean {
  const isEmpty = isRepeated || value instanceof Uint8Array;
  return isEmpty ? (value as { readonly length: number }).length === 0 : value === zero;
}

function shownValue({ kind }: FieldDescriptor, value: unknown): unknown {
  switch (kind.name) {
    case 'int64':
    case 'uint64':
      return String(value);
    case 'id': {
      const id = BigInt(`0x${value as string}`);
      return (kind.isSigned ? BigInt.asIntN(64, id) : id).toString();
    }
    case 'enum':
      return Object.entries(kind.values).find(([, number]) => number === value)?.[0] ?? value;
    case 'bytes':
      return Buffer.from(value as Uint8Array).toString('base64');
    case 'uint32':
    case 'bool':
    case 'string':
      return value;
    case 'message':
      return objectOf(kind.type, value as object);
    default:
      return assertNever(kind);
  }
}

function messageOf(type: MessageDescriptor, json: unknown): object {
  const isObject = typeof json === 'object' && json !== null && !(json instanceof JsonNumber);
  if (!isObject || Array.isArray(json)) {
    throw new RangeError(`json: cannot unmarshal ${quoted(json)} into ${type.name}`);
  }
  const values = json as Json;
  const message: Record<string, unknown> = {};
  for (const field of type.fields) {
    const value = values[field.protoName] ?? values[field.property];
    message[field.property] =
      value === undefined || value === null ? field.zero : readField(field, value);
  }
  return message;
}

function readField(field: FieldDescriptor, value: unknown): unknown {
  if (!field.isRepeated) return readValue(field, value);
  if (!Array.isArray(value)) throw wrong(field, value);
  return value.map((each: unknown) => readValue(field, each));
}

function readValue(field: FieldDescriptor, value: unknown): unknown {
  const { kind } = field;
  switch (kind.name) {
    case 'int64':
    case 'uint64':
    case 'uint32': {
      const text = numberText(value);
      const number = Number(text);
      if (Number.isInteger(number) && text.trim() !== '') return clamped(number);
      break;
    }
    case 'id': {
      const id = exactInteger(numberText(value));
      // A lease ID is signed and a member ID is not, but either form names the same 64 bits.
      if (id === undefined || id < -(2n ** 63n) || id >= 2n ** 64n) break;
      return BigInt.asUintN(64, id).toString(16).padStart(16, '0');
    }
    case 'enum': {
      const number =
        typeof value === 'string' ? kind.values[value] : Number(numberText(value) || NaN);
      if (Number.isInteger(number)) return number;
      break;
    }
    case 'bytes': {
      const bytes = typeof value === 'string' ? fromBase64(value) : undefined;
      if (bytes !== undefined) return bytes;
      break;
    }
    case 'bool':
      if (typeof value === 'boolean') return value;
      break;
    case 'string':
      if (typeof value === 'string') return value;
      break;
    case 'message':
      return messageOf(kind.type, value);
    default:
      return assertNever(kind);
  }
  throw wrong(field, value);
}

/** Accepts a number or a string only, because stringifying nested arrays can take long. */
function numberText(value: unknown): string {
  if (value instanceof JsonNumber) return value.text;
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}

/** Reads `7`, `7.0` or `7e0`. The digits are bounded, because a million would take seconds. */
function exactInteger(text: string): bigint | undefined {
  const found = /^(-?\d{1,20})(?:\.(\d{1,20}))?(?:e([+-]?\d{1,3}))?$/i.exec(text);
  if (found === null) return undefined;
  const [, whole = '', fraction = '', exponent = '0'] = found;
  const shift = Number(exponent) - fraction.length;
  const scaled = BigInt(whole + fraction) * 10n ** BigInt(Math.max(0, shift));
  const divisor = 10n ** BigInt(Math.max(0, -shift));
  return scaled % divisor === 0n ? scaled / divisor : undefined;
}

/** Accepts both alphabets, missing padding, and the line breaks that the `base64` command adds. */
function fromBase64(text: string): Uint8Array | undefined {
  const digits = /^([\w+/-]*)={0,2}$/.exec(text.replace(/[\r\n]/g, ''))?.[1];
  // Node would silently drop a last digit that completes no byte.
  if (digits === undefined || digits.length % 4 === 1) return undefined;
  return Uint8Array.from(Buffer.from(digits, 'base64'));
}

/** Clamps to the safe integers, as the binary decoder does. */
function clamped(value: number): number {
  return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));
}

function wrong({ protoName, kind }: FieldDescriptor, value: unknown): RangeError {
  return new RangeError(
    `json: cannot unmarshal ${quoted(value)} into field ${protoName} of type ${kind.name}`,
  );
}

function quoted(value: unknown): string {
  if (value instanceof JsonNumber) return value.text;
  if (Array.isArray(value)) return 'array';
  return typeof value === 'object' && value !== null ? 'object' : JSON.stringify(value);
}
