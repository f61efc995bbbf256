/**
 * Ends requests that wait for a store which answers nobody. The time that a request may take is
 * that of Kubernetes, since much work may need it (K41). But where no replica is reached it would
 * be waited for in vain, while another API server may still reach one: clients go there as soon as
 * this one has answered.
 */
import type { Clock } from '../../../base/ports/clock';
import { CommonDeadline, type Due } from '../../../base/async/common-deadline';

/** A store that has been silent for less may only be slow. */
const SILENT_MS = 2_000;
const LOOK_AGAIN_MS = 500;

/** Looks at each request that lasts. */
export class StorePatience {
  readonly #storeSilentMs: () => number;
  readonly #first: CommonDeadline;
  readonly #again: CommonDeadline;

  /** `storeSilentMs` says for how long nobody was answered though somebody waits. */
  constructor(clock: Clock, requestMs: number, storeSilentMs: () => number) {
    this.#storeSilentMs = storeSilentMs;
    this.#first = new CommonDeadline(clock, requestMs);
    this.#again = new CommonDeadline(clock, LOOK_AGAIN_MS);
  }

  /** A request begins; calls `expire` if it waits in vain. Returns what to call when it is over. */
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
