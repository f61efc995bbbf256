/**
 * Runs the removal of a state's compacted history, in slices between applies. It stays below what
 * is retained, what a reader has pinned, and what a start needs to replay after the stored index.
 */
import { mark } from '../../base/mark';
import type { AppliedRecord, KeyIndex } from '../mvcc';
import type { ChoreQueue } from './chore-queue';
import type { Compactor } from './compactor';
import type { Flusher } from './flusher';
import type { IndexStore } from './index-store';
import type { ReadViews } from './read/read-view';
import type { Retainer } from './retained/retainer';

/** The parts of a state that it works on. */
export interface RemovalOptions {
  readonly serial: ChoreQueue;
  readonly flusher: Flusher;
  readonly compactor: Compactor;
  readonly index: KeyIndex;
  readonly indexStore: IndexStore;
  readonly views: Pick<ReadViews, 'pinnedRevision'>;
  readonly retainer: Retainer;
  readonly applied: () => AppliedRecord;
  readonly isFull: () => boolean;
  readonly isClosed: () => boolean;
}

/** The removal of one state's records. */
export class Removal {
  /** The owner sets it while the state is nearly full. Nothing then waits for the stored index. */
  isUrgent = false;
  readonly #options: RemovalOptions;
  /** Whether the index may have deleted keys whose history is gone. */
  #mayPrune: boolean;

  constructor(options: RemovalOptions) {
    this.#options = options;
    this.#mayPrune = options.index.hasPrunable;
  }

  /** Whether {@link historySlice} has something to do that is worth its cost. */
  get isHistoryDue(): boolean {
    const { index, indexStore, retainer, isFull, isClosed } = this.#options;
    const { history } = index;
    if (isClosed()) return false;
    if (this.#mayPrune) return true;
    if (history.firstEnd >= retainer.removableBelow || history.firstEnd >= this.#target)
      return false;
    if (history.firstEnd < indexStore.neededRevision) return true;
    if (indexStore.isStoring) return false;
    const waitingBytes = history.bytesFrom(0) - history.bytesFrom(this.#target);
    if (waitingBytes >= indexStore.storedBytes) return true;
    return this.isUrgent || retainer.passes.wanted !== undefined || isFull();
  }

  /** The size of the compacted records that only readers keep from being removed. */
  get pinnedBytes(): number {
    const { index, retainer } = this.#options;
    return index.history.bytesFrom(this.#target) - index.history.bytesFrom(retainer.removableBelow);
  }

  /** Whether the history below a revision is gone, and so are its keys' names from the index. */
  isDoneBelow(revision: number): boolean {
    const { compactor, index } = this.#options;
    return compactor.compactDone >= revision && !index.hasPrunable;
  }

  /** Does one slice. Resolves with false when nothing more can be removed for now. */
  async historySlice(versionsMax?: number): Promise<boolean> {
    const { flusher, serial, compactor, index, indexStore, applied, isClosed } = this.#options;
    const { history } = index;
    if (history.firstEnd < this.#target && history.firstEnd >= indexStore.neededRevision) {
      mark('removal reached the stored index');
      await indexStore.advance();
    }
    await flusher.room();
    return serial.run(async () => {
      if (isClosed()) return false;
      const target = Math.min(this.#target, indexStore.neededRevision);
      this.#mayPrune ||= history.firstEnd < target;
      await compactor.slice(target, versionsMax);
      // A page is pruned once, after all of its history has gone.
      if (this.#mayPrune && history.firstEnd >= target) this.#mayPrune = index.prune();
      await flusher.beginIfDue(applied());
      return this.#mayPrune || history.firstEnd < this.#target;
    });
  }

  get #target(): number {
    const { retainer, views } = this.#options;
    return Math.min(retainer.removableBelow, views.pinnedRevision);
  }
}
