/**
 * Raft's state machine: committed entry -> command -> state -> events and results. An entry's
 * effect depends only on the entry and the state (S2). The member's side effects run in the turn in
 * which the batch becomes visible: first watch events, then responses to its own callers.
 */
import {
  decodeConfChange,
  type AppliedState,
  type ConfState,
  type Entry,
  type Index,
  type SnapshotMeta,
  type SnapshotSink,
  type AnyStateMachine,
  type StateSnapshot,
} from '../../raft';
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import { decodeFencedProposal } from '../../raft/service';
import { decodeCommand, type Command } from '../command';
import { storeError } from '../errors';
import type { Revision } from '../kv';
import type { BatchResult, StateEntry } from '../state';
import type { ServedState, StateSnapshots } from './replica-state';

/** Is notified of each applied batch, in the turn in which reads begin to see it. */
export interface ApplyListener {
  /** Events, in order; before anything else of a batch. */
  onOutcome(outcome: BatchResult): void;
  /** Each command with its result, in log order, regardless of which member proposed it. */
  onCommand(command: Command, outcome: NonNullable<BatchResult['results'][number]>): void;
  /** A command that was appended in a later term than it was proposed in, and had no effect. */
  onFencedOut(command: Command, term: number): void;
  /** After the commands of a batch: no entry of an earlier term follows. */
  onTerm(term: number): void;
  /** Everything up to `index` is visible. */
  onApplied(index: number): void;
  /**
   * A snapshot has replaced the state. Everything up to `index` is visible, and it is unknown which
   * commands of terms up to `term` it includes.
   */
  onInstalled(index: number, term: number): void;
}

/**
 * The changes removed between two applies, at 10 µs each: twice as many as were applied meanwhile.
 * Removal therefore outpaces the backlog, and small applies do not wait for large slices.
 */
const COMPACT_SLICE = { changesMin: 100, changesMax: 500, perChangeApplied: 2 } as const;

/** Applies what Raft commits. */
export class Applier implements AnyStateMachine {
  readonly #state: ServedState;
  readonly #snapshots: StateSnapshots | undefined;
  #listener: ApplyListener | undefined;
  readonly #fail: (error: unknown) => void;
  #compacted: Revision;
  /** Earlier compactions may have left records to remove. */
  #isCompactionDue = false;
  #isCompacting = false;
  #changesSinceSlice = 0;
  readonly #stop = new AbortController();

  /**
   * `fail` receives fatal errors that occur outside `apply` (R95). A store without peers has no
   * `snapshots`.
   */
  constructor(state: ServedState, fail: (error: unknown) => void, snapshots?: StateSnapshots) {
    this.#state = state;
    this.#snapshots = snapshots;
    this.#fail = fail;
    this.#compacted = state.compactRevision();
  }

  /** Sets the listener, which can only be constructed after the applier. */
  attach(listener: ApplyListener): void {
    this.#listener = listener;
  }

  applied(): AppliedState {
    // The state stores the same values, without Raft's branded types.
    return this.#state.applied() as unknown as AppliedState;
  }

  durableAppliedIndex(): Index {
    return this.#state.durableAppliedIndex() as Index;
  }

  apply(entries: readonly Entry[], confState: ConfState): Promise<void> | undefined {
    const outcome = this.#state.apply(entries.map(decode), confState);
    return outcome instanceof Promise ? outcome.then(() => undefined) : undefined;
  }

  /** The state's `onApplied`: the batch is visible from now on. */
  visible(outcome: BatchResult): void {
    const { entries, results } = outcome;
    const listener = this.#listener;
    assert(listener !== undefined, 'a member that applies has a listener');
    listener.onOutcome(outcome);
    for (const { events } of outcome.changes) this.#changesSinceSlice += events.length;
    for (let i = 0; i < entries.length; i++) {
      const { command, fencedOut } = entries[i] as StateEntry;
      const result = results[i];
      if (fencedOut !== undefined) {
        if (fencedOut.command.kind === 'leaseExpire') mark('old leader revoke ignored');
        listener.onFencedOut(fencedOut.command, fencedOut.term);
      } else if (command !== undefined && result !== undefined) listener.onCommand(command, result);
    }
    // After the results, so that an earlier term's command in this batch is not taken as lost.
    listener.onTerm((entries.at(-1) as StateEntry).term);
    listener.onApplied(outcome.appliedIndex);
    this.#compactLater();
  }

  /** Fails after a stop, so that reading a large delete does not delay the shutdown. */
  snapshot(): Promise<StateSnapshot> {
    return this.#source().snapshot(this.#stop.signal);
  }

  receive(id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink> {
    return this.#source().receive(id, meta, header);
  }

  install(meta: SnapshotMeta): Promise<void> {
    return this.#source().install(meta, () => {
      this.#listener?.onInstalled(meta.index, meta.term);
      this.#isCompactionDue = true;
      this.#compactLater();
    });
  }

  installed(): Promise<void> {
    return this.#source().installed();
  }

  /** Resumes a physical compaction that a restart interrupted. */
  start(): void {
    this.#isCompactionDue = true;
    this.#compactLater();
  }

  /** Stops physical compaction. Applies still work. */
  stop(): void {
    this.#stop.abort();
  }

  #source(): StateSnapshots {
    assert(this.#snapshots !== undefined, 'snapshots are for members that have peers');
    return this.#snapshots;
  }

  /** Sweeps, and removes what compaction allows, in slices so that no apply waits for long. */
  #compactLater(): void {
    const target = this.#state.compactRevision();
    if (this.#isCompacting || this.#stop.signal.aborted) return;
    const isDue = this.#isCompactionDue || this.#state.sweeper.isDue;
    if (!isDue && target <= this.#compacted) return;
    this.#isCompactionDue = false;
    this.#isCompacting = true;
    this.#compact().then(
      () => {
        this.#isCompacting = false;
        this.#compacted = target;
        this.#compactLater();
      },
      (error: unknown) => this.#fail(error),
    );
  }

  async #compact(): Promise<void> {
    let isMore = true;
    while (isMore && !this.#stop.signal.aborted) {
      // Slices share the state's queue, so an apply that arrives meanwhile runs before the next.
      isMore = await this.#state.compactSlice(this.#nextSlice());
    }
  }

  #nextSlice(): number {
    const { changesMin, changesMax, perChangeApplied } = COMPACT_SLICE;
    const wanted = perChangeApplied * this.#changesSinceSlice;
    this.#changesSinceSlice = 0;
    return Math.min(Math.max(wanted, changesMin), changesMax);
  }
}

/** A new leader's first entry has no command. */
function decode({ index, term, kind, data }: Entry): StateEntry {
  try {
    if (kind === 'confChange')
      return { index, term, command: decodeMembers(data), isConfChange: true };
    if (data.length === 0) return { index, term, command: undefined };
    const fence = decodeFencedProposal(data);
    const command = decodeCommand(data, fence.start);
    if (fence.term === term) return { index, term, command };
    return { index, term, command: undefined, fencedOut: { command, term: fence.term } };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    // Skipping a command that other members may understand would diverge, so this is fatal.
    throw storeError(
      'STORE_CORRUPT',
      `Entry ${index} of term ${term} contains no known command: ` + error.message,
      { cause: error },
    );
  }
}

/** The `memberChange` command in a configuration change's context; undefined without one. */
function decodeMembers(data: Uint8Array): Command | undefined {
  if (data.length === 0) return undefined;
  const { context } = decodeConfChange(data);
  return context.length === 0 ? undefined : decodeCommand(context);
}
