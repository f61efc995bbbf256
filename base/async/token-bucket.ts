/** A rate limit. A caller either rejects what exceeds it, or goes into debt and waits. */
import type { Clock } from '../ports/clock';

/** Allows `burst` events at once, then `perSecond`. */
export interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/** A token bucket, which by default starts full. */
export class TokenBucket {
  readonly #clock: Clock;
  readonly #rate: Rate;
  #tokens: number;
  #refilledMs: number;

  constructor(clock: Clock, rate: Rate, tokens: number = rate.burst) {
    this.#clock = clock;
    this.#rate = rate;
    this.#tokens = tokens;
    this.#refilledMs = clock.monotonicMs();
  }

  /** Takes a token; returns false if there is none. */
  take(): boolean {
    this.#refill();
    if (this.#tokens < 1) return false;
    this.spend(1);
    return true;
  }

  /** Takes tokens, even more than there are. */
  spend(tokens: number): void {
    this.#tokens -= tokens;
  }

  /**
   * The time until the debt is paid; 0 if there is none. It is rounded up, since a rounding error's
   * worth of debt would give a wait too short to advance the clock.
   */
  waitMs(): number {
    this.#refill();
    return this.#tokens >= 0 ? 0 : Math.ceil(-this.#tokens / (this.#rate.perSecond / 1_000));
  }

  #refill(): void {
    const nowMs = this.#clock.monotonicMs();
    const earned = (nowMs - this.#refilledMs) * (this.#rate.perSecond / 1_000);
    this.#tokens = Math.min(this.#rate.burst, this.#tokens + earned);
    this.#refilledMs = nowMs;
  }
}
