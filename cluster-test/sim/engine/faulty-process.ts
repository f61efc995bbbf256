/**
 * A simulated process that can also stand still, as under SIGSTOP or a long collection, or be slow,
 * as on a machine that does something else.
 */
import type { Cancel } from '../../../base/ports/clock';
import { SimProcess } from './simulator';

/** While it is paused or busy nothing of it runs; what was due runs afterwards, in its order. */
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

  /** Stops it. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Lets it go on: first what came in meanwhile, one event each. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.#held.length > 0 && !this.#isBusy) this.#drainLater();
  }

  /** Busy with an event, then with the next. */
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
    // Only now: whatever becomes due before the last one has run queues up behind it.
    this.#held.shift();
    // A busy one goes on by itself when it is done.
    if (this.#held.length > 0 && this.costMs === 0) this.#drainLater();
  }
}
