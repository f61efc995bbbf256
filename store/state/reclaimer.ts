/**
 * Frees the space of removed records, while applies and reads continue. It works in pieces, because
 * LevelDB deletes the files of a merge under the lock that every read takes: 2 GiB at once would
 * block the event loop for a second. Each piece is a flush, since LevelDB switches its log (S4).
 *
 * Each piece also rewrites all of level 1, and has priority over the merges that drain that level.
 * Pieces in a row would let it grow until writes stall, so each waits for those merges first.
 */
import { delay, type Clock } from '../../base/ports/clock';
import { writeAgain, type EngineRange, type KvEngine } from '../engine';
import type { AppliedRecord } from '../mvcc';
import type { Flusher } from './flusher';
import type { ReadViews } from './read/read-view';
import type { StateExport } from './snapshot/state-export';

/** About how much one piece covers, at least. */
export const PIECE_BYTES_MIN = 32 * 1024 * 1024;
/** The same where pieces may have to wait: in a whole pass, and while merges are behind. */
const LARGE_PIECE_BYTES = 4 * PIECE_BYTES_MIN;
/** Each piece also rewrites the tables at its ends, and a large store has large tables. */
const PIECES_MAX = 64;
/** Under a load that keeps the merges behind, space is still freed. */
const BACKLOG_WAIT_MS_MAX = 30_000;
const BACKLOG_POLL_MS = 100;

/** The parts of a state that it works on. */
export interface ReclaimerOptions {
  readonly flusher: Flusher;
  readonly isClosed: () => boolean;
  readonly engine: KvEngine;
  readonly clock: Clock | undefined;
  readonly views: Pick<ReadViews, 'close'>;
  readonly applied: () => AppliedRecord;
}

/** Reclaims the ranges of one state. */
export class Reclaimer {
  /** The last scrub, unless it has passed. It lasts for minutes, and can be done again later. */
  scrub:
    { readonly source: StateExport; readonly isRetry: boolean; isHurried: boolean } | undefined;
  /** The watches or shutdowns that wait for a sweep. While there is one, no piece waits. */
  waitingCallers = 0;
  readonly #options: ReclaimerOptions;
  readonly #flushUnpinned: KvEngine['flush'] = (onRoom) => {
    this.#options.views.close();
    return this.#options.engine.flush(onRoom);
  };

  constructor(options: ReclaimerOptions) {
    this.#options = options;
  }

  /** Makes a running scrub fail with `STORE_STOPPED`, if its snapshot pins removed records. */
  unpin(): void {
    const { revision, compactRevision } = this.#options.applied();
    const seen = this.scrub?.source.view;
    if (seen?.revision !== revision || seen.compactRevision !== compactRevision) {
      this.scrub?.source.close();
    }
  }

  /** Lets a retried scrub finish without pauses, since repeated deletes would abort every one. */
  unpinOrHurry(): void {
    if (this.scrub?.isRetry === true) this.scrub.isHurried = true;
    else this.unpin();
  }

  /** LevelDB deletes the files that a reader has pinned only at its next flush or merge. */
  freeUnpinned(): void {
    // A failure stays in the queue or the flusher, and so fails a later apply.
    this.#options.flusher.request(this.#flushUnpinned).catch(() => undefined);
  }

  /**
   * `rewrite` also rewrites the tables of LevelDB's lowest level. It leaves those alone unless a
   * newer table overlaps them, so a record that got there with its tombstone would stay.
   */
  async run(range: EngineRange, mode: 'reclaim' | 'rewrite', bytes?: number): Promise<void> {
    const { engine, isClosed } = this.#options;
    const pieceBytes = bytes ?? Math.max(LARGE_PIECE_BYTES, await this.pieceBytes());
    if (isClosed()) return;
    for (const piece of await engine.split(range, pieceBytes)) await this.#runPiece(piece, mode);
  }

  /** About how much one piece should cover now. */
  async pieceBytes(): Promise<number> {
    const { engine, isClosed } = this.#options;
    if (isClosed()) return PIECE_BYTES_MIN;
    const bytesMin = engine.hasMergeBacklog() ? LARGE_PIECE_BYTES : PIECE_BYTES_MIN;
    return Math.max(bytesMin, (await engine.sizeBytes()) / PIECES_MAX);
  }

  /** Later flushes, and so applies, do not wait for its merges, which can take many seconds. */
  async #runPiece(piece: EngineRange, mode: 'reclaim' | 'rewrite'): Promise<void> {
    const { engine, flusher, views } = this.#options;
    await this.#waitForMerges();
    let merging = Promise.resolve();
    const flush = (onRoom?: () => void): Promise<void> =>
      new Promise((resolve, reject) => {
        merging = engine.reclaim(piece, onRoom, resolve);
        merging.then(resolve, reject);
      });
    // Deletes that are only in the overlay would be pinned by the view for the next read.
    await flusher.request();
    await flusher.request(async (onRoom) => {
      const { start, end = start } = piece;
      // This makes a table that overlaps the whole piece.
      if (mode === 'rewrite') await writeAgain(engine, [start, end]);
      views.close();
      await flush(onRoom);
    });
    await merging;
  }

  async #waitForMerges(): Promise<void> {
    const { engine, clock, isClosed } = this.#options;
    for (let waitedMs = 0; waitedMs < BACKLOG_WAIT_MS_MAX; waitedMs += BACKLOG_POLL_MS) {
      if (this.waitingCallers > 0) return;
      if (clock === undefined || isClosed() || !engine.hasMergeBacklog()) return;
      await delay(clock, BACKLOG_POLL_MS);
    }
  }
}
