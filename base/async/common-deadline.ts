/**
 * One timer for many operations with the same timeout, such as requests: they expire in the order
 * in which they began. A timer per request would cost more than authorizing it.
 */
import type { Clock } from '../ports/clock';

/** One operation's deadline; `expire` is undefined once it has ended or expired. */
export interface Due {
  expire: (() => void) | undefined;
  readonly dueMs: number;
}

/** Finished entries are pruned once they outnumber the open ones by this many. */
const OVER_MAX = 256;
/**
 * The longest timer interval, so that the timer lapses soon after the last operation. Cancelling it
 * at once would create a new timer for each of many short requests.
 */
const LOOK_MS = 1_000;

/** Expires operations that take longer than `ms`. */
export class CommonDeadline {
  readonly #clock: Clock;
  readonly #ms: number;
  /** In order of start, and so of expiry. */
  #dues: Due[] = [];
  #open = 0;
  #hasTimer = false;

  constructor(clock: Clock, ms: number) {
    this.#clock = clock;
    this.#ms = ms;
  }

  /** Calls `expire` after the timeout, unless the result is passed to {@link end} first. */
  begin(expire: () => void): Due {
    const due = { expire, dueMs: this.#clock.monotonicMs() + this.#ms };
    this.#dues.push(due);
    this.#open += 1;
    this.#wait(this.#ms);
    return due;
  }

  /** Cancels a deadline; no effect if it has expired. */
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
    // Under overload this runs every millisecond, so it must not visit the later operations.
    const first = this.#dues.findIndex((due) => due.expire !== undefined && due.dueMs > nowMs);
    const over = this.#dues.splice(0, first === -1 ? this.#dues.length : first);
    const [next] = this.#dues;
    if (next !== undefined) this.#wait(next.dueMs - nowMs);
    for (const due of over) {
      const { expire } = due;
      this.end(due);
      expire?.();
    }
  }
}
