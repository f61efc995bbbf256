/** The input and output types of the watch hub. */
import type { Revision, WatchBatch, WatchEvent } from '../kv';

/** All events of one revision, in the order of the changes. Never empty, never split (S32). */
export interface RevisionEvents {
  readonly revision: Revision;
  readonly events: readonly WatchEvent[];
}

/** A batch that has events: of one revision, or of several. */
export type EventsBatch = Extract<WatchBatch, { readonly kind: 'events' }>;

/**
 * A bounded queue towards a watcher's consumer. When it is full it returns false, and the hub keeps
 * the watcher's position until `unblock` (S33). Its methods must not call back into the hub.
 */
export interface WatchSink {
  /** Accepts the whole batch, or returns false. */
  push(batch: WatchBatch): boolean;
  /** Accepts the notice that history below `compactRevision` is gone, or returns false. */
  pushCompacted(compactRevision: Revision): boolean;
}
