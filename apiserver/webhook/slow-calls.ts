/**
 * Keeps a hanging webhook from taking all in-flight seats. A request whose call is slow gives up
 * its seat, and counts against a limit of that webhook instead. So the number of waiting requests
 * stays bounded, and only requests for that webhook are rejected.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import { tooManyRequests } from '../machinery/status';

const SLOW_MS = 50;
const WAITING_PER_WEBHOOK_MAX = 500;

/** Connects flow control with the webhook client. Both know a request by its signal. */
export class SlowCalls {
  readonly #clock: Clock;
  readonly #seats = new WeakMap<AbortSignal, () => void>();
  /** By URL. */
  readonly #waiting = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Registers a request's seat until the result is called. `release` must be idempotent. */
  hold(signal: AbortSignal, release: () => void): Cancel {
    this.#seats.set(signal, release);
    return () => this.#seats.delete(signal);
  }

  /** Tracks a call until the result is called. Throws a 429 if too many wait for `url`. */
  begin(url: string, signal: AbortSignal | undefined): Cancel {
    const release = signal && this.#seats.get(signal);
    if (release === undefined) return () => undefined;
    if ((this.#waiting.get(url) ?? 0) >= WAITING_PER_WEBHOOK_MAX) {
      throw tooManyRequests(`too many requests are waiting for the webhook at ${url}`);
    }
    let end = this.#clock.after(SLOW_MS, () => {
      this.#count(url, 1);
      end = () => this.#count(url, -1);
      release();
    });
    return () => end();
  }

  #count(url: string, change: number): void {
    const count = (this.#waiting.get(url) ?? 0) + change;
    if (count === 0) this.#waiting.delete(url);
    else this.#waiting.set(url, count);
  }
}
