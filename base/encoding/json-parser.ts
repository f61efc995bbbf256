/**
 * The JSON parser for request bodies. `JSON.parse` hides duplicate fields (K50), rounds int64 (K32)
 * and has different error messages, so this one reads character by character. Its messages are
 * those of Go's decoder, which clients expect.
 */
import { JsonNumber, type Json } from './json-value';

/** The nesting limit. It is lower than Go's 10,000 to fit Node's call stack. */
export const jsonDepthMax = 1000;

/** k8s: strict errors beyond the hundredth are not listed. */
const duplicatesMax = 100;

/** Bounds the work on duplicates, because a text can repeat a field that has a very long path. */
const duplicatePathsLengthMax = 1_000_000;

/** Characters of a string that stand for themselves: no quote, backslash or control character. */
const plainRun = /[ !#-[\]-\uffff]+/y;

/** A syntax error. Internal: `parseJson` returns it as a value. */
export class JsonSyntaxError extends Error {
  override readonly name = 'JsonSyntaxError';
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(message);
    this.offset = offset;
  }
}

/** Where Go reads JSON into a struct differently than into a map. */
export interface JsonParseOptions {
  /** Makes a `JsonNumber` of a number whose text a double loses: `2.0` is not an integer. */
  readonly keepsNumberText?: boolean;
  /** Merges the objects of a field that occurs twice; otherwise the last one wins. */
  readonly mergesDuplicates?: boolean;
  /** How many values the text may have. An empty object takes twenty times its text in memory. */
  readonly valuesMax?: number;
  /** Sees the path of each field, in the order of the text. */
  readonly onField?: (path: readonly (string | number)[], isDuplicate: boolean) => void;
}

/** One pass over one text. */
export class JsonParser {
  readonly #text: string;
  readonly #options: JsonParseOptions;
  readonly #path: (string | number)[] = [];
  #at = 0;
  #valuesLeft: number;
  #duplicatePathsLength = 0;
  readonly duplicateFields: string[] = [];

  constructor(text: string, options: JsonParseOptions = {}) {
    this.#text = text;
    this.#options = options;
    this.#valuesLeft = options.valuesMax ?? text.length + 1;
  }

  /** Parses the whole text as one value. */
  parse(): Json {
    const value = this.#value();
    this.#skipSpace();
    if (this.#at < this.#text.length) throw this.#invalid('after top-level value');
    return value;
  }

  #value(): Json {
    if (--this.#valuesLeft < 0) {
      throw new JsonSyntaxError(
        `exceeded the limit of ${String(this.#options.valuesMax)} values`,
        this.#at,
      );
    }
    this.#skipSpace();
    switch (this.#text[this.#at]) {
      case '{':
        return this.#object();
      case '[':
        return this.#array();
      case '"':
        return this.#string();
      case 't':
        return this.#literal('true', true);
      case 'f':
        return this.#literal('false', false);
      case 'n':
        return this.#literal('null', null);
      default:
        return this.#number();
    }
  }

  #object(): Json {
    this.#enter();
    const object: Record<string, Json> = {};
    const depth = this.#path.length;
    this.#path.push('');
    if (this.#isNext('}')) {
      this.#at++;
    } else {
      do {
        if (!this.#isNext('"')) throw this.#invalid('looking for beginning of object key string');
        const name = this.#string();
        if (!this.#isNext(':')) throw this.#invalid('after object key');
        this.#at++;
        this.#path[depth] = name;
        const isDuplicate = Object.hasOwn(object, name);
        if (isDuplicate) this.#addDuplicate();
        this.#options.onField?.(this.#path, isDuplicate);
        const add = isDuplicate && this.#options.mergesDuplicates === true ? mergeField : setField;
        add(object, name, this.#value());
      } while (this.#isAnother('}', 'after object key:value pair'));
    }
    this.#path.pop();
    return object;
  }

  #array(): Json {
    this.#enter();
    const items: Json[] = [];
    const depth = this.#path.length;
    this.#path.push(0);
    if (this.#isNext(']')) {
      this.#at++;
    } else {
      do {
        this.#path[depth] = items.length;
        items.push(this.#value());
      } while (this.#isAnother(']', 'after array element'));
    }
    this.#path.pop();
    return items;
  }

  #enter(): void {
    if (this.#path.length >= jsonDepthMax) {
      throw new JsonSyntaxError('exceeded max depth', this.#at);
    }
    this.#at++;
  }

  /** Steps over `,` (true) or the closing character (false). */
  #isAnother(close: string, context: string): boolean {
    this.#skipSpace();
    const next = this.#text[this.#at];
    if (next !== ',' && next !== close) throw this.#invalid(context);
    this.#at++;
    return next === ',';
  }

  #string(): string {
    const start = this.#at;
    let hasEscape = false;
    for (let at = start + 1; at < this.#text.length; at++) {
      plainRun.lastIndex = at;
      if (plainRun.test(this.#text)) at = plainRun.lastIndex;
      const code = this.#text.charCodeAt(at);
      if (code === 0x22) {
        this.#at = at + 1;
        if (!hasEscape) return this.#text.slice(start + 1, at);
        const text = JSON.parse(this.#text.slice(start, at + 1)) as string;
        // As in Go, a lone surrogate, which only an escape can produce, becomes U+FFFD.
        return text.replace(/\p{Surrogate}/gu, '\ufffd');
      }
      if (code === 0x5c) {
        hasEscape = true;
        at = this.#skipEscape(at + 1);
      } else if (code < 0x20) {
        this.#at = at;
        throw this.#invalid('in string literal');
      }
    }
    throw this.#unexpectedEnd();
  }

  /** Returns the offset of the escape's last character. */
  #skipEscape(at: number): number {
    const kind = this.#text[at];
    if (kind === undefined) throw this.#unexpectedEnd();
    if (kind !== 'u') {
      if ('"\\/bfnrt'.includes(kind)) return at;
      this.#at = at;
      throw this.#invalid('in string escape code');
    }
    for (let digit = at + 1; digit <= at + 4; digit++) {
      const character = this.#text[digit];
      if (character === undefined) throw this.#unexpectedEnd();
      if (!/[0-9a-fA-F]/.test(character)) {
        this.#at = digit;
        throw this.#invalid('in \\u hexadecimal character escape');
      }
    }
    return at + 4;
  }

  #literal<Value extends Json>(word: string, value: Value): Value {
    for (let index = 0; index < word.length; index++, this.#at++) {
      if (this.#text[this.#at] !== word[index]) {
        throw this.#invalid(`in literal ${word} (expecting '${word[index] ?? ''}')`);
      }
    }
    return value;
  }

  #number(): Json {
    const start = this.#at;
    if (this.#text[this.#at] === '-') this.#at++;
    const isNegative = this.#at > start;
    if (this.#text[this.#at] === '0') this.#at++;
    else this.#digits(isNegative ? 'in numeric literal' : 'looking for beginning of value');
    let isInteger = true;
    if (this.#text[this.#at] === '.') {
      isInteger = false;
      this.#at++;
      this.#digits('after decimal point in numeric literal');
    }
    if (this.#text[this.#at] === 'e' || this.#text[this.#at] === 'E') {
      isInteger = false;
      this.#at++;
      if (this.#text[this.#at] === '+' || this.#text[this.#at] === '-') this.#at++;
      this.#digits('in exponent of numeric literal');
    }
    const text = this.#text.slice(start, this.#at);
    const value = numberOf(text, isInteger);
    if (value === Infinity || value === -Infinity) {
      const why = `strconv.ParseFloat: parsing ${JSON.stringify(text)}: value out of range`;
      throw new JsonSyntaxError(why, start);
    }
    if (this.#options.keepsNumberText !== true || typeof value !== 'number') return value;
    const isExact = isInteger ? Number.isSafeInteger(value) : String(value) === text;
    return isExact ? value : new JsonNumber(text);
  }

  #digits(context: string): void {
    const start = this.#at;
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (!(code >= 0x30 && code <= 0x39)) break;
      this.#at++;
    }
    if (this.#at === start) throw this.#invalid(context);
  }

  #isNext(character: string): boolean {
    this.#skipSpace();
    return this.#text[this.#at] === character;
  }

  #skipSpace(): void {
    for (;;) {
      const code = this.#text.charCodeAt(this.#at);
      if (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09) return;
      this.#at++;
    }
  }

  #addDuplicate(): void {
    if (this.duplicateFields.length >= duplicatesMax) return;
    if (this.#duplicatePathsLength > duplicatePathsLengthMax) return;
    const path = fieldPath(this.#path);
    this.#duplicatePathsLength += path.length + this.#path.length;
    if (!this.duplicateFields.includes(path)) this.duplicateFields.push(path);
  }

  #invalid(context: string): JsonSyntaxError {
    const character = this.#text.codePointAt(this.#at);
    if (character === undefined) return this.#unexpectedEnd();
    const shown = quoteCharacter(String.fromCodePoint(character));
    return new JsonSyntaxError(`invalid character ${shown} ${context}`, this.#at);
  }

  #unexpectedEnd(): JsonSyntaxError {
    return new JsonSyntaxError('unexpected end of JSON input', this.#text.length);
  }
}

/** `spec.containers[0].name` */
export function fieldPath(path: readonly (string | number)[]): string {
  let text = '';
  for (const part of path) {
    if (typeof part === 'number') text += `[${String(part)}]`;
    else text += text === '' ? part : `.${part}`;
  }
  return text;
}

const int64Max = 9_223_372_036_854_775_807n;

/** A double, unless the text is an int64 that a double would round; then its exact digits. */
export function numberOf(text: string, isInteger: boolean): Json {
  const value = Number(text);
  // Check the range first: `BigInt` takes a second to parse a million digits.
  if (!isInteger || Number.isSafeInteger(value) || Math.abs(value) > 2 ** 63) return value;
  const exact = BigInt(text);
  return exact <= int64Max && exact >= -int64Max - 1n ? new JsonNumber(exact.toString()) : value;
}

/** Sets an own field whatever its name is: `__proto__` is a name like any other in JSON. */
export function setField(object: Record<string, Json>, name: string, value: Json): void {
  if (name === '__proto__') {
    Object.defineProperty(object, name, {
      value,
      enumerable: true,
      configurable: true,
      writable: true,
    });
  } else {
    object[name] = value;
  }
}

function mergeField(object: Record<string, Json>, name: string, value: Json): void {
  const earlier = Object.hasOwn(object, name) ? object[name] : undefined;
  if (isRecord(earlier) && isRecord(value)) {
    for (const [key, inner] of Object.entries(value)) mergeField(earlier, key, inner);
  } else {
    setField(object, name, value);
  }
}

function isRecord(value: unknown): value is Record<string, Json> {
  return value instanceof Object && Object.getPrototypeOf(value) === Object.prototype;
}

function quoteCharacter(character: string): string {
  if (character === "'") return "'\\''";
  if (character === '"') return `'"'`;
  return `'${JSON.stringify(character).slice(1, -1)}'`;
}
