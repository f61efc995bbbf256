/**
 * What a log directory holds, read as it lies: each segment with its batches, and the first damage.
 * For people, and for a repair that accepts a loss. It changes nothing and refuses nothing.
 */
import { viewOf } from '../../base/encoding/bytes';
import type { Disk } from '../../base/ports/disk';
import type { HardState } from '../core';
import { raftError } from '../errors';
import { judgeTail, type TailVerdict } from './damage';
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

/** One segment. */
export interface SegmentReport {
  readonly name: string;
  readonly bytes: number;
  /** Undefined if it cannot be read. */
  readonly header: SegmentHeader | undefined;
  /** The batches that are whole, up to the first damage. */
  readonly batches: readonly ScannedBatch[];
  /** Where they end. */
  readonly end: number;
  /** A write that was cut short: it is dropped at the next start, and nothing is lost. */
  readonly isTorn: boolean;
  readonly damage: LogDamage | undefined;
}

/** Something that should not be there, or is not there. */
export interface LogDamage {
  readonly name: string;
  readonly at: number;
  readonly what: string;
}

/** A whole directory. */
export interface LogReport {
  /** Oldest first. */
  readonly segments: readonly SegmentReport[];
  readonly damage: LogDamage | undefined;
  /** All up to the first damage, and the hard state there. */
  readonly log: StableLog;
  readonly hardState: HardState | undefined;
  /** The highest that any readable seal names, also behind damage: what there once was. */
  readonly highest: { readonly index: number; readonly term: number };
}

/** Reads all of a log. Needs memory for one segment and the entries. */
export async function inspectLog(disk: Disk, directory: string): Promise<LogReport> {
  const names = segmentNames(await disk.list(directory));
  const headers = new Map<string, SegmentHeader | undefined>();
  for (const { name } of names) headers.set(name, await readSegmentHeader(disk, directory, name));
  const log = new StableLog();
  const replay = new Replay(log);
  const segments: SegmentReport[] = [];
  const highest = { index: 0, term: 0 };
  let damage: LogDamage | undefined;
  for (const [i, name] of names.entries()) {
    const next = names[i + 1];
    const after = next && headers.get(next.name);
    const bytes = (await disk.readFile(`${directory}/${name.name}`)) ?? new Uint8Array(0);
    const report = inspectSegment(bytes, name, headers.get(name.name), after);
    segments.push(report);
    damage ??= linkDamage(report, segments.at(-2));
    if (damage === undefined) damage = replayBatches(replay, report);
    damage ??= report.damage;
    if (report.header !== undefined) findHighest(bytes, report.header, highest);
  }
  return { segments, damage, log, hardState: replay.hardState, highest };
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
  after: SegmentHeader | undefined,
): SegmentReport {
  const base = { name, bytes: bytes.length, header };
  const damaged = (at: number, what: string): LogDamage => ({ name, at, what });
  if (header === undefined) {
    const damage = damaged(0, 'unreadable segment header');
    return { ...base, batches: [], end: 0, isTorn: false, damage };
  }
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
  // A segment that never counted has no successor that names it.
  if (header.previousSequence === sequence || before.batches.length === 0) return undefined;
  const what = `the previous segment ${String(header.previousSequence)} is missing`;
  return { name, at: 0, what };
}

function replayBatches(replay: Replay, { name, batches }: SegmentReport): LogDamage | undefined {
  for (const batch of batches) {
    try {
      replay.apply(name, batch);
    } catch (error) {
      return { name, at: batch.start, what: error instanceof Error ? error.message : 'unreadable' };
    }
  }
  return undefined;
}

/** Seals at any multiple of 8: those behind damage still tell how far the log once went. */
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

/** Fails if there is no log: a mistyped path must not look like an empty one. */
export function requireSegments(report: LogReport, directory: string): void {
  if (report.segments.length > 0) return;
  throw raftError('RAFT_LOG_DAMAGED', `No WAL segments found in ${directory}`);
}
