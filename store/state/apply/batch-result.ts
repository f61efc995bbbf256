/** What goes into an apply and what comes out of it. */
import type { Command, CommandResult } from '../../command';
import type { Revision } from '../../kv';
import type { Configuration, UnlistedRevision } from '../../mvcc';
import type { RevisionEvents } from '../../watch';

/** One committed entry; no command for empty entries and membership changes. */
export interface StateEntry {
  readonly index: number;
  readonly term: number;
  readonly command: Command | undefined;
  /** A membership change. The configuration passed to `apply` is its result. */
  readonly isConfChange?: boolean;
  /** In place of `command`: one that was proposed in another term, and so has no effect. */
  readonly fencedOut?: { readonly command: Command; readonly term: number } | undefined;
}

/**
 * The last applied entry, stored atomically with the state (R60). Stored apart, a crash between the
 * two would skip or repeat entries.
 */
export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
  readonly confState: Configuration;
}

/** What one batch of entries did. */
export interface BatchResult {
  readonly entries: readonly StateEntry[];
  /** A result for each entry, in order; undefined for entries without a command. */
  readonly results: readonly (CommandResult | undefined)[];
  /** An event has its previous pair only if `StateStoreOptions.wantsPrevious` said so. */
  readonly changes: readonly RevisionEvents[];
  /** The revisions that are not in `changes`, because their events are too many. */
  readonly unlisted: readonly UnlistedRevision[];
  /** After the batch. */
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly appliedIndex: number;
}
