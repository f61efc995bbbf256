/**
 * The options of the client's methods, and their rules. These check types only: the store rejects
 * a value that is out of range, such as a negative revision, with `STORE_INVALID`.
 */
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  OBJECT,
  oneOf,
  SIGNAL,
  type Rule,
} from '../../base/arguments/check-fields';
import type {
  KeyValue,
  ListOptions,
  OptimisticPutOptions,
  ReadOptions,
  Revision,
  Selection,
  WatchOptions,
} from '../kv';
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
export const INTEGER: Rule = { expected: 'an integer below 2^53', accepts: Number.isSafeInteger };

/** The id of a lease or a member. */
export const ID: Rule = {
  expected: 'a string of 16 hex digits',
  accepts: (value) => typeof value === 'string',
};

/** The option rules of a request that has only a signal. */
export const REQUEST_RULES = { signal: SIGNAL };

/** The option rules of `get` and `count`. */
export const READ_RULES: Record<keyof ReadOptions, Rule> = {
  revision: INTEGER,
  serializable: BOOLEAN,
  signal: SIGNAL,
};

const SELECTION_RULES: Record<keyof Selection, Rule> = {
  sortBy: oneOf('key', 'version', 'createRevision', 'modRevision', 'value'),
  order: oneOf('ascending', 'descending'),
  minModRevision: INTEGER,
  maxModRevision: INTEGER,
  minCreateRevision: INTEGER,
  maxCreateRevision: INTEGER,
};

const ORDER_RULES = { reverse: BOOLEAN, after: BYTES };

/** The option rules of `list`, and of a read in a transaction. See also {@link withSelection}. */
export const PAGE_RULES = { ...ORDER_RULES, limit: INTEGER, keysOnly: BOOLEAN, selection: OBJECT };

export const ITERATE_RULES: Record<keyof IterateOptions, Rule> = {
  ...READ_RULES,
  ...ORDER_RULES,
  pageSize: INTEGER,
  keysOnly: BOOLEAN,
};

export const DELETE_RULES: Record<keyof DeleteOptions, Rule> = {
  withPrevious: BOOLEAN,
  signal: SIGNAL,
};

export const PUT_RULES: Record<keyof PutOptions, Rule> = { leaseId: ID, ...DELETE_RULES };

/** An API server whose store is this client passes `quotaExemption`. */
export const OPTIMISTIC_PUT_RULES: Record<keyof (OptimisticPutOptions & RequestOptions), Rule> = {
  leaseId: ID,
  quotaExemption: oneOf('deletion', 'upkeep'),
  signal: SIGNAL,
};

export const GRANT_RULES = { leaseId: ID, signal: SIGNAL };

export const WATCH_RULES: Record<keyof WatchOptions, Rule> = {
  startRevision: INTEGER,
  noPuts: BOOLEAN,
  noDeletes: BOOLEAN,
  noPrevious: BOOLEAN,
  fragments: BOOLEAN,
  signal: SIGNAL,
};

export const LIST_RULES: Record<keyof (ListOptions & OrderOptions), Rule> = {
  ...READ_RULES,
  ...PAGE_RULES,
  withCount: BOOLEAN,
};

/** Validates the nested `selection` of checked options, if they have one. */
export function withSelection<Options extends { readonly selection?: Selection }>(
  caller: string,
  options: Options,
): Options {
  if (options.selection === undefined) return options;
  const selection = checkFields(`${caller} selection`, options.selection, SELECTION_RULES);
  return { ...options, selection };
}

/** Checks the options of a request that has only a signal, and returns that. */
export function signalOf(caller: string, options: RequestOptions = {}): AbortSignal | undefined {
  return checkFields(caller, options, REQUEST_RULES).signal;
}

/** Checks an expected revision. Undefined, as from `keyValue?.modRevision`, means no key. */
export function toExpectedRevision(caller: string, revision: unknown = 0): Revision {
  checkArgument(caller, 'expectedModRevision', revision, INTEGER);
  return revision as Revision;
}
