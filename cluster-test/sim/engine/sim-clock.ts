/** Virtual time as one process sees it. */
import type { Cancel, Clock } from '../../../base/ports/clock';

/** What a clock needs of its process. */
export interface Scheduler {
  readonly simulator: { readonly nowMs: number };
  schedule(delayMs: number, run: () => void): Cancel;
}

/** 2024-01-01, so that wall times look like some. */
const WALL_START_MS = 1_704_067_200_000;

/** The clock of a simulated process: it may drift, and its wall time may jump (R11). */
export class SimClock implements Clock {
  readonly #process: Scheduler;
  #wallOffsetMs = 0;
  /** What it counts while a true millisecond passes, and since when it does. */
  #rate = 1;
  #sinceMs = 0;
  #countedMs = 0;

  constructor(process: Scheduler) {
    this.#process = process;
  }

  monotonicMs(): number {
    const { nowMs } = this.#process.simulator;
    // Without drift exactly the time of the simulator, without a rounding.
    return this.#rate === 1 && this.#sinceMs === this.#countedMs
      ? nowMs
      : this.#countedMs + (nowMs - this.#sinceMs) * this.#rate;
  }

  wallMs(): number {
    return WALL_START_MS + this.#wallOffsetMs + this.monotonicMs();
  }

  after(ms: number, run: () => void): Cancel {
    return this.#process.schedule(ms / this.#rate, run);
  }

  /** Counts `rate` milliseconds for each true one from now on. Timers that run keep their end. */
  drift(rate: number): void {
    this.#countedMs = this.monotonicMs();
    this.#sinceMs = this.#process.simulator.nowMs;
    this.#rate = rate;
  }

  /** Moves the wall clock; the monotonic one does not notice. */
  jumpWall(ms: number): void {
    this.#wallOffsetMs += ms;
  }
}
