/** Tracks open watches, so that shutdown can end them cleanly, one at a time (K41). */

/** All open watches of one API server. */
export class OpenWatches {
  readonly #ends = new Set<() => void>();

  get size(): number {
    return this.#ends.size;
  }

  /** Registers a watch that `end` closes cleanly. Returns a function that unregisters it. */
  add(end: () => void): () => void {
    this.#ends.add(end);
    return () => this.#ends.delete(end);
  }

  /** The `end` functions of the open watches, oldest first. */
  snapshot(): readonly (() => void)[] {
    return [...this.#ends];
  }
}
