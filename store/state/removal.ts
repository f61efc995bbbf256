/** Runs a state's sweeps and the removal of its compacted history, in slices between applies. */
import type { Revision } from '../kv';
import type { AppliedRecord } from '../mvcc';
import type { ChoreQueue } from './chore-queue';
import type { Compactor } from './compactor';
import type { Flusher } from './flusher';
import type { KeyCounter } from './read/key-counter';
import type { Retainer } from './retained/retainer';
import type { Sweeper } from './sweep/sweeper';

/** The parts of a state that it works on. */
export interface RemovalOptions {
  readonly serial: ChoreQueue;
  readonly flusher: Flusher;
  readonly compactor: Compactor;
  readonly counter: KeyCounter;
  readonly sweeper: Sweeper;
  readonly retainer: Retainer;
  readonly applied: () => AppliedRecord;
  readonly isClosed: () => boolean;
}

/** The removal of one state's records. */
export class Removal {
  readonly #options: RemovalOptions;
  /** What earlier runs removed but did not reclaim, as estimated by the first scrub. */
  #inheritedBytes: number | undefined;

  constructor(options: RemovalOptions) {
    this.#options = options;
  }

  /** Whether {@link historySlice} has something to do. */
  get isHistoryDue(): boolean {
    return this.#options.compactor.compactDone < this.#target && !this.#options.isClosed();
  }

  /** An estimate of the bytes that compaction has removed. It only grows. */
  removedBytes(): number {
    const { compactor, sweeper } = this.#options;
    return compactor.removedBytes + sweeper.removedBytes + (this.#inheritedBytes ?? 0);
  }

  /** Takes how much larger a scrub found the files than the records. */
  noteExcess(bytes: number): void {
    this.#inheritedBytes ??= Math.max(0, bytes - this.removedBytes());
  }

  /** Does one slice of the sweeps, and one of compaction. Resolves with false when none is left. */
  async slice(recordsMax?: number): Promise<boolean> {
    const { sweeper } = this.#options;
    if (sweeper.isDue) await sweeper.step();
    return (await this.historySlice(recordsMax)) || sweeper.isDue;
  }

  /** Does one slice of compaction. Resolves with false when it has reached its target. */
  async historySlice(recordsMax?: number): Promise<boolean> {
    const { flusher, serial, compactor, counter, applied, isClosed } = this.#options;
    await flusher.room();
    return serial.run(async () => {
      if (isClosed()) return false;
      const target = this.#target;
      if (compactor.compactDone < target) await counter.storeBefore(target);
      const isMore = await compactor.slice(target, recordsMax);
      await flusher.beginIfDue(applied());
      return isMore;
    });
  }

  /** Sweeps, and the log CRCs that they make stale, need the revision log from there on. */
  get #target(): Revision {
    const { retainer, sweeper } = this.#options;
    return Math.min(retainer.removableBelow, sweeper.nextRevision) as Revision;
  }
}
