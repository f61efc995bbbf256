/**
 * A controller's queue of keys to reconcile (k8s: workqueue). Duplicate keys are coalesced, and a
 * key is never processed concurrently; one that is added while being processed runs again. Failed
 * work is retried with exponential backoff. An idle queue has no timer.
 */
import { whenAborted } from '../../../base/async/abortable';
import type { Flow } from '../../../base/async/scheduler';
import { backoff } from '../../../base/backoff';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { isApiError } from '../../machinery/status';
import type { Activity } from './activity';
import { Lanes } from './lanes';
import { isNamespaceTerminating } from './namespace-terminating';

/** Asks for another run of a key. It stands until a later run of the key has ended. */
export interface Requeue {
  readonly requeueAfterMs: number;
}

/** The result of successful work. */
// eslint-disable-next-line @typescript-eslint/no-invalid-void-type -- most work never requeues
export type ReconcileResult = Requeue | undefined | void;

export interface WorkQueueOptions {
  /** For the log. */
  readonly name?: string;
  /** Counts the work in progress, except for what is in a lane. */
  readonly activity?: Activity;
  /** Each run of a key waits for its turn in this flow. */
  readonly flow: Flow;
  readonly clock: Clock;
  readonly logger: Logger;
  /** How many keys are worked on at once, and as many again in each lane. */
  readonly workers: number;
  /** Reconciles a key against the current state. A rejection causes a retry. */
  readonly work: (key: string, signal: AbortSignal) => Promise<ReconcileResult>;
}

/** Settings that are known only when the queue starts. */
export interface WorkLimits {
  readonly workers?: number;
  readonly retryMsMax?: number | undefined;
  readonly retryClock?: Clock;
}

const RETRY_MS_MIN = 5;
const RETRY_MS_MAX = 5_000;
/** How long API errors are logged only at debug level, since a later apply often cures them. */
export const QUIET_MS = 10_000;
const RACE_REASONS: readonly string[] = ['Conflict', 'NotFound', 'AlreadyExists'];

/** A queue and its workers. */
export class WorkQueue {
  readonly #options: WorkQueueOptions;
  readonly #waiting = new Set<string>();
  readonly #working = new Map<string, Promise<void>>();
  /** Keys that gave up their worker, each with the function that frees its place in a lane. */
  readonly #inLane = new Map<string, (() => void) | undefined>();
  readonly #endActivity = new Map<string, (() => void) | undefined>();
  #lanes: Lanes;
  #workers: number;
  #retry: { readonly clock: Clock; readonly msMax: number };
  readonly #failures = new Map<string, { readonly count: number; readonly sinceMs: number }>();
  readonly #later = new Map<string, { readonly dueMs: number; readonly cancel: Cancel }>();
  /** What each key's last run has asked for: a retry or a requeue. */
  readonly #next = new Map<string, Cancel>();
  #signal: AbortSignal | undefined;

  constructor(options: WorkQueueOptions) {
    this.#options = options;
    this.#workers = options.workers;
    this.#retry = { clock: options.clock, msMax: RETRY_MS_MAX };
    this.#lanes = new Lanes(options.workers);
  }

  /** Adds a key; it waits until the queue runs. */
  add(key: string): void {
    this.#waiting.add(key);
    this.#takeUp();
  }

  /** Adds a key after a delay. If the key is already scheduled, the earlier time wins. */
  addAfter(key: string, ms: number): void {
    if (this.#signal?.aborted === true) return;
    const dueMs = this.#options.clock.monotonicMs() + ms;
    const known = this.#later.get(key);
    if (known !== undefined && known.dueMs <= dueMs) return;
    known?.cancel();
    const cancel = this.#options.clock.after(ms, () => {
      this.#later.delete(key);
      this.add(key);
    });
    this.#later.set(key, { dueMs, cancel });
  }

  /**
   * Called by the work on a key before a step that may hang. Frees its worker for other keys and
   * waits for a place in the lane, which it keeps to its end. Without a lane it does nothing.
   */
  async moveToLane(key: string, lane: string | undefined): Promise<void> {
    if (lane === undefined || this.#inLane.has(key)) return;
    this.#endActivity.get(key)?.();
    this.#inLane.set(key, undefined);
    this.#takeUp();
    this.#inLane.set(key, await this.#lanes.enter(lane));
    this.#signal?.throwIfAborted();
  }

  /** Runs until the signal aborts, then waits for the work in progress. */
  async run(signal: AbortSignal, limits: WorkLimits = {}): Promise<void> {
    this.#workers = limits.workers ?? this.#workers;
    const { retryClock = this.#retry.clock, retryMsMax = RETRY_MS_MAX } = limits;
    this.#retry = { clock: retryClock, msMax: retryMsMax };
    this.#lanes = new Lanes(this.#workers);
    this.#signal = signal;
    this.#takeUp();
    await whenAborted(signal);
    for (const { cancel } of this.#later.values()) cancel();
    await Promise.all(this.#working.values());
    for (const cancel of this.#next.values()) cancel();
  }

  #takeUp(): void {
    const signal = this.#signal;
    // Even starting to iterate is slow once many keys have been taken from the front of a Set.
    if (signal === undefined || signal.aborted || this.#isFull()) return;
    for (const key of this.#waiting) {
      if (this.#isFull()) return;
      if (this.#working.has(key)) continue;
      this.#waiting.delete(key);
      const endActivity = this.#options.activity?.begin();
      this.#endActivity.set(key, endActivity);
      const work = this.#work(key, signal).finally(() => {
        this.#endActivity.delete(key);
        this.#inLane.get(key)?.();
        this.#inLane.delete(key);
        this.#working.delete(key);
        this.#takeUp();
        endActivity?.();
      });
      this.#working.set(key, work);
    }
  }

  #isFull(): boolean {
    return this.#working.size - this.#inLane.size >= this.#workers;
  }

  async #work(key: string, signal: AbortSignal): Promise<void> {
    // The caller of `add` finishes first, and the work is registered before it can add its own key.
    await Promise.resolve();
    const { name, logger, clock, flow } = this.#options;
    try {
      const turn = flow.turn(signal);
      if (turn !== undefined) await turn;
      // This run covers the adds up to here, such as one for each state of a change.
      this.#waiting.delete(key);
      const outcome = await this.#options.work(key, signal);
      this.#failures.delete(key);
      this.#runAgain(key, outcome ? outcome.requeueAfterMs : Infinity, clock);
    } catch (error) {
      if (signal.aborted) return;
      const nowMs = this.#retry.clock.monotonicMs();
      const { count = 0, sinceMs = nowMs } = this.#failures.get(key) ?? {};
      const failures = count + 1;
      this.#failures.set(key, { count: failures, sinceMs });
      // Losing a race with another writer is normal: the retry sees the new state.
      const isRace = RACE_REASONS.some((reason) => isApiError(error, reason));
      const backoffMs = backoff({ first: RETRY_MS_MIN, max: this.#retry.msMax }, failures - 1);
      this.#runAgain(key, isRace && failures === 1 ? 0 : backoffMs, this.#retry.clock);
      // A workload outlives its Pods in a terminating namespace, and cannot replace them.
      if (isRace || isNamespaceTerminating(error)) return;
      const cause = error instanceof Error ? error.message : String(error);
      const level = isApiError(error) && nowMs - sinceMs < QUIET_MS ? 'debug' : 'warn';
      logger[level]('reconcile failed; retrying', { name, key, failures, cause });
    }
  }

  #runAgain(key: string, afterMs: number, clock: Clock): void {
    this.#next.get(key)?.();
    this.#next.delete(key);
    if (afterMs <= 0) this.add(key);
    else if (afterMs < Infinity)
      this.#next.set(
        key,
        clock.after(afterMs, () => this.add(key)),
      );
  }
}
