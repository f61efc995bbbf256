/**
 * Reads what is left of a log with holes (docs/internals/wal-format.md#holes): every intact batch,
 * also past the damage. Batches that follow each other form a run. It changes nothing.
 *
 * The last run has the true term, vote and end of the log if only zeros or a torn batch follow it,
 * and neither the state nor `synced-end` is ahead of it.
 */
import { viewOf } from '../../base/encoding/bytes';
import type { Disk } from '../../base/ports/disk';
import type { HardState, Index, Term } from '../core';
import { isPositionMark, type LogEnd } from './batch';
import { judgeTail } from './damage';
import { newerHardState } from './hard-state';
import { isZero, readHeader, RECORD_TYPE, SECTOR_BYTES } from './record';
import { Replay } from './replay';
import type { Run } from './runs';
import {
  decodeSegmentHeader,
  scanSegment,
  SEGMENT_HEADER_BYTES,
  segmentNames,
  type ScannedBatch,
  type SegmentHeader,
  type SegmentName,
} from './segment';
import { StableLog } from './stable-log';
import { findUnreached, readSyncedEnds } from './synced-end';

/** The readable part of a log. */
export interface Remains {
  /** The header of the newest segment that has a readable one. */
  readonly header: SegmentHeader;
  /** Oldest first. */
  readonly runs: readonly Run[];
  /** The newest readable one. */
  readonly hardState: HardState;
  /** Whether the last run ends where the log did, so that no later vote or entry can be hidden. */
  readonly isEndIntact: boolean;
  /** Where `synced-end` says that the log ended, if that batch is unreadable (R70). */
  readonly unreached?: LogEnd | undefined;
}

interface Piece {
  readonly batch: ScannedBatch;
  /** The chain value after the batch; `end` is the offset there. */
  readonly chain: number;
  readonly end: number;
}

/** Undefined if no segment has a readable header. */
export async function readRemains(disk: Disk, directory: string): Promise<Remains | undefined> {
  const names = segmentNames(await disk.list(directory)).reverse();
  const segments: Piece[][] = [];
  let hardState: HardState = { term: 0 as Term, vote: undefined, commitIndex: 0 as Index };
  let isEndIntact = true;
  let newest: SegmentHeader | undefined;
  let next: SegmentHeader | undefined;
  let sequence = 0;
  for (const name of names) {
    if (next !== undefined && name.sequence > next.previousSequence) continue;
    const bytes = (await disk.readFile(`${directory}/${name.name}`)) ?? new Uint8Array(0);
    const header = decodeSegmentHeader(bytes);
    if (!('salt' in header) || header.logId !== (newest ?? header).logId) {
      isEndIntact &&= next !== undefined || isZero(bytes, SEGMENT_HEADER_BYTES, bytes.length);
      isEndIntact &&= next !== undefined || bytes.length > SEGMENT_HEADER_BYTES;
      continue;
    }
    newest ??= header;
    const isLinked = next?.previousSequence === name.sequence;
    const pieces = findBatches(bytes, header, isLinked ? (next?.prevEnd ?? 0) : bytes.length);
    if (next === undefined) {
      const verdict = judgeEnd(bytes, header, pieces.at(-1));
      const isTorn = verdict.kind === 'torn';
      if (isTorn) hardState = newerHardState(hardState, verdict.hardState);
      isEndIntact &&= (isTorn || verdict.kind === 'end') && isWhole(bytes, header, name);
      if (pieces.length === 0) continue;
      sequence = header.sequence;
    }
    segments.unshift(pieces);
    next = header;
  }
  if (newest === undefined) return undefined;
  const pieces = segments.flat();
  for (const { batch } of pieces) hardState = newerHardState(hardState, batch.seal.hardState);
  const { runs, isConsistent } = replayRuns(pieces);
  const last = { logId: newest.logId, sequence, batch: pieces.at(-1)?.batch.seal.batch ?? 0 };
  const unreached = findUnreached(await readSyncedEnds(disk, directory), last);
  isEndIntact &&= isConsistent && runs.length > 0 && unreached === undefined;
  return { header: newest, runs, hardState, isEndIntact, unreached };
}

function isWhole(bytes: Uint8Array, header: SegmentHeader, { isCut }: SegmentName): boolean {
  return isCut || bytes.length >= header.bytes;
}

/** In order of their numbers. A batch that is also in its predecessor's place counts once. */
function findBatches(bytes: Uint8Array, header: SegmentHeader, limit: number): Piece[] {
  const view = viewOf(bytes);
  const found = new Map<number, Piece>();
  for (let from = SEGMENT_HEADER_BYTES; from < Math.min(limit, bytes.length);) {
    const first = readHeader(bytes, view, from, header.salt);
    const here = first && { ...header, prevChain: first.prevChain, firstBatch: first.batch };
    const scan = here && scanSegment(bytes, here, { from, limit, keepAbove: 0 });
    for (const [i, batch] of scan?.batches.entries() ?? []) {
      const after = scan?.batches[i + 1];
      const chain = after?.chainBefore ?? scan?.chain ?? 0;
      const end = after?.start ?? scan?.end ?? 0;
      found.set(batch.seal.batch, { batch, chain, end });
    }
    from = Math.max(from + SECTOR_BYTES, scan?.end ?? 0);
  }
  return [...found].sort(([a], [b]) => a - b).map(([, piece]) => piece);
}

function judgeEnd(
  bytes: Uint8Array,
  header: SegmentHeader,
  last: Piece | undefined,
): ReturnType<typeof judgeTail> {
  const after = last && { ...header, prevChain: last.chain, firstBatch: last.batch.seal.batch + 1 };
  const options = { from: last?.end ?? SEGMENT_HEADER_BYTES, limit: bytes.length, keepAbove: 0 };
  return judgeTail(bytes, after ?? header, scanSegment(bytes, after ?? header, options));
}

/** Stops at a batch that contradicts its run, which no hole explains. */
function replayRuns(pieces: readonly Piece[]): { runs: Run[]; isConsistent: boolean } {
  const replays: { log: StableLog; replay: Replay }[] = [];
  let isConsistent = true;
  for (const [i, { batch }] of pieces.entries()) {
    if (pieces[i - 1]?.chain !== batch.chainBefore) {
      const log = logBefore(batch);
      replays.push({ log, replay: new Replay(log) });
    }
    try {
      replays.at(-1)?.replay.apply('', batch);
    } catch {
      isConsistent = false;
      break;
    }
  }
  const runs = replays.map(({ log, replay }): Run => {
    const base = (log.firstIndex() - 1) as Index;
    const term = log.termAt(base);
    return {
      base,
      baseTerm: term === 0 && base > 0 ? undefined : term,
      entries: log.entries(log.firstIndex(), (log.lastIndex() + 1) as Index, Infinity),
      commitIndex: replay.hardState?.commitIndex ?? 0,
    };
  });
  return { runs, isConsistent };
}

/** An empty log that the batch continues. The term of its base is 0 where it is unknown. */
function logBefore({ records, seal }: ScannedBatch): StableLog {
  const log = new StableLog();
  const isPlaced = records.some(
    (record) => record.type === RECORD_TYPE.snapshotMark && isPositionMark(record),
  );
  const term = seal.firstIndex > seal.lastIndex ? seal.lastTerm : 0;
  if (!isPlaced) log.reset((seal.firstIndex - 1) as Index, term as Term);
  return log;
}
