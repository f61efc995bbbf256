/**
 * The interface between the API server and the store (etcd's data model: a flat ordered map from
 * byte keys to values, with history). Implemented by `replica/replicated-store.ts`, and over the
 * network by `wire/client/kv-client.ts`; `kv-conformance.ts` is what every implementation must
 * pass.
 *
 * Expected outcomes are values (`succeeded: false`); failures are `KeelsonError`s of `errors.ts`.
 * The caller must not modify byte arguments until the call settles, and owns the bytes in
 * a client's responses. A replica's own `Kv`, which is not exported, shares them with its state,
 * so its callers only read them. Every response carries the store revision at which it is valid.
 */
import type { Brand } from '../base/brand';
import type { QuotaExemption } from './alarm';
import type { MemberStatus } from './member-status';

/** Increases by one per mutating transaction. An empty store has 1; the first write makes 2. */
export type Revision = Brand<number, 'Revision'>;

/** A key's current or past state. For the client of `connectStore`, `Bytes` is `Buffer`. */
export interface KeyValue<Bytes extends Uint8Array = Uint8Array> {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** Counts writes since creation, from 1. */
  readonly version: number;
  /** 16 hex digits; `NO_ID`, which is all zeros, for none. */
  readonly leaseId: string;
}

/** Keys from `start` (inclusive) to `end` (exclusive), or to the end of the keyspace. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** Options of every read. */
export interface ReadOptions {
  /** Read the state as of this revision; 0 or absent means the latest. */
  readonly revision?: Revision;
  /** Read this replica's local state, which may be stale, without contacting the leader. */
  readonly serializable?: boolean;
  readonly signal?: AbortSignal;
}

/** What the pairs of a list may be sorted by. */
export type SortTarget = 'key' | 'version' | 'createRevision' | 'modRevision' | 'value';

/**
 * Filters and sorts the pairs of a range. The default order is by key, which also breaks ties. The
 * limit applies after sorting, and the count always covers the whole range. As in etcd, `sortBy`
 * without `order` or bounds is ascending and sorts only the first limit + 1 keys of the range.
 */
export interface Selection {
  readonly sortBy?: SortTarget;
  readonly order?: 'ascending' | 'descending';
  /** Bounds are inclusive; 0 or absent means unbounded. */
  readonly minModRevision?: Revision;
  readonly maxModRevision?: Revision;
  readonly minCreateRevision?: Revision;
  readonly maxCreateRevision?: Revision;
}

export interface ListOptions extends ReadOptions {
  /** The maximum number of pairs; 0 or absent means all. A page may have fewer and set `more`. */
  readonly limit?: number;
  /** Leave the values out. */
  readonly keysOnly?: boolean;
  /** Also count the whole range, whatever the limit. */
  readonly withCount?: boolean;
  readonly selection?: Selection;
}

/** The result of a get. `keyValue` is undefined if the key does not exist. */
export interface GetResult<Bytes extends Uint8Array = Uint8Array> {
  readonly revision: Revision;
  readonly keyValue: KeyValue<Bytes> | undefined;
}

/** The result of a list: pairs in the requested order, all read at one revision. */
export interface ListResult<Bytes extends Uint8Array = Uint8Array> {
  /** The store's current revision, not the one read at. */
  readonly revision: Revision;
  readonly keyValues: readonly KeyValue<Bytes>[];
  /**
   * More pairs follow. In key order, continue at `keyAfter` of the last key, at the same revision.
   * In any other order, only a larger limit or a narrower selection returns them.
   */
  readonly more: boolean;
  /** The number of keys in the whole range, with `withCount`. */
  readonly count: number | undefined;
}

/** The number of keys in a range. */
export interface CountResult {
  readonly revision: Revision;
  readonly count: number;
}

/** The result of a compare-and-set: success, or the key's actual state. */
export type OptimisticResult<Bytes extends Uint8Array = Uint8Array> =
  | {
      readonly succeeded: true;
      readonly revision: Revision;
      /** The state before the write; undefined if the key did not exist. */
      readonly previous: KeyValue<Bytes> | undefined;
    }
  | {
      readonly succeeded: false;
      readonly revision: Revision;
      /** The current state; undefined if the key does not exist. */
      readonly keyValue: KeyValue<Bytes> | undefined;
    };

/** A change of a key. */
export interface WatchEvent<Bytes extends Uint8Array = Uint8Array> {
  readonly kind: 'put' | 'delete';
  /** For a put, the new state. For a delete, only the key and the deletion's modRevision. */
  readonly keyValue: KeyValue<Bytes>;
  /** The state before: present for every event but a creation (S31), unless filtered out. */
  readonly previous: KeyValue<Bytes> | undefined;
}

/** What a watch delivers, in order. */
export type WatchBatch<Bytes extends Uint8Array = Uint8Array> =
  | {
      readonly kind: 'events';
      readonly revision: Revision;
      readonly events: readonly WatchEvent<Bytes>[];
      /** The batch continues in the next one. Only with {@link WatchOptions.fragments}. */
      readonly more?: boolean;
    }
  /** Every event up to `revision` was delivered before this. */
  | { readonly kind: 'progress'; readonly revision: Revision };

/** What a watch leaves out; nothing by default. */
export interface WatchFilter {
  /** Deliver only deletes. */
  readonly noPuts?: boolean;
  readonly noDeletes?: boolean;
  /** Omit the previous state, which can halve the traffic. */
  readonly noPrevious?: boolean;
}

export interface WatchOptions extends WatchFilter {
  /** The first revision to deliver, inclusive; 0 or absent means the next one. */
  readonly startRevision?: Revision;
  /**
   * Allows a large revision to be delivered in parts as they arrive. For consumers that process one
   * event at a time and need not hold a whole transaction's changes.
   */
  readonly fragments?: boolean;
  readonly signal?: AbortSignal;
}

/**
 * A running watch: ordered batches, no gap, no repetition, across changes of leader and replica.
 * Iterate once. Leaving the loop ends the watch; so does the signal (the iteration then just
 * ends). Fails with `STORE_COMPACTED` if history it still needs is gone.
 */
export interface KvWatch extends AsyncIterable<WatchBatch> {
  /**
   * Resolves with a revision R that was current at some moment after the call (linearizable), and
   * puts a progress batch of at least R into this stream behind all events up to R. So a cache fed
   * by this watch is known to be current once it has seen R, without polling.
   */
  requestProgress(): Promise<Revision>;
  close(): void;
}

export interface LeaseGrant {
  readonly revision: Revision;
  readonly leaseId: string;
  /** May exceed the requested TTL, because the minimum covers an election. */
  readonly ttlSeconds: number;
}

export interface OptimisticPutOptions {
  readonly leaseId?: string;
  /** A create can only be `upkeep`. Ignored by etcd. */
  readonly quotaExemption?: QuotaExemption | undefined;
}

/** What a Kubernetes API server needs of a store. */
export interface Kv {
  get(key: Uint8Array, options?: ReadOptions): Promise<GetResult>;
  list(range: KeyRange, options?: ListOptions): Promise<ListResult>;
  count(range: KeyRange, options?: ReadOptions): Promise<CountResult>;
  /** Writes if the key's modRevision is `expectedModRevision` (0: if the key does not exist). */
  optimisticPut(
    key: Uint8Array,
    value: Uint8Array,
    expectedModRevision: Revision,
    options?: OptimisticPutOptions,
  ): Promise<OptimisticResult>;
  /** Deletes if the key's modRevision is `expectedModRevision`. */
  optimisticDelete(key: Uint8Array, expectedModRevision: Revision): Promise<OptimisticResult>;
  /** Writes several keys at one revision, such as a Service and its addresses. */
  txn(txn: Txn): Promise<TxnResult>;
  watch(range: KeyRange, options?: WatchOptions): KvWatch;
  grantLease(ttlSeconds: number): Promise<LeaseGrant>;
  /** Discards history below `revision`. Reads and watches then fail below it, but work at it. */
  compact(revision: Revision): Promise<{ readonly revision: Revision }>;
  /** The revision that a linearizable read would see. */
  currentRevision(): Promise<Revision>;
}

/** One condition of a transaction. With `end` it must hold for all keys of the range (S24). */
export type Compare = {
  readonly range: KeyRange | { readonly key: Uint8Array };
  readonly operator: 'equal' | 'notEqual' | 'greater' | 'less';
} & (
  | { readonly target: 'version' | 'createRevision' | 'modRevision'; readonly number: number }
  | { readonly target: 'value'; readonly value: Uint8Array }
  | { readonly target: 'leaseId'; readonly leaseId: string }
);

/** One operation of a transaction. */
export type Operation =
  | {
      readonly kind: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly leaseId: string;
      readonly withPrevious: boolean;
      /** Keep the key's value. `value` must be empty, and the key must exist. */
      readonly ignoreValue?: boolean;
      /** Keep the key's lease. `leaseId` must be `NO_ID`, and the key must exist. */
      readonly ignoreLease?: boolean;
    }
  | {
      readonly kind: 'deleteRange';
      readonly range: KeyRange | { readonly key: Uint8Array };
      readonly withPrevious: boolean;
    }
  | {
      readonly kind: 'range';
      readonly range: KeyRange | { readonly key: Uint8Array };
      /** 0 means the latest, including earlier operations of the same transaction. */
      readonly revision: Revision;
      readonly limit: number;
      readonly keysOnly: boolean;
      readonly countOnly: boolean;
      readonly selection?: Selection;
    }
  | { readonly kind: 'txn'; readonly txn: Txn };

/** Runs `success` if all of `compare` hold, else `failure` (S20 to S25). */
export interface Txn {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** The result of one operation of a transaction. */
export type OperationResult<Bytes extends Uint8Array = Uint8Array> =
  | { readonly kind: 'put'; readonly previous: KeyValue<Bytes> | undefined }
  | {
      readonly kind: 'deleteRange';
      readonly deleted: number;
      readonly previous: readonly KeyValue<Bytes>[];
    }
  | {
      readonly kind: 'range';
      readonly keyValues: readonly KeyValue<Bytes>[];
      readonly more: boolean;
      readonly count: number;
    }
  | { readonly kind: 'txn'; readonly result: TxnResult<Bytes> };

/** The result of a transaction: the branch taken, and its operations' results in order. */
export interface TxnResult<Bytes extends Uint8Array = Uint8Array> {
  readonly revision: Revision;
  readonly succeeded: boolean;
  readonly results: readonly OperationResult<Bytes>[];
}

/**
 * A 32-bit hash of the key versions from `compactRevision` to `revision`. It is equal in stores
 * that have the same history between these two.
 */
export interface HistoryHash {
  readonly revision: Revision;
  readonly hash: number;
  readonly currentRevision: Revision;
  readonly compactRevision: Revision;
}

/** The result of a lease keep-alive. */
export interface LeaseRenewal {
  readonly revision: Revision;
  /** The lease's full TTL; 0 if there is no such lease (S44). */
  readonly ttlSeconds: number;
}

/** How long a lease has left. */
export interface LeaseTimeToLive<Bytes extends Uint8Array = Uint8Array> {
  readonly revision: Revision;
  readonly leaseId: string;
  /** As granted; 0 if there is no such lease. */
  readonly ttlSeconds: number;
  /** Seconds until expiry, rounded down; -1 if there is no such lease (S44). */
  readonly remainingSeconds: number;
  /** The attached keys in key order. Empty without `withKeys`. */
  readonly keys: readonly Bytes[];
}

/** The IDs of all leases. */
export interface LeaseList {
  readonly revision: Revision;
  /** Earliest expiry first. */
  readonly leaseIds: readonly string[];
}

/**
 * Lease operations that need the leader, because only it measures time (S46). Any member forwards
 * them to the leader, which responds after confirming its leadership (S42).
 */
export interface LeaseClocks {
  keepAliveLease(leaseId: string): Promise<LeaseRenewal>;
  leaseTimeToLive(
    leaseId: string,
    options?: { readonly withKeys?: boolean },
  ): Promise<LeaseTimeToLive>;
  leaseList(): Promise<LeaseList>;
}

/** `Kv` plus the general operations beneath it, for the etcd API and the command line. */
export interface TxnKv extends Kv, LeaseClocks {
  /** Uses `options.leaseId` if given, and fails with `STORE_LEASE_EXISTS` if that is taken. */
  grantLease(ttlSeconds: number, options?: { readonly leaseId?: string }): Promise<LeaseGrant>;
  /** Ends a lease and deletes its keys in one revision. */
  revokeLease(leaseId: string): Promise<{ readonly revision: Revision }>;
  /** The status of the member that serves the call. */
  status(): Promise<MemberStatus>;
}
