/**
 * Reads a LevelDB iterator so that no chunk lacks a key. LevelDB skips a table that it cannot open
 * and remembers the error, but the binding reports it only when the iterator ends. So before a
 * chunk is returned, the iterator seeks to the end of its range, and later back.
 */
import { compareBytes } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import type { EngineRange } from '../../engine';
import { END_KEY } from './control-keys';

/** An iterator of `level`. */
export interface LevelIterator<Item> {
  nextv(count: number): Promise<Item[]>;
  seek(target: Uint8Array, options: object): void;
  close(): Promise<void>;
}

/** How a range is read. */
export interface ScanOptions {
  readonly reverse: boolean;
  /** False while LevelDB needs to open no table, which saves the seeks. */
  readonly maySkipTables: () => boolean;
}

const AS_BYTES = { keyEncoding: 'view' };

/** The chunks of one iterator. Each is whole, or fails. */
export class WholeChunks<Item> {
  readonly #iterator: LevelIterator<Item>;
  readonly #range: EngineRange;
  readonly #options: ScanOptions;
  readonly #keyOf: (item: Item) => Uint8Array;
  /** The last key returned, if the iterator has moved on from it. */
  #resumeAt: Uint8Array | undefined;
  #reading: Promise<unknown> | undefined;

  constructor(
    iterator: LevelIterator<Item>,
    range: EngineRange,
    options: ScanOptions,
    keyOf: (item: Item) => Uint8Array,
  ) {
    this.#iterator = iterator;
    this.#range = range;
    this.#options = options;
    this.#keyOf = keyOf;
  }

  async next(count: number): Promise<Item[]> {
    const reading = (this.#reading = this.#next(count));
    try {
      return await reading;
    } finally {
      this.#reading = undefined;
    }
  }

  /** Lets a read that has begun finish. */
  close(): Promise<void> {
    const close = (): Promise<void> => this.#iterator.close();
    return this.#reading?.then(close, close) ?? close();
  }

  async #next(count: number): Promise<Item[]> {
    const iterator = this.#iterator;
    if (this.#resumeAt !== undefined) {
      // Not to the key after it: a seek skips tombstones on this thread.
      iterator.seek(this.#resumeAt, AS_BYTES);
      this.#resumeAt = undefined;
      await iterator.nextv(1);
    }
    const items = await iterator.nextv(count);
    const last = items.at(-1);
    if (last === undefined || !this.#options.maySkipTables()) return items;
    // A short chunk has usually reached the end, which the binding then knows without a read.
    if (items.length < count && (await iterator.nextv(1)).length === 0) return items;
    const lastKey = this.#keyOf(last);
    iterator.seek(this.#nearEnd(lastKey), AS_BYTES);
    while ((await iterator.nextv(count + 1)).length > 0);
    mark('chunk checked for skipped tables');
    this.#resumeAt = lastKey;
    return items;
  }

  /**
   * A key to seek near the range's end. For one outside, the binding walks back from the last key.
   */
  #nearEnd(lastKey: Uint8Array): Uint8Array {
    const { start, end = END_KEY } = this.#range;
    if (this.#options.reverse) return start;
    const head = end.subarray(0, -1);
    const tail = end.at(-1) ?? 0;
    const target = tail === 0 ? head : Buffer.concat([head, Buffer.of(tail - 1), END_KEY]);
    return compareBytes(target, lastKey) > 0 ? target : lastKey;
  }
}
