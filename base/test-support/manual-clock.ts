/** A clock that moves only when a test advances it. */
import type { Cancel, Clock } from '../ports/clock';

interface Timer {
  readonly dueMs: number;
  readonly order: number;
  readonly run: () => void;
}

/** A `Clock` whose timers run synchronously inside `advance`. */
export class ManualClock implements Clock {
  #nowMs: number;
  #order = 0;
  readonly #timers = new Set<Timer>();

  constructor(startMs = 1_000) {
    this.#nowMs = startMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.#nowMs;
  }

  after(ms: number, run: () => void): Cancel {
    this.#order += 1;
    const timer = { dueMs: this.#nowMs + Math.max(0, ms), order: this.#order, run };
    this.#timers.add(timer);
    return () => this.#timers.delete(timer);
  }

  /** The number of pending timers. */
  get pending(): number {
    return this.#timers.size;
  }

  /** When the next timer is due, on the monotonic clock; `Infinity` without one. */
  get nextDueMs(): number {
    return this.#next(Infinity)?.dueMs ?? Infinity;
  }

  /** Moves time, running what falls due in order; timers set meanwhile count too. */
  advance(ms: number): void {
    const untilMs = this.#nowMs + ms;
    for (let timer = this.#next(untilMs); timer !== undefined; timer = this.#next(untilMs)) {
      this.#timers.delete(timer);
      this.#nowMs = Math.max(this.#nowMs, timer.dueMs);
      timer.run();
    }
    this.#nowMs = untilMs;
  }

  /** Moves time without running timers, as in a process that is stalled. They run late. */
  stall(ms: number): void {
    this.#nowMs += ms;
  }

  /** Runs the next timer alone, after moving to its time. Returns how far that was. */
  runNext(): number {
    const timer = this.#next(Infinity);
    if (timer === undefined) throw new Error('No timer is pending');
    const ms = Math.max(0, timer.dueMs - this.#nowMs);
    this.#timers.delete(timer);
    this.#nowMs += ms;
    timer.run();
    return ms;
  }

  #next(untilMs: number): Timer | undefined {
    let next: Timer | undefined;
    for (const timer of this.#timers) {
      if (timer.dueMs > untilMs) continue;
      const isEarlier =
        next === undefined ||
        timer.dueMs < next.dueMs ||
        (timer.dueMs === next.dueMs && timer.order < next.order);
      if (isEarlier) next = timer;
    }
    return next;
  }
}
