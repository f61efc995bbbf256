/** Counts the work of all controllers of a server, to tell when they are idle. */
import { Condition } from '../../../base/async/condition';
import type { Scheduler } from '../../../base/async/scheduler';
import { delay, type Clock } from '../../../base/ports/clock';

/** Lists, reconciles and Event writes in progress. */
export class Activity {
  readonly #realClock: Clock;
  readonly #scheduler: Pick<Scheduler, 'waiting'>;
  readonly #finished = new Condition();
  #running = 0;
  #changes = 0;

  constructor(realClock: Clock, scheduler: Pick<Scheduler, 'waiting'>) {
    this.#scheduler = scheduler;
    this.#realClock = realClock;
  }

  /** Notes work that is already done, such as the delivery of a watch event. */
  touch(): void {
    this.#changes++;
  }

  /** Counts work until the result is called. Further calls do nothing. */
  begin(): () => void {
    let isRunning = true;
    this.#running++;
    return () => {
      if (!isRunning) return;
      isRunning = false;
      this.#changes++;
      if (--this.#running === 0) this.#finished.notify();
    };
  }

  /**
   * Resolves after a whole turn of the event loop without work, or when the signal aborts. Only
   * promises and slices connect an in-memory store to the informers, so once no slice waits, every
   * event has arrived.
   */
  async whenIdle(signal?: AbortSignal): Promise<void> {
    while (signal?.aborted !== true) {
      if (this.#running > 0) await this.#finished.until(() => this.#running === 0, signal);
      const changes = this.#changes;
      await delay(this.#realClock, 0, signal);
      if (this.#running + this.#scheduler.waiting === 0 && this.#changes === changes) return;
    }
  }
}
