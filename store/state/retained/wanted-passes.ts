/** The pass over the files that released history calls for, and whether an erasure is running. */
import type { ReclaimMode } from '../reclaimer';

/** A pass over the files that is wanted once the history below `revision` is removed. */
export interface WantedPass {
  readonly mode: ReclaimMode;
  readonly revision: number;
}

/** The wishes of one state's retained history. */
export class WantedPasses {
  /** The member's `SpaceKeeper` runs this pass, and clears the field. */
  wanted: WantedPass | undefined;
  #erasing = new AbortController();

  /** Aborts at the next {@link erase}. It is replaced when the files have been rewritten. */
  get erasing(): AbortSignal {
    return this.#erasing.signal;
  }

  /** Has the files rewritten without the history below `revision`. */
  erase(revision: number): void {
    this.wanted = { mode: 'rewrite', revision };
    this.#erasing.abort();
  }

  /** Called when a pass has ended. An erasure that was requested meanwhile goes on. */
  reclaimed(): void {
    const isErased = this.erasing.aborted && this.wanted?.mode !== 'rewrite';
    if (isErased) this.#erasing = new AbortController();
  }
}
