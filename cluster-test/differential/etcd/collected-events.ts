/** Buffers what a watch delivers, so that a caller can wait for a revision. */
import type { Revision, WatchEvent } from '../../../store';
import type { WatchEnd } from './subject';

const DEADLINE_MS = 30_000;

/** Collects events and progress notifications, and resolves pending waits. */
export class CollectedEvents {
  readonly #all: (WatchEvent | WatchEnd)[] = [];
  #progress: Revision | undefined;
  #failure: Error | undefined;
  #wake: () => void = () => undefined;

  add(events: readonly (WatchEvent | WatchEnd)[]): void {
    this.#all.push(...events);
    this.#wake();
  }

  addProgress(revision: Revision): void {
    this.#progress = revision;
    this.#wake();
  }

  /** Fails pending and later waits, because the watch ended with an unexpected error. */
  fail(error: Error): void {
    this.#failure = error;
    this.#wake();
  }

  /** See `SubjectWatch.until`. */
  until(revision: Revision): Promise<readonly (WatchEvent | WatchEnd)[]> {
    return this.#waitFor(`revision ${revision}`, () =>
      this.#hasReached(revision) ? this.#all : undefined,
    );
  }

  /** Resolves with the newest progress revision, as soon as there is one. */
  progress(): Promise<Revision> {
    return this.#waitFor('progress', () => this.#progress);
  }

  async #waitFor<T>(what: string, find: () => T | undefined): Promise<T> {
    const deadline = setTimeout(() => {
      this.fail(new Error(`Cannot see ${what} in a watch within ${DEADLINE_MS} ms`));
    }, DEADLINE_MS);
    try {
      for (;;) {
        const found = find();
        if (found !== undefined) return found;
        if (this.#failure !== undefined) throw this.#failure;
        await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } finally {
      clearTimeout(deadline);
    }
  }

  #hasReached(revision: Revision): boolean {
    const last = this.#all.at(-1);
    if (last === undefined) return false;
    return 'compactRevision' in last || last.keyValue.modRevision >= revision;
  }
}
