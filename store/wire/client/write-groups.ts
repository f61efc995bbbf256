/**
 * Sends a steady stream of writes in small groups. Most of the cost of a commit is the messages,
 * syncs and wake-ups of three replicas, and these are the same for one write as for six. Under a
 * flood, writes arrive together anyway, but at a few hundred a second each would travel alone.
 *
 * Waiting is useless for callers that each await their response before they write again. So
 * grouping starts only on a burst of overlapping writes, and stops when groups do not fill.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';

const GROUP_WRITES = 6;
/** The longest that a write is held. Groups therefore fill from about 350 writes a second. */
const HOLD_MS = 15;
/** A full group earns one credit. An incomplete one costs one, and one for each missing write. */
const CREDIT_MAX = 12;
/** After grouping has stopped. An attempt holds writes for 1.5 % of this time. */
const PAUSE_MS = 1_000;

/** Decides when each write of a client is sent. Concurrent writes may change their order. */
export class WriteGroups {
  readonly #clock: Clock;
  #held: (() => void)[] = [];
  #cancelTimer: Cancel | undefined;
  /** Writes are held while this is above 0. */
  #credit = 0;
  #inFlight = 0;
  /** A group was sent in this turn of the event loop, so other writes can share its frame. */
  #isSending = false;
  #pausedUntilMs = 0;
  #burst = { endMs: 0, writes: 0 };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `write` at once, or together with the others of its group. */
  async send<Result>(write: () => Promise<Result>): Promise<Result> {
    if (this.#credit === 0 && this.#isWorthTrying()) this.#credit = 1;
    if (this.#credit > 0 && !this.#isSending)
      await new Promise<void>((resolve) => this.#hold(resolve));
    this.#inFlight += 1;
    try {
      return await write();
    } finally {
      this.#inFlight -= 1;
    }
  }

  #isWorthTrying(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#burst.endMs) this.#burst = { endMs: nowMs + HOLD_MS, writes: 0 };
    this.#burst.writes += 1;
    return this.#burst.writes > GROUP_WRITES && this.#inFlight > 0 && nowMs >= this.#pausedUntilMs;
  }

  #hold(resume: () => void): void {
    const count = this.#held.push(resume);
    if (count === 1) this.#cancelTimer = this.#clock.after(HOLD_MS, () => this.#release());
    if (count === GROUP_WRITES) this.#release();
  }

  #release(): void {
    this.#cancelTimer?.();
    const group = this.#held;
    this.#held = [];
    const missing = GROUP_WRITES - group.length;
    const earned = missing === 0 ? 1 : -1 - missing;
    this.#credit = Math.max(0, Math.min(CREDIT_MAX, this.#credit + earned));
    if (this.#credit === 0) this.#pausedUntilMs = this.#clock.monotonicMs() + PAUSE_MS;
    this.#isSending = true;
    this.#clock.after(0, () => (this.#isSending = false));
    for (const resume of group) resume();
  }
}
