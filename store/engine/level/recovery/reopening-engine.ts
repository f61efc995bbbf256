/**
 * An engine whose writes wait while the disk is full or descriptors are lacking (S66).
 *
 * `space/headroom.ts` holds writes back in time, but another program can fill the disk during a
 * merge. LevelDB then still reads, but fails every write, and after a failed append its log would
 * hide later batches. So writes go one at a time, and the first that fails makes the engine set
 * reopen the files in another directory, as after a crash. The write is repeated there. The failed
 * database serves reads until then, and its iterators until they close.
 */
import { isAborted } from '../../../../base/async/is-aborted';
import { Serial } from '../../../../base/async/serial';
import { backoff } from '../../../../base/backoff';
import { equalBytes } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import { delay } from '../../../../base/ports/clock';
import { describeWithCauses } from '../../../../base/thrown';
import type { StoreTuning } from '../../../tuning';
import { batchOf, ChangeBatch } from '../../change-batch';
import type {
  EngineBatch,
  EngineIterator,
  EngineRange,
  Flush,
  KvEngine,
  ReclaimOptions,
} from '../../engine';
import type { ShortageHandler } from '../../engine-set';
import type { FreeSpace } from '../../free-space';
import type { OpenedLevel } from '../contract';
import { isShortage } from '../errors';
import { Headroom } from '../space/headroom';

/** The backoff between reopens: each verifies every table, and the failed merge may fail again. */
const REOPEN_MS = { first: 100, max: 8_000 } as const;

/** What a {@link ReopeningEngine} needs of its engine set. */
export interface ReopeningOptions {
  readonly space: FreeSpace;
  readonly headroom: StoreTuning['headroom'];
  /** Opens another database with all that the failed one has written. */
  readonly reopen: (failed: OpenedLevel) => Promise<OpenedLevel>;
  /** Closes and removes the failed one, which nothing reads any more. */
  readonly discard: (failed: OpenedLevel) => Promise<void>;
}

interface Database {
  readonly engine: OpenedLevel;
  /** Iterators and running calls. */
  users: number;
}

interface Patience {
  readonly handler: ShortageHandler;
  readonly headroom: Headroom;
}

/** Until {@link ReopeningEngine.waitOnShortage}, it only passes calls on. */
export class ReopeningEngine implements KvEngine {
  readonly #options: ReopeningOptions;
  readonly #writes = new Serial();
  /** The replaced databases, each with its removal once that has begun. */
  readonly #failed = new Map<Database, Promise<void> | undefined>();
  #current: Database;
  #patience: Patience | undefined;
  #postponed: Promise<void> | undefined;

  constructor(engine: OpenedLevel, options: ReopeningOptions) {
    this.#current = { engine, users: 0 };
    this.#options = options;
  }

  waitOnShortage(handler: ShortageHandler): void {
    const { space, headroom: limits } = this.#options;
    const freeBytes = (): Promise<number> => space.freeBytes();
    // While a flush is postponed, LevelDB makes tables by itself.
    const unflushedBytes = (): number => Math.min(this.unflushedBytes, this.loggedBytes);
    const headroom = new Headroom({ handler, limits, freeBytes, unflushedBytes });
    this.#patience = { handler, headroom };
  }

  get location(): string {
    return this.#current.engine.location;
  }

  get unflushedBytes(): number {
    return this.#current.engine.unflushedBytes;
  }

  get flushBlocker(): Promise<void> | undefined {
    return this.#postponed ?? this.#current.engine.flushBlocker;
  }

  get prefersGetMany(): boolean | undefined {
    return this.#current.engine.prefersGetMany;
  }

  get isVerifying(): boolean | undefined {
    return this.#current.engine.isVerifying;
  }

  get damage(): KvEngine['damage'] {
    return this.#current.engine.damage;
  }

  get loggedBytes(): number {
    return this.#current.engine.loggedBytes;
  }

  get space(): KvEngine['space'] {
    return this.#patience && this.#options.space;
  }

  verified(pause?: (bytes: number) => Promise<void>): Promise<void> {
    return this.#current.engine.verified(pause);
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#current.engine.getSync(key);
  }

  getMany(keys: readonly Uint8Array[]): ReturnType<KvEngine['getMany']> {
    return this.#use((engine) => engine.getMany(keys));
  }

  iterate(range: EngineRange): EngineIterator {
    const database = this.#current;
    const iterator = database.engine.iterate(range);
    const release = this.#hold(database);
    return {
      next: (count) => iterator.next(count),
      close: () => iterator.close().finally(release),
    };
  }

  batch(): EngineBatch {
    const patience = this.#patience;
    if (patience === undefined) return this.#current.engine.batch();
    return new ChangeBatch({
      write: ({ changes, bytes }, options) =>
        this.#writes.run(() =>
          this.#repeat(patience, async (engine) => {
            await patience.headroom.waitUntil(() => patience.headroom.fitsWrite(bytes));
            await batchOf(engine, changes).write(options);
          }),
        ),
    });
  }

  flush(onRoom?: () => void): Promise<void> {
    if (this.#patience === undefined) return this.#current.engine.flush(onRoom);
    return this.#flush(this.#patience, (engine, resume) => engine.flush(resume), onRoom);
  }

  /**
   * Moves on to a new database, so that the failed one can be removed. It repeats no piece, whose
   * merge may be what has filled the disk, and would do so again.
   */
  async reclaim(range: EngineRange, options: ReclaimOptions = {}): Promise<void> {
    const database = this.#current;
    const { runFlush = (flush: Flush) => flush(), isCanceled = () => false } = options;
    let rest = range as EngineRange | undefined;
    const begin =
      (flush: Flush, { end }: EngineRange): Flush =>
      (onRoom) => {
        const isLast = end === undefined || (range.end !== undefined && equalBytes(end, range.end));
        rest = isLast ? undefined : { start: end, end: range.end };
        return flush(onRoom);
      };
    await this.#use((engine) =>
      engine.reclaim(range, {
        ...options,
        isCanceled: () => database !== this.#current || isCanceled(),
        runFlush: (flush, piece) =>
          runFlush((onRoom) => this.#merge(engine, begin(flush, piece), onRoom), piece),
      }),
    );
    if (rest && database !== this.#current && !isCanceled()) await this.reclaim(rest, options);
  }

  checkRoomToRewrite(kept: EngineRange): Promise<void> {
    return this.#use(async (engine) => engine.checkRoomToRewrite?.(kept));
  }

  async replacedFiles(): Promise<readonly string[]> {
    const tables = await this.#use(async (engine) => engine.replacedFiles?.());
    return [...(tables ?? []), ...[...this.#failed.keys()].map(({ engine }) => engine.location)];
  }

  pieceBytes(): Promise<number> {
    return this.#use((engine) => engine.pieceBytes());
  }

  checkFiles(pause: (bytes: number) => Promise<void>): Promise<number> {
    return this.#use((engine) => engine.checkFiles(pause));
  }

  sizeBytes(range?: EngineRange): Promise<number> {
    return this.#use((engine) => engine.sizeBytes(range));
  }

  async close(): Promise<void> {
    this.#patience?.headroom.close();
    await Promise.allSettled([this.#writes.idle()]);
    await Promise.all([...this.#failed.keys()].map((database) => this.#discard(database)));
    await this.#current.engine.close();
  }

  /** Runs the flush that begins a piece of `owner`. A merge needs space before it frees any. */
  async #merge(owner: KvEngine, flush: Flush, onRoom?: () => void): Promise<void> {
    const patience = this.#patience;
    if (patience === undefined) return flush(onRoom);
    const { headroom, handler } = patience;
    while (!((await headroom.fitsFlush()) && headroom.low === undefined)) {
      await this.flush(onRoom);
      if (handler.signal.aborted) return;
      await this.#postpone(headroom.low);
    }
    return this.#flush(
      patience,
      (engine, resume) => (engine === owner ? flush(resume) : engine.flush(resume)),
      onRoom,
    );
  }

  /** A flush that does not fit lets writes pass while it waits. */
  async #flush(
    patience: Patience,
    flush: (engine: KvEngine, resume: () => void) => Promise<void>,
    onRoom?: () => void,
  ): Promise<void> {
    const { headroom } = patience;
    if (!(await headroom.fitsFlush())) {
      mark('flush waits for space');
      onRoom?.();
      await this.#postpone(headroom.waitUntil(() => headroom.fitsFlush()));
    }
    let flushing = Promise.resolve();
    let flushed = this.#current;
    const begin = (engine: KvEngine): Promise<void> =>
      new Promise((resolve, reject) => {
        flushed = this.#current;
        flushing = this.#use(() => flush(engine, resolve));
        flushing.then(resolve, reject);
      });
    await this.#writes.run(() => this.#repeat(patience, begin));
    onRoom?.();
    try {
      await flushing;
    } catch (error) {
      if (!isShortage(error)) throw error;
      // Opening moves all writes into tables.
      await this.#writes.run(async () => {
        if (flushed === this.#current) await this.#reopen(patience, error, 0);
      });
    }
  }

  async #postpone(until: Promise<void> | undefined): Promise<void> {
    const unblock = (): void => (this.#postponed = undefined);
    this.#postponed = until?.then(unblock, unblock);
    await until;
  }

  async #repeat(patience: Patience, write: (engine: KvEngine) => Promise<void>): Promise<void> {
    for (let retries = 0; ; retries++) {
      try {
        await write(this.#current.engine);
        return;
      } catch (error) {
        await this.#reopen(patience, error, retries);
      }
    }
  }

  /** Rethrows the failure unless it is a shortage, and the handler still waits. */
  async #reopen({ handler, headroom }: Patience, failure: unknown, retries: number): Promise<void> {
    if (!isShortage(failure) || handler.signal.aborted) throw failure;
    const end = handler.begin(describeWithCauses(failure));
    const failed = this.#current;
    try {
      for (let doublings = retries; failed === this.#current; doublings++) {
        await delay(handler.clock, backoff(REOPEN_MS, doublings), handler.signal);
        await headroom.waitUntil(() => headroom.fitsWrite(failed.engine.loggedBytes));
        try {
          this.#current = { engine: await this.#options.reopen(failed.engine), users: 0 };
        } catch (error) {
          if (!isShortage(error) || isAborted(handler.signal)) throw error;
        }
      }
    } finally {
      end();
    }
    mark('state reopened after a failed write');
    this.#failed.set(failed, undefined);
    this.#hold(failed)();
  }

  async #use<T>(call: (engine: KvEngine) => Promise<T>): Promise<T> {
    const database = this.#current;
    const release = this.#hold(database);
    try {
      return await call(database.engine);
    } finally {
      release();
    }
  }

  /** Returns the release, which may be called twice. */
  #hold(database: Database): () => void {
    let isHeld = true;
    database.users += 1;
    return () => {
      if (isHeld) database.users -= 1;
      isHeld = false;
      if (database.users === 0 && this.#failed.has(database)) void this.#discard(database);
    };
  }

  /** Removes a failed database, once. If that fails, the next start removes the directory. */
  #discard(database: Database): Promise<void> {
    const forget = (): void => void this.#failed.delete(database);
    const removal =
      this.#failed.get(database) ?? this.#options.discard(database.engine).then(forget, forget);
    this.#failed.set(database, removal);
    return removal;
  }
}
