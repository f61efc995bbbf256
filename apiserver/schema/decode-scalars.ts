/** Decoding of scalars: each type's validation and canonical form (K32). */
import { isJsonArray, isJsonObject } from '../machinery/json';
import { numberOf } from '../../base/encoding/json-parser';
import { JsonNumber, type Json } from '../machinery/object';
import { canonicalQuantity, quantityProblem } from '../machinery/quantity';
import { canonicalMicroTime, canonicalTime, timeProblem } from '../machinery/time';
import type { ScalarType } from './go-types';

/** A value that its type rejects; the message is Go's. Internal to decoding. */
export class InvalidValue extends Error {
  override readonly name = 'InvalidValue';
}

const INT32_MAX = 2_147_483_647;

/** Go's zero time, which its JSON shows as null. */
const ZERO_TIME = /^0001-01-01T00:00:00(?:\.0+)?Z$/;

/**
 * The canonical form of a scalar that is not null. Returns undefined if the value has the wrong
 * JSON type, and throws {@link InvalidValue} if it has the wrong content.
 */
export function decodeScalar({ kind }: ScalarType, value: Json): Json | undefined {
  switch (kind) {
    case 'string':
      return typeof value === 'string' ? value : undefined;
    case 'bool':
      return typeof value === 'boolean' ? value : undefined;
    case 'int32':
      return isInt32(value) ? value : undefined;
    case 'int64':
      return isInt64(value) ? value : undefined;
    case 'float64':
      if (value instanceof JsonNumber) return Number(value.text);
      return typeof value === 'number' ? value : undefined;
    case 'intOrString':
      return typeof value === 'string' || isInt32(value) ? value : undefined;
    case 'bytes':
      return typeof value === 'string' ? decodeBase64(value) : decodeByteList(value);
    case 'quantity':
      return decodeQuantity(value);
    case 'time':
    case 'microTime':
      return typeof value === 'string' ? decodeTime(value, kind) : undefined;
    case 'raw':
      return withPlainNumbers(value);
  }
}

function isInt32(value: Json): value is number {
  if (typeof value !== 'number' || !Number.isInteger(value)) return false;
  return value <= INT32_MAX && value >= -INT32_MAX - 1;
}

function isInt64(value: Json): boolean {
  if (!(value instanceof JsonNumber)) return Number.isSafeInteger(value);
  return /^-?\d+$/.test(value.text) && numberOf(value.text, true) instanceof JsonNumber;
}

/** Base64 is checked, and loses its line breaks and the spare bits of its last character. */
function decodeBase64(text: string): string {
  const compact = text.replace(/[\r\n]/g, '');
  const body = /^[A-Za-z0-9+/]*/.exec(compact)?.[0] ?? '';
  const padding = compact.slice(body.length);
  if (compact.length % 4 === 0 && /^={0,2}$/.test(padding)) return withoutSpareBits(compact);
  const at = padding === '' ? body.length - (body.length % 4) : body.length;
  throw new InvalidValue(`illegal base64 data at input byte ${at}`);
}

/** Clears the spare bits of valid base64, as an encoder would: `YR==` becomes `YQ==`. */
export function withoutSpareBits(base64: string): string {
  const end = Buffer.from(base64.slice(-4), 'base64').toString('base64');
  return base64.endsWith(end) ? base64 : base64.slice(0, -4) + end;
}

/** Go also reads `[]byte` from a list of numbers. */
function decodeByteList(value: Json): string | undefined {
  const isByte = (item: Json): item is number => isInt32(item) && item >= 0 && item <= 255;
  if (!isJsonArray(value) || !value.every(isByte)) return undefined;
  return Buffer.from(value).toString('base64');
}

function decodeQuantity(value: Json): string {
  const scalar = value instanceof JsonNumber ? value.text : value;
  const text = typeof scalar === 'object' ? '' : String(scalar);
  const canonical = canonicalQuantity(text);
  if (canonical === undefined) throw new InvalidValue(quantityProblem(text));
  return canonical;
}

function decodeTime(text: string, kind: 'time' | 'microTime'): string | null {
  const canonical = kind === 'time' ? canonicalTime(text) : canonicalMicroTime(text);
  if (canonical !== undefined) return ZERO_TIME.test(canonical) ? null : canonical;
  throw new InvalidValue(timeProblem(text, kind === 'time' ? 'seconds' : 'micros'));
}

/** Turns each `JsonNumber` that is not an int64 into a double, so later code sees no other. */
function withPlainNumbers(value: Json): Json {
  if (value instanceof JsonNumber) return isInt64(value) ? value : Number(value.text);
  if (isJsonArray(value)) return value.map(withPlainNumbers);
  if (!isJsonObject(value)) return value;
  let result = value;
  for (const name of Object.keys(value)) {
    const field = value[name];
    const plain = field && withPlainNumbers(field);
    if (plain === field) continue;
    if (result === value) result = { ...value };
    (result as Record<string, Json | undefined>)[name] = plain;
  }
  return result;
}
