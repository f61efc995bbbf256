/**
 * Scalars in protobuf. Those with a custom JSON encoding are small messages:
 *
 *   Quantity           { 1: string }
 *   IntOrString        { 1: 0 for an integer, 1 for a string; 2: integer; 3: string }
 *   Time, MicroTime    { 1: seconds, 2: nanoseconds }, or no field for the zero time
 *   any JSON           { 1: its text }, or no field for null
 */
import { assert } from '../../../base/assert';
import { canonicalJson, parseJson } from '../../machinery/json';
import { JsonNumber, type Json } from '../../machinery/object';
import { formatMicroTime, formatTime, parseTimestamp } from '../../machinery/time';
import { escapeLikeGo } from '../go-json';
import type { ScalarType } from '../go-types';
import type { FieldReader, FieldWriter } from './codec';

/** The years 0000 to 9999, which are all that JSON can express. */
const SECONDS_MIN = -62_167_219_200;
const SECONDS_MAX = 253_402_300_799;

/** Reads the current field as its JSON value. */
export function readScalar({ kind }: ScalarType, field: FieldReader): Json {
  switch (kind) {
    case 'string':
      return field.string();
    case 'bool':
      return field.integer() !== 0n;
    case 'int32':
    case 'int64':
      return jsonInteger(kind, field.integer());
    case 'float64':
      return finite(field.double());
    case 'bytes':
      return Buffer.from(field.bytes()).toString('base64');
    case 'quantity':
      return Buffer.from(readFirstField(field.message()) ?? '0').toString();
    case 'intOrString':
      return readIntOrString(field.message());
    case 'time':
      return readTime(field.message(), formatTime);
    case 'microTime':
      return readTime(field.message(), formatMicroTime);
    case 'raw':
      return readRaw(field.message());
  }
}

/** An integer of the wire as JSON, with all its digits. */
export function jsonInteger(kind: 'int32' | 'int64', value: bigint): Json {
  const number = Number(kind === 'int32' ? BigInt.asIntN(32, value) : value);
  return Number.isSafeInteger(number) ? number : new JsonNumber(value.toString());
}

function finite(value: number): number {
  if (!Number.isFinite(value)) throw new RangeError(`json: unsupported value: ${value}`);
  return value;
}

function readFirstField(message: FieldReader): Uint8Array | undefined {
  let bytes: Uint8Array | undefined;
  while (message.next()) if (message.number === 1) bytes = message.bytes();
  return bytes;
}

function readIntOrString(message: FieldReader): Json {
  let isString = false;
  let integer = 0n;
  let text = '';
  while (message.next()) {
    if (message.number === 1) isString = message.integer() !== 0n;
    else if (message.number === 2) integer = message.integer();
    else if (message.number === 3) text = message.string();
  }
  return isString ? text : jsonInteger('int32', integer);
}

function readTime(message: FieldReader, format: (wallMs: number, micros: number) => string): Json {
  if (!message.next()) return null;
  let seconds = 0;
  let nanos = 0;
  do {
    if (message.number === 1) seconds = Number(message.integer());
    else if (message.number === 2) nanos = Number(message.integer());
  } while (message.next());
  if (seconds < SECONDS_MIN || seconds > SECONDS_MAX || nanos < 0 || nanos >= 1e9) {
    throw new RangeError(`time out of range: ${seconds} s and ${nanos} ns since 1970`);
  }
  return format(seconds * 1000, nanos / 1000);
}

function readRaw(message: FieldReader): Json {
  const bytes = readFirstField(message);
  if (bytes === undefined || bytes.length === 0) return null;
  const parsed = parseJson(bytes);
  if (parsed.kind === 'invalid') throw new RangeError(`invalid embedded JSON: ${parsed.message}`);
  return parsed.value;
}

/** Writes a value that is known to be of its type. */
export function writeScalar(out: FieldWriter, number: number, type: ScalarType, value: Json): void {
  switch (type.kind) {
    case 'string':
      out.string(number, value as string);
      break;
    case 'bool':
    case 'int32':
    case 'int64':
      out.integer(number, value instanceof JsonNumber ? value.text : Number(value));
      break;
    case 'float64':
      out.double(number, Number(value instanceof JsonNumber ? value.text : value));
      break;
    case 'bytes':
      out.bytes(number, Buffer.from(value as string, 'base64'));
      break;
    case 'quantity':
      out.message(number, () => out.string(1, value as string));
      break;
    case 'intOrString':
      out.message(number, () => writeIntOrString(out, value));
      break;
    case 'time':
    case 'microTime':
      out.message(number, () => writeTime(out, value));
      break;
    case 'raw':
      out.message(number, () => {
        if (value !== null) out.string(1, escapeLikeGo(canonicalJson(value)));
      });
  }
}

function writeIntOrString(out: FieldWriter, value: Json): void {
  const isString = typeof value === 'string';
  out.integer(1, isString ? 1 : 0);
  out.integer(2, isString ? 0 : Number(value));
  out.string(3, isString ? value : '');
}

function writeTime(out: FieldWriter, value: Json): void {
  if (typeof value !== 'string') return;
  const time = parseTimestamp(value);
  assert(time !== undefined, 'a time in normal form can be parsed', { value });
  out.integer(1, Math.floor(time.wallMs / 1000));
  out.integer(2, time.micros * 1000);
}
