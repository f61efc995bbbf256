/** Reads of a member's history that go below the compact revision, for `keelson undelete` (S71). */
import type { KeyRange, ListResult, Revision, WatchEvent } from './kv';
import type { Period } from './timeline';

/** Revisions, both inclusive. */
export interface RevisionSpan {
  readonly from: number;
  readonly to: number;
}

/** How far back one member can read. */
export interface Reach {
  /** The oldest revision at which it has the keys. It has every later event. */
  readonly retainedRevision: Revision;
  /** The oldest revision whose events it has. */
  readonly eventsRevision: Revision;
  /** When it applied its revisions, oldest first. */
  readonly periods: readonly Pick<Period, 'revision' | 'timeMs'>[];
  /** The member's clock. */
  readonly nowMs: number;
  /** The revisions that may have been written long before their period's time. */
  readonly untimed?: readonly RevisionSpan[] | undefined;
  /** How long it is set to keep compacted history. */
  readonly keptMs?: number | undefined;
}

/** Asks for the first `limit` pairs of a range at a revision. */
export interface RetainedListRequest {
  readonly range: KeyRange;
  readonly revision: Revision;
  readonly limit: number;
}

/** One change of one revision. */
export interface EventPosition {
  readonly revision: Revision;
  readonly sub: number;
}

/** Asks for a range's events from a position on, each with its previous value. */
export interface RetainedEventsRequest extends EventPosition {
  readonly range: KeyRange;
  /** Asks only for deletes, so that no value of a put is read. */
  readonly noPuts: boolean;
}

/** Events in order. A page may be empty, and may end within a revision. */
export interface RetainedEventsPage {
  readonly events: readonly WatchEvent[];
  readonly next: EventPosition;
}

/** The caller's name, once the member has caught up; undefined for a caller with full access. */
export type Reader = () => string | undefined;

/** A member's retained history. Its reads are linearizable. */
export interface RetainedHistory {
  reach(): Promise<Reach>;
  list(request: RetainedListRequest, reader?: Reader): Promise<ListResult>;
  events(request: RetainedEventsRequest, reader?: Reader): Promise<RetainedEventsPage>;
  /** The store's revision when each lease was granted; 0 if there is no such lease. */
  leaseGrants(leaseIds: readonly string[]): Promise<readonly number[]>;
  /** Makes what is compacted unreadable for good, and starts to rewrite the files without it. */
  erase(): Promise<void>;
}
