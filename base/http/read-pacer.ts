/**
 * Limits the time that a server spends on reading requests, so that it also gets to finish them.
 * Node.js reads every ready socket in each turn of the event loop, whereas replicating and applying
 * a write takes several turns. Unpaced, a flood would get nearly all the time, and delay
 * heartbeats.
 *
 * - After a slice of reading, the remaining connections wait for the next turn, in order.
 * - Connections whose requests are being rejected for overload share a fixed part of the time.
 *   Rejecting is not free, and their data waits in the network at no cost.
 */
import type { Clock } from '../ports/clock';

const SLICE_MS = 5;
/** How long a rejection marks its connection. */
const MARK_MS = 1_000;
/**
 * Marked connections may read for one part of the time in this many. Responding takes about half as
 * long again.
 */
const MARKED_SHARE = 8;
/** The longest pause of a marked connection, whose pings and renewals have to wait too. */
const PAUSE_MS_MAX = 500;

const SETTLED = Promise.resolve();

/** Paces one connection. */
export interface ReadGate {
  /** Whether a chunk may be handled now, which it then must be. If not, `retry` is called later. */
  mayRead(retry: () => void): boolean;
  /**
   * Reports a request that was rejected for overload. If it arrived late, the connection's reading
   * must speed up instead: otherwise every request would arrive too late to be served.
   */
  rejected(wasOld: boolean): void;
}

interface Reader {
  markedUntilMs: number;
  pausedUntilMs: number;
  isWaiting: boolean;
}

/** The reading time of all connections of a server. */
export class ReadPacer {
  readonly #clock: Clock;
  #spentMs = 0;
  /** When the marked connections have made up for their reading so far. */
  #freeAtMs = 0;
  #isTiming = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The gate of a new connection. It needs no closing. */
  gate(): ReadGate {
    const reader: Reader = { markedUntilMs: -Infinity, pausedUntilMs: -Infinity, isWaiting: false };
    return {
      mayRead: (retry) => this.#mayRead(reader, retry),
      rejected: (wasOld) => {
        reader.markedUntilMs = wasOld ? -Infinity : this.#clock.monotonicMs() + MARK_MS;
      },
    };
  }

  #mayRead(reader: Reader, retry: () => void): boolean {
    if (reader.isWaiting) return false;
    const nowMs = this.#clock.monotonicMs();
    if (this.#spentMs < SLICE_MS && nowMs >= reader.pausedUntilMs) {
      this.#time(reader, nowMs);
      return true;
    }
    reader.isWaiting = true;
    this.#clock.after(Math.max(0, reader.pausedUntilMs - nowMs), () => {
      reader.isWaiting = false;
      retry();
    });
    return false;
  }

  /**
   * Measures how long a read takes, and pauses a marked reader. Node.js hands requests over in
   * ticks, and all ticks run before a promise's callback.
   */
  #time(reader: Reader, startMs: number): void {
    if (this.#isTiming) return;
    this.#isTiming = true;
    void SETTLED.then(() => {
      this.#isTiming = false;
      const nowMs = this.#clock.monotonicMs();
      const tookMs = nowMs - startMs;
      this.#spentMs += tookMs;
      if (this.#spentMs >= SLICE_MS) this.#clock.after(0, () => (this.#spentMs = 0));
      if (nowMs >= reader.markedUntilMs) return;
      const freeAtMs = Math.max(this.#freeAtMs, startMs) + MARKED_SHARE * tookMs;
      this.#freeAtMs = Math.min(freeAtMs, nowMs + PAUSE_MS_MAX);
      reader.pausedUntilMs = this.#freeAtMs;
    });
  }
}
