/**
 * The running calls of `compactRange`, and what must wait for them (S79).
 *
 * When LevelDB 1.20 records an error, the caller of a manual merge leaves at once, and clears the
 * pointer to its request. The merge follows that pointer when it ends, and the process crashes. The
 * merge's own errors are harmless, since it keeps the lock from then on. There are two others: a
 * memory table that cannot be written, and a log that cannot be synced. So during a manual merge no
 * flush begins, and the engine syncs the log itself.
 *
 * Bulk writes could still fill the buffer, of which LevelDB would make a table. No check of the
 * disk can promise that this succeeds, so they wait for the rest of the merge.
 */
import { mark } from '../../../../base/mark';
import type { TunedOptions } from '../settings';
import { EMPTY_RANGE_KEY } from './control-keys';

/** LevelDB's allocator may leave a quarter of each block unused, and begins with a whole one. */
const SURELY_FITTING_SHARE = 0.7;

/** The part of a database that is needed here. */
export interface Compacting {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
}

/** The compactions of one database. Each begins by switching the log. */
export class Compactions {
  /** Set while no further one may start, and resolves after that. */
  blocker: Promise<void> | undefined;
  readonly #database: Compacting;
  readonly #options: TunedOptions;
  readonly #running = new Set<Promise<void>>();
  /** What surely fits the buffer beside the running merge. Undefined without one. */
  #roomBytes: number | undefined;

  constructor(database: Compacting, options: TunedOptions) {
    this.#database = database;
    this.#options = options;
  }

  /** Whether a manual merge may be running. */
  get isMerging(): boolean {
    return this.#roomBytes !== undefined;
  }

  isRunning(compacted: Promise<void>): boolean {
    return this.#running.has(compacted);
  }

  /** Resolves when the compaction has ended. From `EMPTY_RANGE_KEY` on, it merges nothing. */
  start(start: Uint8Array, end: Uint8Array): Promise<void> {
    const { tuning, writeBufferBytes } = this.#options;
    const compacted = this.#database
      .compactRange(start, end)
      .finally(() => void this.#running.delete(compacted));
    this.#running.add(compacted);
    if (start !== EMPTY_RANGE_KEY) {
      this.#roomBytes = SURELY_FITTING_SHARE * writeBufferBytes;
      this.#blockUntil(compacted);
    } else if (this.#running.size >= tuning.level.compactionsMax) {
      this.#blockUntil(Promise.race(this.#running));
    }
    return compacted;
  }

  /**
   * What a write must wait for, if it may make LevelDB switch its log. LevelDB looks at its buffer
   * before a write, so the one that fills it still passes.
   */
  admit(bytes: number): Promise<void> | undefined {
    if (this.#roomBytes === undefined) return undefined;
    if (this.#roomBytes < 0) {
      mark('buffer full during a merge');
      return this.blocker;
    }
    this.#roomBytes -= bytes;
    return undefined;
  }

  #blockUntil(ended: Promise<void>): void {
    const unblock = (): void => (this.blocker = this.#roomBytes = undefined);
    this.blocker = ended.then(unblock, unblock);
  }
}
