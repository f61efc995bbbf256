/**
 * Fetches linearizable revisions for consistent reads (K7). Callers that arrive during a request
 * wait for the next one, because its result may predate them. They then share one round trip.
 */
import type { Revision } from '../../store/index';

/** Batches calls of `ask`: at most one in flight and one pending. */
export class ProgressRequester {
  readonly #ask: () => Promise<Revision>;
  #running: Promise<Revision> | undefined;
  #next: Promise<Revision> | undefined;

  constructor(ask: () => Promise<Revision>) {
    this.#ask = ask;
  }

  /** A revision that was the store's at some moment after this call. */
  current(): Promise<Revision> {
    this.#next ??= this.#begin(this.#running);
    return this.#next;
  }

  async #begin(before: Promise<Revision> | undefined): Promise<Revision> {
    try {
      await before;
    } catch {
      // That request's own callers get its error. This is a separate request.
    }
    this.#running = this.#next;
    this.#next = undefined;
    return this.#ask();
  }
}
