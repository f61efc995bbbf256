/**
 * Frees the space of removed records in pieces, because LevelDB deletes the files of a merge under
 * the lock that every read takes: 2 GiB at once would block the event loop for a second.
 *
 * Each piece also rewrites all of level 1, and has priority over the merges that drain that level.
 * Pieces in a row would let it grow until writes stall, so each waits for those merges first.
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { EngineRange, ReclaimOptions } from './engine';
import { splitAtTables, type LevelTable } from './level-manifest';

/** The least size where pieces may have to wait: in a whole pass, and while merges are behind. */
const LARGE_PIECE_BYTES = 128 * 1024 * 1024;
/** The most pieces of a reclaim. Each also rewrites the tables at its ends, which may be large. */
const PIECES_MAX = 64;
/** Under a load that keeps the merges behind, space is still freed. */
const BACKLOG_WAIT_MS_MAX = 30_000;
const BACKLOG_POLL_MS = 100;
/**
 * Three times its limit. LevelDB merges the level that is furthest over its limit, so level 1 stays
 * above this while any level is as far behind.
 */
const LEVEL_1_MIB_MAX = 30;

/** The parts of a database that reclaiming works on. */
export interface ReclaimedLevel {
  /** Without it, no piece waits. */
  readonly clock: Clock | undefined;
  /** `leveldb.stats`: a table with each level's number, files and MiB. */
  stats(): string;
  sizeBytes(): Promise<number>;
  tables(): Promise<Iterable<LevelTable>>;
  /** Resolves when the flush has finished, perhaps before the compaction of `range`. */
  flush(range: EngineRange, onRoom?: () => void): Promise<{ readonly compacted: Promise<void> }>;
}

/** See `KvEngine.pieceBytes`. */
export async function pieceBytesOf(level: ReclaimedLevel): Promise<number> {
  const bytesMin = hasMergeBacklog(level) ? LARGE_PIECE_BYTES : 0;
  return Math.max(bytesMin, (await level.sizeBytes()) / PIECES_MAX);
}

/** See `KvEngine.reclaim`. */
export async function reclaimInPieces(
  level: ReclaimedLevel,
  range: EngineRange,
  { pieceBytes, isCanceled = () => false, runFlush = (flush) => flush() }: ReclaimOptions,
): Promise<void> {
  const bytes = pieceBytes ?? Math.max(LARGE_PIECE_BYTES, await pieceBytesOf(level));
  for (const piece of splitAtTables(range, await level.tables(), bytes)) {
    for (let ms = 0; level.clock && ms < BACKLOG_WAIT_MS_MAX; ms += BACKLOG_POLL_MS) {
      if (isCanceled() || !hasMergeBacklog(level)) break;
      await delay(level.clock, BACKLOG_POLL_MS);
    }
    if (isCanceled()) return;
    // Later flushes, and so applies, do not wait for its merges, which can take many seconds.
    let compacted = Promise.resolve();
    await runFlush(
      async (onRoom) => void ({ compacted } = await level.flush(piece, onRoom)),
      piece,
    );
    await compacted;
  }
}

function hasMergeBacklog(level: ReclaimedLevel): boolean {
  const [, mib = '0'] = /^ +1 +\d+ +(\d+)/m.exec(level.stats()) ?? [];
  return Number(mib) > LEVEL_1_MIB_MAX;
}
