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
 * disk can promise that this succeeds, so they are slowed, and at last wait for the merge's end.
 */
import { mark } from '../../../../base/mark';
import { delay } from '../../../../base/ports/clock';
import type { TunedOptions } from '../settings';
import { EMPTY_RANGE_KEY } from './control-keys';
import { MergeRoom } from './merge-room';

/** What is expected of the first merge. Each later one is expected to take as long as the last. */
const FIRST_MERGE_MS = 1_000;
/** Recent writes count for about this long, which is the time of a large merge. */
const RECENT_MS = 2_000;
/** From this share of the buffer on, such writes would soon be slowed beside a merge. */
const BUSY_SHARE = 1 / 8;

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
  /** Undefined without a manual merge. */
  #merge: { readonly room: MergeRoom; readonly ended: AbortSignal } | undefined;
  #lastMergeMs = FIRST_MERGE_MS;
  readonly #recent = { bytes: 0, atMs: 0 };

  constructor(database: Compacting, options: TunedOptions) {
    this.#database = database;
    this.#options = options;
  }

  /** Whether a manual merge may be running. */
  get isMerging(): boolean {
    return this.#merge !== undefined;
  }

  /** Whether so much is being written that a merge should be short. */
  get isBusy(): boolean {
    const { clock, writeBufferBytes } = this.#options;
    return clock !== undefined && this.#countRecent(0) > BUSY_SHARE * writeBufferBytes;
  }

  isRunning(compacted: Promise<void>): boolean {
    return this.#running.has(compacted);
  }

  /** Resolves when the compaction has ended. From `EMPTY_RANGE_KEY` on, it merges nothing. */
  start(start: Uint8Array, end: Uint8Array): Promise<void> {
    const { tuning } = this.#options;
    const compacted = this.#database
      .compactRange(start, end)
      .finally(() => void this.#running.delete(compacted));
    this.#running.add(compacted);
    if (start !== EMPTY_RANGE_KEY) {
      this.#beginMerge(compacted);
      this.#blockUntil(compacted);
    } else if (this.#running.size >= tuning.level.compactionsMax) {
      this.#blockUntil(Promise.race(this.#running));
    }
    return compacted;
  }

  /** What a write must wait for, if it may make LevelDB switch its log. */
  admit(bytes: number): Promise<void> | undefined {
    this.#countRecent(bytes);
    if (this.#merge?.room.take(bytes) !== false) return undefined;
    mark('buffer full during a merge');
    return this.blocker;
  }

  /** The pause that a write owes beside a merge. It ends with the merge at the latest. */
  pauseAfter(bytes: number): Promise<void> | undefined {
    const { clock } = this.#options;
    if (clock === undefined || this.#merge === undefined) return undefined;
    const ms = this.#merge.room.pauseMsAfter(bytes, clock.monotonicMs());
    return ms >= 1 ? delay(clock, ms, this.#merge.ended) : undefined;
  }

  #beginMerge(compacted: Promise<void>): void {
    const startMs = this.#nowMs;
    const ended = new AbortController();
    const room = new MergeRoom(this.#options.writeBufferBytes, startMs, this.#lastMergeMs);
    this.#merge = { room, ended: ended.signal };
    const end = (): void => {
      this.#lastMergeMs = this.#nowMs - startMs;
      ended.abort();
    };
    compacted.then(end, end);
  }

  /** Adds to a sum that decays, and returns it. */
  #countRecent(bytes: number): number {
    const recent = this.#recent;
    const nowMs = this.#nowMs;
    recent.bytes = recent.bytes * Math.exp((recent.atMs - nowMs) / RECENT_MS) + bytes;
    recent.atMs = nowMs;
    return recent.bytes;
  }

  get #nowMs(): number {
    return this.#options.clock?.monotonicMs() ?? 0;
  }

  #blockUntil(ended: Promise<void>): void {
    const unblock = (): void => (this.blocker = this.#merge = undefined);
    this.blocker = ended.then(unblock, unblock);
  }
}
