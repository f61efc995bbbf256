/**
 * Turns the stored JSON of an object's metadata into protobuf, without building the objects in
 * between. Controllers list the metadata of whole resources in this encoding, and parsing and
 * writing it costs several times as much as sending the full objects.
 *
 * The bytes are those of `writeMessage`.
 */
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { BACKSLASH, endOfValue, QUOTE } from '../../machinery/json-bytes';
import { escapeLikeGo } from '../go-json';
import type { GoType, StructType } from '../go-types';
import { writeMessage } from './write-message';

const VARINT = 0;
const DELIMITED = 2;
const OPENING_BRACE = 0x7b;
const CLOSING_BRACE = 0x7d;
const OPENING_BRACKET = 0x5b;
/** What Go escapes. The byte 0xe2 begins the line and paragraph separators. */
const ESCAPED = /[<>&\xe2]/;
/** A time in whole seconds, which are not negative. */
const PLAIN_TIME = /^"2\d{3}-\d\d-\d\dT\d\d:\d\d:\d\dZ"$/;
const PLAIN_INTEGER = /^\d{1,15}$/;
/** Output bytes per JSON byte: an escape takes six for one, an empty struct twenty for three. */
const GROWTH_MAX = 8;
const SCRATCH = Buffer.alloc(64 * 1024);

interface Field {
  readonly number: number;
  readonly name: string;
  readonly type: GoType;
  /** What is written if JSON omits the field. */
  readonly absent: Uint8Array;
}

const fieldsByStruct = new WeakMap<StructType, readonly Field[]>();
/** Caches whether a shared `fieldsV1` is the whole inside of an object, and needs no escapes. */
const plainPieces = new WeakMap<Uint8Array, boolean>();

/**
 * Writes a struct without embedded ones, such as `ObjectMeta`, inside fields of these numbers.
 * Undefined if the JSON has white space or an unusual value. The middle one of three pieces is a
 * `fieldsV1` that many objects share, so it is examined only once.
 */
export function transcode(
  numbers: readonly number[],
  type: StructType,
  pieces: readonly Uint8Array[],
): Uint8Array | undefined {
  const [before, shared, after] = pieces;
  const transcoder =
    before && shared && after && isPlain(shared)
      ? new Transcoder(Buffer.concat([before, after]), shared, before.length)
      : new Transcoder(Buffer.concat(pieces), EMPTY_BYTES, -1);
  return transcoder.finish(numbers, type);
}

function isPlain(piece: Uint8Array): boolean {
  let result = plainPieces.get(piece);
  if (result === undefined) {
    const json = Buffer.concat([Buffer.from('{'), piece, Buffer.from('}')]);
    result = endOfValue(json, 0) === json.length && !ESCAPED.test(json.toString('latin1'));
    plainPieces.set(piece, result);
  }
  return result;
}

class Transcoder {
  readonly #json: Buffer;
  /** `#json` as a string with one character for each byte. */
  readonly #text: string;
  /** What `#json` leaves out at `#sharedAt`. */
  readonly #shared: Uint8Array;
  readonly #sharedAt: number;
  readonly #out: Buffer;
  #length = 0;

  constructor(json: Buffer, shared: Uint8Array, sharedAt: number) {
    const bytesMax = GROWTH_MAX * json.length + shared.length + 256;
    this.#json = json;
    this.#text = json.toString('latin1');
    this.#shared = shared;
    this.#sharedAt = sharedAt;
    this.#out = bytesMax <= SCRATCH.length ? SCRATCH : Buffer.allocUnsafe(bytesMax);
  }

  finish(numbers: readonly number[], type: StructType): Uint8Array | undefined {
    const starts = numbers.map((number) => this.#open(number));
    if (!this.#struct(type, 0)) return undefined;
    for (const start of starts.reverse()) this.#close(start);
    const bytes = Buffer.allocUnsafe(this.#length);
    this.#out.copy(bytes, 0, 0, this.#length);
    return bytes;
  }

  /** Writes a struct's members in the order of their field numbers. False if one is unusual. */
  #struct(type: StructType, start: number): boolean {
    const fields = fieldsOf(type);
    const spans: number[] = new Array<number>(2 * fields.length).fill(0);
    for (let at = start + 1; this.#text[at] !== '}';) {
      const from = endOfValue(this.#json, at) + 1;
      if (this.#json[at] !== QUOTE || this.#text[from - 1] !== ':') return false;
      const to = endOfValue(this.#json, from);
      const index = this.#indexOf(fields, at + 1, from - 2);
      if (index >= 0) {
        spans[2 * index] = from;
        spans[2 * index + 1] = to;
      }
      at = this.#next(to);
    }
    let index = 0;
    for (const field of fields) {
      const from = spans[index++] ?? 0;
      const to = spans[index++] ?? 0;
      if (to === 0) this.#append(field.absent);
      else if (!this.#value(field.number, field.type, from, to)) return false;
    }
    return true;
  }

  #indexOf(fields: readonly Field[], from: number, to: number): number {
    return fields.findIndex(
      ({ name }) => name.length === to - from && this.#text.startsWith(name, from),
    );
  }

  /** False if the value is unusual. */
  #value(number: number, type: GoType, from: number, to: number): boolean {
    const first = this.#json[from];
    if (type.kind === 'string' && first === QUOTE) this.#string(number, from, to);
    else if (type.kind === 'struct' && first === OPENING_BRACE) {
      const start = this.#open(number);
      if (!this.#struct(type, from)) return false;
      this.#close(start);
    } else if (type.kind === 'raw' && first === OPENING_BRACE) this.#raw(number, from, to);
    else if (type.kind === 'map' && first === OPENING_BRACE)
      return this.#map(number, type.item, from);
    else if (type.kind === 'slice' && !type.isWrapped && first === OPENING_BRACKET) {
      for (let at = from + 1, end: number; at < to - 1; at = end + 1) {
        end = endOfValue(this.#json, at);
        if (!this.#value(number, type.item, at, end)) return false;
        if (end < to - 1 && this.#text[end] !== ',') return false;
      }
    } else return this.#scalar(number, type, this.#text.slice(from, to));
    return true;
  }

  #scalar(number: number, { kind }: GoType, text: string): boolean {
    if (kind === 'bool' && (text === 'true' || text === 'false'))
      this.#integer(number, Number(text === 'true'));
    else if (kind === 'int64' && PLAIN_INTEGER.test(text)) this.#integer(number, Number(text));
    else if (kind === 'time' && PLAIN_TIME.test(text)) {
      const start = this.#open(number);
      this.#integer(1, secondsOf(text));
      this.#integer(2, 0);
      this.#close(start);
    } else return false;
    return true;
  }

  #map(number: number, item: GoType, from: number): boolean {
    for (let at = from + 1; this.#text[at] !== '}';) {
      const colon = endOfValue(this.#json, at);
      if (this.#json[at] !== QUOTE || this.#text[colon] !== ':') return false;
      const end = endOfValue(this.#json, colon + 1);
      const start = this.#open(number);
      this.#string(1, at, colon);
      if (!this.#value(2, item, colon + 1, end)) return false;
      this.#close(start);
      at = this.#next(end);
    }
    return true;
  }

  #string(number: number, from: number, to: number): void {
    const json = this.#json;
    const out = this.#out;
    const start = this.#open(number);
    let at = from + 1;
    let length = start;
    for (; at < to - 1 && json[at] !== BACKSLASH; at++) out[length++] = json[at] as number;
    if (at < to - 1)
      length = start + out.write(JSON.parse(json.toString('utf8', from, to)) as string, start);
    this.#length = length;
    this.#close(start);
  }

  #raw(number: number, from: number, to: number): void {
    const outer = this.#open(number);
    const inner = this.#open(1);
    if (from + 1 === this.#sharedAt) {
      this.#out[this.#length++] = OPENING_BRACE;
      this.#append(this.#shared);
      this.#out[this.#length++] = CLOSING_BRACE;
    } else if (ESCAPED.test(this.#text.slice(from, to))) {
      this.#length += this.#out.write(escapeLikeGo(this.#json.toString('utf8', from, to)), inner);
    } else this.#length += this.#json.copy(this.#out, inner, from, to);
    this.#close(inner);
    this.#close(outer);
  }

  /** The start of the member after a value, or else the place of the closing brace. */
  #next(end: number): number {
    return this.#text[end] === ',' ? end + 1 : end;
  }

  #integer(number: number, value: number): void {
    this.#varint((number << 3) | VARINT);
    this.#varint(value);
  }

  #varint(value: number): void {
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128))
      this.#out[this.#length++] = (rest % 128) | 128;
    this.#out[this.#length++] = rest;
  }

  #append(bytes: Uint8Array): void {
    if (bytes.length > 0) this.#out.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Begins a field with one byte for its length. Returns where its content starts. */
  #open(number: number): number {
    this.#varint((number << 3) | DELIMITED);
    return ++this.#length;
  }

  #close(start: number): void {
    const size = this.#length - start;
    const extra = size < 128 ? 0 : Math.ceil((32 - Math.clz32(size)) / 7) - 1;
    if (extra > 0) this.#out.copyWithin(start + extra, start, this.#length);
    this.#length = start - 1;
    this.#varint(size);
    this.#length += size;
  }
}

/** Reads a {@link PLAIN_TIME} by the places of its digits, which is faster than parsing it. */
function secondsOf(time: string): number {
  const at = (index: number): number =>
    time.charCodeAt(index) * 10 + time.charCodeAt(index + 1) - 11 * 0x30;
  // eslint-disable-next-line no-restricted-globals -- converts a given time, and reads no clock
  return Date.UTC(at(1) * 100 + at(3), at(6) - 1, at(9), at(12), at(15), at(18)) / 1000;
}

function fieldsOf(type: StructType): readonly Field[] {
  let fields = fieldsByStruct.get(type);
  if (fields !== undefined) return fields;
  fields = Array.from(type.byNumber, ([number, field]) => {
    const alone = { ...type, byNumber: new Map([[number, field]]) };
    return { number, name: field.name, type: field.type, absent: writeMessage(alone, {}) };
  });
  fieldsByStruct.set(type, fields);
  return fields;
}
