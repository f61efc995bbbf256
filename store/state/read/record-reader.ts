/**
 * Reads the versions that the index names, from the cache or else from the engine. A record is
 * never rewritten, so it is either the right one, or missing or damaged, which is corruption (S7).
 */
import { runSteps, waitFor, type Steps } from '../../../base/async/steps';
import { mark } from '../../../base/mark';
import type { Clock } from '../../../base/ports/clock';
import type { KvEngine } from '../../engine';
import type { KeyValue } from '../../kv';
import { ChangeCursor, changeKey, corrupt, describeKey, META_KEYS, RecordNames } from '../../mvcc';
import type { RecordCache, RecordName } from '../../mvcc';
import type { StoreTuning } from '../../tuning';

/** Where the records are. */
export interface RecordReaderOptions {
  readonly engine: KvEngine;
  /** Without it, every record comes from the engine. */
  readonly cache?: RecordCache | undefined;
  readonly tuning: StoreTuning;
  /** Without it, lookups on this thread are not timed. */
  readonly clock?: Pick<Clock, 'monotonicMs'> | undefined;
  /** How many records are read on this thread. Default: as for a client. */
  readonly syncRecords?: number;
  /** Gives the event loop a turn. Default: by a trip to the engine's threads. */
  readonly pause?: () => Promise<void>;
  /** Gives the records that the engine does not have yet. */
  readonly unwritten?: (main: number, sub: number) => Uint8Array | undefined;
}

/** Takes a record, and is done with it when it returns. False stops the read. */
export type TakeRecord = (record: ChangeCursor) => boolean;

/** The engine's values for some of a list of names, by their places in it. */
export type Fetched = readonly (Uint8Array | undefined)[];

const NOTHING: Fetched = [];

/** The caller makes sure that removal leaves the records alone meanwhile. */
export class RecordReader {
  readonly #options: RecordReaderOptions;
  /** The cache's `servedBytes` at the last pause. */
  #pausedAt: number;

  constructor(options: RecordReaderOptions) {
    this.#options = options;
    this.#pausedAt = options.cache?.servedBytes ?? 0;
  }

  /** Reads from the cache never wait, so a long one must call {@link pause} once this is true. */
  get isPauseDue(): boolean {
    const { cache, tuning } = this.#options;
    return cache !== undefined && cache.servedBytes - this.#pausedAt >= tuning.turnBytes;
  }

  /** Gives the event loop a turn. */
  async pause(): Promise<void> {
    const { engine, cache, pause } = this.#options;
    await (pause?.() ?? engine.getMany([META_KEYS.schema]));
    this.#pausedAt = cache?.servedBytes ?? 0;
  }

  *one(name: RecordName): Steps<KeyValue> {
    const { engine, cache, unwritten } = this.#options;
    const cursor = new ChangeCursor();
    if (cache?.read(name.main, name.sub, cursor) !== true) {
      const key = changeKey(name.main, name.sub);
      const value =
        unwritten?.(name.main, name.sub) ??
        (engine.prefersGetMany === true
          ? (yield* waitFor(() => engine.getMany([key])))[0]
          : engine.getSync(key));
      this.#check(cursor, key, value);
    }
    return this.#requirePut(cursor).pair();
  }

  /** The versions in the order of `names`. */
  *all(names: readonly RecordName[]): Steps<KeyValue[]> {
    const wanted = new RecordNames();
    for (const { main, sub, bytes } of names) wanted.push(main, sub, bytes);
    const pairs: KeyValue[] = [];
    yield* this.visit(wanted, (record) => pairs.push(record.pair()) > 0);
    return pairs;
  }

  /** Like {@link all}, for a caller that waits anyway. */
  async read(names: readonly RecordName[]): Promise<KeyValue[]> {
    return runSteps(this.all(names));
  }

  /**
   * Passes the versions to `take` in order, and returns false if that has stopped it. Of those that
   * neither the cache nor `fetched` has, a few are read at once, and more by the engine.
   */
  *visit(names: RecordNames, take: TakeRecord, fetched = NOTHING): Steps<boolean> {
    const { engine, cache, tuning, clock, unwritten } = this.#options;
    const { syncRecords = tuning.lookups.syncRecords } = this.#options;
    // A caller that goes on to its next chunk must not get each without a turn of the event loop.
    const isFew = names.length <= syncRecords && names.bytes < tuning.turnBytes;
    if (!isFew && this.isPauseDue) yield () => this.pause();
    const cursor = new ChangeCursor();
    let syncUntilMs = isFew && engine.prefersGetMany !== true ? undefined : -Infinity;
    for (let at = 0, values = fetched; at < names.length; at++) {
      const main = names.mains[at] as number;
      const sub = names.subs[at] as number;
      if (values[at] !== undefined || cache?.read(main, sub, cursor) !== true) {
        const key = changeKey(main, sub);
        let value = values[at] ?? unwritten?.(main, sub);
        if (value === undefined) {
          const nowMs = clock?.monotonicMs() ?? 0;
          if (nowMs <= (syncUntilMs ??= nowMs + tuning.lookups.syncMs)) value = engine.getSync(key);
          else {
            if (values !== NOTHING) mark('record evicted during its read');
            values = yield* waitFor(this.fetch.bind(this, names, at, values));
            value = values[at];
          }
        }
        this.#check(cursor, key, value);
      }
      if (!take(this.#requirePut(cursor))) return false;
    }
    return true;
  }

  /** Whether a read of these records would begin with the engine. */
  lacksFirst({ mains, subs }: RecordNames): boolean {
    const { cache, unwritten } = this.#options;
    const [main = 0] = mains;
    const [sub = 0] = subs;
    return !(unwritten?.(main, sub) ?? cache?.has(main, sub));
  }

  /** Adds to `known` the record at `first`, and the later ones that only the engine has. */
  async fetch({ length, mains, subs }: RecordNames, first = 0, known = NOTHING): Promise<Fetched> {
    const { engine, cache, unwritten } = this.#options;
    const places = [first];
    for (let at = first + 1; at < length; at++) {
      const main = mains[at] as number;
      const sub = subs[at] as number;
      if (!(known[at] ?? unwritten?.(main, sub) ?? cache?.has(main, sub))) places.push(at);
    }
    // In the order of revisions, neighbours share LevelDB's blocks.
    places.sort(
      (a, b) =>
        (mains[a] as number) - (mains[b] as number) || (subs[a] as number) - (subs[b] as number),
    );
    const keys = places.map((at) => changeKey(mains[at] as number, subs[at] as number));
    const values = await engine.getMany(keys);
    const fetched = mains.map((_, at) => known[at]);
    places.forEach((at, i) => (fetched[at] = values[i]));
    return fetched;
  }

  #check(cursor: ChangeCursor, key: Uint8Array, value: Uint8Array | undefined): void {
    if (value === undefined) throw this.#missing(key);
    const { engine, cache } = this.#options;
    cursor.check(engine.location, key, value);
    cache?.addRead(cursor);
  }

  #requirePut(cursor: ChangeCursor): ChangeCursor {
    if (cursor.kind !== 'put') throw this.#missing(changeKey(cursor.main, cursor.sub));
    return cursor;
  }

  #missing(key: Uint8Array): Error {
    return corrupt(this.#options.engine.location, `record ${describeKey(key)} is missing`);
  }
}
