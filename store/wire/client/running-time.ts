/**
 * Timeouts that do not blame a replica for the client's own blocked event loop. Meanwhile responses
 * lie unread, and requests that wait for a connection or a session cannot leave.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';

/** A timer that is later than this was held up by a blocked event loop. */
const BLOCKED_MS = 250;

/** Like `clock.after`, but it reads pending input first. After a block it waits once more. */
export function timeOut(clock: Clock, ms: number, run: () => void): Cancel {
  const dueMs = clock.monotonicMs() + ms;
  let cancel = clock.after(ms, () => {
    cancel = clock.after(clock.monotonicMs() - dueMs > BLOCKED_MS ? ms : 0, run);
  });
  return () => cancel();
}

/** The clock of deadlines. It has one timer at a time, and is paused while that is held up. */
export class RunningTime implements Clock {
  readonly #clock: Clock;
  #limitMs = Infinity;
  #blockedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  monotonicMs(): number {
    const nowMs = this.#clock.monotonicMs();
    this.#blockedMs = Math.max(this.#blockedMs, nowMs - this.#limitMs);
    return nowMs - this.#blockedMs;
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  after(ms: number, run: () => void): Cancel {
    this.#limitMs = this.monotonicMs() + ms + BLOCKED_MS;
    return timeOut(this.#clock, ms, () => {
      // This reading takes account of the block before the limit is lifted.
      this.monotonicMs();
      this.#limitMs = Infinity;
      run();
    });
  }
}
