/** Has the engine free the space of removed records, while applies and reads continue. */
import {
  writeAgain,
  type EngineRange,
  type Flush,
  type KvEngine,
  type ReclaimOptions,
} from '../engine';
import { changeBounds, NAMESPACE, namespaceBounds, type AppliedRecord } from '../mvcc';
import type { Flusher } from './flusher';

/**
 * `rewrite` also rewrites the tables of LevelDB's lowest level. It leaves those alone unless a
 * newer table overlaps them, so a record that got there with its tombstone would stay.
 */
export type ReclaimMode = 'reclaim' | 'rewrite';

interface PassOptions extends Pick<ReclaimOptions, 'isForced' | 'pause'> {
  /** No record of this revision or a later one is removed, so a `reclaim` leaves those alone. */
  readonly below?: number;
}

/** The parts of a state that it works on. */
export interface ReclaimerOptions {
  readonly engine: KvEngine;
  readonly flusher: Flusher;
  readonly applied: () => AppliedRecord;
  readonly isClosed: () => boolean;
}

/** Reclaims the ranges of one state. */
export class Reclaimer {
  readonly #options: ReclaimerOptions;
  readonly #flushUnpinned: Flush = (onRoom) => this.#options.engine.flush(onRoom);

  constructor(options: ReclaimerOptions) {
    this.#options = options;
  }

  /** Flushes: only at a flush or merge does LevelDB delete files that a reader had pinned. */
  deleteUnpinned(): Promise<void> {
    return this.#options.flusher.request(this.#flushUnpinned);
  }

  /** See `KvEngine.location`. */
  get location(): string {
    return this.#options.engine.location;
  }

  /** See `KvEngine.replacedFiles`. */
  async replacedFiles(): Promise<readonly string[]> {
    return (await this.#options.engine.replacedFiles?.()) ?? [];
  }

  /** See `FreeSpace.spareBytes`. A disk that fails is reported by the next write. */
  async spareBytes(): Promise<number> {
    return (await this.#options.engine.space?.spareBytes().catch(() => Infinity)) ?? Infinity;
  }

  /** With what running jobs have reserved: for decisions that cannot be taken back. */
  async lastingSpareBytes(): Promise<number> {
    return (await this.spareBytes()) + (this.#options.engine.space?.jobsBytes ?? 0);
  }

  /** See `KvEngine.checkRoomToRewrite`. */
  async checkRoom(): Promise<void> {
    await this.#options.engine.checkRoomToRewrite?.(namespaceBounds(NAMESPACE.change));
  }

  /**
   * Reclaims all values and their history. Resolves with false if the state closes first, or if a
   * merge of a `rewrite` has failed. Fails with `STORE_NO_SPACE` at a piece that does not fit.
   */
  async pass(mode: ReclaimMode, { below, ...options }: PassOptions = {}): Promise<boolean> {
    const { engine, applied, isClosed } = this.#options;
    const { location } = engine;
    // What is written during the pass would make its last piece long.
    const next = applied().revision + 1;
    const changes = changeBounds(0, (mode === 'reclaim' ? below : undefined) ?? next);
    for (const range of [changes, namespaceBounds(NAMESPACE.index)])
      await this.run(range, mode, options);
    if (mode === 'reclaim') return !isClosed();
    // Ended leases would keep data that fits only by its compression beyond the quota.
    await this.run(namespaceBounds(NAMESPACE.lease), 'reclaim', options);
    // LevelDB reports a failed merge only at the next write, which then moves the engine (S66).
    await this.deleteUnpinned();
    return !isClosed() && engine.location === location;
  }

  async run(
    range: EngineRange,
    mode: ReclaimMode,
    options: PassOptions & Pick<ReclaimOptions, 'pieceBytes'> = {},
  ): Promise<void> {
    const { engine, flusher, isClosed } = this.#options;
    const runFlush = async (flush: Flush, { start, end = start }: EngineRange): Promise<void> => {
      await flusher.request(async (onRoom) => {
        // This makes a table that overlaps the whole piece.
        if (mode === 'rewrite') await writeAgain(engine, [start, end]);
        await flush(onRoom);
      });
    };
    await engine
      .reclaim(range, { ...options, isCanceled: isClosed, runFlush })
      .catch((error: unknown) => {
        // The engine of a replaced state is being closed and deleted.
        if (!isClosed()) throw error;
      });
  }
}
