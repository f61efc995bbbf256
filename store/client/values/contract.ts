/** The options and results of typed values. See docs/store/library.md. */
import type { StoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { BytesInput } from '../keys';
import type { RequestOptions } from '../options';
import type { CompareInput } from '../txn';

/** What a schema has found wrong with a value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type Verdict<Value> =
  | { readonly value: Value; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A validator with the Standard Schema interface, such as a schema of zod or valibot. */
export interface ValueSchema<Value, Input = Value> {
  readonly '~standard': {
    readonly validate: (value: unknown) => Verdict<Value> | Promise<Verdict<Value>>;
    readonly types?: { readonly input: Input; readonly output: Value } | undefined;
  };
}

/** Converts values to what is stored, and back. */
export interface ValueCodec<Value> {
  encode(value: Value): BytesInput;
  decode(bytes: Buffer): unknown;
}

/** How a view stores and checks its values. */
export interface ValuesOptions<Value, Input = Value> {
  /** Validates every value that is written or read. Its output is what is stored. */
  readonly schema?: ValueSchema<Value, Input> | undefined;
  /** JSON by default. */
  readonly codec?: ValueCodec<Value> | undefined;
  /** With it, lists, watches and live views treat an invalid value as deleted, and do not fail. */
  readonly onInvalid?: ((error: StoreError) => void) | undefined;
}

/** When a key is deleted. `ttlSeconds` and `leaseId` exclude each other. */
export interface ExpiryOptions {
  /** After this time, or up to 5 % and about 2 s later. */
  readonly ttlSeconds?: number | undefined;
  /** When this lease ends. */
  readonly leaseId?: string | undefined;
  /** An existing key keeps its expiry, so `ttlSeconds` or `leaseId` applies only to a new key. */
  readonly keepTtl?: boolean | undefined;
}

/** Options of a transaction, and of every write of a view. */
export interface TransactionOptions extends RequestOptions {
  /** A lock's fence. Unless it holds, the call writes nothing and throws `STORE_KEY_NOT_FOUND`. */
  readonly fence?: CompareInput | undefined;
}

/** Options of `set` and `update`. */
export interface SetOptions extends ExpiryOptions, TransactionOptions {}

/** Selects entries of a view. Keys are relative to its prefix, and all given bounds apply. */
export interface EntryQuery extends RequestOptions {
  readonly prefix?: string | undefined;
  /** Inclusive. */
  readonly start?: string | undefined;
  /** Exclusive. */
  readonly end?: string | undefined;
  /** Resumes after this key, which in reverse means below it. */
  readonly after?: string | undefined;
  readonly reverse?: boolean | undefined;
  readonly limit?: number | undefined;
}

/** Selects the keys to follow: one `key`, those with a `prefix`, or by default the whole view. */
export interface FollowOptions extends RequestOptions {
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
}

/** A key of a view, without the view's prefix, and its value. */
export interface ValueEntry<Value> {
  readonly key: string;
  readonly value: Value;
  /** The revision of the key's last write. */
  readonly revision: Revision;
}

/** A change of one key. */
export type ValueChange<Value> =
  | (ValueEntry<Value> & { readonly kind: 'put' })
  | {
      readonly kind: 'delete';
      readonly key: string;
      readonly value?: undefined;
      readonly revision: Revision;
    };

/** One step of a live view. */
export interface LiveState<Value> {
  /** The entries at `revision`. Every step yields the same map, updated. */
  readonly entries: ReadonlyMap<string, Value>;
  /** What led here from the previous step. In the first, a put for each entry. */
  readonly changes: readonly ValueChange<Value>[];
  readonly revision: Revision;
}

/** A running watch or live view. Iterate once; leaving the loop closes it. */
export interface Feed<Item> extends AsyncIterable<Item> {
  close(): void;
  [Symbol.asyncDispose](): Promise<void>;
}
