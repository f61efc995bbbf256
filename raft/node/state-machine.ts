/** The replicated state machine's interface. Implemented by `store/replica/applier.ts`. */
import type { ConfState, Entry, Index, MemberId, SnapshotMeta, Term } from '../core';
import type { SnapshotSink, StateSnapshot } from '../transport';

/** How far a state machine has applied, as it was stored together with the data (R60). */
export interface AppliedState {
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState;
}

/** Applies committed entries; creates and installs snapshots. A rejection is fatal (R95). */
export interface StateMachine {
  /** The applied state at startup; index 0 and no voters for a new state machine. */
  applied(): AppliedState;
  /**
   * Applies whole entries in order, one batch: resolves when their effects and the new applied
   * index are in the engine. At most one entry changes the membership, and it is the last;
   * `confState` is the configuration after it. A change that Raft rejected leaves it as it was:
   * such an entry has no effect here either.
   */
  apply(entries: readonly Entry[], confState: ConfState): Promise<void>;
  /** The highest applied index that survives a power loss; the log is kept above it (R40). */
  durableAppliedIndex(): Index;
  /** The state's size in bytes, which decides how much log is retained. A failure is not fatal. */
  stateSizeOnDisk?(): number | Promise<number>;
  /**
   * A view of the state for the member `to`, as of the durable applied index or later. Applies
   * continue meanwhile; a rejection is not fatal. `isFallback`: see `StateSnapshot.hasFallback`.
   */
  snapshot(to?: MemberId, isFallback?: boolean): Promise<StateSnapshot>;
  /**
   * Prepares to receive a snapshot beside the current state, deleting any partial one first (R46).
   * `header` comes from the sender's {@link StateSnapshot}. A rejection fails only this transfer.
   */
  receive(id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink>;
  /**
   * Switches to the state whose sink has finished, durably: once resolved, `applied()` is `meta`,
   * also after a power cut. No apply runs meanwhile. The old state is kept (R43).
   */
  install(meta: SnapshotMeta): Promise<void>;
  /** The log now starts after the snapshot, so the old state can be deleted (R43). */
  installed(meta: SnapshotMeta): Promise<void>;
}

/** A {@link StateMachine}, or one that can also apply synchronously. */
export interface AnyStateMachine extends Omit<StateMachine, 'apply'> {
  /** Returns undefined if the batch is applied already. An exception is fatal (R95). */
  apply(entries: readonly Entry[], confState: ConfState): Promise<void> | undefined;
}
