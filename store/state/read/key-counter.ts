/**
 * Counts the keys of a range through the count index, without reading all of them. Also reads the
 * index's unknown and oversized blocks. The index is only in memory, so after a start the owner
 * rebuilds it slice by slice.
 */
import { bytesId, EMPTY_BYTES } from '../../../base/encoding/bytes';
import type { Serial } from '../../../base/async/serial';
import { chunksOf, type KvEngine } from '../../engine';
import { isInRange } from '../../key-range';
import type { KeyRange } from '../../kv';
import {
  corrupt,
  CountIndex,
  decodeRevisionLog,
  keyOfCurrent,
  NAMESPACE,
  revisionBounds,
  type CountPlan,
  type KnownKeys,
  type Sweep,
  type SweepQueue,
} from '../../mvcc';
import { iterateCurrent } from './current-column';
import { EntryStream } from './entry-stream';
import { walkRange, type Walk } from './range-walk';
import type { ReadView } from './read-view';

/** Keys of one slice: an apply may have to wait for about two milliseconds. */
const SLICE_KEYS = 1024;
/** What a count assumes for the keys that the index has not counted. */
const EDGE_KEYS = 32;
const ALL: KeyRange = { start: EMPTY_BYTES, end: undefined };

/** Counts the keys of one state. */
export class KeyCounter {
  readonly #engine: KvEngine;
  readonly #serial: Serial;
  readonly #sweeps: () => SweepQueue;
  readonly #index = new CountIndex();

  /** `serial` is the queue that serializes the state's applies. */
  constructor(engine: KvEngine, serial: Serial, sweeps: () => SweepQueue) {
    this.#sweeps = sweeps;
    this.#engine = engine;
    this.#serial = serial;
  }

  /** Whether {@link readSlice} has something to do. */
  get isDue(): boolean {
    return this.#index.isDue;
  }

  /** Whether a read had to scan a block that is still due. */
  get isWanted(): boolean {
    return this.#index.isWanted;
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

  /** Records that a sweep has deleted keys, as the change becomes visible. */
  forget({ ranges }: Sweep): void {
    for (const range of ranges.length > 0 ? ranges : [ALL]) this.#index.forget(range);
  }

  /**
   * Prepares a count. Call it in the same turn in which the view was acquired, before any await, or
   * the index may no longer match the view.
   */
  plan(range: KeyRange): CountPlan {
    return this.#index.plan(range);
  }

  /** Prepares a walk, with the same timing as {@link plan}. */
  knownKeys(range: KeyRange): KnownKeys {
    return this.#index.knownKeys(range);
  }

  /** The number of keys, by a plan made for `read.view`. */
  async count(read: Walk, { counted, unread }: CountPlan): Promise<number> {
    const { revision, view } = read;
    const isLatest = revision === 0 || revision === view.revision;
    const growth = isLatest ? 0 : await this.#growth(read, counted + EDGE_KEYS);
    if (growth === undefined) return this.#countPairs(read);
    let count = counted - growth;
    for (const range of unread) count += await this.#countCurrent(range, view);
    return count;
  }

  /** Reads one due block into the index, between two applies so that it cannot change. */
  readSlice(): Promise<void> {
    return this.#serial.run(async () => {
      const due = this.#index.next();
      if (due === undefined) return;
      const { ids, isWhole } = await this.#firstKeys(due.range);
      const { count = ids.length } = due;
      if (count < ids.length || (isWhole && count !== ids.length)) {
        const found = `${String(ids.length)} keys, expected ${String(count)}`;
        throw corrupt(this.#engine.location, `the current column has ${found}`);
      }
      this.#index.learn(due, ids, isWhole);
    });
  }

  async #firstKeys(
    range: KeyRange,
  ): Promise<{ readonly ids: readonly string[]; readonly isWhole: boolean }> {
    const iterator = iterateCurrent(this.#engine, this.#sweeps(), range, { keysOnly: true });
    const ids: string[] = [];
    try {
      while (ids.length < SLICE_KEYS) {
        const chunk = await iterator.next(SLICE_KEYS - ids.length);
        if (chunk.length === 0) return { ids, isWhole: true };
        for (const { key } of chunk) ids.push(bytesId(keyOfCurrent(key)));
      }
      return { ids, isWhole: false };
    } finally {
      await iterator.close();
    }
  }

  /** Counts by scanning the range, which is cheaper for few keys with a long history since. */
  async #countPairs(read: Walk): Promise<number> {
    let count = 0;
    await walkRange(read, () => {
      count += 1;
      return true;
    });
    return count;
  }

  async #countCurrent(range: KeyRange, { snapshot, sweeps }: ReadView): Promise<number> {
    const iterator = iterateCurrent(this.#engine, sweeps, range, { snapshot, keysOnly: true });
    let count = 0;
    for await (const chunk of chunksOf(iterator)) count += chunk.length;
    return count;
  }

  /**
   * By how many keys the range has grown since `revision`, from the revision log; undefined if that
   * takes more than `recordsMax` records, or a sweep has yet to write some of them.
   */
  async #growth({ range, revision, view }: Walk, recordsMax: number): Promise<number | undefined> {
    // Each revision has at least one record.
    if (view.revision - revision > recordsMax) return undefined;
    if (view.sweeps.sweeps.some(({ main }) => main > revision)) return undefined;
    const { location } = this.#engine;
    const bounds = revisionBounds(NAMESPACE.revisionLog, revision + 1, view.revision + 1);
    const records = new EntryStream({
      iterator: this.#engine.iterate(bounds, { snapshot: view.snapshot }),
      decode: ({ key, value }) => decodeRevisionLog(location, key, value),
    });
    let growth = 0;
    try {
      for (let left = recordsMax; left >= 0; left--) {
        const wait = records.fill();
        if (wait !== undefined) await wait;
        const record = records.head;
        if (record === undefined) return growth;
        if (isInRange(record.key, range)) {
          if (record.type === 'delete') growth -= 1;
          else if (record.previousMain === 0) growth += 1;
        }
        records.advance();
      }
      return undefined;
    } finally {
      await records.close();
    }
  }
}
