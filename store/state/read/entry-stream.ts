/** Walks an engine range with one pair of look-ahead, waiting only when a chunk is used up. */
import type { EngineEntry, EngineIterator } from '../../engine';

/** Decoded entries of a range, in order. */
export class EntryStream<T> {
  readonly #iterator: EngineIterator;
  readonly #decode: (entry: EngineEntry) => T;
  readonly #fullChunkSize: number;
  #chunkSize: number;
  /** Reading ahead stops when this is used up. */
  #readAheadBytes: number;
  #chunk: readonly EngineEntry[] = [];
  /** Read by the engine's threads while the chunk is used, if the range is long. */
  #nextChunk: Promise<readonly EngineEntry[]> | undefined;
  #at = 0;
  #isAtEnd = false;
  #head: T | undefined;

  constructor(options: {
    /** The stream closes it. */
    readonly iterator: EngineIterator;
    readonly decode: (entry: EngineEntry) => T;
    /** The size of a chunk in a long scan. */
    readonly fullChunkSize: number;
    readonly chunkSize?: number;
    /** About how much the caller will consume. */
    readonly expectedBytes?: number | undefined;
  }) {
    this.#iterator = options.iterator;
    this.#decode = options.decode;
    this.#fullChunkSize = options.fullChunkSize;
    this.#chunkSize = options.chunkSize ?? options.fullChunkSize;
    this.#readAheadBytes =
      options.chunkSize === undefined ? (options.expectedBytes ?? Infinity) : 0;
  }

  /** The next item, left in place; undefined at the end. Call `fill` first. */
  get head(): T | undefined {
    return this.#head;
  }

  /** Takes the head away. */
  advance(): void {
    this.#head = undefined;
  }

  /**
   * Loads the next head, unless the range is at its end. Returns a promise only if it must wait.
   */
  fill(): Promise<void> | undefined {
    if (this.#head !== undefined || this.#fromChunk() || this.#isAtEnd) return undefined;
    return this.#fetch();
  }

  /** Takes the head and the rest of its chunk away. Empty only at the end. */
  async takeChunk(): Promise<readonly T[]> {
    const items: T[] = [];
    for (await this.fill(); this.#head !== undefined; this.#fromChunk()) items.push(this.#head);
    return items;
  }

  async close(): Promise<void> {
    // A read ahead must end before the caller releases its snapshot.
    await this.#nextChunk?.catch(() => undefined);
    await this.#iterator.close();
  }

  #fromChunk(): boolean {
    const entry = this.#chunk[this.#at++];
    this.#head = entry && this.#decode(entry);
    return entry !== undefined;
  }

  async #fetch(): Promise<void> {
    this.#chunk = await (this.#nextChunk ?? this.#iterator.next(this.#chunkSize));
    this.#nextChunk = undefined;
    for (const { key, value } of this.#chunk) this.#readAheadBytes -= key.length + value.length;
    if (this.#readAheadBytes > 0 && this.#chunk.length > 0) {
      this.#nextChunk = this.#iterator.next(this.#chunkSize);
      // The failure surfaces when the chunk is awaited, but the stream may be closed first.
      this.#nextChunk.catch(() => undefined);
    }
    this.#at = 0;
    this.#isAtEnd = this.#chunk.length === 0;
    // A caller that needs another chunk is passing over entries, and may pass many more.
    if (this.#chunkSize < this.#fullChunkSize / 2) this.#chunkSize *= 2;
    this.#fromChunk();
  }
}
