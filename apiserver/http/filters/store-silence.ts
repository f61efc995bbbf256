/**
 * Times out requests early when the store is unresponsive. The normal request timeout is that of
 * Kubernetes, because large operations may need it (K41). But if this server reaches no replica,
 * waiting that long is pointless, and another API server may still reach one: clients fail over as
 * soon as this one responds.
 */
import type { Clock } from '../../../base/ports/clock';
import { CommonDeadline, type Due } from '../../../base/async/common-deadline';

/** A store that has been silent for less may only be slow. */
const SILENT_MS = 2_000;
const LOOK_AGAIN_MS = 500;

/** Polls the store's responsiveness for each request that has run longer than `requestMs`. */
export class StoreSilence {
  readonly #storeSilentMs: () => number;
  readonly #first: CommonDeadline;
  readonly #again: CommonDeadline;

  /** `storeSilentMs` returns the time without a store response while requests are pending. */
  constructor(clock: Clock, requestMs: number, storeSilentMs: () => number) {
    this.#storeSilentMs = storeSilentMs;
    this.#first = new CommonDeadline(clock, requestMs);
    this.#again = new CommonDeadline(clock, LOOK_AGAIN_MS);
  }

  /**
   * Calls `expire` if the store is unresponsive. Returns a function to call when the request ends.
   */
  begin(expire: () => void): () => void {
    let again: Due | undefined;
    const look = (): void => {
      if (this.#storeSilentMs() >= SILENT_MS) expire();
      else again = this.#again.begin(look);
    };
    const first = this.#first.begin(look);
    return () => {
      this.#first.end(first);
      if (again !== undefined) this.#again.end(again);
    };
  }
}
