/**
 * Sends a steady stream of writes in small groups. Most of the cost of a commit is the messages,
 * syncs and wake-ups of three replicas, and these are the same for one write as for six. Under a
 * flood, writes arrive together anyway, but at a few hundred a second each would travel alone.
 *
 * Waiting is useless for callers that each await their response before they write again. So
 * grouping starts only on a burst of overlapping writes, and stops when groups do not fill.
 *
 * A caller whose thread is saturated gains nothing from an early response. Its groups stay open
 * while it has other requests to serve, and so become larger.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';

const GROUP_WRITES = 6;
/** How long a write waits for its group. Groups therefore fill from about 350 writes a second. */
const HOLD_MS = 15;
/** The longest that a write of a busy caller is held. */
const BUSY_HOLD_MS = 40;
/** A full group earns one credit. An incomplete one costs one, and one for each missing write. */
const CREDIT_MAX = 12;
/** After grouping has stopped. An attempt holds writes for 1.5 % of this time. */
const PAUSE_MS = 1_000;

/** Decides when each write of a client is sent. Concurrent writes may change their order. */
export class WriteGroups {
  readonly #clock: Clock;
  readonly #isBusy: () => boolean;
  #held: (() => void)[] = [];
  #heldSinceMs = 0;
  #cancelTimer: Cancel | undefined;
  /** Writes are held while this is above 0. */
  #credit = 0;
  #inFlight = 0;
  /** A group was sent in this turn of the event loop, so other writes can share its frame. */
  #isSending = false;
  #pausedUntilMs = 0;
  #burst = { endMs: 0, writes: 0 };

  /** `isBusy` says whether the caller has further requests to serve. */
  constructor(clock: Clock, isBusy: () => boolean) {
    this.#clock = clock;
    this.#isBusy = isBusy;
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
    if (count === 1) {
      this.#heldSinceMs = this.#clock.monotonicMs();
      this.#cancelTimer = this.#clock.after(HOLD_MS, () => this.#releaseUnlessBusy());
    }
    if (count === GROUP_WRITES) this.#releaseUnlessBusy();
  }

  #releaseUnlessBusy(): void {
    this.#cancelTimer?.();
    if (this.#isBusy() && this.#clock.monotonicMs() < this.#heldSinceMs + BUSY_HOLD_MS)
      this.#cancelTimer = this.#clock.after(1, () => this.#releaseUnlessBusy());
    else this.#release();
  }

  #release(): void {
    const group = this.#held;
    this.#held = [];
    const missing = GROUP_WRITES - group.length;
    const earned = missing <= 0 ? 1 : -1 - missing;
    this.#credit = Math.max(0, Math.min(CREDIT_MAX, this.#credit + earned));
    if (this.#credit === 0) this.#pausedUntilMs = this.#clock.monotonicMs() + PAUSE_MS;
    this.#isSending = true;
    this.#clock.after(0, () => (this.#isSending = false));
    for (const resume of group) resume();
  }
}
