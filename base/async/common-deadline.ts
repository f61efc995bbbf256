/**
 * One timer for many things that may each take equally long, as requests do: who began first is
 * late first. A timer for each would cost a request more than its authorization.
 */
import type { Clock } from '../ports/clock';

/** Something that ends in time or is late; `expire` is undefined when it is over. */
export interface Due {
  expire: (() => void) | undefined;
  readonly dueMs: number;
}

/** Those that are over stay in the list until they are most of it, and so many. */
const OVER_MAX = 256;
/**
 * The timer looks so often whether anything is left to wait for. To cancel it as soon as nothing is
 * would make one for each of many short requests.
 */
const LOOK_MS = 1_000;

/** Ends what takes longer than `ms`. */
export class CommonDeadline {
  readonly #clock: Clock;
  readonly #ms: number;
  /** In the order in which they began, and so in that in which they are late. */
  #dues: Due[] = [];
  #open = 0;
  #hasTimer = false;

  constructor(clock: Clock, ms: number) {
    this.#clock = clock;
    this.#ms = ms;
  }

  /** Calls `expire` when the time is over, unless {@link end} is called with the result before. */
  begin(expire: () => void): Due {
    const due = { expire, dueMs: this.#clock.monotonicMs() + this.#ms };
    this.#dues.push(due);
    this.#open += 1;
    this.#wait(this.#ms);
    return due;
  }

  /** Something is over in time; of no effect if it was late. */
  end(due: Due): void {
    if (due.expire === undefined) return;
    due.expire = undefined;
    this.#open -= 1;
    if (this.#dues.length > 2 * this.#open + OVER_MAX) this.#forgetOver();
  }

  #forgetOver(): void {
    this.#dues = this.#dues.filter(({ expire }) => expire !== undefined);
  }

  #wait(ms: number): void {
    if (this.#hasTimer) return;
    this.#hasTimer = true;
    this.#clock.after(Math.min(ms, LOOK_MS), () => this.#look());
  }

  #look(): void {
    this.#hasTimer = false;
    const nowMs = this.#clock.monotonicMs();
    this.#forgetOver();
    for (const due of this.#dues) {
      const { expire, dueMs } = due;
      if (dueMs > nowMs) {
        this.#wait(dueMs - nowMs);
        return;
      }
      this.end(due);
      expire?.();
    }
  }
}
