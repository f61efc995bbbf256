/**
 * Stores the index, so that a start need not replay every change (S76). The parts of a new
 * generation are written between applies. One batch then names them, and removes the old ones.
 */
import { copyBytes } from '../../base/encoding/bytes';
import { mark } from '../../base/mark';
import type { FaultPoint } from '../../base/ports/fault-point';
import { chunksOf, type EngineBatch, type KvEngine } from '../engine';
import { isCorruption } from '../errors';
import { indexPartKey, META_KEYS, NAMESPACE, namespaceBounds } from '../mvcc';
import { putIndexRecord, RecordWriter } from '../mvcc';
import type { AppliedRecord, IndexRecord, KeyIndex } from '../mvcc';
import type { StoreTuning } from '../tuning';
import type { ChoreQueue } from './chore-queue';
import type { Flusher } from './flusher';
import { IndexCopy, rebuildBytes, shortensStart } from './index-copy';
import { isIndexLoadable, type OpenedIndex } from './open-index';

/** The parts of a state that it works on. */
export interface IndexStoreOptions {
  readonly engine: KvEngine;
  readonly serial: ChoreQueue;
  readonly flusher: Flusher;
  readonly faults: FaultPoint;
  readonly tuning: StoreTuning;
  readonly applied: () => AppliedRecord;
  /** See `Compactor.touchedBelow`. */
  readonly touchedBelow: () => number;
  /** The stored index names deleted keys, so none is written while those are erased. */
  readonly isErasing: () => boolean;
  readonly isClosed: () => boolean;
  /** False for an engine that no start will open. */
  readonly isOn: boolean;
}

/** Keeps the stored index of one state. */
export class IndexStore {
  readonly #options: IndexStoreOptions;
  readonly #index: KeyIndex;
  #stored: IndexRecord | undefined;
  /** What a start would replay. */
  #replayedBytes: number;
  /** The next attempt waits for this many replayed bytes, after the disk had no room. */
  #postponedBytes = 0;
  /** Whether it is due although a start is quick: a salvage needs it to name lost keys. */
  #isWanted = false;
  #copy: IndexCopy | undefined;
  #work: Promise<void> | undefined;

  constructor(options: IndexStoreOptions, { index, stored, replayedBytes }: OpenedIndex) {
    this.#options = options;
    this.#index = index;
    this.#stored = stored;
    this.#replayedBytes = replayedBytes;
  }

  /** Whether {@link store} is worth its writes. */
  get isDue(): boolean {
    const { tuning, isOn, isErasing, isClosed } = this.#options;
    const { replayedBytesMin, replayedFactor } = tuning.storedIndex;
    const bytes = this.#replayedBytes;
    if (!isOn || bytes < this.#postponedBytes) return false;
    if (this.isStoring || isErasing() || isClosed()) return false;
    if (this.#isWanted) return true;
    return bytes >= replayedBytesMin && bytes >= replayedFactor * this.#index.memoryBytes;
  }

  get isStoring(): boolean {
    return this.#work !== undefined;
  }

  get storedBytes(): number {
    return this.#stored?.bytes ?? 0;
  }

  /** A start would replay the changes from this revision on, so none of those may be removed. */
  get neededRevision(): number {
    return ((this.#stored ?? this.#copy?.record)?.revision ?? Infinity) + 1;
  }

  /** Counts the records of a batch. */
  applied(records: number, bytes: number): void {
    this.#replayedBytes += bytes + records * this.#options.tuning.storedIndex.changeBytes;
  }

  /** Called while nothing is applied. It is then due by the same rule as at a stop. */
  noteIdle(): void {
    this.#isWanted ||= shortensStart(this.#index, this.#replayedBytes, this.#options.tuning);
  }

  /** Removes the stored index until the erasure that has just begun is over. */
  async dropForErasure(): Promise<void> {
    await this.drop();
    this.#isWanted = true;
  }

  /** Stores the index as it is now, if the disk has room. A running call serves others too. */
  store(): Promise<void> {
    return this.#work ?? this.#alone(() => this.#store(false));
  }

  /** Raises {@link neededRevision}: it stores the index again, or else drops it. */
  async advance(): Promise<void> {
    const before = this.#stored;
    await this.store();
    if (this.#stored === before) await this.drop();
  }

  /** Removes the stored index. The next start then replays all changes. */
  async drop(): Promise<void> {
    const { engine, serial, tuning, isClosed } = this.#options;
    while (this.#work !== undefined) await this.#work;
    await this.#alone(async () => {
      if (isClosed()) return;
      await this.#removeStrays();
      await serial.run(async () => {
        if (this.#stored === undefined || isClosed()) return;
        mark('stored index dropped');
        const batch = engine.batch();
        batch.delete(META_KEYS.index);
        deleteParts(batch, this.#stored);
        await batch.write();
        this.#stored = undefined;
        this.#replayedBytes = rebuildBytes(this.#index, tuning);
      });
    });
  }

  /**
   * Called once the state is closed. Stores the index, if that shortens the next start. That of a
   * damaged state is stored only if a salvage needs it to name the keys of lost records, since its
   * writes can make LevelDB merge the damaged table.
   */
  async last(isDamaged: boolean): Promise<void> {
    const { isOn, tuning, engine, applied } = this.#options;
    await this.idle();
    if (!isOn || engine.damage !== undefined) return;
    if (!isDamaged) {
      if (shortensStart(this.#index, this.#replayedBytes, tuning)) await this.#store(true);
    } else if (!(await isIndexLoadable(engine, this.#stored, applied().revision))) {
      await this.#store(true).catch(unlessCorruption);
    }
  }

  /** Resolves when no write is running. Never rejects. */
  async idle(): Promise<void> {
    await this.#work?.catch(() => undefined);
  }

  #alone(work: () => Promise<void>): Promise<void> {
    return (this.#work = work().finally(() => {
      this.#copy = undefined;
      this.#work = undefined;
    }));
  }

  async #store(isLast: boolean): Promise<void> {
    const { engine, serial, flusher, faults, tuning, applied, isErasing, isClosed } = this.#options;
    const isCanceled = (): boolean => isErasing() || (isClosed() && !isLast);
    if (isCanceled()) return;
    // A damaged engine may reject the scan. No start reads a stray part.
    await this.#removeStrays(isLast).catch(unlessCorruption);
    if (!(await this.#hasRoom())) {
      this.#postponedBytes = this.#replayedBytes + tuning.storedIndex.replayedBytesMin;
      return;
    }
    const [copy, replayedBytes] = await serial.run(() => {
      const generation = (this.#stored?.generation ?? 0) + 1;
      const { revision } = applied();
      const position = { generation, revision, compactDone: this.#options.touchedBelow() };
      this.#copy = new IndexCopy(this.#index, position, tuning);
      return [this.#copy, this.#replayedBytes] as const;
    });
    for (let isDone = false; !isDone;) {
      await flusher.room();
      isDone = await serial.run(async () => {
        if (isCanceled()) return true;
        const part = copy.next();
        const batch = engine.batch();
        if (part !== undefined) batch.put(part.key, part.value);
        else {
          putIndexRecord(new RecordWriter(), batch, copy.record);
          if (this.#stored !== undefined) deleteParts(batch, this.#stored);
        }
        await faults('indexBeforeBatch');
        await batch.write();
        if (part === undefined) this.#finish(copy.record, replayedBytes);
        await flusher.beginIfDue(applied());
        return part === undefined;
      });
    }
  }

  #finish(record: IndexRecord, replayedBytes: number): void {
    mark('index stored');
    this.#stored = record;
    this.#replayedBytes -= replayedBytes;
    this.#postponedBytes = 0;
    this.#isWanted = false;
  }

  /** The log and then a table hold each part. */
  async #hasRoom(): Promise<boolean> {
    const { engine, tuning } = this.#options;
    const spareBytes = (await engine.space?.spareBytes().catch(() => Infinity)) ?? Infinity;
    return spareBytes >= 2 * this.#index.memoryBytes + tuning.reclaim.spareBytes;
  }

  /** Removes what an attempt has left that was cut short, or what a start could not load. */
  async #removeStrays(isLast = false): Promise<void> {
    const { engine, serial, isClosed } = this.#options;
    const stored = this.#stored;
    const all = namespaceBounds(NAMESPACE.index);
    const start = stored === undefined ? all.start : indexPartKey(stored.generation + 1, 0);
    const batch = engine.batch();
    if (stored === undefined && engine.getSync(META_KEYS.index)) batch.delete(META_KEYS.index);
    for await (const chunk of chunksOf(engine.iterate({ start, end: all.end }))) {
      for (const { key } of chunk) batch.delete(copyBytes(key));
    }
    // A state that has closed meanwhile may have a successor on this engine.
    if (batch.length === 0) return;
    await serial.run(() => (isClosed() && !isLast ? undefined : batch.write()));
  }
}

function unlessCorruption(error: unknown): void {
  if (!isCorruption(error)) throw error;
}

function deleteParts(batch: EngineBatch, { generation, parts }: IndexRecord): void {
  for (let part = 0; part < parts; part++) batch.delete(indexPartKey(generation, part));
}
