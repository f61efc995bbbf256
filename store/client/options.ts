/**
 * The options of the client's methods, and their rules. These check types only: the store rejects
 * a value that is out of range, such as a negative revision, with `STORE_INVALID`.
 */
import {
  checkArgument,
  isOptions,
  isRecord,
  oneOf,
  SIGNAL,
  type Rule,
} from '../../base/arguments/check-fields';
import {
  essential,
  FLAG,
  orFalsy,
  readFields,
  TIMEOUT,
  warnOfUnknown,
  type LenientRule,
} from '../../base/arguments/read-fields';
import type { KeyValue, ListOptions, ReadOptions, Revision, Selection, WatchOptions } from '../kv';
import { BYTES, type BytesInput } from './keys';

/** Options of every request. */
export interface RequestOptions {
  /** Ends the request. A write that was already sent then fails with an unknown outcome. */
  readonly signal?: AbortSignal;
}

export interface PutOptions extends RequestOptions {
  /** The key is deleted when this lease ends. Without one, the key leaves its current lease. */
  readonly leaseId?: string;
  /** Also return the state that was replaced. */
  readonly withPrevious?: boolean;
}

export interface PutResult {
  readonly revision: Revision;
  /** Set if `withPrevious` was, and the key existed. */
  readonly previous: KeyValue<Buffer> | undefined;
}

export interface DeleteOptions extends RequestOptions {
  /** Also return the keys and values that were deleted. */
  readonly withPrevious?: boolean;
}

export interface DeleteResult {
  readonly revision: Revision;
  readonly deleted: number;
  /** Empty without `withPrevious`. */
  readonly previous: readonly KeyValue<Buffer>[];
}

/** The direction of a read in key order, and where it resumes. */
export interface OrderOptions {
  /** From the last key to the first. */
  readonly reverse?: boolean | undefined;
  /** Only the keys that follow this one, which in reverse means those below it. */
  readonly after?: BytesInput | undefined;
}

export interface IterateOptions extends ReadOptions, OrderOptions {
  /** The most keys per request; by default 1,000, or 20,000 in reverse. */
  readonly pageSize?: number;
  readonly keysOnly?: boolean;
}

/** A revision, a count or a number of seconds. */
export const INTEGER: Rule = { expected: 'an integer', accepts: Number.isSafeInteger };

/** The id of a lease or a member. */
export const ID: Rule = {
  expected: 'a string of 16 hex digits',
  accepts: (value) => typeof value === 'string',
};

/** The option rules of `get` and `count`. */
export const READ_RULES: Record<keyof ReadOptions, LenientRule> = {
  revision: essential(INTEGER, 'rev'),
  serializable: FLAG,
  signal: SIGNAL,
};

/** The part of a selection that leaves keys out. */
export const FILTER_RULES = {
  minModRevision: essential(INTEGER),
  maxModRevision: essential(INTEGER),
  minCreateRevision: essential(INTEGER),
  maxCreateRevision: essential(INTEGER),
};

/** The options that change which keys a read returns. They have no effect as fields of a range. */
export const NARROWING = ['limit', 'selection', 'sortBy', ...Object.keys(FILTER_RULES)];

const SELECTION_RULES: Record<keyof Selection, LenientRule> = {
  sortBy: essential(
    oneOf('key', 'version', 'createRevision', 'modRevision', 'value'),
    'sortTarget',
  ),
  order: essential(oneOf('ascending', 'descending'), 'sortOrder'),
  ...FILTER_RULES,
};

const ORDER_RULES = { reverse: FLAG, after: BYTES };

/** The option rules of `list`, and of a read in a transaction. See also {@link withSelection}. */
export const PAGE_RULES = {
  ...ORDER_RULES,
  limit: INTEGER,
  keysOnly: FLAG,
  selection: essential(
    orFalsy({ expected: 'an object', accepts: isOptions }),
    ...Object.keys(SELECTION_RULES),
  ),
} satisfies Record<string, LenientRule>;

export const ITERATE_RULES: Record<keyof IterateOptions, LenientRule> = {
  ...READ_RULES,
  ...ORDER_RULES,
  pageSize: INTEGER,
  keysOnly: FLAG,
};

/** The rule for a write's lease. If a misnamed lease were ignored, the key would never expire. */
export const LEASE_RULES = { leaseId: essential(ID, 'lease', 'ttl', 'ttlSeconds') };

/** The option rules of a write that can return what it replaced. */
export const PREVIOUS_RULES = { withPrevious: essential(FLAG, 'prevKv') };

export const DELETE_RULES = { ...PREVIOUS_RULES, signal: SIGNAL };

export const PUT_RULES: Record<keyof PutOptions, LenientRule> = { ...LEASE_RULES, ...DELETE_RULES };

export const WATCH_RULES: Record<keyof WatchOptions, LenientRule> = {
  startRevision: essential(INTEGER, 'revision', 'rev', 'fromRevision'),
  noPuts: essential(FLAG),
  noDeletes: essential(FLAG),
  noPrevious: FLAG,
  fragments: FLAG,
  signal: SIGNAL,
};

export const LIST_RULES: Record<keyof (ListOptions & OrderOptions), LenientRule> = {
  ...READ_RULES,
  ...PAGE_RULES,
  withCount: FLAG,
};

/** Validates the nested `selection` of options that have been read, if they have one. */
export function withSelection<Options extends { readonly selection?: Selection }>(
  caller: string,
  options: Options,
): Options {
  if (options.selection === undefined) return options;
  const selection = readFields(`${caller} selection`, options.selection, SELECTION_RULES);
  return { ...options, selection };
}

/** The `names` that are set neither in the options nor in their `selection`. */
export function unsetOf(options: object, names: readonly string[]): string[] {
  const selection: unknown = Reflect.get(options, 'selection');
  const fields: Record<string, unknown> = { ...(isOptions(selection) && selection), ...options };
  return names.filter((name) => fields[name] === undefined);
}

/** The signal among options. Anything else is ignored, such as the index that `map` passes. */
export function signalOf(options: unknown): AbortSignal | undefined {
  const signal = isRecord(options) ? options['signal'] : undefined;
  return SIGNAL.accepts(signal) ? (signal as AbortSignal) : undefined;
}

/** The signal of a request that has no other option. */
export function soleSignalOf(caller: string, options: unknown): AbortSignal | undefined {
  warnOfUnknown(caller, options, ['signal']);
  return signalOf(options);
}

/** Checks a timeout that is an argument of its own. */
export function toTimeout(caller: string, timeoutMs: number | undefined): number | undefined {
  return readFields(caller, { timeoutMs }, { timeoutMs: TIMEOUT }).timeoutMs;
}

/** Checks an expected revision. Undefined, as from `keyValue?.modRevision`, means no key. */
export function toExpectedRevision(caller: string, revision: unknown = 0): Revision {
  checkArgument(caller, 'expectedModRevision', revision, INTEGER);
  return revision as Revision;
}
