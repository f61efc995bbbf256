/**
 * How much of a range LevelDB can merge in the disk's free space (S66). A merge writes its output
 * before it deletes its input, and the table check keeps that input for some seconds more. So a
 * piece needs room for a copy of every table that it touches, or else of all records that remain.
 */
import { bytesId } from '../../../../base/encoding/bytes';
import { storeError, type StoreError } from '../../../errors';
import type { EngineIterator, EngineRange } from '../../engine';
import { splitAtTables, type LevelTable } from '../formats/manifest';

/** LevelDB lets a table span this many full tables of the next level. */
const SPANNED_TABLES = 10;
/** A merge may copy removed records in the tables at its ends, whose tombstones it lacks. */
const EDGE_TABLES = 4;
const MEASURED_RECORDS = 1_000;

/** A database and its disk at one moment. */
export interface LevelSpace {
  readonly tables: readonly LevelTable[];
  /** The size of the tables that a merge writes. */
  readonly tableBytes: number;
  readonly freeBytes: number;
  /** The part of the free space that clients' writes and other jobs have reserved. */
  readonly reservedBytes: number;
  /** An upper bound on the size of the records that a merge keeps, if one is known. */
  readonly liveBytes?: number | undefined;
}

/** Adds up the records, and closes the iterator. Infinity above `bytesMax`, or if a read fails. */
export async function measureLive(records: EngineIterator, bytesMax: number): Promise<number> {
  try {
    for (let bytes = 0; bytes <= bytesMax;) {
      const chunk = await records.next(MEASURED_RECORDS);
      if (chunk.length === 0) return bytes;
      for (const { key, value } of chunk) bytes += key.length + value.length;
    }
    return Infinity;
  } catch {
    return Infinity;
  } finally {
    await records.close();
  }
}

/** A leading part of `range` whose merge fits, or else the error that says what is lacking. */
export function fittingPart(space: LevelSpace, range: EngineRange): EngineRange | StoreError {
  const cuts = splitAtTables(range, space.tables, 1);
  for (let count = cuts.length; ; count >>= 1) {
    const part = { start: range.start, end: cuts[count - 1]?.end };
    const refusal = refusalOf(space, part);
    if (refusal === undefined) return part;
    if (count === 1) return refusal;
  }
}

/** Why a rewrite of all tables cannot succeed, if even the piece of the largest does not fit. */
export function rewriteRefusal(space: LevelSpace): StoreError | undefined {
  const [largest] = space.tables.filter(({ level }) => level > 1).sort((a, b) => b.size - a.size);
  const key = Buffer.from(largest?.smallest ?? '', 'latin1');
  return refusalOf(space, { start: key, end: key });
}

/** What merging a range may write before it frees anything. */
export function writtenBytes(space: LevelSpace, range: EngineRange): number {
  const { liveBytes = Infinity, tableBytes } = space;
  return Math.min(mergedBytes(space, range), liveBytes + EDGE_TABLES * tableBytes);
}

function refusalOf(space: LevelSpace, range: EngineRange): StoreError | undefined {
  const neededBytes = writtenBytes(space, range) + space.reservedBytes;
  if (neededBytes <= space.freeBytes) return undefined;
  const obstacle = `rewriting the tables needs ${neededBytes} free bytes, and the disk has ${space.freeBytes}`;
  return storeError('STORE_NO_SPACE', `Cannot reclaim space: ${obstacle}`, {
    details: { obstacle },
  });
}

/**
 * The piece's flush spans all keys, and so merges levels 0 and 1 whole. In each deeper level the
 * tables from above reach beyond both ends of the piece.
 */
function mergedBytes({ tables, tableBytes }: LevelSpace, { start, end }: EngineRange): number {
  const first = bytesId(start);
  const last = end && bytesId(end);
  const edgeBytes = 2 * (SPANNED_TABLES + 1) * tableBytes;
  const besideBytes = new Map<number, number>();
  let bytes = 0;
  for (const { level, size, smallest, largest } of tables) {
    const isInside = largest >= first && (last === undefined || smallest <= last);
    if (level <= 1 || isInside) bytes += size;
    else besideBytes.set(level, (besideBytes.get(level) ?? 0) + size);
  }
  for (const beside of besideBytes.values()) bytes += Math.min(beside, edgeBytes);
  return bytes;
}
