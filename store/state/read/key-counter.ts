/**
 * Counts the keys of a range through the count index, without reading all of them. Also reads the
 * index's unknown and oversized blocks. It stores the index for the next start. Without a
 * stored one, the owner builds it slice by slice.
 */
import { bytesId } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import { chunksOf, type KvEngine } from '../../engine';
import { subtractRanges } from '../../key-range';
import type { KeyRange, Revision } from '../../kv';
import {
  corrupt,
  fillsBlock,
  keyOfCurrent,
  putCounts,
  RecordWriter,
  type AppliedRecord,
  type CountIndex,
  type CountPlan,
  type DueBlock,
  type KeySetChanges,
  type KnownKeys,
  type RecordSink,
  type StagedKey,
  type Sweep,
  type SweepQueue,
} from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { ChoreQueue } from '../chore-queue';
import { iterateCurrent } from './current-column';
import type { Walk } from './current-stream';
import { forgetSwept, type OpenedCounts } from './open-counts';
import { countByWalk, growthSince } from './past/past-count';
import type { ReadView } from './read-view';

/** By how much each chunk of a timed slice is longer than all before it. */
const CHUNK_GROWTH = 3;

/** How to count a range at a revision. */
export interface PastCountPlan {
  /** The parts that have the same keys now. */
  readonly same: readonly CountPlan[];
  /** The parts in which a key may have been created or deleted since. */
  readonly changed: readonly (CountPlan & { readonly range: KeyRange })[];
}

/** The state whose keys are counted. */
export interface KeyCounterOptions {
  readonly engine: KvEngine;
  /** The queue that serializes the state's applies. */
  readonly serial: ChoreQueue;
  readonly sweeps: () => SweepQueue;
  readonly applied: () => AppliedRecord;
  readonly isClosed: () => boolean;
  readonly tuning: StoreTuning;
  /** Without it, every slice has its full size. */
  readonly clock: Pick<Clock, 'monotonicMs'> | undefined;
}

/** Counts the keys of one state. */
export class KeyCounter {
  readonly #engine: KvEngine;
  readonly #serial: ChoreQueue;
  readonly #sweeps: () => SweepQueue;
  readonly #index: CountIndex;
  readonly #clock: KeyCounterOptions['clock'];
  readonly #slice: StoreTuning['countSlice'];
  readonly #sizes: StoreTuning['countBlocks'];
  readonly #applied: () => AppliedRecord;
  readonly #isClosed: () => boolean;
  #storedRevision: number;
  #isBuilt: boolean;

  constructor(options: KeyCounterOptions, { index, storedRevision }: OpenedCounts) {
    const { engine, serial, sweeps, applied, tuning, clock } = options;
    this.#index = index;
    this.#isBuilt = index.total !== undefined;
    this.#storedRevision = storedRevision;
    this.#applied = applied;
    this.#isClosed = options.isClosed;
    this.#sizes = tuning.countBlocks;
    this.#slice = tuning.countSlice;
    this.#clock = clock;
    this.#sweeps = sweeps;
    this.#engine = engine;
    this.#serial = serial;
  }

  /** Where keys were created and deleted. */
  get keySet(): KeySetChanges {
    return this.#index.keySet;
  }

  /** Whether {@link readSlice} has something to do. */
  get isDue(): boolean {
    return this.#index.isDue;
  }

  /** Whether the index is still being built, or a read had to scan a block that is still due. */
  get isWanted(): boolean {
    return !this.#isBuilt || this.#index.isWanted;
  }

  /** Whether all keys were counted once, by this run or an earlier one. */
  get isBuilt(): boolean {
    return this.#isBuilt;
  }

  /** How many blocks the index has. */
  get size(): number {
    return this.#index.size;
  }

  /** How many keys there are; undefined while the index is built after a start. */
  get total(): number | undefined {
    return this.#index.total;
  }

  /** Records that a key was created (1), overwritten (0) or deleted (-1), once visible. */
  change(id: string, difference: 1 | 0 | -1): void {
    this.#index.change(id, difference);
  }

  /** Records what a batch that ends at `revision` has done to a key, once visible. */
  apply({ id, base, record, wasDeleted }: Readonly<StagedKey>, revision: Revision): void {
    if (wasDeleted || base === undefined) this.keySet.record(id, revision, wasDeleted);
    if (base !== undefined) this.change(id, record === undefined ? -1 : 0);
    else if (record !== undefined) this.change(id, 1);
  }

  /** Records that a sweep has deleted keys, as the change becomes visible. */
  forget(sweep: Sweep): void {
    forgetSwept(this.#index, sweep, sweep.main);
  }

  /** Adds the index to a batch that is written in this turn, unless it is stored or tiny. */
  putInto(sink: RecordSink): void {
    const { revision } = this.#applied();
    if (revision === this.#storedRevision || this.size === 1) return;
    putCounts(new RecordWriter(), sink, { revision, blocks: this.#index.counts }, this.#sizes);
    this.#storedRevision = revision;
  }

  /** Call it before the revision log is removed below `revision`. A start may need that part. */
  async storeBefore(revision: number): Promise<void> {
    if (this.#storedRevision + 1 >= revision) return;
    const batch = this.#engine.batch();
    this.putInto(batch);
    if (batch.length > 0) await batch.write();
  }

  /**
   * Prepares a count. Call it in the same turn in which the view was acquired, before any await, or
   * the index may no longer match the view.
   */
  plan(range: KeyRange, revision: Revision): PastCountPlan {
    const index = this.#index;
    const changed = revision === 0 ? [] : this.keySet.changedSince(range, revision);
    return {
      same: subtractRanges(range, changed).map((part) => index.plan(part)),
      changed: changed.map((part) => ({ ...index.plan(part), range: part })),
    };
  }

  /** Prepares a walk, with the same timing as {@link plan}. */
  knownKeys(range: KeyRange): KnownKeys {
    return this.#index.hotKeys.knownKeys(range);
  }

  /** The number of keys, by a plan made for `read.view`. */
  async count(read: Walk, { same, changed }: PastCountPlan): Promise<number> {
    let count = await this.#countNow(same, read.view);
    if (changed.length === 0) return count;
    const keys = changed.reduce(
      (sum, { counted }) => sum + counted,
      read.view.tuning.countEdgeKeys,
    );
    const growth = await growthSince(read, keys);
    if (growth !== undefined) return count + (await this.#countNow(changed, read.view)) - growth;
    for (const { range } of changed) {
      count += await countByWalk({ ...read, range, known: undefined });
    }
    return count;
  }

  /** Counts a range into the index, in slices, so that an apply need not scan it in one go. */
  async readRange(range: KeyRange): Promise<void> {
    const isUncounted = (): boolean => !this.#isClosed() && this.#index.wantUncounted(range);
    while (await this.#serial.run(isUncounted)) {
      mark('range counted before its delete');
      if (!(await this.readSlice())) return;
    }
  }

  /**
   * Reads one due block into the index, between two applies so that it cannot change. Resolves with
   * false if the state is closed or descriptors are lacking, which leaves the block due.
   */
  readSlice(): Promise<boolean> {
    return this.#serial.run(async () => {
      const due = this.#index.next();
      this.#isBuilt ||= due === undefined;
      if (due === undefined) return true;
      if (this.#isClosed()) return false;
      const read = await this.#firstKeys(due).catch((error: unknown) => {
        if (!hasCode(error, 'STORE_OVERLOADED')) throw error;
      });
      if (read === undefined) return false;
      const { ids, isWhole } = read;
      const { count = ids.length } = due;
      if (count < ids.length || (isWhole && count !== ids.length)) {
        const found = `${String(ids.length)} keys, expected ${String(count)}`;
        throw corrupt(this.#engine.location, `the current column has ${found}`);
      }
      this.#index.learn(due, ids, isWhole);
      if (this.#isBuilt || !isWhole || this.total === undefined) return true;
      this.#isBuilt = true;
      // No flush may follow before the next start.
      this.#storedRevision = 0;
      await this.storeBefore(Infinity);
      return true;
    });
  }

  async #firstKeys({
    range,
    count,
  }: DueBlock): Promise<{ readonly ids: readonly string[]; readonly isWhole: boolean }> {
    const iterator = iterateCurrent(this.#engine, this.#sweeps(), range, { keysOnly: true });
    const { keys, firstKeys, ms } = this.#slice;
    const ids: string[] = [];
    const clock = count === undefined ? this.#clock : undefined;
    const endMs = (clock?.monotonicMs() ?? Infinity) + ms;
    try {
      while (ids.length < keys) {
        const wanted = clock ? Math.max(firstKeys, CHUNK_GROWTH * ids.length) : keys;
        const chunk = await iterator.next(Math.min(wanted, keys - ids.length));
        if (chunk.length === 0) return { ids, isWhole: true };
        for (const { key } of chunk) ids.push(bytesId(keyOfCurrent(key)));
        if (ids.length >= firstKeys && (clock?.monotonicMs() ?? 0) > endMs) {
          mark('count slice ended by the clock');
          break;
        }
      }
      return { ids, isWhole: fillsBlock(range, ids) };
    } finally {
      await iterator.close();
    }
  }

  async #countNow(plans: readonly CountPlan[], { snapshot, sweeps }: ReadView): Promise<number> {
    let count = plans.reduce((sum, { counted }) => sum + counted, 0);
    for (const range of plans.flatMap(({ unread }) => unread)) {
      const iterator = iterateCurrent(this.#engine, sweeps, range, { snapshot, keysOnly: true });
      for await (const chunk of chunksOf(iterator)) count += chunk.length;
    }
    return count;
  }
}
