/**
 * The work that the core hands to the driver after a turn. The driver takes a Ready whenever
 * `hasReady` says so, and works in two ordered pipelines (Raft §10.2.1, asynchronous storage
 * writes):
 *
 *   append:  hardState and entries -> log -> (sync if mustSync) -> storageAppended(appendAck)
 *            -> messagesAfterAppend
 *   apply:   committedEntries -> state machine -> storageApplied(last index)
 *
 * Installing a snapshot involves both (R43): apply is paused, the state machine switches, the log
 * records the snapshot, storageInstalled(meta); then the rest of that Ready's append half. Entries
 * handed out earlier, up to the snapshot's index, no longer need to be applied.
 *
 * Any number of Readys may be in flight; each pipeline finishes them in the order given.
 */
import type { Message, ReadKey } from './message';
import type { Entry, HardState, Index, MemberId, SnapshotMeta, SoftState, Term } from './types';

/** Identifies one write of entries; passed back to the core when it is durable (R27). */
export interface StorageAppendAck {
  /** Increases with each Ready that has entries, to distinguish two writes of the same entry. */
  readonly number: number;
  /** The last entry written. */
  readonly index: Index;
  readonly term: Term;
}

/** How a linearizable read of this member ended. */
export type ReadState =
  /** The read may be served once `index` is applied (Raft §6.4). */
  | { readonly kind: 'confirmed'; readonly key: ReadKey; readonly index: Index }
  /** The leader changed; retry with a new key (R83). */
  | { readonly kind: 'leaderChanged'; readonly key: ReadKey };

/** A request for a part of the retained log, with at least one entry after `index`. */
export interface RetainedRead {
  readonly id: MemberId;
  readonly index: Index;
}

/** One turn's work. */
export interface Ready {
  /** Role and leader, if they changed. Not durable. */
  readonly softState: SoftState | undefined;
  /**
   * Term, vote and commitIndex, if one changed: to be stored before or together with `entries`.
   * A new commitIndex alone needs no sync, see `mustSync`.
   */
  readonly hardState: HardState | undefined;
  /**
   * To be stored in this order. The first may lie below entries stored before: it replaces them and
   * all after it. The core owns the data; do not modify it.
   */
  readonly entries: readonly Entry[];
  /** Given to `storageAppended` when `entries` are durable; undefined without entries. */
  readonly appendAck: StorageAppendAck | undefined;
  /**
   * A fully received and staged snapshot. Install it before storing `hardState` and `entries`, then
   * call `storageInstalled(snapshot)`. A later one replaces it.
   */
  readonly snapshot: SnapshotMeta | undefined;
  /**
   * Members that need a snapshot, which the driver should take now and send. A member is listed
   * again if neither a response nor a failure was reported for a while (R45); a transfer already in
   * progress then continues.
   */
  readonly snapshotsDue: readonly MemberId[];
  /** @internal Parts of the retained log to read, each for `retainedRead` (R113). */
  readonly retainedDue?: readonly RetainedRead[];
  /**
   * To be applied in this order, each once. All are durable locally (R28), so the state machine is
   * never ahead of it. Entries of kind `confChange` are among them.
   */
  readonly committedEntries: readonly Entry[];
  /** Reads of this member that ended. */
  readonly readStates: readonly ReadState[];
  /** May be sent at once, before this Ready is stored. Never addressed to this member. */
  readonly messages: readonly Message[];
  /**
   * May be sent only when `hardState` and `entries` of this and of all earlier Readys are durable
   * (R1, R2). Those addressed to this member itself (own vote, own acknowledgement) are given to
   * `step`, the others to the transport.
   */
  readonly messagesAfterAppend: readonly Message[];
  /** Whether the write must be synced: term or vote changed, or there are entries. */
  readonly mustSync: boolean;
}
