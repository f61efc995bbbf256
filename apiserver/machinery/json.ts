/**
 * JSON parsing and serialization. Request bodies use the exact `JsonParser`. JSON
 * that this server wrote uses `JSON.parse`, unless it may hold an integer that a double would
 * round.
 */
import { goQuote } from './go-quote';
import {
  JsonParser,
  JsonSyntaxError,
  type JsonParseOptions,
} from '../../base/encoding/json-parser';
import { bigNumberMark } from '../../base/encoding/json-value';
import { JsonNumber, type Json, type JsonObject } from './object';

/** A parsed value, or a syntax error. */
export type JsonParseResult =
  | {
      readonly kind: 'parsed';
      readonly value: Json;
      /** Paths of fields that occur twice, `spec.containers[0].name`; the last value wins. */
      readonly duplicateFields: readonly string[];
      /** For YAML, how Kubernetes reports them: `line 4: key "a" already set in map`. */
      readonly duplicateErrors?: readonly string[];
    }
  /** `message` is Go's, such as `invalid character '}' looking for beginning of value`. */
  | { readonly kind: 'invalid'; readonly message: string; readonly offset: number };

/** Whether a value is an object: not null, not an array, not a big number. */
export function isJsonObject(value: unknown): value is JsonObject {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof JsonNumber)
  );
}

// Keeps a byte order mark, which is invalid JSON and which Kubernetes rejects.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();

/** Parses a request body: duplicate fields are reported, int64 is exact (K32, K50). */
export function parseJson(bytes: Uint8Array, options?: JsonParseOptions): JsonParseResult {
  return parseJsonText(decoder.decode(bytes), options);
}

export function parseJsonText(text: string, options?: JsonParseOptions): JsonParseResult {
  const parser = new JsonParser(text, options);
  try {
    const value = parser.parse();
    return { kind: 'parsed', value, duplicateFields: parser.duplicateFields };
  } catch (error) {
    if (!(error instanceof JsonSyntaxError)) throw error;
    return { kind: 'invalid', message: error.message, offset: error.offset };
  }
}

/** Digits that a double may round. A false match inside a string only selects the slow parser. */
const longDigits = /\d{16}/;

/** Parses JSON that this server wrote itself: no duplicates, no errors, int64 exact. */
export function parseTrustedJson(bytes: Uint8Array): Json {
  const text = decoder.decode(bytes);
  return longDigits.test(text) ? new JsonParser(text).parse() : (JSON.parse(text) as Json);
}

/** Indentation grows with depth times length, so a value of 1 MiB could need gigabytes of it. */
const INDENTATION_MAX = 16 * 1024 * 1024;

/** The text of a value; big numbers keep their digits. `indent` 2 is `pretty=true`. */
export function stringifyJson(value: Json, indent = 0): string {
  if (indent > 0 && indent * depthsOf(value, 0) > INDENTATION_MAX) return stringifyJson(value);
  const text = JSON.stringify(value, undefined, indent);
  // The marker may also be a client's own string, in which case the exact path is merely slower.
  return text.includes(bigNumberMark) ? exactText(value, indent, '\n') : text;
}

/** The sum of the depths of a value and all that is in it. */
function depthsOf(value: Json | undefined, depth: number): number {
  if (!isJsonArray(value) && !isJsonObject(value)) return depth;
  let sum = depth;
  for (const inner of Object.values(value)) sum += depthsOf(inner, depth + 1);
  return sum;
}

/** As `JSON.stringify`, with the digits of big numbers. */
function exactText(value: Json, indent: number, newline: string): string {
  if (value instanceof JsonNumber) return value.text;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const inner = indent === 0 ? '' : newline + ' '.repeat(indent);
  const parts = isJsonArray(value)
    ? value.map((item) => exactText(item, indent, inner))
    : Object.entries(value).flatMap(([name, field]) => {
        if (field === undefined) return [];
        const colon = indent === 0 ? ':' : ': ';
        return [`${JSON.stringify(name)}${colon}${exactText(field, indent, inner)}`];
      });
  const [open, close] = isJsonArray(value) ? ['[', ']'] : ['{', '}'];
  if (parts.length === 0) return open + close;
  const outer = indent === 0 ? '' : newline;
  return `${open}${inner}${parts.join(`,${inner}`)}${outer}${close}`;
}

/** JSON with names in order, so that it depends on the content alone. */
export function canonicalJson(value: Json): string {
  if (typeof value === 'string') return quoted(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (value instanceof JsonNumber) return value.text;
  // Concatenating strings takes half the time of joining arrays.
  let text = '';
  if (isJsonArray(value)) {
    for (const item of value) text += `${text === '' ? '' : ','}${canonicalJson(item)}`;
    return `[${text}]`;
  }
  for (const name of Object.keys(value).sort()) {
    const member = value[name];
    if (member === undefined) continue;
    text += `${text === '' ? '' : ','}${quoted(name)}:${canonicalJson(member)}`;
  }
  return `{${text}}`;
}

/** Strings that need no escaping, which covers nearly all names and most values. */
const PLAIN = /^[ !#-[\]-~]*$/;

function quoted(text: string): string {
  return PLAIN.test(text) ? `"${text}"` : JSON.stringify(text);
}

/** The UTF-8 bytes of {@link stringifyJson}. */
export function encodeJson(value: Json, indent = 0): Uint8Array {
  return encoder.encode(stringifyJson(value, indent));
}

/** Deep equality. Field order does not matter, but list order does. */
export function sameJson(a: Json | undefined, b: Json | undefined): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (a instanceof JsonNumber || b instanceof JsonNumber) {
    return a instanceof JsonNumber && b instanceof JsonNumber && a.text === b.text;
  }
  if (isJsonArray(a) || isJsonArray(b)) {
    if (!isJsonArray(a) || !isJsonArray(b) || a.length !== b.length) return false;
    return a.every((item, index) => sameJson(item, b[index]));
  }
  const names = Object.keys(a).filter((name) => a[name] !== undefined);
  const others = Object.keys(b).filter((name) => b[name] !== undefined);
  if (names.length !== others.length) return false;
  return names.every((name) => Object.hasOwn(b, name) && sameJson(a[name], b[name]));
}

/** Whether a value is a list; `Array.isArray` does not narrow read-only arrays. */
export function isJsonArray(value: unknown): value is readonly Json[] {
  return Array.isArray(value);
}

/** Returns the strict decoding errors for the duplicate keys of a parsed body (K50). */
export function duplicateErrorsOf(parsed: {
  readonly duplicateFields: readonly string[];
  readonly duplicateErrors?: readonly string[];
}): readonly string[] {
  return (
    parsed.duplicateErrors ??
    parsed.duplicateFields.map((path) => `duplicate field ${goQuote(path)}`)
  );
}
