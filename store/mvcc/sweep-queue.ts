/**
 * The unfinished sweeps of a state, and where they put the current record of each key (S9).
 *
 * A sweep leaves the deleted records in place until it reaches them. Keys written to its range
 * meanwhile go to a shadow column, `11 u64(main) key`, so no read has to skip deleted records:
 *
 *   keys             a ············ cursor ··············· z
 *   current column   live keys      │ deleted records, seen only by reads below `main`
 *   shadow column                   │ live keys, moved up when the cursor passes
 *
 * Sweeps run in order, and where their ranges overlap, the newest one's column is the live one.
 * The log CRC of a revision covers its changes, so those from the first sweep on are provisional.
 * After each sweep they are recomputed, up to the next one.
 *
 *   key    00 "sweeping"
 *   body   varint schema · varint main · varint sub · u32 logCrc (where stale CRCs begin) ·
 *          varint done · key (the cursor)
 */
import { EMPTY_BYTES, keyAfter } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { overlapping, subtractRanges } from '../key-range';
import type { KeyRange, Revision } from '../kv';
import type { StoreTuning } from '../tuning';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
import { currentBounds, currentKey, NAMESPACE, shadowBounds, shadowKey } from './keyspace';
import type { Bounds } from './keyspace';
import { META_KEYS } from './meta';
import type { Sweep } from './sweep';

/** How far the first sweep is: all below `key` is done, and `done` keys of the range at `key`. */
export interface SweepCursor {
  readonly key: Uint8Array;
  readonly done: number;
}

/** The next change to add to the log CRC, and the log CRC of all before it. */
export interface LogCrcPosition {
  readonly main: Revision;
  readonly sub: number;
  readonly logCrc: number;
}

/** A part of a key range, and the column that holds it. */
export interface ColumnPart {
  readonly range: KeyRange;
  readonly bounds: Bounds;
  readonly isShadow: boolean;
}

const START: SweepCursor = { key: EMPTY_BYTES, done: 0 };

/** An immutable queue of sweeps. */
export class SweepQueue {
  static readonly EMPTY = new SweepQueue([], START, undefined);

  /** Oldest first. */
  readonly sweeps: readonly Sweep[];
  readonly cursor: SweepCursor;
  /** Where provisional log CRCs begin. Undefined if all are final, and so there are no sweeps. */
  readonly staleCrcs: LogCrcPosition | undefined;

  constructor(
    sweeps: readonly Sweep[],
    cursor: SweepCursor,
    staleCrcs: LogCrcPosition | undefined,
  ) {
    this.sweeps = sweeps;
    this.cursor = cursor;
    this.staleCrcs = staleCrcs;
  }

  /** Whether the state must not be read until further sweeps have finished. */
  blocksReads({ sweepsMax, rangesMax }: StoreTuning['sweep']): boolean {
    const ranges = this.sweeps.reduce((sum, sweep) => sum + sweep.ranges.length, 0);
    return (
      this.sweeps.length > sweepsMax ||
      ranges > rangesMax ||
      this.sweeps.some(({ leaseId }) => leaseId !== NO_ID)
    );
  }

  /** Appends a sweep. `logCrc` is that of the revision before it. */
  with(sweep: Sweep, logCrc: number): SweepQueue {
    const staleCrcs = this.staleCrcs ?? { main: sweep.main, sub: 0, logCrc };
    return new SweepQueue([...this.sweeps, sweep], this.cursor, staleCrcs);
  }

  /** Moves the cursor, or without one removes the first sweep. */
  advanced(cursor: SweepCursor | undefined): SweepQueue {
    const sweeps = cursor === undefined ? this.sweeps.slice(1) : this.sweeps;
    return new SweepQueue(sweeps, cursor ?? START, this.staleCrcs);
  }

  recomputedTo(position: LogCrcPosition): SweepQueue {
    return new SweepQueue(this.sweeps, this.cursor, position);
  }

  /** The queue as a read at `revision` sees it; 0 is the latest. */
  asOf(revision: Revision): SweepQueue {
    if (revision === 0 || this.sweeps.length === 0) return this;
    const earlier = this.sweeps.filter(({ main }) => main <= revision);
    return new SweepQueue(earlier, this.cursor, this.staleCrcs);
  }

  /** The engine key of a key's record, if a shadow column holds it. */
  shadowKeyOf(key: Uint8Array): Uint8Array | undefined {
    if (this.sweeps.length === 0) return undefined;
    const range = { start: key, end: keyAfter(key) };
    const sweep = this.sweeps.findLast((each) => this.unswept(each, range).length > 0);
    return sweep && shadowKey(sweep.main, key);
  }

  /** The engine key of a key's record. Its checksum is always that under `currentKey`. */
  locate(key: Uint8Array): Uint8Array {
    return this.shadowKeyOf(key) ?? currentKey(key);
  }

  /** Where the records of a range are, in key order. */
  split(range: KeyRange): ColumnPart[] {
    const parts: ColumnPart[] = [];
    let rest = [range];
    for (const sweep of this.sweeps.toReversed()) {
      rest = rest.flatMap((each) => {
        const covered = this.unswept(sweep, each);
        for (const part of covered) {
          parts.push({ range: part, bounds: shadowBounds(sweep.main, part), isShadow: true });
        }
        return subtractRanges(each, covered);
      });
    }
    for (const part of rest) {
      parts.push({ range: part, bounds: currentBounds(part), isShadow: false });
    }
    return parts.sort((a, b) => Buffer.compare(a.range.start, b.range.start));
  }

  /** The parts of `within` that a sweep of this queue has yet to remove. */
  unswept(sweep: Sweep, within: KeyRange): KeyRange[] {
    const { key } = sweep === this.sweeps[0] ? this.cursor : START;
    const start = Buffer.compare(key, within.start) > 0 ? key : within.start;
    return overlapping(sweep.ranges, { start, end: within.end });
  }
}

/** Writes the queue's position, with a copy of the state's layout. */
export function putSweeping(
  writer: RecordWriter,
  sink: RecordSink,
  { staleCrcs, cursor }: SweepQueue,
  schema: number,
): void {
  if (staleCrcs === undefined) {
    sink.delete(META_KEYS.sweeping);
    return;
  }
  writer.key(NAMESPACE.meta).raw(META_KEYS.sweeping.subarray(1)).body().varint(schema);
  writer.varint(staleCrcs.main).varint(staleCrcs.sub).u32(staleCrcs.logCrc);
  writer.varint(cursor.done).raw(cursor.key).putInto(sink);
}

/** Checks and reads the position of a queue of `sweeps`. */
export function decodeSweeping(
  location: string,
  value: Uint8Array,
  sweeps: readonly Sweep[],
): SweepQueue {
  return decodeBody(location, META_KEYS.sweeping, value, (body) => {
    // The layout, which is never above that in `meta.schema`.
    body.next();
    const staleCrcs = { main: body.next() as Revision, sub: body.next(), logCrc: body.u32() };
    const cursor = { done: body.next(), key: body.rest() };
    return new SweepQueue(sweeps, cursor, staleCrcs);
  });
}
