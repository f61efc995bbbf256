/**
 * A simulated process that can be paused, as by SIGSTOP or a long garbage collection, or slowed
 * down, as on a loaded machine.
 */
import type { Cancel } from '../../ports/clock';
import { SimProcess } from './simulator';

/** A process that defers its events while it is paused or busy, then runs them in order. */
export class FaultyProcess extends SimProcess {
  /** How long each of its events keeps it busy. */
  costMs = 0;
  #isPaused = false;
  #isBusy = false;
  #held: (() => void)[] = [];

  get isPaused(): boolean {
    return this.#isPaused;
  }

  override schedule(delayMs: number, run: () => void): Cancel {
    let isCancelled = false;
    const cancel = super.schedule(delayMs, () => {
      if (this.#isPaused || this.#isBusy || this.#held.length > 0) {
        this.#held.push(() => {
          if (!isCancelled) run();
        });
      } else {
        if (this.costMs > 0) this.#work();
        run();
      }
    });
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  pause(): void {
    this.#isPaused = true;
  }

  /** Resumes the process. Deferred events run first, one per simulator event. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.#held.length > 0 && !this.#isBusy) this.#drainLater();
  }

  /** Marks the process busy for `costMs`, then runs the next deferred event. */
  #work(): void {
    this.#isBusy = true;
    this.simulator.schedule(this.costMs, () => {
      this.#isBusy = false;
      if (this.#held.length > 0) this.#drain();
    });
  }

  #drainLater(): void {
    this.simulator.schedule(0, () => this.#drain());
  }

  #drain(): void {
    if (!this.isAlive || this.#isPaused || this.#isBusy) return;
    const [first] = this.#held;
    if (this.costMs > 0) this.#work();
    first?.();
    // Dequeue only now, so that events which become due meanwhile queue up behind this one.
    this.#held.shift();
    // With a cost, `#work` continues the drain itself.
    if (this.#held.length > 0 && this.costMs === 0) this.#drainLater();
  }
}
