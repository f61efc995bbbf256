/**
 * What a controller has to do, by key (k8s: workqueue). A key that is added several times is
 * worked on once, and never twice at the same time; one that is added while it is worked on is
 * taken up again. Work that fails is tried again in growing intervals. An idle queue has no timer.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { isApiError } from '../machinery/status';
import { Lanes } from './lanes';

/** What a queue is made of. */
export interface WorkQueueOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** How many keys are worked on at once, and as many again in each lane. */
  readonly workers: number;
  /** Does what the key stands for, whatever that is by now; a failure means: try again. */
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

  /** Adds a key after a while; of several times for one key the first holds. */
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

  /** Works until the signal aborts; then waits for what it has begun. */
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
      // Somebody else was faster, which is no fault: the next try sees what they did.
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
