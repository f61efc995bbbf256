/**
 * The options of the client's methods, and their rules. These check types only: the store rejects
 * a value that is out of range, such as a negative revision, with `STORE_INVALID`.
 */
import {
  BOOLEAN,
  checkArgument,
  checkFields,
  isOptions,
  oneOf,
  SIGNAL,
  type Rule,
} from '../../base/arguments/check-fields';
import type { KeyValue, ListOptions, ReadOptions, Revision, Selection, WatchOptions } from '../kv';

/** Options of `put`. */
export interface PutOptions {
  /** The key is deleted when this lease ends. Without one, the key leaves its current lease. */
  readonly leaseId?: string;
  /** Also return the state that was replaced. */
  readonly withPrevious?: boolean;
}

/** The result of `put`. */
export interface PutResult {
  readonly revision: Revision;
  /** Set if `withPrevious` was, and the key existed. */
  readonly previous: KeyValue<Buffer> | undefined;
}

/** Options of `delete`. */
export interface DeleteOptions {
  /** Also return the keys and values that were deleted. */
  readonly withPrevious?: boolean;
}

/** The result of `delete`. */
export interface DeleteResult {
  readonly revision: Revision;
  readonly deleted: number;
  /** Empty without `withPrevious`. */
  readonly previous: readonly KeyValue<Buffer>[];
}

/** Options of `iterate`. */
export interface IterateOptions extends ReadOptions {
  /** The most keys per request; 1000 by default. */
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

/** Of `get` and `count`. */
export const READ_RULES: Record<keyof ReadOptions, Rule> = {
  revision: INTEGER,
  serializable: BOOLEAN,
  signal: SIGNAL,
};

/** Of `list`, and of a read in a transaction. See also {@link checkSelection}. */
export const PAGE_RULES = {
  limit: INTEGER,
  keysOnly: BOOLEAN,
  selection: { expected: 'an object', accepts: isOptions },
} satisfies Record<string, Rule>;

/** Of `iterate`. */
export const ITERATE_RULES: Record<keyof IterateOptions, Rule> = {
  ...READ_RULES,
  pageSize: INTEGER,
  keysOnly: BOOLEAN,
};

/** Of `put`. */
export const PUT_RULES: Record<keyof PutOptions, Rule> = { leaseId: ID, withPrevious: BOOLEAN };

/** Of `watch`. */
export const WATCH_RULES: Record<keyof WatchOptions, Rule> = {
  startRevision: INTEGER,
  noPuts: BOOLEAN,
  noDeletes: BOOLEAN,
  noPrevious: BOOLEAN,
  fragments: BOOLEAN,
  signal: SIGNAL,
};

const LIST_RULES: Record<keyof ListOptions, Rule> = {
  ...READ_RULES,
  ...PAGE_RULES,
  withCount: BOOLEAN,
};

const SELECTION_RULES: Record<keyof Selection, Rule> = {
  sortBy: oneOf('key', 'version', 'createRevision', 'modRevision', 'value'),
  order: oneOf('ascending', 'descending'),
  minModRevision: INTEGER,
  maxModRevision: INTEGER,
  minCreateRevision: INTEGER,
  maxCreateRevision: INTEGER,
};

/** Throws a `TypeError` for an invalid `selection` option. */
export function checkSelection(caller: string, selection: Selection | undefined): void {
  if (selection !== undefined) checkFields(`${caller} selection`, selection, SELECTION_RULES);
}

/** Throws a `TypeError` for invalid options of `list`. */
export function checkListOptions(options: ListOptions): void {
  checkFields('list', options, LIST_RULES);
  checkSelection('list', options.selection);
}

/** Throws a `TypeError` for invalid options of `optimisticPut`. A whole `LeaseGrant` is valid. */
export function checkLeaseOption(caller: string, options: { readonly leaseId?: string }): void {
  const isGrant = isOptions(options) && 'revision' in options && 'ttlSeconds' in options;
  if (isGrant) checkArgument(caller, 'leaseId', options.leaseId, ID);
  else checkFields(caller, options, { leaseId: ID });
}

/** Checks an expected revision. Undefined, as from `keyValue?.modRevision`, means no key. */
export function toExpectedRevision(caller: string, revision: unknown = 0): Revision {
  checkArgument(caller, 'expectedModRevision', revision, INTEGER);
  return revision as Revision;
}
