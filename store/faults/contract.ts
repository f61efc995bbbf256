/** Faults of the store's requests, and findings about its clients, as users see them. */

import type { FaultHandle, FaultReport, FaultsHandle, Releasable } from '../../base/faults/handle';
import type { Duration, FaultSchedule } from '../../base/faults/schedule';

type OneOrMore<T> = T | readonly T[];

/** What a request does. A transaction is a `txn` only if none of the first four describes it. */
export type StoreOperation =
  'get' | 'list' | 'put' | 'delete' | 'txn' | 'watch' | 'grant' | 'keep-alive' | 'revoke';

/** All given fields must match. A list matches if any of its values does. */
export interface StoreMatch {
  /** `write` is a put, a delete, or a transaction that has one. `read` is any other of the five. */
  readonly operation?: OneOrMore<StoreOperation | 'read' | 'write'>;
  /** The request names a key that starts with this, or a range that can hold such a key. */
  readonly prefix?: OneOrMore<string>;
  /** A link's name, a user, or a certificate's common name. Exact, or a prefix followed by `*`. */
  readonly client?: OneOrMore<string>;
}

/** The codes with which an `error` fault can fail a request. */
export const INJECTED_CODES = [
  'STORE_OVERLOADED',
  'STORE_STOPPED',
  'STORE_NO_SPACE',
  'STORE_CORRUPT',
  'RAFT_NO_LEADER',
  'RAFT_LEADER_CHANGED',
] as const;

/** What becomes of a request that a fault has kept waiting. */
export interface LateRequest {
  /** Drops it if its client has timed out or gone meanwhile. By default it still runs. */
  readonly dropAbandoned?: boolean;
}

/** A fault to inject into the store's requests. */
export type StoreFaultSpec = FaultSchedule & { readonly match?: StoreMatch } & (
    | ({ readonly action: 'hold' } & LateRequest)
    | ({ readonly action: 'delay' } & Duration & LateRequest)
    | { readonly action: 'error'; readonly code?: (typeof INJECTED_CODES)[number] }
    | { readonly action: 'timeout' | 'commit-then-timeout' | 'commit-then-hold' }
    | ({ readonly action: 'watch-close' | 'watch-expire' | 'watch-silence' } & Partial<Duration>)
    | { readonly action: 'compact' | 'expire-lease' }
  );

/** Who asks the store for what. */
export interface StoreRequestSubject {
  readonly client: string;
  readonly operation: StoreOperation;
  /** The first key that it writes, or else names, or the start of its range. Empty for a lease. */
  readonly key: string;
}

/** A request that waits to be released. */
export interface HeldStoreRequest extends StoreRequestSubject {
  /** Unique within its fault. */
  readonly id: number;
}

/** A fault of the store, with its counts. */
export type StoreFaultStatus = FaultReport<StoreFaultSpec, HeldStoreRequest>;

/** An installed fault of the store. */
export type StoreFault = FaultHandle<StoreFaultStatus, HeldStoreRequest & Releasable>;

/** The faults of one store. */
export type StoreFaults = FaultsHandle<StoreFaultSpec, StoreFaultStatus, StoreFault>;

/** An entry of the store's request log. It has no value. */
export interface StoreRequest extends StoreRequestSubject {
  /** Rises by one with each request. */
  readonly id: number;
  /** When it arrived, in milliseconds since 1970. */
  readonly timeMs: number;
  /**
   * `ok`, `compare-failed`, the code of the error that its client or its watch got, `pending`, or
   * `unknown` if its member has ended.
   */
  readonly outcome: string;
  /** The revision at which the store served it, even if a fault then lost the response. */
  readonly revision: number | undefined;
  /** The ids of the faults that fired on it. */
  readonly faults: readonly string[];
}

/** Selects entries of the store's request log. */
export interface StoreRequestFilter extends StoreMatch {
  /** Whether a fault fired on it. */
  readonly faulted?: boolean;
  /** Only entries newer than the one with this id. */
  readonly after?: number;
  /** Only this many of the newest. */
  readonly limit?: number;
}

/** The kinds of mistakes that are found in the requests of the store's clients. */
export const STORE_FINDING_KINDS = [
  'write-without-lock',
  'watch-gap',
  'compacted-watch-repeated',
  'repeated-write',
  'retry-without-pause',
] as const;

/** One client's mistake. */
export interface StoreFinding {
  readonly kind: (typeof STORE_FINDING_KINDS)[number];
  readonly client: string;
  /** The key, or the start of the range. */
  readonly key: string;
  /** One sentence that names the client and the key. */
  readonly message: string;
  readonly remedy: string;
  /** How often it happened. */
  readonly count: number;
  /** When it was last seen, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The requests and changes that show it, oldest first. They quote no value. */
  readonly evidence: readonly string[];
}

/** A lock or a leadership that a client holds. */
export interface HeldLock {
  readonly client: string;
  /** What the contenders queue under or compete for. */
  readonly name: string;
  /** The holder's key. */
  readonly key: string;
  readonly leaseId: string;
  readonly ttlSeconds: number;
}
