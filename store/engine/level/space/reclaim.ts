/**
 * Frees the space of removed records in pieces, because LevelDB deletes the files of a merge under
 * the lock that every read takes: 2 GiB at once would block the event loop for a second.
 *
 * Each piece also rewrites all of level 1, and has priority over the merges that drain that level.
 * Pieces in a row would let it grow until writes stall, so each waits for those merges first.
 *
 * Only so much can be written beside a piece (S79), so pieces are smaller beside many writes.
 *
 * On a tight disk the pieces are smaller. If none fits, the reclaim fails with `STORE_NO_SPACE`,
 * unless it is forced.
 */
import { mark } from '../../../../base/mark';
import { delay, type Clock } from '../../../../base/ports/clock';
import { EMPTY_BYTES } from '../../../../base/encoding/bytes';
import type { StoreTuning } from '../../../tuning';
import type { EngineIterator, EngineRange, Flush, ReclaimOptions } from '../../engine';
import type { FreeSpace, Reservation } from '../../free-space';
import { splitAtTables, type LevelTable } from '../formats/manifest';
import {
  fittingPart,
  measureLive,
  rewriteRefusal,
  writtenBytes,
  type LevelSpace,
} from './merge-space';

const BACKLOG_POLL_MS = 100;
const SPACE_POLL_MS = 500;

/** The parts of a database that reclaiming works on. */
export interface ReclaimedLevel {
  /** Without it, no piece waits. */
  readonly clock: Clock | undefined;
  readonly limits: StoreTuning['reclaim'];
  /** Whether clients write so much that they would have to wait for a large piece. */
  isBusy(): boolean;
  /** `leveldb.stats`: a table with each level's number, files and MiB. */
  stats(): string;
  sizeBytes(): Promise<number>;
  tables(): Promise<Iterable<LevelTable>>;
  /** The size of the tables that a merge writes. */
  readonly tableBytes: number;
  /** Without it, every piece fits. */
  readonly space?: FreeSpace | undefined;
  /** Rejects if a table of the range is damaged, which a merge would hide. */
  checkTables?(range: EngineRange): Promise<unknown> | undefined;
  iterate(range: EngineRange): EngineIterator;
  /** Resolves when the flush has finished, perhaps before the compaction of `range`. */
  flush(range: EngineRange, onRoom?: () => void): Promise<{ readonly compacted: Promise<void> }>;
}

interface Piece extends EngineRange {
  /** Whether the range is a part of a larger piece. */
  readonly isCut?: boolean;
}

/** See `KvEngine.pieceBytes`. */
export async function pieceBytesOf(level: ReclaimedLevel): Promise<number> {
  const bytesMin = hasMergeBacklog(level) ? level.limits.largePieceBytes : 0;
  return Math.max(bytesMin, (await level.sizeBytes()) / level.limits.piecesMax);
}

/** See `KvEngine.checkRoomToRewrite`. */
export async function checkRoomToRewrite(level: ReclaimedLevel, kept: EngineRange): Promise<void> {
  const space = await spaceOf(level);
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
  const { largePieceBytes, busyPieceBytes, backlogWaitMsMax } = level.limits;
  const bytes = pieceBytes ?? Math.max(largePieceBytes, await pieceBytesOf(level));
  const pieces: Piece[] = splitAtTables(range, await level.tables(), bytes);
  for (let next = pieces.shift(); next !== undefined; next = pieces.shift()) {
    // A piece is cut only once, or the pass could follow new tables for ever.
    if (next.isCut !== true && level.isBusy()) {
      const parts = splitAtTables(next, await level.tables(), busyPieceBytes);
      pieces.unshift(...parts.map((part) => ({ ...part, isCut: true })));
      continue;
    }
    for (let ms = 0; level.clock && ms < backlogWaitMsMax; ms += BACKLOG_POLL_MS) {
      if (isCanceled() || !hasMergeBacklog(level)) break;
      mark('reclaim waits for merges');
      await delay(level.clock, BACKLOG_POLL_MS);
    }
    const reserved = await reserveFittingPart(level, next, options);
    if (reserved === undefined) return;
    const { piece, reservation } = reserved;
    if (piece.end !== undefined && piece.end !== next.end)
      pieces.unshift({ ...next, start: piece.end });
    // Later flushes, and so applies, do not wait for its merges, which can take many seconds.
    let compacted = Promise.resolve();
    try {
      await level.checkTables?.(piece);
      if (isCanceled()) return;
      await runFlush(
        async (onRoom) => void ({ compacted } = await level.flush(piece, onRoom)),
        piece,
      );
      mark('piece reclaimed');
      await compacted;
    } finally {
      reservation?.release();
    }
    if (pieces.length > 0) await options.pause?.();
  }
}

async function spaceOf(level: ReclaimedLevel): Promise<LevelSpace | undefined> {
  const { space, tableBytes } = level;
  if (space === undefined) return undefined;
  const tables = [...(await level.tables())];
  const freeBytes = await space.freeBytes();
  return { tables, tableBytes, freeBytes, reservedBytes: space.reservedBytes };
}

/** Undefined once the reclaim is canceled. */
async function reserveFittingPart(
  level: ReclaimedLevel,
  piece: EngineRange,
  { isCanceled = () => false, isForced = false }: ReclaimOptions,
): Promise<{ readonly piece: EngineRange; readonly reservation?: Reservation } | undefined> {
  const { clock, limits, space: owner } = level;
  let liveBytes: number | undefined;
  for (let ms = 0; !isCanceled(); ms += SPACE_POLL_MS) {
    const found = await spaceOf(level);
    if (isCanceled()) break;
    if (found === undefined || owner === undefined) return { piece };
    if (fittingPart(found, piece) instanceof Error) {
      liveBytes ??= await measureLive(level.iterate({ start: EMPTY_BYTES }), found.freeBytes);
    }
    const space = { ...found, liveBytes, reservedBytes: owner.reservedBytes };
    const part = fittingPart(space, piece);
    if (isCanceled()) break;
    if (!(part instanceof Error)) {
      return { piece: part, reservation: owner.reserve(writtenBytes(space, part)) };
    }
    if (clock === undefined || ms >= limits.spaceWaitMsMax) {
      if (isForced) return { piece };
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
