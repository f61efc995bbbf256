/**
 * One slice of a sweep (S9). For each deleted key it writes what a small delete writes at once: the
 * history version and the revision log record. It also moves the shadow records that it passes.
 */
import { EMPTY_BYTES, equalBytes, keyAfter } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { mark } from '../../../base/mark';
import { chunksOf, type EngineEntry, type KvEngine } from '../../engine';
import { isInRange } from '../../key-range';
import type { KeyRange, Revision } from '../../kv';
import {
  corrupt,
  currentBounds,
  currentKeyOfShadow,
  decodeAttachment,
  decodeCurrent,
  keyOfCurrent,
  leaseAttachmentBounds,
  leaseAttachmentKey,
  putSweptChange,
  putSweptVersion,
  removeFromStateHash,
  shadowBounds,
  sweepKey,
  SweepQueue,
  type AppliedRecord,
  type Bounds,
  type CurrentRecord,
  type RecordSink,
  type RecordWriter,
  type Sweep,
  type SweepCursor,
} from '../../mvcc';
import type { BatchLimits } from '../../tuning';
import { readCurrent } from '../read/current-column';

/** What a slice changes beside the records. */
export interface SweepPosition {
  readonly applied: AppliedRecord;
  readonly sweeps: SweepQueue;
}

/** The state that a slice reads, and the batch that it fills. */
export interface Slice extends SweepPosition {
  readonly engine: KvEngine;
  readonly writer: RecordWriter;
  readonly sink: RecordSink;
  readonly limits: BatchLimits;
  /** See `Retainer.removableBelow`. */
  readonly removableBelow: Revision;
}

type SweptRange = Sweep['ranges'][number];
type Swept = Record<'sweptKeys' | 'sweptBytes', number>;
type Sweeping = Slice & Swept & { takenKeys: number; takenBytes: number };

/** Records in key order, and whether there are no others. */
export interface Taken {
  readonly entries: readonly EngineEntry[];
  readonly isWhole: boolean;
}

/** Fills the batch with the next slice of `sweep`, the first of the queue. */
export async function sweepSlice(sweep: Sweep, before: Slice): Promise<SweepPosition & Swept> {
  const applied = { ...before.applied, stateHash: Int32Array.from(before.applied.stateHash) };
  const slice = { ...before, applied, sweptKeys: 0, sweptBytes: 0, takenKeys: 0, takenBytes: 0 };
  const cursor = await (sweep.leaseId === NO_ID ? sweepRanges : sweepLease)(sweep, slice);
  if (cursor === undefined) slice.sink.delete(sweepKey(sweep.main));
  const { sweptKeys, sweptBytes } = slice;
  return { applied, sweeps: slice.sweeps.advanced(cursor), sweptKeys, sweptBytes };
}

/** Reads leading records of a range, until they reach one of the limits. */
export async function take({ engine, limits }: Slice, bounds: Bounds): Promise<Taken> {
  const entries: EngineEntry[] = [];
  let bytes = 0;
  for await (const chunk of chunksOf(engine.iterate(bounds), limits.keysMax)) {
    for (const entry of chunk) {
      entries.push(entry);
      bytes += entry.key.length + entry.value.length;
    }
    if (entries.length >= limits.keysMax || bytes >= limits.bytesMax) {
      return { entries, isWhole: false };
    }
  }
  return { entries, isWhole: true };
}

/** A transaction may have thousands of small ranges, so a slice takes as many as fit. */
async function sweepRanges(sweep: Sweep, slice: Sweeping): Promise<SweepCursor | undefined> {
  const { sweeps, limits } = slice;
  const rests = sweeps.unswept(sweep, { start: EMPTY_BYTES, end: undefined });
  let { cursor } = sweeps;
  const mayHaveShadows = rests.length <= 1 || (await hasShadows(sweep, slice));
  for (const [i, rest] of rests.entries()) {
    if (slice.takenKeys >= limits.keysMax || slice.takenBytes >= limits.bytesMax) return cursor;
    const swept = sweep.ranges.at(i - rests.length) as SweptRange;
    const next = await sweepRange(sweep, slice, { swept, rest, done: cursor.done, mayHaveShadows });
    if (next === undefined || isInRange(next.key, swept)) return next;
    cursor = next;
  }
  return undefined;
}

/** Whether a deleted key was written again. Usually not, which saves a read for each range. */
async function hasShadows({ main }: Sweep, slice: Slice): Promise<boolean> {
  const bounds = shadowBounds(main, { start: slice.sweeps.cursor.key, end: undefined });
  const { entries } = await take({ ...slice, limits: { keysMax: 1, bytesMax: 1 } }, bounds);
  return entries.length > 0;
}

/** Like {@link take}, but counts the records. A single key needs no iterator. */
async function takeCounted(slice: Sweeping, range: KeyRange, bounds: Bounds): Promise<Taken> {
  const isKey = range.end !== undefined && equalBytes(range.end, keyAfter(range.start));
  const [value] = isKey ? await slice.engine.getMany([bounds.start]) : [];
  const entries = value === undefined ? [] : [{ key: bounds.start, value }];
  const taken = isKey ? { entries, isWhole: true } : await take(slice, bounds);
  slice.takenKeys += taken.entries.length;
  for (const entry of taken.entries) slice.takenBytes += entry.key.length + entry.value.length;
  return taken;
}

/** `rest` is what remains of `swept` after `done` keys. */
interface RangeRest {
  readonly swept: SweptRange;
  readonly rest: KeyRange;
  readonly done: number;
  readonly mayHaveShadows: boolean;
}

/** Sweeps the leading keys of `rest`. */
async function sweepRange(
  sweep: Sweep,
  slice: Sweeping,
  { swept, rest, done, mayHaveShadows }: RangeRest,
): Promise<SweepCursor | undefined> {
  const { engine, sink } = slice;
  const deleted = await takeCounted(slice, rest, currentBounds(rest));
  const shadows = mayHaveShadows
    ? await takeCounted(slice, rest, shadowBounds(sweep.main, rest))
    : { entries: [], isWhole: true };
  // Only keys below both first unread records are complete.
  const [end] = [endOf(deleted, (key) => key), endOf(shadows, currentKeyOfShadow)]
    .flatMap((each) => each ?? [])
    .sort((a, b) => Buffer.compare(a, b));
  const passed: KeyRange = { start: rest.start, end };
  for (const { key, value } of deleted.entries) {
    if (!isInRange(keyOfCurrent(key), passed)) break;
    remove(sweep, slice, decodeCurrent(engine.location, key, value), swept.firstSub + done++);
  }
  for (const { key, value } of shadows.entries) {
    const engineKey = currentKeyOfShadow(key);
    if (!isInRange(keyOfCurrent(engineKey), passed)) break;
    mark('shadow record moved');
    sink.delete(key);
    sink.put(engineKey, value);
  }
  if (end !== undefined && isInRange(end, swept)) return { key: end, done };
  requireAll(sweep, engine, done, swept.count);
  return swept.end === undefined ? undefined : { key: swept.end, done: 0 };
}

/** The key after the last one taken; undefined if all were taken. */
function endOf(
  { entries, isWhole }: Taken,
  toCurrent: (engineKey: Uint8Array) => Uint8Array,
): Uint8Array | undefined {
  const last = isWhole ? undefined : entries.at(-1);
  return last && keyAfter(keyOfCurrent(toCurrent(last.key)));
}

async function sweepLease(sweep: Sweep, slice: Sweeping): Promise<SweepCursor | undefined> {
  const { engine, sweeps, limits } = slice;
  mark('scattered lease swept');
  let { key, done } = sweeps.cursor;
  const { end } = leaseAttachmentBounds(sweep.leaseId);
  const { entries } = await take(slice, { start: leaseAttachmentKey(sweep.leaseId, key), end });
  if (entries.length === 0) {
    requireAll(sweep, engine, done, sweep.changeCount);
    return undefined;
  }
  for (const entry of entries) {
    const attached = decodeAttachment(engine.location, entry.key, entry.value);
    const record = readCurrent(engine, SweepQueue.EMPTY, attached);
    if (record === undefined) throw corrupt(engine.location, 'a key of a lease is missing');
    remove(sweep, slice, record, done++);
    key = keyAfter(attached);
    if (slice.sweptBytes >= limits.bytesMax) break;
  }
  return { key, done };
}

function remove(sweep: Sweep, slice: Sweeping, previous: CurrentRecord, sub: number): void {
  const { engine, writer, sink, applied, sweeps } = slice;
  const { key, leaseId } = previous.keyValue;
  putSweptVersion(writer, sink, { sweep, sub, previous }, slice.removableBelow);
  putSweptChange(writer, sink, { sweep, sub, previous });
  sink.delete(previous.engineKey);
  slice.sweptKeys += 1;
  slice.sweptBytes += previous.engineKey.length + previous.engineValue.length;
  removeFromStateHash(applied.stateHash, previous);
  if (leaseId === NO_ID) return;
  // A later put may have attached the key to the same lease again.
  const isAttachedAgain =
    sweep.leaseId === NO_ID && readCurrent(engine, sweeps, key)?.keyValue.leaseId === leaseId;
  if (!isAttachedAgain) sink.delete(leaseAttachmentKey(leaseId, key));
}

function requireAll({ main }: Sweep, engine: KvEngine, found: number, expected: number): void {
  if (found === expected) return;
  const what = `revision ${main} deleted ${expected} keys, but ${found} were found`;
  throw corrupt(engine.location, what);
}
