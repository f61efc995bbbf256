/** Virtual time as one process sees it. */
import type { Cancel, Clock } from '../../ports/clock';

/** What a clock needs of its process. */
export interface Scheduler {
  readonly simulator: { readonly nowMs: number };
  schedule(delayMs: number, run: () => void): Cancel;
}

/** 2024-01-01, so that wall times look realistic. */
const WALL_START_MS = 1_704_067_200_000;

/** The clock of a simulated process: it may drift, and its wall time may jump (R11). */
export class SimClock implements Clock {
  readonly #process: Scheduler;
  #wallOffsetMs = 0;
  /** Clock milliseconds per true millisecond, in effect since `#sinceMs`. */
  #rate = 1;
  #sinceMs = 0;
  #countedMs = 0;

  constructor(process: Scheduler) {
    this.#process = process;
  }

  monotonicMs(): number {
    const { nowMs } = this.#process.simulator;
    // Without drift, return the simulator's time exactly, free of rounding errors.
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

  /** Runs at `rate` times true speed from now on. Pending timers keep their deadlines. */
  drift(rate: number): void {
    this.#countedMs = this.monotonicMs();
    this.#sinceMs = this.#process.simulator.nowMs;
    this.#rate = rate;
  }

  /** Moves the wall clock without affecting the monotonic clock. */
  jumpWall(ms: number): void {
    this.#wallOffsetMs += ms;
  }
}
