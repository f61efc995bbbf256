/**
 * Converts between the keys and values of a view and the bytes in the store. It rejects a value
 * that would not be read back as written, since one such value would fail every later list.
 */
import { isUtf8 } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import { checkArgument, isOptions, show, type Rule } from '../../../base/arguments/check-fields';
import { equalBytes, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { describeWithCauses } from '../../../base/thrown';
import { storeError, type StoreError } from '../../errors';
import { isInRange } from '../../key-range';
import type { KeyValue } from '../../kv';
import { leaseIdOf, WEB_LOCKS_RANGE } from '../../lock';
import { asBuffer } from '../buffers';
import { BYTES, toBytes } from '../keys';
import type { SchemaIssue, ValueCodec, ValueEntry, ValueSchema, ValuesOptions } from './contract';
import { copyValue } from './copy-value';
import type { RoundedIntegers } from './rounded-integers';

const REJECTS_OUTPUT = 'the schema rejects its own output, as stored: ';
const CHANGED =
  'it was changed while its asynchronous schema ran, and has private state that cannot be ' +
  'copied. Pass a new instance to each write';

type Verdict<Value> = Awaited<ReturnType<ValueSchema<Value>['~standard']['validate']>>;

/** What a schema has made of a valid value. */
interface Output<Value> {
  readonly value: Value;
}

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

  /** Encodes `input` as it is at the call. Rejects with `STORE_INVALID`. */
  async encode(path: string, input: unknown): Promise<Uint8Array> {
    try {
      if (input === undefined) throw new Error('it is undefined. To remove a key, delete it');
      const { schema, codec } = this.#options;
      if (schema === undefined) {
        const bytes = this.#bytesOf(input);
        // The default codec has rejected all that it could not read.
        if (codec !== undefined) await this.#readBack(bytes);
        return bytes;
      }
      const output = this.#validate(input);
      if (output instanceof Promise) return await this.#encodeLater(input, output);
      return await this.#encodeOutput(output);
    } catch (cause) {
      throw invalid(`The value for "${path}" cannot be stored`, path, cause);
    }
  }

  /** Like `encode`, for a value that may come from reads which have rounded integers. */
  encodeAfter(rounded: RoundedIntegers, path: string, input: unknown): Promise<Uint8Array> {
    const encoding = this.encode(path, input);
    if (rounded.isEmpty || this.#options.codec !== undefined) return encoding;
    return encoding.then((bytes) => {
      try {
        rounded.check(bytes);
        return bytes;
      } catch (cause) {
        throw invalid(`The value for "${path}" cannot be stored`, path, cause);
      }
    });
  }

  /** Rejects with `STORE_INVALID`. Adds to `rounded` what the default codec cannot hold. */
  async decode(path: string, bytes: Uint8Array, rounded?: RoundedIntegers): Promise<Value> {
    try {
      if (this.#options.codec === undefined) rounded?.add(path, bytes);
      return (await this.#validateDecoded(this.#codec.decode(asBuffer(bytes)))).value;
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
      const decoded = await this.#codec.decode(Buffer.from(value));
      if (value.length === 0) await this.#validate(decoded);
      return isInRange(key, WEB_LOCKS_RANGE);
    } catch {
      return true;
    }
  }

  /** Whether the view can read a pair as one of its values. */
  async isValue(keyValue: KeyValue): Promise<boolean> {
    if (await this.isLock(keyValue)) return false;
    return this.decode('', keyValue.value).then(
      () => true,
      () => false,
    );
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

  /**
   * For a schema that has turned out to be asynchronous, and so may read `input` after a change.
   * A copy is validated instead. An inexact copy is used only if `input` has indeed changed.
   */
  async #encodeLater(input: unknown, first: Promise<Output<Value>>): Promise<Uint8Array> {
    const firstEnded = first.catch(() => undefined);
    const copy = copyValue(input);
    if (copy.isExact) return this.#encodeOutput(await this.#validate(copy.value));
    const before = this.#stableBytesOf(input);
    const encodesAsBefore = (value: unknown): boolean =>
      isDeepStrictEqual(this.#stableBytesOf(value), before);
    const output = await firstEnded;
    if (isDeepStrictEqual(copyValue(input).value, copy.value) && encodesAsBefore(input)) {
      return this.#encodeOutput(output ?? (await first));
    }
    const outputOfCopy = await this.#validate(copy.value);
    if (!encodesAsBefore(copy.value)) throw new Error(CHANGED);
    return this.#encodeOutput(outputOfCopy);
  }

  /** A schema may pass the caller's objects through, so they are not used after an `await`. */
  async #encodeOutput({ value }: Output<Value>): Promise<Uint8Array> {
    const bytes = this.#bytesOf(value);
    const isDefaultCodec = this.#options.codec === undefined;
    const reading = this.#validateDecoded(this.#readBack(bytes), REJECTS_OUTPUT);
    const isLater = reading instanceof Promise;
    const written = isLater && isDefaultCodec ? copyValue(value).value : value;
    const { value: read } = isLater ? await reading : reading;
    const again = this.#bytesOf(read);
    if (!equalBytes(again, bytes)) {
      // A codec may encode one value in several ways, as one that encrypts does.
      const both = [this.#readBack(bytes), this.#readBack(again)];
      const [first, second] = isDefaultCodec ? both : await Promise.all(both);
      if (!isDeepStrictEqual(first, second)) {
        throw new Error('the schema changes its own output, so a read would return another value');
      }
    }
    if (isDefaultCodec) checkRestored(written, read, '');
    return bytes;
  }

  #bytesOf(value: unknown): Uint8Array {
    return toBytes('encode', 'result', this.#codec.encode(value as Value));
  }

  /** Shows private state, as far as it is stored. Undefined if the codec fails or varies. */
  #stableBytesOf(value: unknown): Uint8Array | undefined {
    try {
      const bytes = this.#bytesOf(value);
      return equalBytes(bytes, this.#bytesOf(value)) ? bytes : undefined;
    } catch {
      return undefined;
    }
  }

  /** Decodes a copy, since a codec may work in place. */
  #readBack(bytes: Uint8Array): unknown {
    const { codec } = this.#options;
    try {
      return this.#codec.decode(codec === undefined ? asBuffer(bytes) : Buffer.from(bytes));
    } catch (cause) {
      throw new Error('the codec cannot decode what it has encoded', { cause });
    }
  }

  /** A codec may decode asynchronously. Returns a promise only if it or the schema does. */
  #validateDecoded(decoded: unknown, context = ''): Output<Value> | Promise<Output<Value>> {
    if (!isThenable(decoded)) return this.#validate(decoded, context);
    return Promise.resolve(decoded).then((value) => this.#validate(value, context));
  }

  /** Returns a promise only if the schema does. */
  #validate(value: unknown, context = ''): Output<Value> | Promise<Output<Value>> {
    if (this.#options.schema === undefined) return { value: value as Value };
    const outputOf = (verdict: Verdict<Value>): Output<Value> => {
      if (verdict.issues === undefined) return verdict;
      throw new SchemaFailure(context, verdict.issues);
    };
    const verdict = this.#options.schema['~standard'].validate(value);
    return isThenable(verdict) ? Promise.resolve(verdict).then(outputOf) : outputOf(verdict);
  }
}

/** Whether `await` would wait for it. Under jest, the caller's `Promise` is not this module's. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';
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
