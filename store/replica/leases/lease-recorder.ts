/**
 * Checkpoints the remaining TTL of long leases in the log, so that a new leader resumes from there
 * instead of restoring the full TTL (S41).
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { LeaseCheckpoint } from '../../command';
import type { Lessor } from '../../lease';

/** Rate limit: the most leases per command, and the interval between commands. */
const BATCH_MAX = 1_000;
const BATCH_INTERVAL_MS = 100;

export interface LeaseRecorderOptions {
  readonly clock: Clock;
  readonly lessor: Lessor;
  /** Aborts when the term ends. */
  readonly signal: AbortSignal;
  /** Appends those that it can. A new leader gives the others more time, never less. */
  readonly record: (checkpoints: readonly LeaseCheckpoint[]) => void;
  readonly onError: (error: unknown) => void;
}

/** Writes checkpoints during one term. */
export class LeaseRecorder {
  readonly #options: LeaseRecorderOptions;
  #cancelTimer: Cancel | undefined;

  constructor(options: LeaseRecorderOptions) {
    this.#options = options;
    options.signal.addEventListener('abort', () => this.#cancelTimer?.());
  }

  /** Schedules the next checkpoint. Call it after a deadline has changed. */
  schedule(): void {
    const { clock, lessor, signal, record, onError } = this.#options;
    const nextMs = lessor.nextCheckpointMs();
    if (this.#cancelTimer !== undefined || nextMs === undefined || signal.aborted) return;
    const waitMs = Math.max(BATCH_INTERVAL_MS, nextMs - clock.monotonicMs());
    this.#cancelTimer = clock.after(waitMs, () => {
      this.#cancelTimer = undefined;
      try {
        record(lessor.takeCheckpoints(clock.monotonicMs(), BATCH_MAX));
      } catch (error) {
        onError(error);
      }
      this.schedule();
    });
  }
}
