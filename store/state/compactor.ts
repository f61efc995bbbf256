/**
 * Removes compacted history in slices between applies, and resumes after a crash. It deletes the
 * due revision log records and the versions they superseded, then advances `meta.compactDone`.
 * Results never depend on its progress, because reads check the compact revision (S20).
 */
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { EngineEntry, KvEngine } from '../engine';
import type { Revision } from '../kv';
import {
  decodeRevisionLog,
  dueRevisions,
  META_KEYS,
  putMetaCounter,
  RecordWriter,
  SENTINEL_KEYS,
  supersededKey,
  type Bounds,
} from '../mvcc';
import type { StoreTuning } from '../tuning';

/** One removed value in this many is read. A prime, since large and small ones often alternate. */
const SAMPLE_INTERVAL = 31;
/**
 * Between two applies, a slice removes twice as many changes as were applied meanwhile.
 * Removal therefore outpaces the backlog, and small applies do not wait for large slices.
 */
const REMOVED_PER_APPLIED = 2;

/** Removes old records. Its owner must not run it concurrently with an apply. */
export class Compactor {
  /** An estimate of the bytes in the records that it has removed. */
  removedBytes = 0;
  /** The changes applied since the last slice, which size the next. The owner adds to it. */
  changesSinceSlice = 0;
  readonly #engine: KvEngine;
  readonly #faults: FaultPoint;
  readonly #slice: StoreTuning['compactionSlice'];
  readonly #writer = new RecordWriter();
  #compactDone: Revision;
  /** Where the last slice stopped. Starting earlier would scan all of LevelDB's tombstones. */
  #from: Uint8Array | undefined;

  constructor(options: {
    readonly engine: KvEngine;
    readonly compactDone: Revision;
    readonly faults: FaultPoint;
    readonly tuning: StoreTuning;
  }) {
    this.#engine = options.engine;
    this.#compactDone = options.compactDone;
    this.#faults = options.faults;
    this.#slice = options.tuning.compactionSlice;
  }

  /** All history below this revision has been removed. */
  get compactDone(): Revision {
    return this.#compactDone;
  }

  /** Removes at most `recordsMax` records; false when nothing is left below `compactRevision`. */
  async slice(compactRevision: Revision, recordsMax = this.#nextSlice()): Promise<boolean> {
    if (compactRevision <= this.#compactDone) return false;
    return (await this.#remove(compactRevision, recordsMax)) || this.#finish(compactRevision);
  }

  #nextSlice(): number {
    const wanted = REMOVED_PER_APPLIED * this.changesSinceSlice;
    this.changesSinceSlice = 0;
    return Math.min(Math.max(wanted, this.#slice.changesMin), this.#slice.changesMax);
  }

  async #remove(compactRevision: Revision, recordsMax: number): Promise<boolean> {
    const range = dueRevisions(this.#compactDone, compactRevision);
    const due = await this.#take(startingAt(range, this.#from), recordsMax);
    if (due.length === 0) return false;
    const superseded = due
      .map(({ key, value }) => supersededKey(decodeRevisionLog(this.#engine.location, key, value)))
      .filter((key) => key !== undefined);
    this.removedBytes += await this.#estimateValueBytes(superseded);
    for (const key of superseded) this.removedBytes += key.length;
    for (const { key, value } of due) this.removedBytes += key.length + value.length;
    const batch = this.#engine.batch();
    if (this.#from === undefined) for (const key of SENTINEL_KEYS) batch.put(key, EMPTY_BYTES);
    for (const key of superseded) batch.delete(key);
    for (const { key } of due) batch.delete(key);
    await this.#faults('compactBeforeBatch');
    await batch.write();
    this.#from = due.at(-1)?.key;
    return true;
  }

  async #estimateValueBytes(keys: readonly Uint8Array[]): Promise<number> {
    if (keys.length === 0) return 0;
    const values = await this.#engine.getMany(keys.filter((_, i) => i % SAMPLE_INTERVAL === 0));
    const bytes = values.reduce((sum, value) => sum + (value?.length ?? 0), 0);
    return (bytes / values.length) * keys.length;
  }

  async #finish(compactRevision: Revision): Promise<false> {
    const batch = this.#engine.batch();
    putMetaCounter(this.#writer, batch, META_KEYS.compactDone, compactRevision);
    await this.#faults('compactBeforeBatch');
    await batch.write();
    this.#compactDone = compactRevision;
    return false;
  }

  async #take(bounds: Bounds, recordsMax: number): Promise<readonly EngineEntry[]> {
    const iterator = this.#engine.iterate(bounds);
    try {
      return await iterator.next(recordsMax);
    } finally {
      await iterator.close();
    }
  }
}

/** The part of `bounds` from `from` on: both are keys of one namespace. */
function startingAt(bounds: Bounds, from: Uint8Array | undefined): Bounds {
  return from === undefined ? bounds : { start: from, end: bounds.end };
}
