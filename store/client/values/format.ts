/**
 * Converts between the keys and values of a view and the bytes in the store. It rejects a value
 * that would not be read back as written, since one such value would fail every later list.
 */
import { isUtf8 } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import { checkArgument, isOptions, show, type Rule } from '../../../base/arguments/check-fields';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { describeWithCauses } from '../../../base/thrown';
import { storeError, type StoreError } from '../../errors';
import { isInRange } from '../../key-range';
import type { KeyValue } from '../../kv';
import { leaseIdOf, WEB_LOCKS_RANGE } from '../../lock';
import { asBuffer } from '../buffers';
import { BYTES, toBytes } from '../keys';
import type { SchemaIssue, ValueCodec, ValueEntry, ValuesOptions } from './contract';

/** A key or a prefix. */
export const TEXT: Rule = {
  expected: 'a well-formed string',
  accepts: (value) => typeof value === 'string' && BYTES.accepts(value),
};

/** The format of one view. */
export class ValueFormat<Value> {
  readonly prefix: string;
  readonly #options: ValuesOptions<Value, unknown>;
  readonly #codec: ValueCodec<Value>;

  constructor(prefix: string, options: ValuesOptions<Value, unknown>) {
    this.prefix = prefix;
    this.#options = options;
    this.#codec = options.codec ?? jsonCodec(options.schema !== undefined);
  }

  /** Checks a key of the view, and returns the whole key. */
  pathOf(caller: string, key: string): string {
    checkArgument(caller, 'key', key, TEXT);
    return this.prefix + key;
  }

  /** The key within the view. Undefined for bytes that no string encodes. */
  keyOf({ key }: KeyValue): string | undefined {
    return isUtf8(key) ? asBuffer(key).toString().slice(this.prefix.length) : undefined;
  }

  /** Rejects with `STORE_INVALID`. */
  async encode(path: string, input: unknown): Promise<Uint8Array> {
    const encode = (value: Value): Uint8Array =>
      toBytes('encode', 'result', this.#codec.encode(value));
    try {
      if (input === undefined) throw new Error('it is undefined. To remove a key, delete it');
      if (this.#options.schema === undefined) return encode(input as Value);
      const value = await this.#validate(input);
      const bytes = encode(value);
      const read = await this.#read(bytes, 'the schema rejects its own output, as stored: ');
      const again = encode(read);
      // A codec may encode one value in several ways, as one that encrypts does.
      const decode = (each: Uint8Array): unknown => this.#codec.decode(Buffer.from(each));
      if (Buffer.compare(again, bytes) !== 0 && !isDeepStrictEqual(decode(bytes), decode(again))) {
        throw new Error('the schema changes its own output, so a read would return another value');
      }
      if (this.#options.codec === undefined) checkRestored(value, read, '');
      return bytes;
    } catch (cause) {
      throw invalid(`The value for "${path}" cannot be stored`, path, cause);
    }
  }

  /** Rejects with `STORE_INVALID`. */
  async decode(path: string, bytes: Uint8Array): Promise<Value> {
    try {
      return await this.#read(bytes);
    } catch (cause) {
      throw invalid(`The stored value of "${path}" is invalid`, path, cause);
    }
  }

  /**
   * Whether a pair belongs to a lock or an election. A program may also name a key after its lease,
   * so such a key counts only if the view cannot have written its value.
   */
  async isLock({ key, value, leaseId }: KeyValue): Promise<boolean> {
    if (leaseId === NO_ID || leaseIdOf(key) !== leaseId) return false;
    try {
      const decoded = this.#codec.decode(Buffer.from(value));
      if (value.length === 0) await this.#validate(decoded);
      return isInRange(key, WEB_LOCKS_RANGE);
    } catch {
      return true;
    }
  }

  /** Undefined for a lock, or if the pair is invalid and `onInvalid` has been told. */
  async entryOf(keyValue: KeyValue): Promise<ValueEntry<Value> | undefined> {
    if (keyValue.leaseId !== NO_ID && (await this.isLock(keyValue))) return undefined;
    const key = this.keyOf(keyValue);
    const path = asBuffer(keyValue.key).toString();
    try {
      if (key === undefined) throw invalid(`The key "${path}" is invalid`, path, 'it is not UTF-8');
      const value = await this.decode(path, keyValue.value);
      return { key, value, revision: keyValue.modRevision };
    } catch (error) {
      if (this.#options.onInvalid === undefined) throw error;
      this.#options.onInvalid(error as StoreError);
      return undefined;
    }
  }

  async #read(bytes: Uint8Array, context?: string): Promise<Value> {
    return this.#validate(this.#codec.decode(asBuffer(bytes)), context);
  }

  async #validate(value: unknown, context = ''): Promise<Value> {
    if (this.#options.schema === undefined) return value as Value;
    const verdict = await this.#options.schema['~standard'].validate(value);
    if (verdict.issues === undefined) return verdict.value;
    throw new SchemaFailure(context, verdict.issues);
  }
}

class SchemaFailure extends Error {
  readonly issues: readonly SchemaIssue[];

  constructor(context: string, issues: readonly SchemaIssue[]) {
    super(context + issues.map(describeIssue).join('; '));
    this.issues = issues;
  }
}

function describeIssue({ path = [], message }: SchemaIssue): string {
  const names = path.map((part) => String(typeof part === 'object' ? part.key : part));
  return names.length === 0 ? message : `${names.join('.')}: ${message}`;
}

function invalid(what: string, key: string, cause: unknown): StoreError {
  const issues = cause instanceof SchemaFailure ? cause.issues : [];
  const message = `${what}: ${describeWithCauses(cause)}`;
  return storeError('STORE_INVALID', message, { cause, details: { key, issues } });
}

/** The default codec. `allowsToJson` admits values like a Date, which only a schema can restore. */
function jsonCodec(allowsToJson: boolean): ValueCodec<unknown> {
  function check(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
    const original = this[name];
    const isKept = value === undefined ? !Array.isArray(this) : isJson(value);
    if (isKept && (allowsToJson || value === original)) return value;
    throw notJson(original, name);
  }
  return {
    encode: (value) => utf8(JSON.stringify(value, check)),
    decode: (bytes) => {
      if (!isUtf8(bytes)) throw new Error('it is not UTF-8');
      return JSON.parse(bytes.toString()) as unknown;
    },
  };
}

/** Throws if a schema has not restored what `toJSON` converted. Both values have the same JSON. */
function checkRestored(written: unknown, read: unknown, name: string): void {
  if (written === read || (hasToJson(written) && hasToJson(read))) return;
  const isSameKind = [Array.isArray, isOptions].some((is) => is(written) && is(read));
  if (!isSameKind) throw notJson(written, name);
  const before = written as object;
  const after = read as object;
  try {
    for (const key of Object.keys({ ...before, ...after })) {
      checkRestored(Reflect.get(before, key), Reflect.get(after, key), key);
    }
  } catch (error) {
    throw hasToJson(written) ? notJson(written, name) : error;
  }
}

function notJson(value: unknown, name: string): Error {
  const where = name === '' ? '' : ` in "${name}"`;
  const remedy = hasToJson(value)
    ? 'It would come back as the result of its toJSON(). Restore it with a schema, or accept that ' +
      'with the option codec: { encode: JSON.stringify, decode: (bytes) => JSON.parse(bytes.toString()) }'
    : 'Convert it, or pass a codec';
  return new Error(`JSON cannot hold ${show(value)}${where}. ${remedy}`);
}

function hasToJson(value: unknown): boolean {
  return typeof Reflect.get(Object(value) as object, 'toJSON') === 'function';
}

function isJson(value: unknown): boolean {
  if (typeof value === 'object') return value === null || Array.isArray(value) || isOptions(value);
  return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
}
