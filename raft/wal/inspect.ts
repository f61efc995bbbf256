/**
 * Reports a log directory as it is: each segment with its batches, and the first damage. For
 * operators, and for a repair that accepts data loss. It changes nothing and tolerates damage.
 */
import { assert } from '../../base/assert';
import { viewOf } from '../../base/encoding/bytes';
import type { Disk } from '../../base/ports/disk';
import type { HardState } from '../core';
import { judgeTail, type TailVerdict } from './damage';
import { LOST_END } from './lost-end';
import { decodeSeal } from './payload';
import { readHeader, readPayload, RECORD_TYPE } from './record';
import { Replay } from './replay';
import {
  decodeSegmentHeader,
  scanSegment,
  segmentNames,
  type ScannedBatch,
  type SegmentHeader,
  type SegmentName,
} from './segment';
import { StableLog } from './stable-log';
import { describeUnreached, findUnreached, readSyncedEnds, type SyncedEnd } from './synced-end';

/** The contents and condition of one segment file. */
export interface SegmentReport {
  readonly name: string;
  readonly bytes: number;
  /** Undefined if it cannot be read. */
  readonly header: SegmentHeader | undefined;
  /** The complete batches, up to the first damage. */
  readonly batches: readonly ScannedBatch[];
  /** The offset at which those batches end. */
  readonly end: number;
  /** Whether it ends in a torn write, which the next start drops without data loss. */
  readonly isTorn: boolean;
  readonly damage: LogDamage | undefined;
}

/** The file, offset and description of corrupt or missing data. */
export interface LogDamage {
  readonly name: string;
  readonly at: number;
  readonly what: string;
}

/** The contents and condition of a log directory. */
export interface LogReport {
  /** Oldest first. */
  readonly segments: readonly SegmentReport[];
  readonly damage: LogDamage | undefined;
  /** The log up to the first damage, and the hard state at that point. */
  readonly log: StableLog;
  readonly hardState: HardState | undefined;
  /** Whether it was cut at a hole, and its last start had not caught up yet. */
  readonly wasCut: boolean;
  /** The highest index and term in any readable seal, including those after the damage. */
  readonly highest: { readonly index: number; readonly term: number };
}

/** Reads all of a log. Needs memory for one segment and the entries. */
export async function inspectLog(disk: Disk, directory: string): Promise<LogReport> {
  // First, or the file of a running member could be ahead of the segments that were read.
  const ends = await readSyncedEnds(disk, directory);
  const files = await disk.list(directory);
  const names = segmentNames(files);
  const headers = new Map<string, SegmentHeader | undefined>();
  for (const { name } of names) headers.set(name, await readSegmentHeader(disk, directory, name));
  const log = new StableLog();
  const replay = new Replay(log);
  const segments: SegmentReport[] = [];
  const highest = { index: 0, term: 0 };
  let damage: LogDamage | undefined;
  for (const [i, name] of names.entries()) {
    const next = names[i + 1];
    const after = next && { header: headers.get(next.name) };
    const bytes = (await disk.readFile(`${directory}/${name.name}`)) ?? new Uint8Array(0);
    const report = inspectSegment(bytes, name, headers.get(name.name), after);
    segments.push(report);
    damage ??= linkDamage(report, segments.at(-2));
    if (damage === undefined) damage = replayBatches(replay, report);
    damage ??= report.damage;
    if (report.header !== undefined) findHighest(bytes, report.header, highest);
  }
  damage ??= markUnreached(segments, ends);
  const wasCut = files.includes(LOST_END);
  return { segments, damage, log, hardState: replay.hardState, wasCut, highest };
}

/** If the log lacks a synced batch, marks the last segment up to that batch as damaged (R70). */
function markUnreached(
  segments: SegmentReport[],
  ends: readonly SyncedEnd[],
): LogDamage | undefined {
  const last = segments.findLast(({ batches }) => batches.length > 0) ?? segments[0];
  const batch = last?.batches.at(-1)?.seal.batch ?? 0;
  const unreached = last?.header && findUnreached(ends, { ...last.header, batch });
  if (unreached === undefined) return undefined;
  const at = segments.findLastIndex(({ header }) => (header?.sequence ?? 0) <= unreached.sequence);
  const segment = segments[at];
  assert(segment !== undefined, 'the last intact batch precedes one that is unreached');
  const damage = { name: segment.name, at: segment.end, what: describeUnreached(unreached) };
  segments[at] = { ...segment, isTorn: false, damage };
  return damage;
}

async function readSegmentHeader(
  disk: Disk,
  directory: string,
  name: string,
): Promise<SegmentHeader | undefined> {
  const file = await disk.open(`${directory}/${name}`, { create: false });
  const header = decodeSegmentHeader(await file.readAt(0, 4096));
  await file.close();
  return 'salt' in header ? header : undefined;
}

function inspectSegment(
  bytes: Uint8Array,
  { name, sequence, isCut }: SegmentName,
  header: SegmentHeader | undefined,
  next: Pick<SegmentReport, 'header'> | undefined,
): SegmentReport {
  const base = { name, bytes: bytes.length, header };
  const damaged = (at: number, what: string): LogDamage => ({ name, at, what });
  if (header === undefined) {
    const damage = damaged(0, 'unreadable segment header');
    return { ...base, batches: [], end: 0, isTorn: false, damage };
  }
  const after = next?.header;
  const isLinked = after?.previousSequence === sequence;
  const limit = isLinked ? after.prevEnd : bytes.length;
  const scan = scanSegment(bytes, header, { limit, keepAbove: 0 });
  const { batches, end } = scan;
  const found = { ...base, batches, end, isTorn: false, damage: undefined };
  if (isLinked) {
    if (end === limit && scan.chain === after.prevChain) return found;
    const damage = damaged(
      scan.badAt ?? end,
      'invalid record in data that later records show was synced',
    );
    return { ...found, damage };
  }
  // A start trims the previous segment to its last batch, so the fault lies with the successor.
  if (next !== undefined && batches.length > 0 && end === bytes.length) return found;
  if (bytes.length < header.bytes && !isCut) {
    return {
      ...found,
      damage: damaged(bytes.length, `segment truncated: expected ${header.bytes} bytes`),
    };
  }
  const verdict = judgeTail(bytes, header, scan);
  const what = describe(verdict);
  const damage = what === undefined ? undefined : damaged(scan.badAt ?? end, what);
  return { ...found, isTorn: verdict.kind === 'torn', damage };
}

function describe(verdict: TailVerdict): string | undefined {
  switch (verdict.kind) {
    case 'end':
    case 'torn':
      return undefined;
    case 'suspect':
      return 'invalid record in the last batch, which was fully written';
    case 'rot':
      return `invalid record, and a later batch follows at byte ${String(verdict.laterAt)}`;
  }
}

function linkDamage(
  { name, header }: SegmentReport,
  before: SegmentReport | undefined,
): LogDamage | undefined {
  if (header === undefined || before?.header === undefined) return undefined;
  const { sequence } = before.header;
  // An abandoned segment without batches has no successor that links to it.
  if (header.previousSequence === sequence || before.batches.length === 0) return undefined;
  const what = `the previous segment ${String(header.previousSequence)} is missing`;
  return { name, at: 0, what };
}

function replayBatches(replay: Replay, { name, batches }: SegmentReport): LogDamage | undefined {
  for (const batch of batches) {
    try {
      replay.apply(name, batch);
    } catch (error) {
      return { name, at: batch.start, what: Error.isError(error) ? error.message : 'unreadable' };
    }
  }
  return undefined;
}

/** Scans every aligned offset for seals: those after the damage show how far the log went. */
function findHighest(
  bytes: Uint8Array,
  { salt }: SegmentHeader,
  highest: { index: number; term: number },
): void {
  const view = viewOf(bytes);
  for (let at = 4096; at + 48 <= bytes.length; at += 8) {
    if (bytes[at] !== RECORD_TYPE.seal) continue;
    const found = readHeader(bytes, view, at, salt);
    const payload = found && readPayload(bytes, at, found, true);
    if (payload === undefined) continue;
    const seal = decodeSeal(payload);
    highest.index = Math.max(highest.index, seal.lastIndex);
    highest.term = Math.max(highest.term, seal.hardState.term);
  }
}
