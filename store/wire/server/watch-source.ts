/**
 * What the server asks of a store beyond `TxnKv`: watches that push. A stream that is pulled has
 * promise hops between the store and the frame; pushed, the events of a revision are in the
 * outgoing frame before the answer of the write that made it (store 3.1), and a position moves
 * only when its batch was taken (S33). Implemented by `feed/watch-feed.ts`.
 */
import type { Alarm } from '../../alarm';
import type { AuthChange, AuthTable, Caller } from '../../auth';
import type { StoreError } from '../../errors';
import type {
  HistoryHash,
  KeyRange,
  LeaseClocks,
  LeaseGrant,
  ListOptions,
  ListResult,
  OptimisticResult,
  Revision,
  TransferResult,
  Txn,
  TxnKv,
  TxnResult,
  WatchBatch,
  WatchFilter,
} from '../../kv';
import type { Membership } from '../../membership';
import type { PickedPairs, WantedPairs } from '../../mvcc';
import type { Session, WriteAttempt } from '../../write-id';
import type { SnapshotSource } from './served-snapshot';

/** Where the batches of a watch go. Called synchronously; must not throw and not call back. */
export interface WatchSink {
  /** Takes a batch, or refuses it for want of room: it is offered again after `resume`. */
  offer(batch: WatchBatch): boolean;
  /** The watch is over and nothing follows: refused, compacted, or the store has stopped. */
  end(error: StoreError): void;
}

/** A watch as its owner holds it. */
export interface WatchHandle {
  /** The first revision it delivers. */
  readonly startRevision: Revision;
  /** There is room again after a refused batch. */
  resume(): void;
  /** Asks for a progress batch of at least `revision` as soon as all up to there was taken. */
  progressAt(revision: Revision): void;
  /** Ends the watch; its sink hears nothing more. */
  close(): void;
}

/** A store that pushes. */
export interface WatchSource {
  /** What this replica has applied; never falls. */
  localRevision(): Revision;
  /**
   * Opens a watch from `startRevision` on; 0: from what follows {@link localRevision}. One that
   * cannot be ends at once through its sink.
   */
  openWatch(
    range: KeyRange,
    startRevision: Revision,
    sink: WatchSink,
    filter?: WatchFilter,
  ): WatchHandle;
}

/** The options of a write that names a lease. */
export type LeasedAttempt = WriteAttempt & { readonly leaseId?: string };

/** What a replica offers to its server. A write with an id is applied at most once (S54). */
export interface ServedStore extends TxnKv, WatchSource, SnapshotSource {
  /** Resolves with undefined while some member is not known to support sessions (S57). */
  openSession(): Promise<Session | undefined>;
  optimisticPut(
    key: Uint8Array,
    value: Uint8Array,
    expectedModRevision: Revision,
    options?: LeasedAttempt,
  ): Promise<OptimisticResult>;
  optimisticDelete(
    key: Uint8Array,
    expectedModRevision: Revision,
    attempt?: WriteAttempt,
  ): Promise<OptimisticResult>;
  txn(txn: Txn, attempt?: WriteAttempt): Promise<TxnResult>;
  compact(revision: Revision, attempt?: WriteAttempt): Promise<{ readonly revision: Revision }>;
  grantLease(ttlSeconds: number, options?: LeasedAttempt): Promise<LeaseGrant>;
  revokeLease(leaseId: string, attempt?: WriteAttempt): Promise<{ readonly revision: Revision }>;
  /** With `onPart`, a read that is retried starts its parts again at offset 0. */
  list(
    range: KeyRange,
    options?: ListOptions & Pick<WantedPairs, 'onPart'>,
  ): Promise<ListResult & PickedPairs>;
  /** The clocks of this member, if it leads; `RAFT_NOT_LEADER` otherwise. */
  readonly atLeader: LeaseClocks;
  /** Hands leadership over if this member leads: to a member, or to whom it thinks best. */
  transferLeadership(targetId: string | undefined): Promise<TransferResult>;
  /** The lowest revision from which this replica can start a watch. */
  compactRevision(): Revision;
  /** Of what this member has; 0 is the latest revision. Throws what a read there would. */
  historyHash(revision: Revision): HistoryHash;
  /** Whoever is responsible for it raises it again if it must be. */
  clearAlarm(alarm: Alarm): Promise<void>;
  /** The members, and changes of them. */
  readonly membership: Membership;
  /** Users and roles, as this member knows them. */
  auth(): AuthTable;
  changeAuth(change: AuthChange): Promise<{ readonly revision: Revision }>;
  /**
   * The same store for somebody else: its commands take effect only if they are within the rights
   * of that caller (S51). Reads and watches are not looked at.
   */
  as(caller: Caller): ServedStore;
}
