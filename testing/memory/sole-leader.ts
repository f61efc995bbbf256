/**
 * Runs the controllers of a server that has its store to itself. There is no election, so an idle
 * server writes nothing, and one that was paused in a debugger is still the leader.
 */
import type { Leadership } from '../../apiserver/controllers';
import { childSignal } from '../../base/async/child-signal';

/** Always leads, except while paused. */
export class SoleLeader implements Leadership {
  #term: { readonly end: () => void; readonly ended: Promise<void> } | undefined;
  #paused: Promise<unknown> | undefined;

  async run(signal: AbortSignal, lead: (term: AbortSignal) => Promise<void>): Promise<void> {
    while (!signal.aborted) {
      const term = childSignal(signal);
      this.#term = { end: term.end, ended: lead(term.signal) };
      await this.#term.ended;
      await this.#paused;
    }
  }

  /** Stops the controllers, runs `work`, and starts new ones, which relist. One call at a time. */
  whilePaused<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#term?.end();
    const result = Promise.resolve(this.#term?.ended).then(work);
    this.#paused = Promise.allSettled([result]);
    return result;
  }
}
