/**
 * What the server needs from a store beyond `TxnKv`, above all watches that push. A pulled stream
 * has promise hops between the store and the frame. With push, a revision's events are in the
 * outgoing frame before the response to its write, and a position advances only when its batch was
 * accepted (S33). `feed/watch-feed.ts` implements the watches.
 */
import type { Alarm } from '../../alarm';
import type { AuthChange, AuthTable, KeySet } from '../../auth';
import type { StoreError } from '../../errors';
import type {
  CountResult,
  GetResult,
  HistoryHash,
  KeyRange,
  LeaseClocks,
  LeaseGrant,
  LeaseRenewal,
  LeaseTimeToLive,
  ListOptions,
  ListResult,
  OptimisticPutOptions,
  OptimisticResult,
  ReadOptions,
  Revision,
  Txn,
  TxnKv,
  TxnResult,
  WatchBatch,
  WatchFilter,
} from '../../kv';
import type { TransferResult } from '../../member-status';
import type { KeySelection } from '../../lease';
import type { Membership } from '../../membership';
import type { PickedPairs, WantedPairs } from '../../mvcc';
import type { RetainedHistory } from '../../retained';
import type { SizesPage, SizesRequest } from '../../version-size';
import type { Session, WriteAttempt } from '../../write-id';
import type { MemberTurns } from './member-turns';
import type { SnapshotSource } from './served-snapshot';
import type { Traced } from '../../load/request-trace';

/** Where the batches of a watch go. Called synchronously; must not throw and not call back. */
export interface WatchSink {
  /** Whether it accepts a large revision as several batches, all but the last with `more`. */
  readonly takesParts?: boolean;
  /** Accepts a batch, or returns false if full. It is then offered again after `resume`. */
  offer(batch: WatchBatch): boolean;
  /** Ends the watch, because it is invalid, its history is compacted, or the store stopped. */
  end(error: StoreError): void;
}

/** A watch as its owner holds it. */
export interface WatchHandle {
  /** The first revision it delivers. */
  readonly startRevision: Revision;
  /** Signals that there is room again after a rejected batch. */
  resume(): void;
  /** Requests a progress batch of at least `revision`, once all events up to it are accepted. */
  progressAt(revision: Revision): void;
  /** Ends the watch without any further call to its sink. */
  close(): void;
}

/** A store that pushes watch batches to sinks. */
export interface WatchSource {
  /** What this replica has applied; never falls. */
  localRevision(): Revision;
  /**
   * Opens a watch at `startRevision`; 0 means the one after {@link localRevision}. An invalid watch
   * ends at once through its sink.
   */
  openWatch(
    range: KeyRange,
    startRevision: Revision,
    sink: WatchSink,
    filter?: WatchFilter,
  ): WatchHandle;
}

/** `serializable` applies to a transaction that only reads. */
export type TxnAttempt = WriteAttempt & { readonly serializable?: boolean };

/** The options of a write that names a lease. */
export type LeasedAttempt = WriteAttempt & { readonly leaseId?: string };

/** What a member adds to a renewal. */
export interface RenewalOptions {
  /**
   * The forwarding member, which may lag, saw authentication disabled. The leader verifies that.
   */
  readonly isUnchecked?: boolean;
  /** Set instead if that member found the renewal permitted at this revision of users and roles. */
  readonly authRevision?: number | undefined;
}

/** Whether a lease's keys are wanted, and which. */
export interface LeaseKeysOptions {
  /**
   * Asks the leader, without catching up, only for a key outside these ranges that is or may get
   * attached.
   */
  readonly firstOutside?: Pick<KeySet, 'ranges'> | undefined;
  readonly withKeys?: boolean;
  readonly page?: KeySelection | undefined;
}

/** The lease calls with the options that only members use. */
export interface ServedLeases extends LeaseClocks {
  keepAliveLease(leaseId: string, options?: RenewalOptions): Promise<LeaseRenewal>;
  leaseTimeToLive(leaseId: string, options?: LeaseKeysOptions): Promise<LeaseTimeToLive>;
}

/** What a replica offers to its server. A write with an id is applied at most once (S54). */
export interface ServedStore
  extends Omit<TxnKv, keyof LeaseClocks>, ServedLeases, WatchSource, SnapshotSource {
  /** The protocol lets a server decline with undefined. A replica never does (S57). */
  openSession(): Promise<Session>;
  get(key: Uint8Array, options?: ReadOptions & Traced): Promise<GetResult>;
  count(range: KeyRange, options?: ReadOptions & Traced): Promise<CountResult>;
  optimisticPut(
    key: Uint8Array,
    value: Uint8Array,
    expectedModRevision: Revision,
    options?: WriteAttempt & OptimisticPutOptions,
  ): Promise<OptimisticResult>;
  optimisticDelete(
    key: Uint8Array,
    expectedModRevision: Revision,
    attempt?: WriteAttempt,
  ): Promise<OptimisticResult>;
  txn(txn: Txn, attempt?: TxnAttempt): Promise<TxnResult>;
  compact(revision: Revision, attempt?: WriteAttempt): Promise<{ readonly revision: Revision }>;
  grantLease(ttlSeconds: number, options?: LeasedAttempt): Promise<LeaseGrant>;
  revokeLease(leaseId: string, attempt?: WriteAttempt): Promise<{ readonly revision: Revision }>;
  /**
   * With `onPart`, a read that is retried starts its parts again at offset 0, and `bytesMax` may
   * replace the store's limit.
   */
  list(
    range: KeyRange,
    options?: ListOptions & Traced & Pick<WantedPairs, 'onPart' | 'onRecord' | 'bytesMax'>,
  ): Promise<ListResult & PickedPairs>;
  /** This member's own lease calls. They fail with `RAFT_NOT_LEADER` unless it leads. */
  readonly atLeader: ServedLeases;
  /** Keys of a lease, in order, as this member knows them. */
  attachedKeys(leaseId: string, wanted?: KeySelection): Promise<readonly Uint8Array[]>;
  /** If this member leads, transfers leadership to the target, or to a member that it chooses. */
  transferLeadership(targetId: string | undefined): Promise<TransferResult>;
  /** The lowest revision from which this replica can start a watch. */
  compactRevision(): Revision;
  /** The local history hash; 0 is the latest revision. Throws as a read at `revision` would. */
  historyHash(revision: Revision, signal?: AbortSignal): Promise<HistoryHash>;
  /** Reads this member's own state, so it needs no quorum. */
  sizes(request: SizesRequest): Promise<SizesPage>;
  readonly retained: RetainedHistory;
  /** The oldest revision since which a user's roles are known to have covered a range (S71). */
  readableSince(user: string, range: KeyRange): number;
  /** Raises or clears an alarm by hand. A member raises its own again if the cause persists. */
  setAlarm(alarm: Alarm, isRaised: boolean, attempt?: WriteAttempt): Promise<void>;
  /** The members, and changes of them. */
  readonly membership: Membership;
  readonly turns: MemberTurns;
  /** Users and roles, as this member knows them. */
  auth(): AuthTable;
  changeAuth(change: AuthChange, attempt?: WriteAttempt): Promise<{ readonly revision: Revision }>;
}
