/**
 * Watches for deletes while the command runs. A condition cannot tell a key that stayed absent from
 * one that was written and deleted again, nor does it protect a key once that is restored.
 */
import { bytesId } from '../../base/encoding/bytes';
import type { KeyRange, Kv, KvWatch, Revision } from '../../store';

/** The keys of a range that were deleted after a revision. */
export class LaterDeletes {
  /** The revision of each key's last delete. A key's id has a character per byte. */
  readonly ids = new Map<string, number>();
  readonly #watch: KvWatch;
  #seenRevision = 0;
  #hasEnded = false;
  #advanced: PromiseWithResolvers<void> = Promise.withResolvers();

  /** The caller must close it. */
  constructor(kv: Pick<Kv, 'watch'>, range: KeyRange, revision: number) {
    const startRevision = (revision + 1) as Revision;
    this.#watch = kv.watch(range, {
      startRevision,
      noPuts: true,
      noPrevious: true,
      fragments: true,
    });
    // A failure, such as a compaction that overtakes the watch, shows as the result of `catchUp`.
    void this.#follow().catch(() => undefined);
  }

  /** Resolves with true once `ids` has every delete before this call, or false if it never will. */
  async catchUp(): Promise<boolean> {
    const revision = await this.#watch.requestProgress().catch((error: unknown) => {
      if (this.#hasEnded) return Infinity;
      throw error;
    });
    while (!this.#hasEnded && this.#seenRevision < revision) await this.#advanced.promise;
    return this.#seenRevision >= revision;
  }

  close(): void {
    this.#watch.close();
  }

  async #follow(): Promise<void> {
    try {
      for await (const batch of this.#watch) {
        if (batch.kind === 'progress') this.#seenRevision = batch.revision;
        for (const { keyValue } of batch.kind === 'events' ? batch.events : []) {
          this.ids.set(bytesId(keyValue.key), keyValue.modRevision);
        }
        this.#advanced.resolve();
        this.#advanced = Promise.withResolvers();
      }
    } finally {
      this.#hasEnded = true;
      this.#advanced.resolve();
    }
  }
}
