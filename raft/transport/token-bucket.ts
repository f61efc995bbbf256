/** A rate that is kept on average (T7): what is sent beyond it is paid back by waiting. */
import type { Clock } from '../../base/ports/clock';

/** Allows so many bytes a second, and a burst of what a tenth of a second allows. */
export class TokenBucket {
  readonly #clock: Clock;
  readonly #bytesPerMs: number | undefined;
  #tokens = 0;
  #atMs: number;

  /** Undefined for no bound. */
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

  /** So many bytes leave. */
  spend(bytes: number): void {
    if (this.#bytesPerMs !== undefined) this.#tokens -= bytes;
  }
}
