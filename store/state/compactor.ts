/**
 * Removes compacted history in slices between applies, and resumes after a crash. It deletes the
 * records of the oldest versions in the index's history queue, and reads nothing. Results never
 * depend on its progress, because reads check the compact revision (S20).
 */
import type { FaultPoint } from '../../base/ports/fault-point';
import type { KvEngine } from '../engine';
import type { Revision } from '../kv';
import { changeKey, META_KEYS, putMetaCounter, RecordWriter } from '../mvcc';
import type { KeyIndex, RecordCache } from '../mvcc';
import type { StoreTuning } from '../tuning';

/**
 * Between two applies, a slice removes twice as many changes as were applied meanwhile.
 * Removal therefore outpaces the backlog, and small applies do not wait for large slices.
 */
const REMOVED_PER_APPLIED = 2;

/** The parts of a state that it works on. */
export interface CompactorOptions {
  readonly engine: KvEngine;
  readonly index: KeyIndex;
  readonly cache: RecordCache;
  readonly faults: FaultPoint;
  readonly tuning: StoreTuning;
  /** See `Retainer.removableBelow`. */
  readonly removableBelow: () => Revision;
}

/** Removes old records. Its owner must not run it concurrently with an apply. */
export class Compactor {
  /** The changes applied since the last slice, which size the next. The owner adds to it. */
  changesSinceSlice = 0;
  readonly #options: CompactorOptions;
  readonly #writer = new RecordWriter();
  #touchedBelow: number;

  /** `touchedBelow` is the stored `compactDone`. */
  constructor(options: CompactorOptions, touchedBelow: number) {
    this.#options = options;
    this.#touchedBelow = touchedBelow;
  }

  /** All history below this revision has been removed. */
  get compactDone(): Revision {
    const { index, removableBelow } = this.#options;
    return Math.min(removableBelow(), index.history.firstEnd) as Revision;
  }

  /** No record of this revision or a later one has been removed. */
  get touchedBelow(): number {
    return this.#touchedBelow;
  }

  /** Removes at most `versionsMax` of the versions that ended below `target`. */
  async slice(target: number, versionsMax = this.#nextSlice()): Promise<void> {
    const { engine, index, cache, faults } = this.#options;
    const { history } = index;
    const count = Math.min(versionsMax, history.length - history.countFrom(target));
    if (count === 0) return;
    const { records, lastEnd } = history.oldest(count);
    const batch = engine.batch();
    for (const { main, sub } of records) batch.delete(changeKey(main, sub));
    const touchedBelow = Math.max(this.#touchedBelow, lastEnd + 1);
    putMetaCounter(this.#writer, batch, META_KEYS.compactDone, touchedBelow);
    await faults('compactBeforeBatch');
    await batch.write();
    this.#touchedBelow = touchedBelow;
    history.shift(count);
    for (const { main, sub } of records) cache.remove(main, sub);
  }

  #nextSlice(): number {
    const { changesMin, changesMax } = this.#options.tuning.compactionSlice;
    const wanted = REMOVED_PER_APPLIED * this.changesSinceSlice;
    this.changesSinceSlice = 0;
    return Math.min(Math.max(wanted, changesMin), changesMax);
  }
}
