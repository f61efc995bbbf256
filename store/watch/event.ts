/** The input and output types of the watch hub. */
import type { Revision, WatchBatch, WatchEvent } from '../kv';

/** All events of one revision, in the order of the changes. Never empty, never split (S32). */
export interface RevisionEvents {
  readonly revision: Revision;
  readonly events: readonly WatchEvent[];
}

/** A batch that has events: of one revision, or of several. */
export type EventsBatch = Extract<WatchBatch, { readonly kind: 'events' }>;

/** What a change must carry for the watchers that are reading it: nothing if none wants it. */
export type EventNeed = 'nothing' | 'event' | 'previous';

/** Asks for the changes of a large revision from `fromSub` on. */
export interface PartRequest {
  readonly revision: Revision;
  readonly fromSub: number;
  readonly needs: (kind: WatchEvent['kind'], key: Uint8Array) => EventNeed;
}

/** The needed events among some consecutive changes of a revision. */
export interface RevisionPart {
  readonly events: readonly WatchEvent[];
  /** Where the next part starts; undefined after the last. */
  readonly nextSub: number | undefined;
}

/**
 * A bounded queue towards a watcher's consumer. When it is full it returns false, and the hub keeps
 * the watcher's position until `unblock` (S33). Its methods must not call back into the hub.
 */
export interface WatchSink {
  /** Whether it accepts a large revision as several batches, all but the last with `more`. */
  readonly takesParts?: boolean | undefined;
  /** Accepts the whole batch, or returns false. */
  push(batch: WatchBatch): boolean;
  /** Accepts the notice that history below `compactRevision` is gone, or returns false. */
  pushCompacted(compactRevision: Revision): boolean;
}
