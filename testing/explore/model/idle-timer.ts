/**
 * Measures how long nothing has happened, in a way that holds on an overloaded machine. Time does
 * not count while the operator wants a CPU, nor while this process is too late to observe it.
 */

const INTERVAL_MS = 30;

/** Many runs wait at once, and each sample costs CPU time. */
const LONG_IDLE = { afterMs: 600, intervalMs: 120 };

/** One observation. */
export interface Sample {
  readonly timeMs: number;
  /** Differs from the last sample's if something has happened since. */
  readonly activityCount: number;
  readonly isBusy: boolean;
}

/** The idle time since the last activity. */
export class IdleTimer {
  #idleMs = 0;
  #longestIdleMs = 0;
  #last: Sample | undefined;

  get idleMs(): number {
    return this.#idleMs;
  }

  /** The highest {@link idleMs} so far. */
  get longestIdleMs(): number {
    return this.#longestIdleMs;
  }

  /** When the next sample is due. */
  get intervalMs(): number {
    return this.#idleMs < LONG_IDLE.afterMs ? INTERVAL_MS : LONG_IDLE.intervalMs;
  }

  add(sample: Sample): void {
    const last = this.#last;
    this.#last = sample;
    if (sample.activityCount !== last?.activityCount) this.#idleMs = 0;
    else if (!sample.isBusy && !last.isBusy) {
      this.#idleMs += Math.min(sample.timeMs - last.timeMs, 1.5 * this.intervalMs);
      this.#longestIdleMs = Math.max(this.#longestIdleMs, this.#idleMs);
    }
  }
}
