/**
 * Linearizable reads that wait for an index (Raft §6.4). All that wait in a turn share one question
 * to the core, and few questions are under way at a time: what comes later travels with the next.
 * A question whose answer is lost is asked again under a new key (R82).
 */
import { mark } from '../../base/mark';
import type { Index, ReadIndexResult, ReadState } from '../core';
import { raftError, type RaftError } from '../errors';
import { LeaseReads, type LeaseReadsOptions } from './lease-reads';

interface Reader {
  readonly resolve: (index: Index) => void;
  readonly reject: (error: RaftError) => void;
}

/** What a reader asks twice: before it asks for an index, and after it has an answer (R84). */
export interface LeaseUse {
  /** Turns in which reads were answered by the lease alone. */
  readonly answers: number;
  /** Whether the lease lasts now. */
  readonly holds: boolean;
}

interface Round {
  readonly readers: readonly Reader[];
  /** After which the answer is taken for lost. */
  readonly retryTicks: number;
  ticks: number;
}

/** More would not make reads faster, only messages smaller. */
const ROUNDS_MAX = 4;
/** A busy cluster may take longer than the first time allows: each time is twice as long. */
const RETRY_GROWTH_MAX = 8;

/** Readers between their question and its answer. */
export class PendingReads {
  readonly #retryTicks: number;
  #waiting: Reader[] = [];
  readonly #rounds = new Map<number, Round>();
  readonly #leaseReads: LeaseReads;
  #leaseAnswers = 0;

  /** An answer that takes longer than `retryTicks` is taken for lost, at first. */
  constructor(retryTicks: number, lease: LeaseReadsOptions) {
    this.#retryTicks = retryTicks;
    this.#leaseReads = new LeaseReads(lease);
  }

  /** Joins the next round. An abort ends the wait with the signal's reason. */
  add(signal: AbortSignal | undefined): Promise<Index> {
    return new Promise((resolve, reject) => {
      if (signal === undefined) {
        this.#waiting.push({ resolve, reject });
        return;
      }
      if (signal.aborted) {
        reject(signal.reason as Error);
        return;
      }
      const onAbort = (): void => reject(signal.reason as Error);
      signal.addEventListener('abort', onAbort, { once: true });
      const settle = (): void => signal.removeEventListener('abort', onAbort);
      this.#waiting.push({
        resolve: (index) => {
          settle();
          resolve(index);
        },
        reject: (error) => {
          settle();
          reject(error);
        },
      });
    });
  }

  /** Asks for all that wait, if there is room for a round; a leader with a lease just answers. */
  ask(readIndex: () => ReadIndexResult): void {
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
    this.#begin(readers, readIndex(), this.#retryTicks);
  }

  get leaseUse(): LeaseUse {
    return { answers: this.#leaseAnswers, holds: this.#leaseReads.holds };
  }

  /** An answer of the core. */
  settle(state: ReadState): void {
    const { counter } = state.key;
    const round = this.#rounds.get(counter);
    if (round === undefined) return;
    this.#rounds.delete(counter);
    for (const reader of round.readers) {
      if (state.kind === 'confirmed') reader.resolve(state.index);
      else reader.reject(leaderChanged());
    }
  }

  /** A tick was given to the core: asks again what was not answered. */
  tick(readIndex: () => ReadIndexResult): void {
    this.#leaseReads.noteTicks();
    for (const [counter, round] of [...this.#rounds]) {
      round.ticks += 1;
      if (round.ticks < round.retryTicks) continue;
      this.#rounds.delete(counter);
      mark('forwarded read retried');
      const retryTicks = Math.min(2 * round.retryTicks, RETRY_GROWTH_MAX * this.#retryTicks);
      this.#begin(round.readers, readIndex(), retryTicks);
    }
  }

  /** Ends everything that waits. */
  rejectAll(error: RaftError): void {
    const readers = [...this.#waiting];
    for (const round of this.#rounds.values()) readers.push(...round.readers);
    this.#waiting = [];
    this.#rounds.clear();
    for (const reader of readers) reader.reject(error);
  }

  #begin(readers: readonly Reader[], result: ReadIndexResult, retryTicks: number): void {
    if (result.kind === 'asked') {
      this.#rounds.set(result.key.counter, { readers, retryTicks, ticks: 0 });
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
