/** Tracks leadership transfers until their outcome is known (Raft §3.10, R12). */
import type { MemberId, TransferRefusal, TransferStart } from '../core';
import type { Leadership } from './leadership';

/** How a transfer ended. Returned rather than thrown, since every case is expected. */
export type TransferOutcome =
  /** Leadership has moved: to the target, or to a different winner of the election. */
  | { readonly kind: 'done'; readonly leaderId: MemberId; readonly term: number }
  /** Nothing was begun. */
  | { readonly kind: 'refused'; readonly reason: TransferRefusal }
  | { readonly kind: 'aborted'; readonly reason: TransferAbort };

/** Why a transfer that was begun did not end with another leader. */
export type TransferAbort =
  /** The target did not take over within an election timeout; this member still leads. */
  | 'timeout'
  /** This member stepped down, and no other was elected in time. */
  | 'noLeader'
  /** The node closed. */
  | 'stopped';

interface Waiting {
  readonly term: number;
  readonly resolve: (outcome: TransferOutcome) => void;
  ticksLeft: number;
}

/** Callers waiting for the outcome of a transfer. */
export class PendingTransfers {
  readonly #memberId: MemberId;
  readonly #ticksMax: number;
  #waiting: Waiting[] = [];

  /** `ticksMax` bounds the wait for a transfer and the election after it. */
  constructor(memberId: MemberId, ticksMax: number) {
    this.#memberId = memberId;
    this.#ticksMax = ticksMax;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Resolves with the outcome of the transfer that the core started. */
  add(start: TransferStart): Promise<TransferOutcome> {
    if (start.kind === 'refused') return Promise.resolve(start);
    return new Promise((resolve) => {
      this.#waiting.push({ term: start.term, resolve, ticksLeft: this.#ticksMax });
    });
  }

  /** Settles finished transfers; `targetId` is the core's current transfer target. */
  check({ leaderId, isLeader, term }: Leadership, targetId: MemberId | undefined): void {
    if (this.isEmpty) return;
    this.#end((each) => {
      const isSameTerm = isLeader && term === each.term;
      if (isSameTerm && targetId !== undefined) return undefined;
      // Being re-elected after a failed transfer is the same as never stepping down.
      if (isSameTerm || leaderId === this.#memberId) return { kind: 'aborted', reason: 'timeout' };
      if (leaderId !== undefined) return { kind: 'done', leaderId, term };
      return each.ticksLeft > 0 ? undefined : { kind: 'aborted', reason: 'noLeader' };
    });
  }

  /** Counts down the deadlines. */
  tick(): void {
    for (const each of this.#waiting) each.ticksLeft -= 1;
  }

  /** Resolves all pending transfers as stopped. */
  stop(): void {
    this.#end(() => ({ kind: 'aborted', reason: 'stopped' }));
  }

  #end(outcomeOf: (each: Waiting) => TransferOutcome | undefined): void {
    this.#waiting = this.#waiting.filter((each) => {
      const outcome = outcomeOf(each);
      if (outcome !== undefined) each.resolve(outcome);
      return outcome === undefined;
    });
  }
}
