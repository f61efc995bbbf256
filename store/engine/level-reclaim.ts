/**
 * Frees the space of removed records in pieces, because LevelDB deletes the files of a merge under
 * the lock that every read takes: 2 GiB at once would block the event loop for a second.
 *
 * Each piece also rewrites all of level 1, and has priority over the merges that drain that level.
 * Pieces in a row would let it grow until writes stall, so each waits for those merges first.
 *
 * On a tight disk the pieces are smaller. If none fits, the reclaim fails with `STORE_NO_SPACE`,
 * unless it is forced.
 */
import { mark } from '../../base/mark';
import { delay, type Clock } from '../../base/ports/clock';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import type { StoreTuning } from '../tuning';
import type { EngineIterator, EngineRange, Flush, ReclaimOptions } from './engine';
import { splitAtTables, type LevelTable } from './level-manifest';
import { fittingPart, measureLive, rewriteRefusal, type LevelSpace } from './level-space';

const BACKLOG_POLL_MS = 100;
const SPACE_POLL_MS = 500;

/** The parts of a database that reclaiming works on. */
export interface ReclaimedLevel {
  /** Without it, no piece waits. */
  readonly clock: Clock | undefined;
  readonly limits: StoreTuning['reclaim'];
  /** `leveldb.stats`: a table with each level's number, files and MiB. */
  stats(): string;
  sizeBytes(): Promise<number>;
  tables(): Promise<Iterable<LevelTable>>;
  /** Without it, every piece fits. */
  readonly space?: (() => Promise<LevelSpace>) | undefined;
  iterate(range: EngineRange): EngineIterator;
  /** Resolves when the flush has finished, perhaps before the compaction of `range`. */
  flush(range: EngineRange, onRoom?: () => void): Promise<{ readonly compacted: Promise<void> }>;
}

/** See `KvEngine.pieceBytes`. */
export async function pieceBytesOf(level: ReclaimedLevel): Promise<number> {
  const bytesMin = hasMergeBacklog(level) ? level.limits.largePieceBytes : 0;
  return Math.max(bytesMin, (await level.sizeBytes()) / level.limits.piecesMax);
}

/** See `KvEngine.checkRoomToRewrite`. */
export async function checkRoomToRewrite(level: ReclaimedLevel, kept: EngineRange): Promise<void> {
  const space = await level.space?.();
  if (space === undefined || rewriteRefusal(space) === undefined) return;
  const liveBytes = await measureLive(level.iterate(kept), space.freeBytes);
  const refusal = rewriteRefusal({ ...space, liveBytes });
  if (refusal !== undefined) throw refusal;
}

/** See `KvEngine.reclaim`. */
export async function reclaimInPieces(
  level: ReclaimedLevel,
  range: EngineRange,
  options: ReclaimOptions,
): Promise<void> {
  const { pieceBytes, isCanceled = () => false, runFlush = (flush: Flush) => flush() } = options;
  const { largePieceBytes, backlogWaitMsMax } = level.limits;
  const bytes = pieceBytes ?? Math.max(largePieceBytes, await pieceBytesOf(level));
  const pieces = splitAtTables(range, await level.tables(), bytes);
  for (let next = pieces.shift(); next !== undefined; next = pieces.shift()) {
    for (let ms = 0; level.clock && ms < backlogWaitMsMax; ms += BACKLOG_POLL_MS) {
      if (isCanceled() || !hasMergeBacklog(level)) break;
      mark('reclaim waits for merges');
      await delay(level.clock, BACKLOG_POLL_MS);
    }
    const piece = await awaitFittingPart(level, next, options);
    if (piece === undefined) return;
    if (piece.end !== undefined && piece.end !== next.end)
      pieces.unshift({ ...next, start: piece.end });
    // Later flushes, and so applies, do not wait for its merges, which can take many seconds.
    let compacted = Promise.resolve();
    await runFlush(
      async (onRoom) => void ({ compacted } = await level.flush(piece, onRoom)),
      piece,
    );
    mark('piece reclaimed');
    await compacted;
  }
}

/** Undefined once the reclaim is canceled. */
async function awaitFittingPart(
  level: ReclaimedLevel,
  piece: EngineRange,
  { isCanceled = () => false, isForced = false }: ReclaimOptions,
): Promise<EngineRange | undefined> {
  const { clock, limits } = level;
  let liveBytes: number | undefined;
  for (let ms = 0; !isCanceled(); ms += SPACE_POLL_MS) {
    const space = await level.space?.();
    if (space !== undefined && fittingPart(space, piece) instanceof Error && !isCanceled()) {
      liveBytes ??= await measureLive(level.iterate({ start: EMPTY_BYTES }), space.freeBytes);
    }
    const part = space === undefined ? piece : fittingPart({ ...space, liveBytes }, piece);
    if (isCanceled()) break;
    if (!(part instanceof Error)) return part;
    if (clock === undefined || ms >= limits.spaceWaitMsMax) {
      if (isForced) return piece;
      throw part;
    }
    await delay(clock, SPACE_POLL_MS);
  }
  return undefined;
}

function hasMergeBacklog(level: ReclaimedLevel): boolean {
  const [, mib = '0'] = /^ +1 +\d+ +(\d+)/m.exec(level.stats()) ?? [];
  return Number(mib) > level.limits.backlogMib;
}
