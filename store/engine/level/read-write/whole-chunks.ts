/**
 * Reads a LevelDB iterator so that no chunk lacks a key. LevelDB skips a table that it cannot open
 * and remembers the error, but the binding reports it only when the iterator ends. A lack of
 * descriptors would then pass for corruption. So before a chunk is returned, the iterator seeks to
 * the end of its range, and later back.
 */
import { compareBytes } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import type { EngineEntry, EngineIterator, EngineRange } from '../../engine';
import { END_KEY } from './control-keys';

interface LevelIterator {
  nextv(count: number): Promise<[Uint8Array, Uint8Array][]>;
  seek(target: Uint8Array): void;
  close(): Promise<void>;
}

/** The part of a database that is needed here. */
export interface LevelIterable {
  iterator(options: object): LevelIterator;
}

/** The chunks of one iterator. Each is whole, or fails. */
export class WholeChunks implements EngineIterator {
  readonly #iterator: LevelIterator;
  readonly #end: Uint8Array;
  readonly #maySkipTables: () => boolean;
  /** The last key returned, if the iterator has moved on from it. */
  #resumeAt: Uint8Array | undefined;
  #reading: Promise<unknown> | undefined;

  /** `maySkipTables` is false while LevelDB needs to open no table, which saves the seeks. */
  constructor(
    database: LevelIterable,
    { start, end }: EngineRange,
    options: object,
    maySkipTables: () => boolean,
  ) {
    this.#iterator = database.iterator({ ...options, gte: start, ...(end && { lt: end }) });
    this.#end = end ?? END_KEY;
    this.#maySkipTables = maySkipTables;
  }

  async next(count: number): Promise<readonly EngineEntry[]> {
    const reading = (this.#reading = this.#next(count));
    try {
      return (await reading).map(([key, value]) => ({ key, value }));
    } finally {
      this.#reading = undefined;
    }
  }

  /** Lets a read that has begun finish. */
  close(): Promise<void> {
    const close = (): Promise<void> => this.#iterator.close();
    return this.#reading?.then(close, close) ?? close();
  }

  async #next(count: number): Promise<[Uint8Array, Uint8Array][]> {
    const iterator = this.#iterator;
    if (this.#resumeAt !== undefined) {
      // Not to the key after it: a seek skips tombstones on this thread.
      iterator.seek(this.#resumeAt);
      this.#resumeAt = undefined;
      await iterator.nextv(1);
    }
    const pairs = await iterator.nextv(count);
    const lastKey = pairs.at(-1)?.[0];
    if (lastKey === undefined || !this.#maySkipTables()) return pairs;
    // A short chunk has usually reached the end, which the binding then knows without a read.
    if (pairs.length < count && (await iterator.nextv(1)).length === 0) return pairs;
    iterator.seek(this.#nearEnd(lastKey));
    while ((await iterator.nextv(count + 1)).length > 0);
    mark('chunk checked for skipped tables');
    this.#resumeAt = lastKey;
    return pairs;
  }

  /**
   * A key to seek near the range's end. For one outside, the binding walks back from the last key.
   */
  #nearEnd(lastKey: Uint8Array): Uint8Array {
    const head = this.#end.subarray(0, -1);
    const tail = this.#end.at(-1) ?? 0;
    const target = tail === 0 ? head : Buffer.concat([head, Buffer.of(tail - 1), END_KEY]);
    return compareBytes(target, lastKey) > 0 ? target : lastKey;
  }
}
