/** What keeps a state sound and small: scrubbing, returned space, the note of damage. */
import type { Serial } from '../../base/async/serial';
import type { KvEngine } from '../engine';
import { storeError, type StoreError } from '../errors';
import type { Revision } from '../kv';
import { NAMESPACE, namespaceBounds, putDamaged, RecordWriter } from '../mvcc';
import type { Compactor } from './compactor';
import { scrubState } from './integrity/scrub';
import type { ReadViews } from './read/read-view';
import type { StateExport } from './snapshot/state-export';

/** The parts of a state that it works on. */
export interface StateUpkeepOptions {
  readonly engine: KvEngine;
  /** The state's turns. */
  readonly serial: Serial;
  readonly compactor: Compactor;
  readonly views: Pick<ReadViews, 'close'>;
  readonly export: () => StateExport;
  readonly flush: () => Promise<void>;
  readonly isClosed: () => boolean;
}

/** The namespaces that hold the values and their history. */
const RECLAIMED = [NAMESPACE.history, NAMESPACE.revisionLog, NAMESPACE.current].map(
  namespaceBounds,
);

/** Belongs to a `StateStore`. */
export class StateUpkeep {
  readonly #options: StateUpkeepOptions;

  constructor(options: StateUpkeepOptions) {
    this.#options = options;
  }

  /**
   * Reads all that is visible now again and checks that it is what was written: `STORE_CORRUPT` if
   * not. `pause` is called after each piece; resolves with the number of bytes.
   */
  async scrub(pause: (bytes: number) => Promise<void>): Promise<number> {
    const { engine } = this.#options;
    const fileBytes = await this.#unlessReplaced(engine.checkFiles(pause));
    this.#throwIfReplaced();
    return fileBytes + (await scrubState(this.#options.export(), engine.location, pause));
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

  /** Up to which revision the records are removed that compaction allows to remove. */
  compactDone(): Revision {
    return this.#options.compactor.compactDone;
  }

  /** Written since the last flush: what a start has to check. */
  get unflushedBytes(): number {
    return this.#options.engine.unflushedBytes;
  }

  /** As the state's own, but for one that another has replaced: that is left as it is. */
  async flush(): Promise<void> {
    if (!this.#options.isClosed()) await this.#options.flush();
  }

  /** Gives back the space of what was removed; applies and reads go on. */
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

  /** This state is damaged, and says so at every later open (S7). Its owner ends. */
  async condemn({ message }: StoreError): Promise<void> {
    const { engine, serial } = this.#options;
    const write = async (): Promise<void> => {
      const batch = engine.batch();
      putDamaged(new RecordWriter(), batch, message);
      await batch.write({ sync: true });
    };
    // Where an apply has failed nothing else is ever written.
    await serial.run(write).catch(write);
  }
}
