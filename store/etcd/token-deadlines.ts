/**
 * The ends of auth tokens on the monotonic clock. A token states its end on the wall clock, so
 * without this record, setting that clock back would revive it.
 */
import type { Clock } from '../../base/ports/clock';

/** Beyond this, the oldest token is forgotten, and the wall clock alone decides on it. */
const TOKENS_MAX = 16_384;

/** Remembers the tokens that this member has issued or verified, also after their end. */
export class TokenDeadlines {
  readonly #clock: Clock;
  readonly #endsMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records a new token. After the clock was set back, it may have the text of an expired one. */
  issued(token: string, leftMs: number): string {
    this.#endsMs.delete(token);
    this.hasEnded(token, leftMs);
    return token;
  }

  /** Whether a genuine token is over, given what the wall clock leaves it now or left it before. */
  hasEnded(token: string, leftMs: number): boolean {
    const nowMs = this.#clock.monotonicMs();
    const endMs = Math.min(nowMs + leftMs, this.#endsMs.get(token) ?? Infinity);
    this.#endsMs.set(token, endMs);
    if (this.#endsMs.size > TOKENS_MAX) this.#endsMs.delete(this.#endsMs.keys().next().value ?? '');
    return endMs <= nowMs;
  }
}
