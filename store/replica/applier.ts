/**
 * Raft's state machine: committed entry -> command -> state -> events, results. What applying an
 * entry does depends on the entry and the state alone (S2); what a member does besides (answer its
 * own callers, feed its watches) happens in the turn in which the batch becomes visible, events
 * before answers (store 3.1).
 */
import {
  decodeConfChange,
  type AppliedState,
  type ConfState,
  type Entry,
  type Index,
  type SnapshotMeta,
  type SnapshotSink,
  type StateMachine,
  type StateSnapshot,
} from '../../raft';
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import { decodeFencedProposal } from '../../raft/service';
import { decodeCommand, type Command } from '../command';
import { storeError } from '../errors';
import type { Revision } from '../kv';
import type { ApplyOutcome, StateEntry } from '../state';
import type { ServedState, StateSnapshots } from './replica-state';

/** Who hears what was applied; each in the turn in which reads begin to see it. */
export interface ApplyListener {
  /** Events, in order; before anything else of a batch. */
  onOutcome(outcome: ApplyOutcome): void;
  /** A command and what it gave, in the order of the log, whoever proposed it. */
  onCommand(command: Command, outcome: NonNullable<ApplyOutcome['results'][number]>): void;
  /** A command that came into the log in a later term than it was offered in: no effect. */
  onFencedOut(command: Command, term: number): void;
  /** After the commands of a batch: no entry of an earlier term follows. */
  onTerm(term: number): void;
  /** Everything up to `index` is visible. */
  onApplied(index: number): void;
  /**
   * A snapshot has taken the place of the state: everything up to `index` is visible, and nobody
   * can tell which commands of terms up to `term` are in it.
   */
  onInstalled(index: number, term: number): void;
}

/**
 * Changes removed between two applies, 10 µs each: twice as many as were applied meanwhile. So
 * removal gains on what there is to remove, and small applies do not wait for large slices.
 */
const COMPACT_SLICE = { changesMin: 100, changesMax: 500, perChangeApplied: 2 } as const;

interface Decoded {
  readonly command: Command;
  /** The term it was offered in. */
  readonly term: number;
  readonly isFencedOut: boolean;
}

/** Applies what Raft commits. */
export class Applier implements StateMachine {
  readonly #state: ServedState;
  readonly #snapshots: StateSnapshots | undefined;
  #listener: ApplyListener | undefined;
  readonly #fail: (error: unknown) => void;
  /** The entries that `state.apply` is working on. */
  #decoded: readonly (Decoded | undefined)[] = [];
  #lastTerm = 0;
  #compacted: Revision;
  /** Something may be left of earlier compactions. */
  #isCompactionDue = false;
  #isCompacting = false;
  #changesSinceSlice = 0;
  #isStopped = false;

  /**
   * `fail` is told what must end the process outside of `apply` (R95). Without `snapshots` there are
   * no peers to take one from.
   */
  constructor(state: ServedState, fail: (error: unknown) => void, snapshots?: StateSnapshots) {
    this.#state = state;
    this.#snapshots = snapshots;
    this.#fail = fail;
    this.#lastTerm = state.applied().term;
    this.#compacted = state.compactRevision();
  }

  /** Gives it its listener, which in turn needs an applier to be made. */
  attach(listener: ApplyListener): void {
    this.#listener = listener;
  }

  applied(): AppliedState {
    // The state keeps what Raft gave it, without Raft's names for the numbers.
    return this.#state.applied() as unknown as AppliedState;
  }

  durableAppliedIndex(): Index {
    return this.#state.durableAppliedIndex() as Index;
  }

  async apply(entries: readonly Entry[], confState: ConfState): Promise<void> {
    const decoded: (Decoded | undefined)[] = [];
    const stateEntries: StateEntry[] = [];
    for (const entry of entries) {
      const each = decode(entry);
      decoded.push(each);
      const command = each === undefined || each.isFencedOut ? undefined : each.command;
      const isConfChange = entry.kind === 'confChange';
      stateEntries.push({ index: entry.index, term: entry.term, command, isConfChange });
    }
    this.#lastTerm = entries.at(-1)?.term ?? this.#lastTerm;
    this.#decoded = decoded;
    await this.#state.apply(stateEntries, confState);
    this.#compactLater();
  }

  /** The state's `onApplied`: the batch is visible from now on. */
  visible(outcome: ApplyOutcome): void {
    const decoded = this.#decoded;
    const listener = this.#listener;
    assert(listener !== undefined, 'whoever applies has a listener');
    listener.onOutcome(outcome);
    for (const { events } of outcome.changes) this.#changesSinceSlice += events.length;
    for (let i = 0; i < decoded.length; i++) {
      const each = decoded[i];
      if (each === undefined) continue;
      const result = outcome.results[i];
      if (each.isFencedOut) {
        if (each.command.kind === 'leaseExpire') mark('old leader revoke ignored');
        listener.onFencedOut(each.command, each.term);
      } else if (result !== undefined) listener.onCommand(each.command, result);
    }
    // After the results: a command of an earlier term in this very batch was not in vain.
    listener.onTerm(this.#lastTerm);
    listener.onApplied(outcome.appliedIndex);
  }

  snapshot(): Promise<StateSnapshot> {
    return this.#source().snapshot();
  }

  receive(id: string, meta: SnapshotMeta, header: Uint8Array): Promise<SnapshotSink> {
    return this.#source().receive(id, meta, header);
  }

  install(meta: SnapshotMeta): Promise<void> {
    return this.#source().install(meta, () => {
      this.#lastTerm = meta.term;
      this.#listener?.onInstalled(meta.index, meta.term);
      this.#isCompactionDue = true;
      this.#compactLater();
    });
  }

  installed(): Promise<void> {
    return this.#source().installed();
  }

  /** Goes on with physical work that a restart interrupted. */
  start(): void {
    this.#isCompactionDue = true;
    this.#compactLater();
  }

  /** Begins no further work besides applying. */
  stop(): void {
    this.#isStopped = true;
  }

  #source(): StateSnapshots {
    assert(this.#snapshots !== undefined, 'snapshots are for members that have peers');
    return this.#snapshots;
  }

  /** Removes what compaction allows, one slice at a time, so that no apply waits for long. */
  #compactLater(): void {
    const target = this.#state.compactRevision();
    if (this.#isCompacting || this.#isStopped) return;
    if (!this.#isCompactionDue && target <= this.#compacted) return;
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
    while (isMore && !this.#isStopped) {
      // The state takes turns: an apply that arrives meanwhile goes before the next slice.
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

/** An entry's command; undefined for a new leader's first entry. */
function decode(entry: Entry): Decoded | undefined {
  if (entry.data.length === 0) return undefined;
  try {
    if (entry.kind === 'confChange') return decodeMembers(entry);
    const { term, start } = decodeFencedProposal(entry.data);
    return { command: decodeCommand(entry.data, start), term, isFencedOut: term !== entry.term };
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    // Skipping what others may understand would be divergence: the process must end (store 3.2).
    throw storeError(
      'STORE_CORRUPT',
      `Entry ${entry.index} of term ${entry.term} contains no known command: ` + error.message,
      { cause: error },
    );
  }
}

/** Who the members are that a change brings; undefined if it brings none. */
function decodeMembers({ data, term }: Entry): Decoded | undefined {
  const { context } = decodeConfChange(data);
  if (context.length === 0) return undefined;
  return { command: decodeCommand(context), term, isFencedOut: false };
}
