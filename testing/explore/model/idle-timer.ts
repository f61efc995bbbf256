/**
 * Measures how long nothing has happened, in a way that holds on an overloaded machine. Time does
 * not count while the operator wants a CPU, nor while this process is too late to observe it.
 */

const INTERVAL_MS = 30;

/** Sampling slows down when long idle: many runs wait at once, and samples cost CPU time. */
const LONG_IDLE = { afterMs: 600, intervalMs: 120 };

/** A longer gap between samples is this process waiting for a CPU. */
const GAP_MS_MAX = 250;

/** The idle time after which a run counts as waiting. Earlier, a write may be about to come. */
const WAITING_AFTER_MS = 150;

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
  #observedMs = 0;
  #lateMs = 0;
  #last: Sample | undefined;

  get idleMs(): number {
    return this.#idleMs;
  }

  /** The highest {@link idleMs} so far. */
  get longestIdleMs(): number {
    return this.#longestIdleMs;
  }

  /** The time since the first sample, without that in which this process was late. */
  get observedMs(): number {
    return this.#observedMs;
  }

  /** Whether the run only waits, and this process keeps up, so that another run may start. */
  get leavesRoom(): boolean {
    return this.#idleMs >= WAITING_AFTER_MS && this.#lateMs < INTERVAL_MS;
  }

  /** When the next sample is due. */
  get intervalMs(): number {
    return this.#idleMs < LONG_IDLE.afterMs ? INTERVAL_MS : LONG_IDLE.intervalMs;
  }

  /** Whether a sample with this count would end the idle time. */
  isActivity(activityCount: number): boolean {
    return activityCount !== this.#last?.activityCount;
  }

  add(sample: Sample): void {
    const last = this.#last;
    this.#last = sample;
    const gapMs = sample.timeMs - (last ?? sample).timeMs;
    this.#observedMs += Math.min(gapMs, GAP_MS_MAX);
    this.#lateMs = 0.8 * this.#lateMs + 0.2 * Math.max(0, gapMs - this.intervalMs);
    if (sample.activityCount !== last?.activityCount) this.#idleMs = 0;
    else if (!sample.isBusy && !last.isBusy) {
      this.#idleMs += Math.min(gapMs, 1.5 * this.intervalMs);
      this.#longestIdleMs = Math.max(this.#longestIdleMs, this.#idleMs);
    }
  }
}
