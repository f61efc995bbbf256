/**
 * The one seam between the API server and the store (etcd's data model: a flat ordered map from
 * byte keys to values, with history). Implemented by `replica/replicated-store.ts`, and over the
 * network by `wire/kv-client.ts`; `kv-conformance.ts` is what every implementation must pass.
 *
 * Expected outcomes are values (`succeeded: false`); failures are `KeelsonError`s of `errors.ts`.
 * Byte strings given to a call must not be changed until it ends; those in answers are the
 * receiver's. Every answer carries the store's revision at which it is true.
 */
import type { Brand } from '../base/brand';
import type { Alarms } from './alarm';

/** Rises by one per mutating transaction. An empty store has 1, the first write makes 2. */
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

/** Keys from `start` up to but without `end`; without `end`, up to the end of the key space. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** Options of every read. */
export interface ReadOptions {
  /** Read the state as of this revision; 0 or absent means the latest. */
  readonly revision?: Revision;
  /** Read what this replica has, a real past state, instead of asking the leader. */
  readonly serializable?: boolean;
  readonly signal?: AbortSignal;
}

/** What the pairs of a list may be sorted by. */
export type SortTarget = 'key' | 'version' | 'createRevision' | 'modRevision' | 'value';

/**
 * Which pairs of a range a read gives, and in which order: by key unless something else is asked
 * for; what is equal comes in key order. The limit takes the first pairs of that order, and the
 * count is of the whole range all the same. As in etcd, a `sortBy` with neither `order` nor bounds
 * is ascending, and sorts only the first keys of the range: one more than the limit.
 */
export interface Selection {
  readonly sortBy?: SortTarget;
  readonly order?: 'ascending' | 'descending';
  /** Bounds are themselves included; 0 or absent means none. */
  readonly minModRevision?: Revision;
  readonly maxModRevision?: Revision;
  readonly minCreateRevision?: Revision;
  readonly maxCreateRevision?: Revision;
}

/** Options of a list. */
export interface ListOptions extends ReadOptions {
  /** The most pairs wanted; 0 or absent means all. An answer may hold fewer and say `more`. */
  readonly limit?: number;
  /** Leave the values out. */
  readonly keysOnly?: boolean;
  /** Also count the whole range, whatever the limit. */
  readonly withCount?: boolean;
  readonly selection?: Selection;
}

/** An answer about one key. */
export interface GetResult<Bytes extends Uint8Array = Uint8Array> {
  readonly revision: Revision;
  readonly keyValue: KeyValue<Bytes> | undefined;
}

/** An answer about a range: pairs in the order asked for, all of one revision. */
export interface ListResult<Bytes extends Uint8Array = Uint8Array> {
  /** The store's current revision, not the one read at. */
  readonly revision: Revision;
  readonly keyValues: readonly KeyValue<Bytes>[];
  /**
   * More pairs follow the last one. In key order go on at `keyAfter` of it, at the same revision;
   * in another order only a larger limit or a narrower selection shows them.
   */
  readonly more: boolean;
  /** All keys of the range, if asked for. */
  readonly count: number | undefined;
}

/** A number of keys. */
export interface CountResult {
  readonly revision: Revision;
  readonly count: number;
}

/** The outcome of a compare-and-set: done, or the state that was found instead. */
export type OptimisticResult<Bytes extends Uint8Array = Uint8Array> =
  | {
      readonly succeeded: true;
      readonly revision: Revision;
      /** What was there before; undefined if nothing was. */
      readonly previous: KeyValue<Bytes> | undefined;
    }
  | {
      readonly succeeded: false;
      readonly revision: Revision;
      /** What is there instead; undefined if the key does not exist. */
      readonly keyValue: KeyValue<Bytes> | undefined;
    };

/** A change of a key. */
export interface WatchEvent<Bytes extends Uint8Array = Uint8Array> {
  readonly kind: 'put' | 'delete';
  /** After a put the new state; after a delete key and modRevision of the deletion, no value. */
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
      /** The rest of the same batch follows: only where {@link WatchOptions.fragments} allow it. */
      readonly more?: boolean;
    }
  /** Every event up to `revision` was delivered before this. */
  | { readonly kind: 'progress'; readonly revision: Revision };

/** What a watch leaves out; nothing by default. */
export interface WatchFilter {
  /** No puts: deletions alone. */
  readonly noPuts?: boolean;
  readonly noDeletes?: boolean;
  /** No state of before: for whom the change alone is enough, it can halve what travels. */
  readonly noPrevious?: boolean;
}

/** Options of a watch. */
export interface WatchOptions extends WatchFilter {
  /** The first revision wanted, itself included; 0 or absent: what follows the present. */
  readonly startRevision?: Revision;
  /**
   * A large revision may come in parts, each as it arrives: for consumers that take event by event,
   * and need not hold all that one transaction has changed.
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

/** A granted lease. */
export interface LeaseGrant {
  readonly revision: Revision;
  readonly leaseId: string;
  /** May be more than was asked for: the minimum covers an election. */
  readonly ttlSeconds: number;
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
    options?: { readonly leaseId?: string },
  ): Promise<OptimisticResult>;
  /** Deletes if the key's modRevision is `expectedModRevision`. */
  optimisticDelete(key: Uint8Array, expectedModRevision: Revision): Promise<OptimisticResult>;
  watch(range: KeyRange, options?: WatchOptions): KvWatch;
  grantLease(ttlSeconds: number): Promise<LeaseGrant>;
  /** Forgets history below `revision`: reads and watches below it then fail, at it they work. */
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
      /** Keep the key's value, and give none; the key must exist. */
      readonly ignoreValue?: boolean;
      /** Keep the key's lease, and name none; the key must exist. */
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

/** If all of `compare` hold, then `success`, else `failure` (§ S20 to S25). */
export interface Txn {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

/** The answer to one operation, in the order of the operations. */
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

/** The answer to a transaction. */
export interface TxnResult<Bytes extends Uint8Array = Uint8Array> {
  readonly revision: Revision;
  readonly succeeded: boolean;
  readonly results: readonly OperationResult<Bytes>[];
}

/** Why leadership did not move (Raft §3.10). */
export type TransferReason =
  /** The member asked does not lead. */
  | 'notLeader'
  /** The member wanted leads already. */
  | 'alreadyLeader'
  /** The member wanted is no voter. */
  | 'notVoter'
  /** There is no other voter. */
  | 'noTarget'
  /** A transfer to another member is under way. */
  | 'busy'
  /** The member wanted did not take over within an election timeout. */
  | 'timeout'
  /** The old leader stepped down, and no new one is known yet. */
  | 'noLeader'
  /** The member asked stops. */
  | 'stopped';

/** What became of a transfer of leadership. */
export interface TransferResult {
  /** Undefined: another member leads now. */
  readonly reason: TransferReason | undefined;
  /** Who leads, as far as the member asked knows. */
  readonly leaderId: string | undefined;
  readonly term: number;
}

/** One member as `keelson status` shows it. */
export interface MemberStatus {
  readonly name: string;
  readonly memberId: string;
  readonly clusterId: string;
  /** `rebuilding`: its state was damaged, and it takes a new one from another member (S7). */
  readonly role: 'follower' | 'preCandidate' | 'candidate' | 'leader' | 'learner' | 'rebuilding';
  readonly leaderId: string | undefined;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly databaseBytes: number;
  readonly address: string;
  /** Of the whole cluster, as this member knows them. */
  readonly alarms: Alarms;
  /** When its state was last built anew: milliseconds since 1970; 0 for never. */
  readonly rebuiltMs: number;
}

/**
 * 32 bits over all changes up to a revision: equal on all members that have the same ones behind
 * them. `compactRevision` says from where on the history is there.
 */
export interface HistoryHash {
  readonly revision: Revision;
  readonly hash: number;
  readonly currentRevision: Revision;
  readonly compactRevision: Revision;
}

/** What became of a renewal. */
export interface LeaseRenewal {
  readonly revision: Revision;
  /** The full TTL again; 0 if there is no such lease (S44). */
  readonly ttlSeconds: number;
}

/** How long a lease has left. */
export interface LeaseTimeToLive<Bytes extends Uint8Array = Uint8Array> {
  readonly revision: Revision;
  readonly leaseId: string;
  /** As granted; 0 if there is no such lease. */
  readonly ttlSeconds: number;
  /** Whole seconds until it ends, at least; -1 if there is no such lease (S44). */
  readonly remainingSeconds: number;
  /** The keys attached to it, in their order; none if they were not asked for. */
  readonly keys: readonly Bytes[];
}

/** All leases. */
export interface LeaseList {
  readonly revision: Revision;
  /** The first to end first. */
  readonly leaseIds: readonly string[];
}

/**
 * What only the leader can tell about leases, since it alone measures time (S46). Any member may be
 * asked: it asks the leader, which answers after it has confirmed that it still leads (S42).
 */
export interface LeaseClocks {
  keepAliveLease(leaseId: string): Promise<LeaseRenewal>;
  leaseTimeToLive(
    leaseId: string,
    options?: { readonly withKeys?: boolean },
  ): Promise<LeaseTimeToLive>;
  leaseList(): Promise<LeaseList>;
}

/** `Kv` and the general operations under it, for other faces and for the command line. */
export interface TxnKv extends Kv, LeaseClocks {
  txn(txn: Txn): Promise<TxnResult>;
  /** Under an id of the caller's choice, if it names one: `STORE_LEASE_EXISTS` if that is taken. */
  grantLease(ttlSeconds: number, options?: { readonly leaseId?: string }): Promise<LeaseGrant>;
  /** Ends a lease and deletes its keys in one revision. */
  revokeLease(leaseId: string): Promise<{ readonly revision: Revision }>;
  /** About the member that answers. */
  status(): Promise<MemberStatus>;
}
