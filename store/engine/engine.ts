/**
 * The ordered byte map under the store, as an injected dependency: LevelDB in production
 * (`level-engine.ts`), a map in memory for the simulator and tests (`memory-engine.ts`).
 * `conformance.ts` is what every engine must pass.
 *
 * An engine guarantees that a batch is atomic; that a prefix of the written batches survives a
 * crash (S3, S4), so only the newest unsynced ones can be lost; that an iterator sees a fixed
 * point in time; and that keys are ordered bytewise.
 */
import type { StoreError } from '../errors';
import type { SpareSpace } from './free-space';

/** Keys from `start` (inclusive) to `end` (exclusive), or to the last key. */
export interface EngineRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
}

/** A key and its value. The receiver may keep the bytes, which must never be modified. */
export interface EngineEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Walks a range, in chunks because each call may cross into another thread. */
export interface EngineIterator {
  /** The next pairs, at most `count`. Empty only at the end. */
  next(count: number): Promise<readonly EngineEntry[]>;
  /** Releases the iterator. Idempotent, and allowed after the end. */
  close(): Promise<void>;
}

/** Options of {@link EngineBatch.write}. */
export interface EngineWriteOptions {
  /** Resolve only when this batch, which may be empty, and all before it survive a power cut. */
  readonly sync?: boolean;
  /** The engine is not in use yet, so it need not sync now and then to keep its flushes short. */
  readonly isBulk?: boolean;
}

/** Changes that become visible and durable atomically. A batch can be written only once. */
export interface EngineBatch {
  /** Number of changes collected. */
  readonly length: number;
  /** The engine may keep the bytes of a change for a while, so they must never be modified. */
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  write(options?: EngineWriteOptions): Promise<void>;
  /** An unsynced write that ends within this call. False if it takes {@link write} instead. */
  tryWrite?(): boolean;
}

/** See {@link KvEngine.flush}. */
export type Flush = (onRoom?: () => void) => Promise<void>;

/** Options of {@link KvEngine.reclaim}. */
export interface ReclaimOptions {
  /** About how much of the range each piece covers on disk. */
  readonly pieceBytes?: number | undefined;
  /** Merges a piece that may not fit the disk. The tables that it needs may be mostly waste. */
  readonly isForced?: boolean | undefined;
  /** Ends the work before the next piece. */
  readonly isCanceled?: () => boolean;
  /** Awaited between two pieces. */
  readonly pause?: (() => Promise<void>) | undefined;
  /** Each piece begins with a flush, which this runs when the owner has no write in flight. */
  readonly runFlush?: (flush: Flush, piece: EngineRange) => Promise<void>;
}

/** An ordered map of byte strings. It has a single writer, and reads may run concurrently. */
export interface KvEngine {
  /** The directory, or a name. It changes when the files are reopened after a failed write. */
  readonly location: string;
  /**
   * The approximate memory used by writes since the last {@link KvEngine.flush}. The owner flushes
   * well before the engine would start a new log file on its own (S4).
   */
  readonly unflushedBytes: number;
  /** Set while a flush would have to wait for a merge, and resolves after that. Writes go on. */
  readonly flushBlocker?: Promise<void> | undefined;
  /** Set after a start, while a read may have to verify whole files (S72). */
  readonly isVerifying?: boolean | undefined;
  /** Set while `getSync` is slow, or could make the engine merge a damaged file. */
  readonly prefersGetMany?: boolean | undefined;
  /**
   * Corruption that the engine has found by itself. Reads of other data still work. Writes may stay
   * in memory, even synced ones, and every flush then fails.
   */
  readonly damage?: StoreError | undefined;
  /** Set for the engine in use of a member, whose background work must spare the disk (S78). */
  readonly space?: SpareSpace | undefined;
  /** Reads a value synchronously; undefined if absent. For point reads of a few microseconds. */
  getSync(key: Uint8Array): Uint8Array | undefined;
  /** Values in the order of the keys. */
  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]>;
  /** Iterates over the state at the time of the call. That pins disk space until it is closed. */
  iterate(range: EngineRange): EngineIterator;
  batch(): EngineBatch;
  /** Syncs the writes so far in the background, within 5 s unless the disk stalls (S6). */
  syncSoon?(): void;
  /**
   * Moves all writes so far from the engine's log into synced, immutable files. No write may be in
   * flight; `onRoom` is called when writes may resume while the flush finishes. One flush at a
   * time.
   */
  flush(onRoom?: () => void): Promise<void>;
  /**
   * Frees the space of deleted and overwritten data in a range, except what iterators pin. Takes as
   * long as rewriting the range. Other flushes may run between those of its pieces. Fails with
   * `STORE_NO_SPACE` in place of a piece that could fill the disk.
   */
  reclaim(range: EngineRange, options?: ReclaimOptions): Promise<void>;
  /** Fails with `STORE_NO_SPACE` if a reclaim of everything would, even if only `kept` remained. */
  checkRoomToRewrite?(kept: EngineRange): Promise<void>;
  /** The paths that are on disk without being part of the data, as while a reader pins them. */
  replacedFiles?(): Promise<readonly string[]>;
  /** The least size of a range that is worth a {@link KvEngine.reclaim} now. */
  pieceBytes(): Promise<number>;
  /**
   * Verifies the engine's files, and fails with `STORE_CORRUPT`. Reads then keep out of the damage.
   * Calls `pause` after each piece, and resolves with the bytes read.
   */
  checkFiles(pause: (bytes: number) => Promise<void>): Promise<number>;
  /**
   * Resolves when the files that a start has left have all passed their check (S72). Meanwhile,
   * `pause` is called after each one that no read is waiting for.
   */
  verified?(pause?: (bytes: number) => Promise<void>): Promise<void>;
  /** The approximate storage size. That of a range may lack the writes since the last flush. */
  sizeBytes(range?: EngineRange): Promise<number>;
  /** May be called twice. Does not flush. */
  close(): Promise<void>;
}

/** Writes keys as they are, present or not, which puts them into the next table. */
export function writeAgain(engine: KvEngine, keys: readonly Uint8Array[]): Promise<void> {
  const batch = engine.batch();
  for (const key of keys) {
    const value = engine.getSync(key);
    if (value === undefined) batch.delete(key);
    else batch.put(key, value);
  }
  return batch.write();
}

/** Reads a whole range; for ranges known to be small. */
export async function readAll(engine: KvEngine, range: EngineRange): Promise<EngineEntry[]> {
  const entries: EngineEntry[] = [];
  for await (const chunk of chunksOf(engine.iterate(range))) entries.push(...chunk);
  return entries;
}

/** Yields the entries of a range one by one, which is slower than {@link chunksOf}. */
export async function* recordsOf(
  engine: KvEngine,
  range: EngineRange,
): AsyncGenerator<EngineEntry> {
  for await (const chunk of chunksOf(engine.iterate(range))) yield* chunk;
}

/** Yields an iterator's chunks, and closes it when the loop ends. */
export async function* chunksOf(
  iterator: EngineIterator,
  count = 1000,
  firstCount = count,
): AsyncGenerator<readonly EngineEntry[]> {
  try {
    for (let wanted = firstCount; ; wanted = count) {
      const chunk = await iterator.next(wanted);
      if (chunk.length === 0) return;
      yield chunk;
    }
  } finally {
    await iterator.close();
  }
}
