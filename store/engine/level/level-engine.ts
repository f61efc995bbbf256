/**
 * LevelDB as an engine. Only it and `recovery/prepare.ts` load `level`.
 *
 * A flush is one synced write and then a compaction of an empty range, which moves the memory table
 * into a synced table file (S4). The owner flushes while `unflushedBytes` is at most half of
 * `writeBufferBytes`, so that LevelDB switches logs by itself only during a long merge. After a
 * power cut, `recovery/recover-files.ts` leaves a prefix of the batches that were not flushed (S3).
 *
 * Neither of LevelDB's checksum options can be reached from here: each record carries its own
 * (`mvcc/checked-record.ts`), and `level-files.ts` verifies LevelDB's.
 */
import { Level } from 'level';
import { assert } from '../../../base/assert';
import { DEFAULT_TUNING } from '../../tuning';
import { ChangeBatch, type Changes } from '../change-batch';
import type {
  EngineBatch,
  EngineIterator,
  EngineRange,
  EngineWriteOptions,
  KvEngine,
  ReclaimOptions,
} from '../engine';
import { spanAt } from './verification/admitted-reads';
import { shareChecksumAddon } from './formats/checksum';
import { Compactions, type Compacting } from './read-write/compactions';
import { CacheCoverage, cacheTables } from './read-write/table-cache';
import type { LevelEngineOptions, OpenedLevel } from './contract';
import { noNewLog, openError, readError, writeError } from './errors';
import { TableChecks } from './verification/table-checks';
import { EMPTY_RANGE_KEY, END_KEY, flushKey } from './read-write/control-keys';
import { pollLogs } from './read-write/poll-logs';
import { finishOpen } from './finish-open';
import { WritePace } from './read-write/write-pace';
import { mustCreate, prepareLevelFiles } from './recovery/prepare';
import { LevelReads } from './read-write/reads';
import {
  checkRoomToRewrite,
  pieceBytesOf,
  reclaimInPieces,
  type ReclaimedLevel,
} from './space/reclaim';
import { levelSettingsOf, type TunedOptions } from './settings';
import { LevelSnapshots } from './read-write/snapshots';
import type { UnverifiedTables } from './verification/unverified-tables';
import { writeChanges } from './read-write/write-changes';
import { NativeGarbage } from './read-write/native-garbage';
import { tableBytesFor } from './table-size';

/** `level` also runs in browsers and so does not declare what only LevelDB has. */
type Database = Level<Uint8Array, Uint8Array> &
  Compacting & {
    approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
    getProperty(name: string): string;
  };

type Flushed = { readonly compacted: Promise<void> };

/** Polls for LevelDB's new log that run without a pause (0.1 s or more), since writes wait. */
const QUICK_POLLS = 1_000;

/** Opens or creates a LevelDB directory. Fails with a message that names directory and remedy. */
export async function openLevelEngine(given: LevelEngineOptions): Promise<OpenedLevel> {
  const { directory, heldPath, tuning = DEFAULT_TUNING } = given;
  const { writeBufferBytes = 2 * tuning.flushBytes } = given;
  const options = { ...given, tuning, writeBufferBytes };
  shareChecksumAddon();
  const prepared = await prepareLevelFiles(options);
  const createIfMissing = await mustCreate(options);
  const database = new Level<Uint8Array, Uint8Array>(heldPath?.path ?? directory, {
    createIfMissing,
    ...levelSettingsOf(options),
  }) as Database;
  try {
    await database.open();
  } catch (error) {
    throw openError(directory, heldPath?.explain(error) ?? error);
  }
  const engine = new LevelEngine(database, options, prepared.unverified);
  try {
    await finishOpen(engine, options, prepared);
  } catch (error) {
    await engine.close();
    throw readError(directory, error);
  }
  return engine;
}

class LevelEngine implements OpenedLevel {
  /** The sequence number of the last change that was written. */
  sequence = 0;
  loggedSequence = 0;
  readonly #database: Database;
  readonly #options: TunedOptions;
  readonly #checks: TableChecks | undefined;
  readonly #unverified: UnverifiedTables | undefined;
  readonly #coverage: CacheCoverage;
  readonly #snapshots: LevelSnapshots;
  readonly #reads: LevelReads;
  readonly #pace: WritePace | undefined;
  readonly #reclaimed: ReclaimedLevel;
  readonly #compactions: Compactions;
  readonly #garbage = new NativeGarbage();
  #unflushedBytes = 0;
  /** Written before the running flush began, and perhaps not in a table yet. */
  #flushingBytes = 0;
  #unsyncedBytes = 0;
  #writesInFlight = 0;
  #flushes = 0;
  #hasNewLog = false;
  #isFlushing = false;

  constructor(database: Database, options: TunedOptions, unverified?: UnverifiedTables) {
    const { tuning, files } = options;
    this.#unverified = unverified;
    this.#database = database;
    this.#options = options;
    this.#compactions = new Compactions(database, options);
    this.#coverage = new CacheCoverage(
      (name) => database.getProperty(name),
      options.openFilesLimit,
    );
    this.#snapshots = new LevelSnapshots(database, {
      maySkipTables: () => this.#coverage.update(),
      iteratorBytes: tuning.level.iteratorBytes,
    });
    this.#checks = files && new TableChecks(files, () => this.#isOpen && !this.#coverage.update());
    this.#reads = new LevelReads({
      database,
      snapshots: this.#snapshots,
      damaged: this.#checks?.damaged,
      unverified,
      garbage: this.#garbage,
      translate: (error) => readError(this.location, this.#explain(error)),
    });
    const countLevel0 = (): number => Number(database.getProperty('leveldb.num-files-at-level0'));
    this.#pace = options.clock && new WritePace(options.clock, countLevel0, tuning.pace);
    this.#reclaimed = {
      clock: options.clock,
      limits: tuning.reclaim,
      isBusy: () => this.#compactions.isBusy,
      stats: () => this.#unlessClosed(() => database.getProperty('leveldb.stats')),
      sizeBytes: () => this.sizeBytes(),
      tables: async () => (await files?.tables())?.values() ?? [],
      tableBytes: tableBytesFor(options.quotaBytes ?? 0, tuning.tables),
      space: options.space,
      checkTables: (range) =>
        this.#checks?.checkBeforeMerge(range).catch((error: unknown) => {
          // A closed database may be half removed.
          if (this.#isOpen) throw error;
        }),
      iterate: (range) => this.iterate(range),
      flush: (range, onRoom) => this.#flush(range, onRoom),
    };
  }

  get location(): string {
    return this.#options.directory;
  }

  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  get flushBlocker(): Promise<void> | undefined {
    return this.#compactions.blocker;
  }

  get loggedBytes(): number {
    // Of more than its two buffers hold, LevelDB has made tables by itself.
    const bytesMax = 2 * this.#options.writeBufferBytes;
    return Math.min(this.#unflushedBytes + this.#flushingBytes, bytesMax);
  }

  get prefersGetMany(): boolean {
    return this.isVerifying || this.#reads.knowsDamage;
  }

  get isVerifying(): boolean {
    return this.#unverified?.isPending === true;
  }

  get damage(): KvEngine['damage'] {
    return this.#unverified?.damage;
  }

  async verified(pause?: (bytes: number) => Promise<void>): Promise<void> {
    await this.#unverified?.verified(pause);
  }

  async verifyMerged(): Promise<void> {
    if (this.isVerifying) await this.#unverified?.admit([]);
  }

  /** Fills the table cache, once the tables can be trusted. */
  async cacheTables(): Promise<void> {
    const { files, openFilesLimit } = this.#options;
    if (files === undefined || openFilesLimit === undefined) return;
    await this.verified();
    await cacheTables(this, files, openFilesLimit);
    // Beside requests, descriptors can run out, and LevelDB then skips a table without an error.
    this.#coverage.isFilled = this.#unverified === undefined;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#reads.getSync(key);
  }

  getMany(keys: readonly Uint8Array[]): ReturnType<KvEngine['getMany']> {
    return this.#reads.getMany(keys);
  }

  iterate(range: EngineRange): EngineIterator {
    return this.#reads.iterate(range);
  }

  batch(): EngineBatch {
    const batch: ChangeBatch = new ChangeBatch({
      write: (changes, options) => {
        // LevelDB syncs only with a change.
        if (options.sync === true && batch.length === 0) batch.delete(flushKey(this.#flushes));
        return this.#write(changes, options);
      },
    });
    return batch;
  }

  async #write(
    batch: Changes,
    { sync = false, isBulk = false }: EngineWriteOptions,
  ): Promise<void> {
    const { changes, bytes } = batch;
    const { files, tuning } = this.#options;
    const { level, write: limits } = tuning;
    this.#unflushedBytes += bytes;
    this.#unsyncedBytes += bytes;
    const isSynced = sync || (!isBulk && this.#unsyncedBytes >= level.unsyncedBytesMax);
    if (isSynced) this.#unsyncedBytes = 0;
    this.#writesInFlight += 1;
    const admitted = this.#compactions.admit(bytes);
    if (admitted !== undefined) await admitted;
    // A sync that fails inside LevelDB would crash the merge (S79).
    const isSyncedHere = isSynced && this.#compactions.isMerging && files !== undefined;
    const options = { sync: isSynced && !isSyncedHere, garbage: this.#garbage, limits };
    const done = this.#options.onWrite?.();
    try {
      const write = (): Promise<void> => writeChanges(this.#database, batch, options);
      await this.#snapshots.write(write, this.#maySwitchLogs);
      if (changes.length > 0) this.loggedSequence = this.sequence += changes.length;
      const isIncomplete = this.#hasNewLog || this.#maySwitchLogs || files?.isFsyncWeak === true;
      if (isSyncedHere || (sync && isIncomplete)) await this.#syncLogs();
    } catch (error) {
      throw writeError(this.location, this.#explain(error));
    } finally {
      done?.();
      this.#writesInFlight -= 1;
    }
    // After the write, so that the pause changes no order.
    if (isBulk || !this.#isOpen) return;
    await (this.#compactions.pauseAfter(bytes) ?? this.#pace?.after(bytes));
  }

  /** LevelDB switches logs in a flush, and by itself when its buffer is about full. */
  get #maySwitchLogs(): boolean {
    return this.#unflushedBytes > this.#options.writeBufferBytes / 2;
  }

  async #syncLogs(): Promise<void> {
    await this.#options.files?.syncLogs();
    this.#hasNewLog = false;
  }

  async flush(onRoom?: () => void): Promise<void> {
    await this.#flush({ start: EMPTY_RANGE_KEY, end: EMPTY_RANGE_KEY }, onRoom);
  }

  async reclaim(range: EngineRange, options: ReclaimOptions = {}): Promise<void> {
    // The links of unverified tables would keep their space, and an erased value.
    if (this.#unverified) await this.verified();
    await reclaimInPieces(this.#reclaimed, range, options);
  }

  checkRoomToRewrite(kept: EngineRange): Promise<void> {
    return checkRoomToRewrite(this.#reclaimed, kept);
  }

  async replacedFiles(): Promise<readonly string[]> {
    return (await this.#options.files?.deadTables()) ?? [];
  }

  pieceBytes(): Promise<number> {
    return pieceBytesOf(this.#reclaimed);
  }

  /** Resolves when the flush has finished, perhaps before the compaction of `range`. */
  async #flush(range: EngineRange, onRoom?: () => void): Promise<Flushed> {
    assert(this.#writesInFlight === 0, 'no write is in flight when a flush begins (S4)');
    assert(!this.#isFlushing, 'one flush at a time');
    await this.flushBlocker;
    await this.#snapshots.outdatedReleased();
    const { files } = this.#options;
    // Sync the log before it is closed, or a power cut could make the next log useless (S3).
    const synced = this.#database.del(flushKey(this.#flushes++), { sync: true } as object);
    await synced.catch((error: unknown) => {
      throw writeError(this.location, this.#explain(error));
    });
    if (files?.isFsyncWeak === true) await files.syncLogs();
    this.#coverage.update();
    this.sequence += 1;
    this.loggedSequence = 0;
    // Listed only now: if the buffer was full, that write has started a log of its own.
    const before = (await files?.logs()) ?? [];
    const replace = (): Promise<Flushed> => this.#replaceLogs(before, range, onRoom);
    return files?.keepOpen(before, replace) ?? replace();
  }

  /** Makes LevelDB start a new log, and move the logs `before` into a table. */
  async #replaceLogs(
    before: readonly string[],
    { start, end = END_KEY }: EngineRange,
    onRoom?: () => void,
  ): Promise<Flushed> {
    const { files, directory } = this.#options;
    const compacted = this.#compactions.start(start, end);
    const isOld = (name: string): boolean => before.includes(name);
    await pollLogs(this.#options, compacted, (logs) => !logs.every(isOld), QUICK_POLLS);
    // `compactRange` hides errors. The next write reports a failed table, but not a failed log.
    const hasEnded = !this.#compactions.isRunning(compacted);
    if (hasEnded && (await files?.logs())?.every(isOld) === true) throw noNewLog(directory);
    this.#isFlushing = true;
    this.#flushingBytes = this.#unflushedBytes;
    this.#unflushedBytes = 0;
    this.#unsyncedBytes = 0;
    this.#hasNewLog = true;
    onRoom?.();
    // LevelDB deletes a log when all of it is in synced tables, also in the middle of a merge.
    await (onRoom ? pollLogs(this.#options, compacted, (logs) => !logs.some(isOld)) : compacted);
    if (files?.isFsyncWeak === true) await files.syncLogs();
    this.#isFlushing = false;
    this.#flushingBytes = 0;
    return { compacted };
  }

  async checkFiles(pause: (bytes: number) => Promise<void>): Promise<number> {
    const bytes = (await this.#checks?.checkAll(pause)) ?? 0;
    // A table that the start has found damaged may be merged by now.
    this.#unverified?.throwIfDamaged();
    return bytes;
  }

  async sizeBytes(range?: EngineRange): Promise<number> {
    if (range !== undefined) {
      const ends = [range.start, range.end ?? END_KEY] as const;
      // An estimate reads the indexes of the tables at both ends.
      if (this.isVerifying) await this.#unverified?.admit(ends.map(spanAt));
      return this.#database.approximateSize(...ends);
    }
    // Read first: a flush that ends meanwhile must count twice rather than not at all.
    const inMemory = this.loggedBytes;
    const tables = await this.#database.approximateSize(new Uint8Array(0), END_KEY);
    return tables + inMemory;
  }

  async close(): Promise<void> {
    await this.#database.close();
    await this.#unverified?.close();
    this.#options.heldPath?.release();
  }

  get #isOpen(): boolean {
    return this.#database.status === 'open';
  }

  #explain(error: unknown): unknown {
    return this.#options.heldPath?.explain(error) ?? error;
  }

  #unlessClosed<T>(begin: () => T): T {
    try {
      return begin();
    } catch (error) {
      throw readError(this.location, this.#explain(error));
    }
  }
}
