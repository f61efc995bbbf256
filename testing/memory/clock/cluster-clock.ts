/**
 * The time of one in-memory cluster: real time plus a lead, which grows when the clock is advanced.
 * It drives timestamps, token expiry, TTLs and controllers, but no request, watch or certificate.
 */
import { OrderedMap } from '../../../base/collections/ordered-map';
import type { Cancel, Clock } from '../../../base/ports/clock';

/** What a snapshot records of the clock. */
export interface ClockPosition {
  readonly wallMs: number;
  /** Cluster time minus real time. */
  readonly leadMs: number;
  /** Whether a controller was waiting for a later time. */
  readonly hasSchedule: boolean;
}

interface Timer {
  /** In monotonic cluster time. */
  readonly dueMs: number;
  /** Orders timers that are due together. */
  readonly id: number;
  readonly isExpiry: boolean;
}

/** Runs at the speed of the real clock, and can jump. It keeps one real timer, for its earliest. */
export class ClusterClock implements Clock {
  /** A clock with the same time, for TTLs. `nextScheduledInMs` ignores its timers. */
  readonly expiries: Clock;
  readonly #real: Clock;
  readonly #timers = new OrderedMap<Timer, () => void>((a, b) => a.dueMs - b.dueMs || a.id - b.id);
  /** The sum of all jumps. Unlike the lead, a reset does not take it back. */
  #jumpedMs = 0;
  #leadMs: number;
  #lastId = 0;
  #scheduled = 0;
  #armed: { readonly timer: Timer; readonly cancel: Cancel } | undefined;

  constructor(real: Clock, leadMs = 0) {
    this.#real = real;
    this.#leadMs = leadMs;
    this.expiries = {
      monotonicMs: () => this.monotonicMs(),
      wallMs: () => this.wallMs(),
      after: (ms, run) => this.#add(ms, run, { isExpiry: true }),
    };
  }

  monotonicMs(): number {
    return this.#real.monotonicMs() + this.#jumpedMs;
  }

  wallMs(): number {
    return this.#real.wallMs() + this.#leadMs;
  }

  after(ms: number, run: () => void): Cancel {
    return this.#add(ms, run, { isExpiry: false });
  }

  get position(): ClockPosition {
    return { wallMs: this.wallMs(), leadMs: this.#leadMs, hasSchedule: this.#scheduled > 0 };
  }

  /** When the earliest timer is due, in monotonic time. */
  get nextDueMs(): number | undefined {
    return this.#timers.firstKey()?.dueMs;
  }

  /** The time until the earliest timer of a controller; `Infinity` without one. */
  get nextScheduledInMs(): number {
    if (this.#scheduled === 0) return Infinity;
    for (const [timer] of this.#timers.entries()) {
      if (!timer.isExpiry) return timer.dueMs - this.monotonicMs();
    }
    return Infinity;
  }

  /** Sets the wall time. Timers keep their delays, so controllers must restart. */
  setLead(leadMs: number): void {
    this.#leadMs = leadMs;
  }

  /**
   * Moves forward to a monotonic time, unless that has passed, and runs the timers that are due.
   * Returns whether one of them was a controller's.
   */
  jumpTo(monotonicMs: number): boolean {
    // Wall time is in whole milliseconds.
    const jumpMs = Math.max(0, Math.ceil(monotonicMs - this.monotonicMs()));
    this.#jumpedMs += jumpMs;
    this.#leadMs += jumpMs;
    return this.#runDue();
  }

  #add(ms: number, run: () => void, { isExpiry }: Pick<Timer, 'isExpiry'>): Cancel {
    // Zero only yields to the event loop.
    if (ms <= 0) return this.#real.after(0, run);
    const timer = { dueMs: this.monotonicMs() + ms, id: ++this.#lastId, isExpiry };
    this.#timers.set(timer, run);
    if (!isExpiry) this.#scheduled += 1;
    this.#arm();
    return () => {
      this.#remove(timer);
      this.#arm();
    };
  }

  #remove(timer: Timer): (() => void) | undefined {
    const run = this.#timers.get(timer);
    this.#timers.delete(timer);
    if (run !== undefined && !timer.isExpiry) this.#scheduled -= 1;
    return run;
  }

  #runDue(): boolean {
    this.#disarm();
    const nowMs = this.monotonicMs();
    let hasRunScheduled = false;
    for (;;) {
      const timer = this.#timers.firstKey();
      if (timer === undefined || timer.dueMs > nowMs) break;
      hasRunScheduled ||= !timer.isExpiry;
      this.#remove(timer)?.();
    }
    this.#arm();
    return hasRunScheduled;
  }

  #arm(): void {
    const timer = this.#timers.firstKey();
    if (timer === this.#armed?.timer) return;
    this.#disarm();
    if (timer === undefined) return;
    const cancel = this.#real.after(timer.dueMs - this.monotonicMs(), () => this.#runDue());
    this.#armed = { timer, cancel };
  }

  #disarm(): void {
    this.#armed?.cancel();
    this.#armed = undefined;
  }
}
