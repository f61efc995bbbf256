/**
 * The records of what clients observed: one per request and one per watch event, in order of
 * completion. Each value is written only once, so it identifies its write. Keys are always store
 * keys, even for requests through an API server.
 */

/** A request. Times are those of `performance.now()` in the clients' process. */
interface Call {
  /** Each client is sequential. Its name starts with its workload: `bank-2`. */
  readonly client: string;
  readonly startMs: number;
  /** When the response arrived, or the client gave up. */
  readonly endMs: number;
  /** The error that the client got, such as `STORE_TIMEOUT` or `504`; empty if none. */
  readonly error: string;
}

/**
 * The error of an HTTP request that timed out on the client. A running server responds or closes
 * the connection within 8 s, and clients wait longer than that.
 */
export const SILENCE = 'no answer in time';

/** The expected revision of an unconditional change. */
export const ANY = -1;

/** What a write does to one key. */
export type Change = readonly [
  key: string,
  /** Empty: the key is deleted. */
  value: string,
  /** The modRevision it was conditional on; 0 for no such key, {@link ANY} for none. */
  expected: number,
];

/** A write, whose changes are applied atomically at one revision. */
export interface WriteRecord extends Call {
  readonly kind: 'write';
  readonly changes: readonly Change[];
  /**
   * `conflict`: a condition did not hold. `refused`: it was not applied and never will be.
   * `unknown`: it may have been applied, or may still be.
   */
  readonly outcome: 'done' | 'conflict' | 'refused' | 'unknown';
  /** The revision at which it was applied or its condition failed; 0 if not reported. */
  readonly revision: number;
}

/** A key and its state. A revision or version that was not reported is 0. */
export type Found = readonly [
  key: string,
  value: string,
  modRevision: number,
  createRevision: number,
  version: number,
];

/** A set of keys: one key, a prefix that ends with `/`, or all keys if `range` is empty. */
export interface Selection {
  readonly range: string;
  /** Selects values by their first word, like a label selector; empty for all. */
  readonly label: string;
}

/** A read of one state. A paginated list counts as one read. */
export interface ReadRecord extends Call, Selection {
  readonly kind: 'read';
  /**
   * `linearizable`: includes every write acknowledged before it started. `session`: no older than
   * what this client has seen. `past`: any historical state. `final`: the state after the last
   * write; it must succeed. A number: no older than that revision, which the request named.
   */
  readonly freshness: 'linearizable' | 'session' | 'past' | 'final' | number;
  /** The revision that was read; 0 if not reported. */
  readonly revision: number;
  /** In any order; empty after an error. */
  readonly found: readonly Found[];
}

/** Whether a selection's range includes the key. */
export function coversKey({ range }: Selection, key: string): boolean {
  return range === '' || range === key || (range.endsWith('/') && key.startsWith(range));
}

/** Whether a value exists and matches the selection's label. */
export function coversValue({ label }: Selection, value: string): boolean {
  return value !== '' && (label === '' || value.startsWith(`${label} `));
}

/** A watch starts or resumes, and must deliver everything after the revision `after`. */
export interface WatchRecord extends Selection {
  readonly kind: 'watch';
  readonly client: string;
  readonly atMs: number;
  readonly after: number;
}

/** A watch event: a change, or an object entering or leaving the selection. */
export interface EventRecord {
  readonly kind: 'event';
  readonly client: string;
  readonly atMs: number;
  readonly type: 'added' | 'modified' | 'deleted';
  readonly key: string;
  readonly revision: number;
  /** Empty for `deleted`. */
  readonly value: string;
  /** Counts writes since creation, from 1; 0 if this watch does not report it. */
  readonly version: number;
  /** The previous value, empty for none; null if this watch does not report it. */
  readonly previous: string | null;
}

/** A progress notification: the watch has delivered everything up to `revision`. */
export interface ProgressRecord {
  readonly kind: 'progress';
  readonly client: string;
  readonly atMs: number;
  readonly revision: number;
}

/** The whole life of a Kubernetes watch whose position the server chose. */
export interface OpeningRecord extends Selection {
  readonly kind: 'opening';
  readonly client: string;
  readonly startMs: number;
  /** When the response's headers arrived. */
  readonly openedMs: number;
  /** When the watch ended. */
  readonly atMs: number;
  /** How fresh the watch's starting position must be, as for a read. */
  readonly freshness: 'linearizable' | 'past' | number;
  /** Whether it begins with the state at its position, and whether a bookmark ends that. */
  readonly initial: 'none' | 'unmarked' | 'marked';
  readonly events: readonly (EventRecord | ProgressRecord)[];
}

/** The end of a watch. The client's next watch must deliver the remaining events. */
export interface WatchEndRecord {
  readonly kind: 'watchEnd';
  readonly client: string;
  readonly atMs: number;
  /** Empty if the client closed it. */
  readonly error: string;
}

/** A request to grant, renew or revoke a store lease, whether or not it succeeded. */
export interface LeaseRecord extends Call {
  readonly kind: 'lease';
  /** `set` writes a value with a TTL, for which the client library chooses the lease. */
  readonly action: 'grant' | 'renew' | 'revoke' | 'set';
  /** Empty if it is not known. */
  readonly leaseId: string;
  /** The remaining TTL, counted from the start of the request; 0 if the lease has ended. */
  readonly ttlMs: number;
  /** The key that is attached to the lease. Unlike the id, it belongs to one grant only. */
  readonly key: string;
  /** The revision of the response; 0 if not reported. */
  readonly revision: number;
  /** The term of a renewal's leader, if that led and responded throughout the call; else 0. */
  readonly term: number;
  /** With a `term`, a time by which that leader had received the renewal. */
  readonly arrivedMs: number;
}

/** A write that the leader of `term` committed and applied. Leases must expire meanwhile. */
export interface PulseRecord extends Call {
  readonly kind: 'pulse';
  readonly term: number;
  readonly revision: number;
}

/** A critical section under a lock, a Web Lock or a leadership of the client library. */
export interface SectionRecord extends Call {
  readonly kind: 'section';
  readonly lock: string;
  readonly isShared: boolean;
  /** Orders the holders of a lock. */
  readonly fencingRevision: number;
  /** Until then neither the TTL nor `close()` may take the lock from the section. */
  readonly keptUntilMs: number;
  /** Whether every way in which the holder asked reported a loss: the signal, and the call. */
  readonly isTold: boolean;
  /** How its `withLock` or `request` has ended. Absent for a handle or a closed client. */
  readonly call?: {
    readonly settledMs: number;
    readonly isRejected: boolean;
    /** The error says that the store did not confirm the lock, and not that it was lost. */
    readonly isUnconfirmed?: boolean;
    /** Another client had the lock's key deleted before the section ended, or tried to. */
    readonly deletion: 'none' | 'acknowledged' | 'unknown';
  };
}

/** A period in which a client may consider itself the leader of an election. */
export interface LeadRecord {
  readonly kind: 'lead';
  readonly client: string;
  readonly startMs: number;
  readonly endMs: number;
  readonly election: string;
}

/** A request on a lock that is held while an object exists. The response has no revision. */
export interface LockRecord extends Call {
  readonly kind: 'lock';
  readonly lock: string;
  /** `take` acquires it if it is free, `free` releases it for any holder, `look` reads it. */
  readonly action: 'take' | 'free' | 'look';
  readonly outcome: 'done' | 'conflict' | 'refused' | 'unknown';
  /** The holder that a `look` found; empty if the lock was free. */
  readonly holder: string;
}

/** One line of a history. */
export type HistoryRecord =
  | WriteRecord
  | ReadRecord
  | WatchRecord
  | EventRecord
  | ProgressRecord
  | OpeningRecord
  | WatchEndRecord
  | LeaseRecord
  | PulseRecord
  | SectionRecord
  | LeadRecord
  | LockRecord;

/** The client of the reference watch, whose list and watch of all keys are the ground truth. */
export const TIMELINE = 'timeline';

/** A sequence of records that can be iterated more than once: an array, or a file. */
export type History = Iterable<HistoryRecord>;
