/**
 * Linearizable reads that wait for an index (Raft §6.4). The reads of one turn share a ReadIndex
 * request. Only a few requests are in flight at a time; later reads wait for the next. A request
 * whose response is lost is retried under a new key (R82).
 */
import { abortable } from '../../base/async/abortable';
import { backoff } from '../../base/backoff';
import { mark } from '../../base/mark';
import type { Index, RawNode, ReadState } from '../core';
import { raftError, type RaftError } from '../errors';
import { LeaseReads, type LeaseReadsOptions } from './lease-reads';

interface Reader {
  readonly resolve: (index: Index) => void;
  readonly reject: (error: RaftError) => void;
}

/** Lease state that a reader checks before it requests an index and after its read (R84). */
export interface LeaseUse {
  /** The number of turns in which the lease alone served reads. */
  readonly answers: number;
  /** Whether the lease is valid now. */
  readonly holds: boolean;
}

interface Round {
  readonly readers: readonly Reader[];
  /** How many earlier rounds of these readers got no response in time. */
  readonly retries: number;
  ticks: number;
}

/** The most ReadIndex rounds in flight. More would not make reads faster, only messages smaller. */
const ROUNDS_MAX = 4;
/** The retry timeout grows by these factors, since a busy cluster may need longer. */
const RETRY_FACTOR = { first: 1, max: 8 };

/** Batches reads into ReadIndex rounds, and retries rounds that time out. */
export class PendingReads {
  readonly #core: RawNode;
  readonly #retryTicks: number;
  #waiting: Reader[] = [];
  readonly #rounds = new Map<number, Round>();
  readonly #leaseReads: LeaseReads;
  #leaseAnswers = 0;

  /** `retryTicks` is the initial timeout of a round. */
  constructor(retryTicks: number, options: LeaseReadsOptions & { readonly core: RawNode }) {
    this.#core = options.core;
    this.#retryTicks = retryTicks;
    this.#leaseReads = new LeaseReads(options);
  }

  /** Joins the next round. An abort ends the wait with the signal's reason. */
  add(signal: AbortSignal | undefined): Promise<Index> {
    if (signal?.aborted === true) return Promise.reject(signal.reason as Error);
    const index = new Promise<Index>((resolve, reject) => this.#waiting.push({ resolve, reject }));
    return abortable(index, signal);
  }

  /** Starts a round for the waiting reads if the limit allows, or serves them from the lease. */
  ask(): void {
    if (this.#waiting.length === 0) return;
    const leaseIndex = this.#leaseReads.readIndex();
    if (leaseIndex !== undefined) {
      this.#leaseAnswers += 1;
      for (const reader of this.#waiting.splice(0)) reader.resolve(leaseIndex);
      return;
    }
    if (this.#rounds.size >= ROUNDS_MAX) return;
    const readers = this.#waiting;
    this.#waiting = [];
    this.#begin(readers, 0);
  }

  get leaseUse(): LeaseUse {
    return { answers: this.#leaseAnswers, holds: this.#leaseReads.holds };
  }

  /** Settles the round that the core has completed, which makes room for the next. */
  settle(state: ReadState): void {
    const { counter } = state.key;
    const round = this.#rounds.get(counter);
    if (round === undefined) return;
    this.#rounds.delete(counter);
    for (const reader of round.readers) {
      if (state.kind === 'confirmed') reader.resolve(state.index);
      else reader.reject(leaderChanged());
    }
    this.ask();
  }

  /** Called after each tick of the core; retries rounds that have timed out. */
  tick(): void {
    this.#leaseReads.noteTicks();
    if (this.#rounds.size === 0) return;
    for (const [counter, round] of [...this.#rounds]) {
      round.ticks += 1;
      if (round.ticks < this.#retryTicks * backoff(RETRY_FACTOR, round.retries)) continue;
      this.#rounds.delete(counter);
      mark('forwarded read retried');
      this.#begin(round.readers, round.retries + 1);
    }
  }

  /** Rejects all waiting and in-flight reads. */
  rejectAll(error: RaftError): void {
    const readers = [...this.#waiting];
    for (const round of this.#rounds.values()) readers.push(...round.readers);
    this.#waiting = [];
    this.#rounds.clear();
    for (const reader of readers) reader.reject(error);
  }

  #begin(readers: readonly Reader[], retries: number): void {
    const result = this.#core.readIndex();
    if (result.kind === 'asked') {
      this.#rounds.set(result.key.counter, { readers, retries, ticks: 0 });
      return;
    }
    const error =
      result.reason === 'noLeader'
        ? raftError('RAFT_NO_LEADER', 'Linearizable read failed: no leader')
        : raftError('RAFT_PROPOSAL_DROPPED', 'Linearizable read failed: too many pending reads');
    for (const reader of readers) reader.reject(error);
  }
}

function leaderChanged(): RaftError {
  return raftError('RAFT_LEADER_CHANGED', 'Linearizable read failed: the leader changed');
}
