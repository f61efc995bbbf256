/**
 * LevelDB as an engine, and the only importer of `level`.
 *
 * Ownership of LevelDB's log switches (S3, S4): LevelDB closes a full log file without syncing it,
 * so a later synced write would prove nothing about it, and a power cut could leave a hole. The
 * owner therefore flushes while `unflushedBytes` is at most half of `writeBufferBytes`, so that
 * LevelDB never switches by itself; a flush is one synced write and then a compaction of an empty
 * range, which moves the memory table into a synced table file before a new log begins.
 *
 * Neither of LevelDB's checksum options can be reached from here: each record carries its own
 * (`mvcc/checked-record.ts`), and `level-files.ts` looks at LevelDB's.
 */
import { Level } from 'level';
import { assert } from '../../base/assert';
import { damagedState, storeError, type StoreError } from '../errors';
import type {
  EngineBatch,
  EngineIterateOptions,
  EngineIterator,
  EngineRange,
  EngineReadOptions,
  EngineSnapshot,
  KvEngine,
} from './engine';
import type { LevelFiles } from './level-files';
import { LevelGuard } from './level-guard';
import { iterateEntries, iterateKeys, iterateTextKeyed } from './level-iterators';

/** `level` also runs in browsers and so does not declare what only LevelDB has. */
type Database = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
};

/** LevelDB's skip list and record headers take about this much beside key and value. */
const CHANGE_OVERHEAD_BYTES = 48;
/** Above every key: deleted only to have something to sync. */
const FLUSH_KEY = new Uint8Array(32).fill(0xff);
/**
 * Above that one too, so no table file has it: LevelDB merges all files that overlap the range it
 * is asked to compact, and a flush would wait for a merge of everything new, 1.3 s at times.
 */
const EMPTY_RANGE_KEY = new Uint8Array(33).fill(0xff);
/**
 * New keys and log records come at the ends of their parts of the key space, so they meet the files
 * in which one part ends and the next begins, and a merge writes these again each time: half as
 * large, they cost half as much. Larger blocks save calls of the system (docs/performance.md).
 */
const TABLES = { maxFileSize: 1024 * 1024, blockSize: 16 * 1024 } as const;
/** The default of 16 KiB cuts chunks short and doubles the cost of a scan. */
const ITERATOR_BYTES = 1024 * 1024;

/**
 * After so much that was written, one write is synced: a flush, which syncs the rest while all
 * writes wait, then has little left.
 */
const UNSYNCED_BYTES_MAX = 2 * 1024 * 1024;
/** How often a flush looks for LevelDB's new log before it waits for all: some 10 ms. */
const LOOKS_MAX = 100;
/** While a flush runs, its end is looked for after so much that was written. */
const BYTES_PER_LOOK = 1024 * 1024;

/** How to open a directory. */
export interface LevelEngineOptions {
  readonly directory: string;
  /** Memory for what is not flushed yet; at least twice the owner's flush interval. */
  readonly writeBufferBytes?: number;
  /** Memory for blocks that were read. */
  readonly cacheBytes?: number;
  /**
   * The same directory. With it damaged tables are seen, and a flush lets writes go on as soon as
   * LevelDB has begun a new log, and is done when the old one is gone; without it, when LevelDB
   * says so, which is after the merge that happens to run.
   */
  readonly files?: LevelFiles;
  /** The process's limit on file descriptors, of which `checkUsedFiles` holds a share. */
  readonly openFilesLimit?: number;
  /** Called when a batch is written; the function it returns, when that is done. */
  readonly onWrite?: () => () => void;
}

/** Opens or creates a LevelDB directory. Fails with a message that names directory and remedy. */
export async function openLevelEngine(options: LevelEngineOptions): Promise<KvEngine> {
  const { directory, writeBufferBytes = 32 * 1024 * 1024, cacheBytes = 8 * 1024 * 1024 } = options;
  await options.files?.check(() => Promise.resolve());
  const database = new Level<Uint8Array, Uint8Array>(directory, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    writeBufferSize: writeBufferBytes,
    cacheSize: cacheBytes,
    ...TABLES,
  }) as Database;
  try {
    await database.open();
  } catch (error) {
    throw openError(directory, error);
  }
  return new LevelEngine(database, options);
}

function openError(directory: string, error: unknown): StoreError {
  const cause = error instanceof Error ? error.cause : undefined;
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'LEVEL_LOCKED') {
    return storeError(
      'STORE_INVALID',
      `The store in ${directory} is locked by another process: stop it, or use a different ` +
        'data directory',
      { cause: error, details: { directory } },
    );
  }
  const reason = cause instanceof Error ? cause.message : String(error);
  // A file that LevelDB's own files name, and not the directory, which its owner makes.
  const isFileMissing = /(?<!\/LOCK): No such file or directory$/.test(reason);
  if (code === 'LEVEL_CORRUPTION' || code === 'LEVEL_NOT_FOUND' || isFileMissing) {
    return damaged(directory, reason, error);
  }
  return storeError('STORE_INVALID', `Cannot open the store in ${directory}: ${reason}`, {
    cause: error,
    details: { directory },
  });
}

function damaged(directory: string, reason: string, error: unknown): StoreError {
  return damagedState(directory, `LevelDB reports corruption: ${reason}`, error);
}

class LevelSnapshot implements EngineSnapshot {
  readonly snapshot: ReturnType<Database['snapshot']>;
  /** Names the encodings, or `getSync` would copy the options to add them. */
  readonly getOptions: object;

  constructor(snapshot: ReturnType<Database['snapshot']>) {
    this.snapshot = snapshot;
    this.getOptions = { snapshot, keyEncoding: 'view', valueEncoding: 'view' };
  }

  close(): void {
    // Releasing is synchronous inside; only reads that are still running are waited for.
    void this.snapshot.close();
  }
}

class LevelEngine implements KvEngine {
  readonly #database: Database;
  readonly #options: LevelEngineOptions;
  readonly #guard: LevelGuard | undefined;
  #unflushedBytes = 0;
  #unsyncedBytes = 0;
  #writesInFlight = 0;
  /** Set while a flush runs beside writes: looks whether it is done. */
  #lookForEnd: (() => void) | undefined;
  #nextLookBytes = 0;

  constructor(database: Database, options: LevelEngineOptions) {
    this.#database = database;
    this.#options = options;
    this.#guard = options.files && new LevelGuard(options.files, options.openFilesLimit);
  }

  get location(): string {
    return this.#database.location;
  }

  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  getSync(key: Uint8Array, options: EngineReadOptions = {}): Uint8Array | undefined {
    this.#guard?.recordRead(key, key);
    return this.#unlessClosed(() =>
      options.snapshot === undefined
        ? this.#database.getSync(key)
        : this.#database.getSync(key, asLevel(options.snapshot).getOptions),
    );
  }

  async getMany(
    keys: readonly Uint8Array[],
    options: EngineReadOptions = {},
  ): Promise<readonly (Uint8Array | undefined)[]> {
    if (keys.length === 0) return [];
    try {
      const values = await this.#database.getMany([...keys], readOptions(options));
      for (const key of keys) this.#guard?.recordRead(key, key);
      return values;
    } catch (error) {
      throw this.#readError(error);
    }
  }

  iterate(range: EngineRange, options: EngineIterateOptions = {}): EngineIterator {
    const { reverse = false, keysOnly = false, expectsTextKeys = false, snapshot } = options;
    const isTextKeyed = expectsTextKeys && !reverse && snapshot !== undefined;
    const iterate = keysOnly ? iterateKeys : isTextKeyed ? iterateTextKeyed : iterateEntries;
    const all = { reverse, highWaterMarkBytes: ITERATOR_BYTES, ...readOptions(options) };
    const next = this.#unlessClosed(() => iterate(this.#database, range, all));
    let position = range.start;
    return {
      next: async (count) => {
        assert(count >= 1, 'an iterator is asked for at least one pair', { count });
        try {
          const entries = await next.next(count);
          const last = reverse ? undefined : entries.at(-1)?.key;
          this.#guard?.recordRead(position, last ?? range.end);
          position = last ?? position;
          return entries;
        } catch (error) {
          throw this.#readError(error);
        }
      },
      close: () => next.close(),
    };
  }

  batch(): EngineBatch {
    const batch = this.#database.batch();
    let bytes = 0;
    return {
      get length() {
        return batch.length;
      },
      put: (key, value) => {
        batch.put(key, value);
        bytes += key.length + value.length + CHANGE_OVERHEAD_BYTES;
      },
      delete: (key) => {
        batch.del(key);
        bytes += key.length + CHANGE_OVERHEAD_BYTES;
      },
      write: async ({ sync = false } = {}) => {
        this.#unflushedBytes += bytes;
        this.#unsyncedBytes += bytes;
        const isSynced = sync || this.#unsyncedBytes >= UNSYNCED_BYTES_MAX;
        if (isSynced) this.#unsyncedBytes = 0;
        this.#writesInFlight += 1;
        const done = this.#options.onWrite?.();
        try {
          await batch.write({ sync: isSynced } as object);
        } finally {
          done?.();
          this.#writesInFlight -= 1;
        }
        if (this.#unflushedBytes >= this.#nextLookBytes) this.#lookForEnd?.();
      },
    };
  }

  snapshot(): EngineSnapshot {
    return this.#unlessClosed(() => new LevelSnapshot(this.#database.snapshot()));
  }

  async flush(onRoom: () => void = () => undefined): Promise<void> {
    assert(this.#writesInFlight === 0, 'no write is in flight when a flush begins (S4)');
    assert(this.#lookForEnd === undefined, 'one flush at a time');
    const before = await this.#logs();
    // What a closed log lacks after a power cut would be missing from the middle (S3).
    await this.#database.del(FLUSH_KEY, { sync: true } as object);
    const compacted = this.#database.compactRange(EMPTY_RANGE_KEY, EMPTY_RANGE_KEY);
    await Promise.race([compacted, this.#newLog(before)]);
    this.#unflushedBytes = 0;
    this.#unsyncedBytes = 0;
    onRoom();
    await Promise.race([compacted, this.#endOf(before)]);
    this.#lookForEnd = undefined;
  }

  /** LevelDB writes to a new log. Never resolves if that cannot be seen, or takes long. */
  async #newLog(before: readonly string[]): Promise<void> {
    for (let looks = 0; looks < LOOKS_MAX && before.length > 0; looks++) {
      const logs = await this.#logs();
      if (logs.some((name) => !before.includes(name))) return;
    }
    await new Promise(() => undefined);
  }

  /** LevelDB deletes a log when all of it is in synced tables, also in the middle of a merge. */
  #endOf(oldLogs: readonly string[]): Promise<void> {
    return new Promise((resolve, reject) => {
      const look = async (): Promise<void> => {
        const logs = await this.#logs();
        if (oldLogs.length > 0 && !logs.some((name) => oldLogs.includes(name))) resolve();
      };
      this.#nextLookBytes = BYTES_PER_LOOK;
      this.#lookForEnd = () => {
        this.#nextLookBytes = this.#unflushedBytes + BYTES_PER_LOOK;
        look().catch(reject);
      };
    });
  }

  async #logs(): Promise<readonly string[]> {
    return (await this.#options.files?.logs()) ?? [];
  }

  async checkFiles(pause: (bytes: number) => Promise<void>): Promise<number> {
    return (await this.#options.files?.check(pause)) ?? 0;
  }

  async checkUsedFiles(pause: (bytes: number) => Promise<void>): Promise<number> {
    return (await this.#guard?.check(pause)) ?? 0;
  }

  async reclaim({ start, end = FLUSH_KEY }: EngineRange): Promise<void> {
    await this.#database.compactRange(start, end);
  }

  async sizeBytes(): Promise<number> {
    const tables = await this.#database.approximateSize(new Uint8Array(0), FLUSH_KEY);
    return tables + this.#unflushedBytes;
  }

  async close(): Promise<void> {
    await Promise.all([this.#database.close(), this.#guard?.close()]);
  }

  #unlessClosed<T>(begin: () => T): T {
    try {
      return begin();
    } catch (error) {
      throw this.#readError(error);
    }
  }

  /**
   * LevelDB's own finds (a block that does not decompress) are damage like any other. And a long
   * read may still go on while its member stops.
   */
  #readError(error: unknown): unknown {
    if (!(error instanceof Error)) return error;
    const code = 'code' in error ? error.code : undefined;
    if (code === 'LEVEL_ITERATOR_NOT_OPEN' || code === 'LEVEL_DATABASE_NOT_OPEN') {
      return storeError('STORE_STOPPED', 'Read failed: the store is closed', { cause: error });
    }
    // What getSync throws has LevelDB's words and no code.
    const isDamage =
      code === undefined
        ? /^(IO error|Corruption): /.test(error.message)
        : code === 'LEVEL_CORRUPTION' || code === 'LEVEL_IO_ERROR';
    return isDamage ? damaged(this.location, error.message, error) : error;
  }
}

function readOptions({ snapshot }: EngineReadOptions): object {
  return snapshot === undefined ? {} : { snapshot: asLevel(snapshot).snapshot };
}

function asLevel(snapshot: EngineSnapshot): LevelSnapshot {
  assert(snapshot instanceof LevelSnapshot, 'a snapshot is used on the engine it came from');
  return snapshot;
}
