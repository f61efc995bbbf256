/**
 * Graceful shutdown of an API server (K41). New requests are rejected, watches end in turn over a
 * short time so that their clients do not all reconnect at once, and requests in flight get a grace
 * period to finish.
 */
import { delay, type Clock } from '../base/ports/clock';
import type { OpenWatches } from './http';
import type { ApiServerLimits } from './limits';
import type { WebhookClient } from './webhook';

/** Counts the requests in flight, and drains them. */
export class Shutdown {
  readonly #clock: Clock;
  readonly #limits: ApiServerLimits;
  #inFlight = 0;
  #idle: (() => void) | undefined;
  #hasBegun = false;

  constructor(clock: Clock, limits: ApiServerLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  beginRequest(): void {
    this.#inFlight += 1;
  }

  /** Call it when the request has a response. */
  endRequest(): void {
    this.#inFlight -= 1;
    if (this.#inFlight === 0) this.#idle?.();
  }

  /** Resolves when all watches have ended and no request is in flight, or the grace period ends. */
  async run(watches: OpenWatches, webhooks: WebhookClient): Promise<void> {
    this.#hasBegun = true;
    const ends = watches.snapshot();
    const pauseMs = this.#limits.shutdownWatchSpreadMs / Math.max(1, ends.length);
    for (const end of ends) {
      end();
      await delay(this.#clock, pauseMs);
    }
    await this.#idleOrLate();
    // A request that still waits for a webhook would hold its connection for a second grace period.
    webhooks.close();
    // A watch that was being set up when shutdown began may have opened since.
    for (const end of watches.snapshot()) end();
  }

  async #idleOrLate(): Promise<void> {
    if (this.#inFlight === 0) return;
    const idle = new Promise<void>((resolve) => (this.#idle = resolve));
    const grace = new AbortController();
    await Promise.race([idle, delay(this.#clock, this.#limits.shutdownGraceMs, grace.signal)]);
    grace.abort();
  }
}
