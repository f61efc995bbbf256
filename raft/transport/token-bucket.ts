/** Limits the average rate of snapshot streams (N7). Sending too much is paid back by waiting. */
import type { Clock } from '../../base/ports/clock';

/** Allows a number of bytes per second, with bursts of a tenth of a second's worth. */
export class TokenBucket {
  readonly #clock: Clock;
  readonly #bytesPerMs: number | undefined;
  #tokens = 0;
  #atMs: number;

  /** An undefined rate means no limit. */
  constructor(clock: Clock, bytesPerSecond: number | undefined) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond === undefined ? undefined : bytesPerSecond / 1_000;
    this.#atMs = clock.monotonicMs();
  }

  /** How long to wait before the next byte; 0 for not at all. */
  waitMs(): number {
    if (this.#bytesPerMs === undefined) return 0;
    const now = this.#clock.monotonicMs();
    const earned = (now - this.#atMs) * this.#bytesPerMs;
    this.#tokens = Math.min(this.#tokens + earned, this.#bytesPerMs * 100);
    this.#atMs = now;
    return this.#tokens >= 0 ? 0 : -this.#tokens / this.#bytesPerMs;
  }

  /** Charges the bucket for bytes that are sent. */
  spend(bytes: number): void {
    if (this.#bytesPerMs !== undefined) this.#tokens -= bytes;
  }
}
