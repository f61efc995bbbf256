/** Measures for how long a fact has held in consecutive rounds of questions. */
import type { Condition } from './claims';

/** A round has at most one fact. */
export class LastingFacts {
  #previous: { readonly fact: string; readonly sinceMs: number } | undefined;
  #current: { readonly fact: string; readonly sinceMs: number } | undefined;

  /** A fact that the round before this one has not shown starts from zero. */
  beginRound(): void {
    this.#previous = this.#current;
    this.#current = undefined;
  }

  /** Notes that this round shows the fact, and tells whether it has lasted long enough. */
  hasLasted({ fact, forMs }: Condition, nowMs: number): boolean {
    const sinceMs = this.#previous?.fact === fact ? this.#previous.sinceMs : nowMs;
    this.#current = { fact, sinceMs };
    return nowMs - sinceMs >= forMs;
  }
}
