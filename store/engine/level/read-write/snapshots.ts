/**
 * Snapshots that LevelDB's merges never see (S64). For a snapshot, a merge keeps several versions
 * of a key, and may end a table between two of them. LevelDB 1.20 can later move the newer table
 * down alone, after which reads return the older version (google/leveldb issue 320).
 *
 * So no snapshot may be older than a table. An iterator gives up its own at once, since it pins
 * files instead of versions. Before LevelDB makes a table, each lookup that lacks a write must end.
 */
import type { Level } from 'level';
import type { EngineIterator, EngineRange } from '../../engine';
import { WholeChunks } from './whole-chunks';

type Database = Level<Uint8Array, Uint8Array>;
type Values = readonly (Uint8Array | undefined)[];

/** How the snapshots of one database are read. */
export interface SnapshotOptions {
  readonly maySkipTables: () => boolean;
  readonly iteratorBytes: number;
}

const ignore = (): void => undefined;

/** The reads of one database that take a snapshot, and the writes that outdate those. */
export class LevelSnapshots {
  readonly #database: Database;
  readonly #options: SnapshotOptions;
  /** The running lookups, with the number of writes that each is known to have. */
  readonly #lookups = new Map<Promise<Values>, number>();
  #writes = 0;
  #lastWrite = Promise.resolve();

  constructor(database: Database, options: SnapshotOptions) {
    this.#options = options;
    this.#database = database;
  }

  getMany(keys: readonly Uint8Array[]): Promise<Values> {
    const lookup = this.#database.getMany([...keys]);
    this.#lookups.set(lookup, this.#writes);
    return lookup.finally(() => this.#lookups.delete(lookup));
  }

  /**
   * Like a lookup, by an iterator. LevelDB merges a table once some hundred lookups have passed it,
   * but counts only one seek for each MiB that iterators read.
   */
  async seek(key: Uint8Array): Promise<Uint8Array | undefined> {
    const iterator = this.#open((options) =>
      this.#database.iterator({ ...options, gte: key, lte: key }),
    );
    const [entry] = await iterator.nextv(1).finally(() => iterator.close());
    return entry?.[1];
  }

  iterate(range: EngineRange): EngineIterator {
    const { maySkipTables } = this.#options;
    return this.#open((options) => new WholeChunks(this.#database, range, options, maySkipTables));
  }

  /** Runs a write. A log that it closes also has the writes that are in flight now. */
  write(write: () => Promise<void>, maySwitchLogs: boolean): Promise<void> {
    const wait = (): Promise<void> => this.outdatedReleased();
    const written = maySwitchLogs ? this.#lastWrite.then(wait, wait).then(write) : write();
    this.#lastWrite = written.then(() => {
      this.#writes += 1;
    });
    return this.#lastWrite;
  }

  /** Await it before LevelDB may switch its log, whose writes then go into a table. */
  async outdatedReleased(): Promise<void> {
    const old = [...this.#lookups].filter(([, writes]) => writes < this.#writes);
    await Promise.allSettled(old.map(([lookup]) => lookup));
  }

  /**
   * LevelDB needs a snapshot only to create an iterator. Without one of ours, `level` would hold
   * its own until the end. It would take a reference to ours for each chunk, which fails by then.
   */
  #open<T>(create: (options: object) => T): T {
    const native = this.#database.snapshot();
    const snapshot = { __proto__: native, ref: ignore, unref: ignore };
    try {
      return create({ snapshot, highWaterMarkBytes: this.#options.iteratorBytes });
    } finally {
      // Synchronous inside.
      void native.close();
    }
  }
}
