/**
 * Raft's state machine: committed entry -> command -> state -> events and results. An entry's
 * effect depends only on the entry and the state (S2). The member's side effects run in the turn in
 * which the batch becomes visible: first watch events, then responses to its own callers.
 */
import type {
  AppliedState,
  ConfState,
  Entry,
  Index,
  MemberId,
  SnapshotMeta,
  SnapshotSink,
  AnyStateMachine,
  StateSnapshot,
} from '../../raft';
import { decodeConfChange } from '../../raft/core';
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import { decodeFencedProposal } from '../../raft/service';
import { decodeCommand, type Command } from '../command';
import { storeError } from '../errors';
import { decodeFilesHeader, type BatchResult, type StateEntry } from '../state';
import type { WorkBudget } from './maintenance/work-budget';
import { ReplicaState, type ServedState } from './replica-state';

/** Is notified of each applied batch, in the turn in which reads begin to see it. */
export interface ApplyListener {
  /** Committed entries are about to be applied. */
  onApplying?(): void;
  /** Events, in order; before anything else of a batch. */
  onOutcome(outcome: BatchResult): void;
  /** Each command with its result, in log order, regardless of which member proposed it. */
  onCommand(
    command: Command,
    outcome: NonNullable<BatchResult['results'][number]>,
    index: number,
  ): void;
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

/** Applies what Raft commits. */
export class Applier implements AnyStateMachine {
  /** The keys that applied entries have put and deleted since the start. */
  readonly changedKeys = { put: 0, delete: 0 };
  readonly #state: ServedState;
  /** A store without peers has none, and takes no snapshots. */
  readonly #replica: ReplicaState | undefined;
  #listener: ApplyListener | undefined;
  #budget: WorkBudget | undefined;
  readonly #stop = new AbortController();

  constructor(state: ServedState) {
    this.#state = state;
    this.#replica = state instanceof ReplicaState ? state : undefined;
  }

  /** Sets the parts that can only be constructed after the applier. */
  attach(listener: ApplyListener, budget?: WorkBudget): void {
    this.#budget = budget;
    this.#listener = listener;
  }

  applied(): AppliedState {
    // The state stores the same values, without Raft's branded types.
    return this.#state.current.applied() as unknown as AppliedState;
  }

  durableAppliedIndex(): Index {
    return this.#state.current.durableAppliedIndex() as Index;
  }

  stateSizeOnDisk(): Promise<number> {
    return this.#state.current.sizeBytes();
  }

  apply(entries: readonly Entry[], confState: ConfState): Promise<void> | undefined {
    this.#listener?.onApplying?.();
    const decoded = entries.map(decodeEntry);
    if (decoded.some(isRaise)) return this.#applySingly(decoded, confState);
    const outcome = (this.#replica ?? this.#state.current).apply(decoded, confState);
    return outcome instanceof Promise ? outcome.then(() => undefined) : undefined;
  }

  /** A raise replaces the state before its entry is applied, and is not repeated after a crash. */
  async #applySingly(entries: readonly StateEntry[], confState: ConfState): Promise<void> {
    for (const entry of entries) {
      const { command } = entry;
      const before = this.#state.current;
      const { index, term, confState: earlier } = before.applied();
      if (command?.kind === 'raiseRevision' && command.from === before.revision()) {
        this.#state.current = await before.raiseRevision(command.revision);
        this.#listener?.onInstalled(index, term);
        await before.retire();
      }
      const state = this.#replica ?? this.#state.current;
      await state.apply([entry], entry === entries.at(-1) ? confState : earlier);
    }
  }

  /** The state's `onApplied`: the batch is visible from now on. */
  visible(outcome: BatchResult): void {
    const { entries, results } = outcome;
    const listener = this.#listener;
    assert(listener !== undefined, 'a member that applies has a listener');
    this.#count(outcome);
    listener.onOutcome(outcome);
    for (let i = 0; i < entries.length; i++) {
      const { command, fencedOut, index } = entries[i] as StateEntry;
      const result = results[i];
      if (fencedOut !== undefined) {
        if (fencedOut.command.kind === 'leaseExpire') mark('old leader revoke ignored');
        listener.onFencedOut(fencedOut.command, fencedOut.term);
      } else if (command !== undefined && result !== undefined) {
        listener.onCommand(command, result, index);
      }
    }
    // After the results, so that an earlier term's command in this batch is not taken as lost.
    listener.onTerm((entries.at(-1) as StateEntry).term);
    listener.onApplied(outcome.appliedIndex);
  }

  /** Fails after a stop, so that reading a large delete does not delay the shutdown. */
  async snapshot(_to?: MemberId, isFallback?: boolean): Promise<StateSnapshot> {
    const snapshot = await this.#source().snapshot(this.#stop.signal, isFallback);
    const next: StateSnapshot['next'] = (bytesMax) => snapshot.next(bytesMax);
    const content = decodeFilesHeader('a snapshot', snapshot.header) ? 'files' : 'records';
    return { ...snapshot, next: this.#budget?.paced(next, content) ?? next };
  }

  receive(id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink> {
    return this.#source().receive(id, meta, header);
  }

  install(meta: SnapshotMeta): Promise<void> {
    return this.#source().install(meta, () => this.#listener?.onInstalled(meta.index, meta.term));
  }

  installed(): Promise<void> {
    return this.#source().installed();
  }

  /** Ends the snapshots that are being taken. Applies still work. */
  stop(): void {
    this.#stop.abort();
  }

  #count({ changes, unlisted }: BatchResult): void {
    const counts = this.changedKeys;
    for (const { events } of changes) {
      for (const { kind } of events) {
        if (kind === 'put') counts.put += 1;
        else counts.delete += 1;
      }
    }
    for (const { puts, deletes } of unlisted) {
      counts.put += puts;
      counts.delete += deletes;
    }
  }

  #source(): ReplicaState {
    assert(this.#replica !== undefined, 'snapshots are for members that have peers');
    return this.#replica;
  }
}

function isRaise({ command }: StateEntry): boolean {
  return command?.kind === 'raiseRevision';
}

/** Decodes an entry of the log. A new leader's first one has no command. */
export function decodeEntry({ index, term, kind, data }: Entry): StateEntry {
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
