/**
 * A controller's queue of keys to reconcile (k8s: workqueue). Duplicate keys are coalesced, and a
 * key is never processed concurrently; one that is added while being processed runs again. Failed
 * work is retried with exponential backoff. An idle queue has no timer.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { isApiError } from '../machinery/status';
import { Lanes } from './lanes';

/** Dependencies, concurrency and work function of a queue. */
export interface WorkQueueOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** How many keys are worked on at once, and as many again in each lane. */
  readonly workers: number;
  /** Reconciles a key against the current state. A rejection causes a retry. */
  readonly work: (key: string, signal: AbortSignal) => Promise<void>;
}

const RETRY_MS_MIN = 5;
const RETRY_MS_MAX = 5_000;

/** A queue and its workers. */
export class WorkQueue {
  readonly #options: WorkQueueOptions;
  readonly #waiting = new Set<string>();
  readonly #working = new Map<string, Promise<void>>();
  /** Keys that gave up their worker, each with the function that frees its place in a lane. */
  readonly #inLane = new Map<string, (() => void) | undefined>();
  readonly #lanes: Lanes;
  readonly #failures = new Map<string, number>();
  readonly #later = new Map<string, { readonly dueMs: number; readonly cancel: Cancel }>();
  #signal: AbortSignal | undefined;

  constructor(options: WorkQueueOptions) {
    this.#options = options;
    this.#lanes = new Lanes(options.workers);
  }

  /** Adds a key; it waits until the queue runs. */
  add(key: string): void {
    this.#waiting.add(key);
    this.#takeUp();
  }

  /** Adds a key after a delay. If the key is already scheduled, the earlier time wins. */
  addAfter(key: string, ms: number): void {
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
    // Not before the work has been registered, which happens when it first suspends.
    await Promise.resolve();
    this.#inLane.set(key, undefined);
    this.#takeUp();
    this.#inLane.set(key, await this.#lanes.enter(lane));
    this.#signal?.throwIfAborted();
  }

  /** Runs until the signal aborts, then waits for the work in progress. */
  async run(signal: AbortSignal): Promise<void> {
    this.#signal = signal;
    this.#takeUp();
    await aborted(signal);
    for (const { cancel } of this.#later.values()) cancel();
    await Promise.all(this.#working.values());
  }

  #takeUp(): void {
    const signal = this.#signal;
    if (signal === undefined || signal.aborted) return;
    for (const key of this.#waiting) {
      if (this.#working.size - this.#inLane.size >= this.#options.workers) return;
      if (this.#working.has(key)) continue;
      this.#waiting.delete(key);
      const work = this.#work(key, signal).finally(() => {
        this.#inLane.get(key)?.();
        this.#inLane.delete(key);
        this.#working.delete(key);
        this.#takeUp();
      });
      this.#working.set(key, work);
    }
  }

  async #work(key: string, signal: AbortSignal): Promise<void> {
    try {
      await this.#options.work(key, signal);
      this.#failures.delete(key);
    } catch (error) {
      if (signal.aborted) return;
      const failures = (this.#failures.get(key) ?? 0) + 1;
      this.#failures.set(key, failures);
      this.addAfter(key, Math.min(RETRY_MS_MIN * 2 ** (failures - 1), RETRY_MS_MAX));
      // Losing a race with another writer is normal: the retry sees the new state.
      if (isApiError(error, 'Conflict') || isApiError(error, 'NotFound')) return;
      const cause = error instanceof Error ? error.message : String(error);
      this.#options.logger.warn('reconcile failed; retrying', { key, failures, cause });
    }
  }
}

/** Resolves when the signal aborts. */
function aborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
