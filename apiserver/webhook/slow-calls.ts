/**
 * Keeps a hanging webhook from taking all in-flight seats. A request whose call is slow gives up
 * its seat, and takes one of that webhook's places instead. So the number of waiting requests
 * stays bounded, and only requests for that webhook are rejected. As with seats, one flow cannot
 * take all places.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import { tooManyRequests } from '../machinery/status';

const SLOW_MS = 50;
const PLACES_PER_WEBHOOK = 600;
/** A flow gets another place only while it holds fewer than this many for each free one. */
const FLOW_PLACES_PER_FREE_PLACE = 8;

/** The seat of a request, and its flow. */
interface Seat {
  readonly flow: string;
  readonly release: () => void;
}

/** Connects flow control with the webhook client. Both know a request by its signal. */
export class SlowCalls {
  readonly #clock: Clock;
  readonly #seats = new WeakMap<AbortSignal, Seat>();
  /** The places taken, by URL and by URL with flow. */
  readonly #waiting = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Registers a request's seat until the result is called. `release` must be idempotent. */
  hold(signal: AbortSignal, flow: string, release: () => void): Cancel {
    this.#seats.set(signal, { flow, release });
    return () => this.#seats.delete(signal);
  }

  /** Tracks a call until the result is called. Throws a 429 if too many wait for `url`. */
  begin(url: string, signal: AbortSignal | undefined): Cancel {
    const seat = signal && this.#seats.get(signal);
    if (seat === undefined) return () => undefined;
    const keys = [url, `${url}\n${seat.flow}`];
    if (!this.#hasPlace(keys)) {
      throw tooManyRequests(`too many requests are waiting for the webhook at ${url}`);
    }
    let end = this.#clock.after(SLOW_MS, () => {
      // Calls that began together may be more than the places. The rest keep their seats.
      if (!this.#hasPlace(keys)) return;
      this.#count(keys, 1);
      end = () => this.#count(keys, -1);
      seat.release();
    });
    return () => end();
  }

  #hasPlace(keys: readonly string[]): boolean {
    const [taken = 0, ofFlow = 0] = keys.map((key) => this.#waiting.get(key));
    return ofFlow < FLOW_PLACES_PER_FREE_PLACE * (PLACES_PER_WEBHOOK - taken);
  }

  #count(keys: readonly string[], change: number): void {
    for (const key of keys) {
      const count = (this.#waiting.get(key) ?? 0) + change;
      if (count === 0) this.#waiting.delete(key);
      else this.#waiting.set(key, count);
    }
  }
}
