/**
 * Ends the leases whose deadlines have passed, in steps bounded by their keys (S67). A step is
 * one entry, and the next is appended only after it is applied, so a write waits for at most one
 * step however many leases are due. The keys of one lease always share a step (S45).
 *
 * The leases that fall due together are a round. Rounds take turns with their steps, so that the
 * lock of a crashed holder need not wait for the end of a mass expiry.
 */
import { assert } from '../../../base/assert';
import { Serial } from '../../../base/async/serial';
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import type { Lessor } from '../../lease';
import { attachedKeys } from '../../state';
import type { ServedState } from '../replica-state';

/** The work of a step, in bytes of keys: at most 1,000 keys, or 200 leases. */
const STEP_COST = 256_000;
const KEY_COST = 256;
const LEASE_COST = 1_280;
const STEP_LEASES_MAX = STEP_COST / LEASE_COST;
const ROUND_LEASES_MAX = 10_000;
const RETRY_MS = 100;
const RETRY_AFTER_ERROR_MS = 1_000;

/** The timers, state and log of one leader's term. */
export interface LeaseExpirerOptions {
  readonly clock: Clock;
  readonly lessor: Lessor;
  readonly state: ServedState;
  /** The wait after a deadline, in which a member that was stalled reads its waiting renewals. */
  readonly graceMs: number;
  /** Aborts when the term ends. */
  readonly signal: AbortSignal;
  /** False if an entry of the log or a renewal in progress holds off this lease's expiry. */
  readonly mayExpire: (leaseId: string) => boolean;
  /** Appends the expiry at once, and resolves when it is applied. */
  readonly expire: (leaseIds: readonly string[]) => Promise<void>;
  /** Called when a round and all earlier ones have ended. */
  readonly onRound: () => void;
  readonly onError: (error: unknown) => void;
}

/** Expires leases during one term. */
export class LeaseExpirer {
  readonly #options: LeaseExpirerOptions;
  readonly #steps = new Serial();
  #rounds: Promise<void> = Promise.resolve();
  #cancelTimer: Cancel | undefined;
  #isRoundStarting = false;

  constructor(options: LeaseExpirerOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => this.#cancelTimer?.());
  }

  /** Schedules the next round. Call it after a deadline has changed. */
  schedule(): void {
    const { clock, lessor, signal, onRound } = this.#options;
    this.#cancelTimer?.();
    const nextMs = lessor.nextExpiryMs();
    if (nextMs === undefined || this.#isRoundStarting || signal.aborted) return;
    this.#cancelTimer = clock.after(Math.max(0, nextMs - clock.monotonicMs()), () => {
      this.#rounds = Promise.all([this.#rounds, this.#runRound()]).then(onRound);
    });
  }

  async #runRound(): Promise<void> {
    const { clock, lessor, graceMs, signal } = this.#options;
    const dueMs = clock.monotonicMs();
    assert(!this.#isRoundStarting, 'one round starts at a time');
    this.#isRoundStarting = true;
    if (graceMs > 0) await delay(clock, graceMs, signal);
    // On a slow disk, a round for each 100 ms would queue faster than its steps are committed.
    await this.#steps.idle();
    this.#isRoundStarting = false;
    const due = lessor.takeDue(dueMs, ROUND_LEASES_MAX);
    this.schedule();
    while (due.length > 0 && !signal.aborted) await this.#steps.run(() => this.#step(due, dueMs));
  }

  /** Expires the leading leases of `due`, and removes them from it. */
  async #step(due: string[], dueMs: number): Promise<void> {
    const { lessor, state, signal, mayExpire, expire, onError } = this.#options;
    // An expiry that needs a damaged record would end the member, and each of its later starts.
    if (state.damage?.isSuspected === true) {
      this.#retry(due.splice(0), RETRY_AFTER_ERROR_MS);
      return;
    }
    try {
      const step = due.slice(0, this.#countFitting(due));
      assert(step.length > 0, 'a step takes a lease, so that its round ends');
      assert(step.length <= STEP_LEASES_MAX, 'a step is bounded', { leases: step.length });
      // A lease may have been renewed, or replaced under its id, since it fell due.
      const ending = step.filter((id) => lessor.deadlineMs(id) <= dueMs && mayExpire(id));
      if (ending.length > 0) await expire(ending);
      due.splice(0, step.length);
      this.#retry(step, RETRY_MS);
    } catch (error) {
      this.#retry(due.splice(0), RETRY_AFTER_ERROR_MS);
      if (!signal.aborted) onError(error);
    }
  }

  /** Schedules another attempt for those of these leases that are still overdue. */
  #retry(leaseIds: readonly string[], waitMs: number): void {
    const { clock, lessor } = this.#options;
    for (const leaseId of leaseIds) lessor.postpone(leaseId, clock.monotonicMs() + waitMs);
    this.schedule();
  }

  /** Reads the index as it is, since a stalled apply must not delay an expiry. */
  #countFitting(due: readonly string[]): number {
    const { index } = this.#options.state.current;
    let total = 0;
    for (const [count, leaseId] of due.entries()) {
      const keys = attachedKeys(index, leaseId, { bytesMax: STEP_COST });
      total += keys.reduce((sum, key) => sum + KEY_COST + key.length, LEASE_COST);
      if (total > STEP_COST) return Math.max(1, count);
    }
    return due.length;
  }
}
