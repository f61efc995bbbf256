/** State maintenance: scrubbing, reclaiming space, and marking a state as corrupt. */
import type { Serial } from '../../base/async/serial';
import type { KvEngine } from '../engine';
import { storeError, type StoreError } from '../errors';
import type { Revision } from '../kv';
import { NAMESPACE, namespaceBounds, putDamaged, RecordWriter, type AppliedRecord } from '../mvcc';
import type { Compactor } from './compactor';
import { scrubState } from './integrity/scrub';
import type { ReadViews } from './read/read-view';
import type { StateExport } from './snapshot/state-export';
import type { Sweeper } from './sweep/sweeper';

/** The parts of a state that it works on. */
export interface StateUpkeepOptions {
  readonly engine: KvEngine;
  /** Serializes work with the state's applies. */
  readonly serial: Serial;
  readonly compactor: Compactor;
  readonly sweeper: Sweeper;
  readonly applied: () => AppliedRecord;
  readonly views: Pick<ReadViews, 'close'>;
  readonly export: () => StateExport;
  readonly flush: () => Promise<void>;
  readonly isClosed: () => boolean;
}

/** The namespaces that hold the values and their history. */
const RECLAIMED = [NAMESPACE.history, NAMESPACE.revisionLog, NAMESPACE.current].map(
  namespaceBounds,
);

/** The maintenance operations of one `StateStore`. */
export class StateUpkeep {
  /** An upper bound of what puts and leases have added to the state's size since it was opened. */
  grownBytes = 0;
  readonly #options: StateUpkeepOptions;
  #scrubbed: StateExport | undefined;

  constructor(options: StateUpkeepOptions) {
    this.#options = options;
  }

  /**
   * Verifies the engine's files and the whole current state, and fails with `STORE_CORRUPT` on a
   * mismatch. Calls `pause` after each piece, and resolves with the bytes read.
   */
  async scrub(pause: (bytes: number) => Promise<void>): Promise<number> {
    const { engine, sweeper } = this.#options;
    const fileBytes = await this.#unlessReplaced(engine.checkFiles(pause));
    while (sweeper.isDue) await sweeper.finish();
    this.#throwIfReplaced();
    this.#scrubbed = this.#options.export();
    return fileBytes + (await scrubState(this.#scrubbed, engine.location, pause));
  }

  /** Makes a running scrub fail with `STORE_STOPPED`, if its snapshot pins removed records. */
  unpin(): void {
    const { revision, compactRevision } = this.#options.applied();
    const seen = this.#scrubbed?.applied;
    if (seen?.revision !== revision || seen.compactRevision !== compactRevision) {
      this.#scrubbed?.close();
    }
  }

  /** See `KvEngine.checkUsedFiles`. */
  checkUsedFiles(pause: (bytes: number) => Promise<void>): Promise<number> {
    return this.#unlessReplaced(this.#options.engine.checkUsedFiles(pause));
  }

  /** The files of a replaced state are being deleted, which is not corruption. */
  #unlessReplaced(check: Promise<number>): Promise<number> {
    return check.finally(() => this.#throwIfReplaced());
  }

  #throwIfReplaced(): void {
    if (!this.#options.isClosed()) return;
    throw storeError('STORE_STOPPED', 'Read aborted: the state was replaced');
  }

  /** The revision up to which physical compaction has finished. */
  compactDone(): Revision {
    return this.#options.compactor.compactDone;
  }

  /** Bytes written since the last flush, which the next start would have to check. */
  get unflushedBytes(): number {
    return this.#options.engine.unflushedBytes;
  }

  /** Flushes the state, unless it was closed or replaced. */
  async flush(): Promise<void> {
    if (!this.#options.isClosed()) await this.#options.flush();
  }

  /** Frees the space of removed records, while applies and reads continue. */
  async reclaim(): Promise<void> {
    const { engine, serial, views, isClosed } = this.#options;
    // The view kept for the next read may predate the compactor's deletes, and pin the records.
    // So would a new view, as long as those deletes are only in the overlay.
    await this.flush();
    await serial.run(() => {
      views.close();
      return Promise.resolve();
    });
    for (const bounds of RECLAIMED) {
      if (isClosed()) return;
      await engine.reclaim(bounds);
    }
  }

  /**
   * Like {@link reclaim}, but rewrites every table. LevelDB rewrites a table of its lowest level
   * only if a newer table overlaps it, so a record that got there with its tombstone stays.
   * Tombstones at the bounds of the namespaces, where no record can be, overlap all tables.
   */
  async rewrite(): Promise<void> {
    const { engine, serial, isClosed } = this.#options;
    // The memtable can itself become a table of the lowest level.
    await this.flush();
    await serial.run(async () => {
      if (isClosed()) return;
      const batch = engine.batch();
      for (const { start, end } of RECLAIMED) {
        batch.delete(start);
        if (end !== undefined) batch.delete(end);
      }
      await batch.write();
    });
    await this.reclaim();
  }

  /** Durably marks the state as corrupt, so that every later open fails (S7). */
  async condemn({ message }: StoreError): Promise<void> {
    const { engine, serial } = this.#options;
    const write = async (): Promise<void> => {
      const batch = engine.batch();
      putDamaged(new RecordWriter(), batch, message);
      await batch.write({ sync: true });
    };
    // After a failed apply the queue runs nothing more, so write directly.
    await serial.run(write).catch(write);
  }
}
