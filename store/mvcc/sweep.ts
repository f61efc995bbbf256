/**
 * A sweep: the removal of the keys that one large revision has deleted (S9). The revision takes
 * effect at once, and its history and revision log records are written in the background.
 *
 *   key    40 ‖ u64(main)
 *   body   varint changeCount · lease · varint ranges · each: varint firstSub · varint count ·
 *          bytes start · bytes end (empty: none) · varint puts · each: bytes key
 *
 * `bytes` is a varint length and then the bytes.
 */
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { isInRange, overlapping } from '../key-range';
import type { KeyRange, Revision } from '../kv';
import { decodeBody, type BodyReader, type RecordSink, type RecordWriter } from './checked-record';
import type { CurrentRecord } from './current-column';
import { putSuperseded } from './history';
import { mainOfSweepKey, NAMESPACE } from './keyspace';
import { loggedChange, putChange } from './revision-log';

/** A range whose `count` keys were all deleted, as the changes from `firstSub` on. */
export interface SweptRange extends KeyRange {
  readonly firstSub: number;
  readonly count: number;
}

/** What a large revision has changed. */
export interface Sweep {
  readonly main: Revision;
  /** Deletes and puts together. */
  readonly changeCount: number;
  /** Disjoint, in key order, and none of them empty. */
  readonly ranges: readonly SweptRange[];
  /**
   * In place of `ranges`: the lease whose keys were deleted, if they are too scattered to be listed
   * as ranges. Reads cannot hide such keys, so the revision is published only after its sweep.
   */
  readonly leaseId: string;
  /** The keys that the revision has put. Their records are written already. */
  readonly puts: readonly Uint8Array[];
}

/** A record that change `sub` of a sweep has deleted. */
export interface SweptKey {
  readonly sweep: Sweep;
  readonly sub: number;
  readonly previous: CurrentRecord;
}

/** Writes the deletion to the revision log. */
export function putSweptChange(writer: RecordWriter, sink: RecordSink, swept: SweptKey): void {
  const { sweep, sub, previous } = swept;
  const { key } = previous.keyValue;
  const change = loggedChange({ main: sweep.main, sub, key, previous, record: undefined });
  putChange(writer, sink, change, sweep.changeCount);
}

/** Writes the deleted version to the history. No read sees a removable one, so it has no value. */
export function putSweptVersion(
  writer: RecordWriter,
  sink: RecordSink,
  { sweep: { main }, sub, previous }: SweptKey,
  removableBelow: Revision,
): void {
  const kept =
    removableBelow > main
      ? { ...previous, keyValue: { ...previous.keyValue, value: EMPTY_BYTES } }
      : previous;
  putSuperseded(writer, sink, kept, main, sub);
}

/** Whether the revision may have changed a key of `range`. */
export function sweepTouches({ leaseId, ranges, puts }: Sweep, range: KeyRange): boolean {
  return (
    leaseId !== NO_ID ||
    overlapping(ranges, range).length > 0 ||
    puts.some((key) => isInRange(key, range))
  );
}

/** Writes a sweep. */
export function putSweep(writer: RecordWriter, sink: RecordSink, sweep: Sweep): void {
  writer.key(NAMESPACE.sweep).u64(sweep.main).body();
  writer.varint(sweep.changeCount).optionalId(sweep.leaseId).varint(sweep.ranges.length);
  for (const { firstSub, count, start, end = EMPTY_BYTES } of sweep.ranges) {
    writer.varint(firstSub).varint(count).lengthAndRaw(start).lengthAndRaw(end);
  }
  writer.varint(sweep.puts.length);
  for (const key of sweep.puts) writer.lengthAndRaw(key);
  writer.putInto(sink);
}

/** Checks and reads a sweep. */
export function decodeSweep(location: string, key: Uint8Array, value: Uint8Array): Sweep {
  return decodeBody(location, key, value, (body) => {
    const changeCount = body.next();
    const leaseId = body.optionalId();
    const ranges = Array.from({ length: body.next() }, () => readRange(body));
    const puts = Array.from({ length: body.next() }, () => body.raw(body.next()));
    return { main: mainOfSweepKey(key), changeCount, leaseId, ranges, puts };
  });
}

function readRange(body: BodyReader): SweptRange {
  const firstSub = body.next();
  const count = body.next();
  const start = body.raw(body.next());
  const end = body.raw(body.next());
  return { firstSub, count, start, end: end.length === 0 ? undefined : end };
}
