/** The real clock: `performance.now` for durations, `Date.now` for timestamps. */
import timers from 'node:timers';
import type { Cancel, Clock } from '../ports/clock';

/** Taken at load, so that work which only yields goes on in a user's test with fake timers. */
const { setImmediate, clearImmediate } = timers;

/** A `Clock` on Node's timers. */
export class RealClock implements Clock {
  /** Node's timers keep their delay in 31 bits and run at once beyond it. */
  protected readonly timerMsMax: number = 2 ** 31 - 1;

  monotonicMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  /** Node's timers count whole milliseconds and may run a fraction early: then it waits again. */
  after(ms: number, run: () => void): Cancel {
    if (ms <= 0) {
      // Unlike a timer, which may fire in the caller's phase, this lets sockets be read first.
      const immediate = setImmediate(run);
      return () => clearImmediate(immediate);
    }
    const dueMs = this.timerNowMs() + ms;
    let timer: NodeJS.Timeout;
    const arm = (): void => {
      const restMs = Math.max(0, dueMs - this.timerNowMs());
      timer = setTimeout(fire, Math.min(this.timerMsMax, Math.ceil(restMs)));
    };
    const fire = (): void => {
      if (this.timerNowMs() < dueMs) arm();
      else run();
    };
    arm();
    return () => clearTimeout(timer);
  }

  /** The time that timers go by. A subclass that overrides only `monotonicMs` keeps real timers. */
  protected timerNowMs(): number {
    return performance.now();
  }
}
