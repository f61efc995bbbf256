/** Serves any number of reads from one LevelDB iterator, by seeking whenever the reader changes. */
import type { Iterator, Level } from 'level';
import { Serial } from '../../../../base/async/serial';
import { keyAfter } from '../../../../base/encoding/bytes';
import type { EngineEntry, EngineIterator, EngineRange } from '../../engine';
import { END_KEY } from './control-keys';

type Database = Level<Uint8Array, Uint8Array>;

/** The state at the time of its creation. After a failed read, all reads fail. */
export class LevelCursor {
  readonly #iterator: Iterator<Database, Uint8Array, Uint8Array>;
  readonly #serial = new Serial();
  /** A read from this very key continues the last one, and needs no seek. */
  #position: Uint8Array | undefined;
  readonly #maySkipTables: () => boolean;

  constructor(database: Database, options: object, maySkipTables = (): boolean => true) {
    this.#maySkipTables = maySkipTables;
    this.#iterator = database.iterator(options);
  }

  getMany(keys: readonly Uint8Array[]): Promise<readonly (Uint8Array | undefined)[]> {
    return this.#serial.run(async () => {
      const values = keys.map((): Uint8Array | undefined => undefined);
      const sorted = [...keys.entries()].sort(([, a], [, b]) => Buffer.compare(a, b));
      let found: EngineEntry | undefined;
      for (const [at, key] of sorted) {
        // A seek skips tombstones on this thread, so one serves all keys up to the next live one.
        if (found === undefined || Buffer.compare(found.key, key) < 0) {
          [found] = await this.#read(key, END_KEY, 1);
        }
        if (found === undefined) break;
        if (Buffer.compare(found.key, key) === 0) values[at] = found.value;
      }
      await this.#checkBlocks();
      return values;
    });
  }

  iterate({ start, end = END_KEY }: EngineRange): EngineIterator {
    let from: Uint8Array | undefined = start;
    const next = async (count: number): Promise<readonly EngineEntry[]> => {
      if (from === undefined) return [];
      const entries = await this.#read(from, end, count);
      from = this.#position;
      if (from === undefined || this.#maySkipTables()) await this.#checkBlocks();
      return entries;
    };
    return { next: (count) => this.#serial.run(() => next(count)), close: () => Promise.resolve() };
  }

  /** Lets the reads that have begun finish. */
  close(): void {
    const close = (): Promise<void> => this.#iterator.close();
    void this.#serial.idle().then(close, close);
  }

  /** Reads up to `count` entries below `end`. Clears `#position` once it has reached `end`. */
  async #read(from: Uint8Array, end: Uint8Array, count: number): Promise<EngineEntry[]> {
    if (from !== this.#position) this.#iterator.seek(from);
    const pairs = await this.#iterator.nextv(count);
    const within = pairs.filter(([key]) => Buffer.compare(key, end) < 0);
    const last = within[pairs.length - 1];
    this.#position = last && keyAfter(last[0]);
    return within.map(([key, value]) => ({ key, value }));
  }

  /** LevelDB skips an unreadable block or table, and reports that only at the iterator's end. */
  async #checkBlocks(): Promise<void> {
    await this.#read(END_KEY, END_KEY, 1);
  }
}
