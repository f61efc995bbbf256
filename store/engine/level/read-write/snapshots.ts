/**
 * Snapshots that LevelDB's merges never see (S64). For a snapshot, a merge keeps several versions
 * of a key, and may end a table between two of them. LevelDB 1.20 can later move the newer table
 * down alone, after which reads return the older version (google/leveldb issue 320).
 *
 * So no native snapshot may be older than a table. Before LevelDB makes one, each snapshot that
 * lacks a write is replaced with an iterator, which pins files instead of versions.
 */
import type { Level } from 'level';
import { assert } from '../../../../base/assert';
import { mark } from '../../../../base/mark';
import type { EngineIterator, EngineRange, EngineSnapshot } from '../../engine';
import { LevelCursor } from './cursor';
import { WholeChunks } from './whole-chunks';

type Database = Level<Uint8Array, Uint8Array>;
type Values = readonly (Uint8Array | undefined)[];

/** How the snapshots of one database are read. */
export interface SnapshotOptions {
  readonly maySkipTables: () => boolean;
  readonly iteratorBytes: number;
}

const ignore = (): void => undefined;

/** The reads of one point in time. */
export class LevelSnapshot implements EngineSnapshot {
  readonly #database: Database;
  readonly #native: ReturnType<Database['snapshot']>;
  readonly #options: SnapshotOptions;
  readonly #onReleased: () => void;
  #cursor: LevelCursor | undefined;
  #isClosed = false;

  constructor(database: Database, options: SnapshotOptions, onReleased: () => void) {
    this.#options = options;
    this.#database = database;
    this.#native = database.snapshot();
    this.#onReleased = onReleased;
  }

  get isIteratorBacked(): boolean {
    return this.#cursor !== undefined;
  }

  getMany(keys: readonly Uint8Array[]): Promise<Values> {
    assert(!this.isIteratorBacked, 'only a new snapshot serves lookups');
    return this.#database.getMany([...keys], { snapshot: this.#native });
  }

  /**
   * Like a lookup, by an iterator. LevelDB merges a table once some hundred lookups have passed it,
   * but counts only one seek for each MiB that iterators read.
   */
  async seek(key: Uint8Array): Promise<Uint8Array | undefined> {
    assert(!this.isIteratorBacked, 'only a new snapshot serves lookups');
    const iterator = this.#database.iterator({ ...this.#iteratorOptions(), gte: key, lte: key });
    const [entry] = await iterator.nextv(1).finally(() => iterator.close());
    return entry?.[1];
  }

  iterate(range: EngineRange): EngineIterator {
    assert(!this.#isClosed, 'a closed snapshot is not read');
    if (this.#cursor !== undefined) return this.#cursor.iterate(range);
    const { maySkipTables } = this.#options;
    return new WholeChunks(this.#database, range, this.#iteratorOptions(), maySkipTables);
  }

  /** Resolves when LevelDB has forgotten the snapshot. */
  convertToIterator(): Promise<void> {
    if (!this.#isClosed) {
      mark('snapshot became an iterator');
      this.#cursor ??= new LevelCursor(
        this.#database,
        this.#iteratorOptions(),
        this.#options.maySkipTables,
      );
    }
    return this.#release();
  }

  close(): void {
    this.#isClosed = true;
    this.#cursor?.close();
    void this.#release();
  }

  /** Synchronous inside, unless a `getMany` is still running. */
  #release(): Promise<void> {
    return this.#native.close().then(this.#onReleased);
  }

  /**
   * LevelDB needs the snapshot only to create an iterator. `level` would take a reference for each
   * chunk, which fails once it is released.
   */
  #iteratorOptions(): object {
    const snapshot = { __proto__: this.#native, ref: ignore, unref: ignore };
    return { snapshot, highWaterMarkBytes: this.#options.iteratorBytes };
  }
}

/** All native snapshots of one database. */
export class LevelSnapshots {
  readonly #database: Database;
  /** With the number of writes that each is known to have. */
  readonly #native = new Map<LevelSnapshot, number>();
  readonly #options: SnapshotOptions;
  #writes = 0;
  #lastWrite = Promise.resolve();

  constructor(database: Database, options: SnapshotOptions) {
    this.#options = options;
    this.#database = database;
  }

  open(): LevelSnapshot {
    const forget = (): void => void this.#native.delete(snapshot);
    const snapshot = new LevelSnapshot(this.#database, this.#options, forget);
    this.#native.set(snapshot, this.#writes);
    return snapshot;
  }

  /** Begins a read. Without a snapshot of ours, `level` would hold one until the read ends. */
  read<T>(given: EngineSnapshot | undefined, begin: (snapshot: LevelSnapshot) => T): T {
    const snapshot = given ?? this.open();
    assert(snapshot instanceof LevelSnapshot, 'a snapshot is used on the engine it came from');
    try {
      return begin(snapshot);
    } finally {
      if (given === undefined) snapshot.close();
    }
  }

  /** Runs a write. A log that it closes also has the writes that are in flight now. */
  write(write: () => Promise<void>, maySwitchLogs: boolean): Promise<void> {
    const convert = (): Promise<void> => this.convertOutdated();
    const written = maySwitchLogs ? this.#lastWrite.then(convert, convert).then(write) : write();
    this.#lastWrite = written.then(() => {
      this.#writes += 1;
    });
    return this.#lastWrite;
  }

  /** Call it before LevelDB may switch its log, whose writes then go into a table. */
  async convertOutdated(): Promise<void> {
    const old = [...this.#native].filter(([, writes]) => writes < this.#writes);
    await Promise.all(old.map(([snapshot]) => snapshot.convertToIterator()));
  }
}
