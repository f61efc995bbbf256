/**
 * Reads the unfinished sweeps of an old state. A sweep removed the keys of a large delete in the
 * background. Until it had passed them, they stayed in the current column and in the state hash.
 *
 *   40 u64(main)   varint changeCount · lease · varint ranges · each: varint firstSub ·
 *                  varint count · bytes start · bytes end (empty: none) · …
 *   00 sweeping    varint schema · varint main · varint sub · u32 · varint done · key
 *
 * The first sweep has passed all below `key`, and `done` keys of the range or lease there.
 */
import { concatBytes, EMPTY_BYTES, utf8, viewOf } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { readU64 } from '../../base/encoding/safe-integer';
import { readAll, type EngineEntry, type KvEngine } from '../engine';
import { countBelow, isInRange } from '../key-range';
import type { KeyRange, KeyValue, Revision } from '../kv';
import { decodeBody, NAMESPACE, namespaceBounds } from '../mvcc';
import { OLD_NAMESPACE } from './records';

/** A range whose `count` keys were deleted as the changes from `sub` on. */
interface SweptRange extends KeyRange {
  readonly sub: number;
  readonly count: number;
}

/** What a sweep has yet to remove. */
export interface Sweep {
  readonly main: Revision;
  /** All changes of the revision. */
  readonly changeCount: number;
  /** If set, only the keys of this lease were deleted. */
  readonly leaseId: string;
  /** Disjoint, and in key order. */
  readonly ranges: readonly SweptRange[];
}

/** The sweeps of a state. */
export interface Sweeps {
  /** Oldest first. */
  readonly pending: readonly Sweep[];
  /** The sweeps' position, as the record `retention` names it. */
  readonly mark: Uint8Array;
}

const SWEEPING_KEY = concatBytes(Uint8Array.of(NAMESPACE.meta), utf8('sweeping'));

/** Checks and reads the sweeps. */
export async function readSweeps(engine: KvEngine): Promise<Sweeps> {
  const { location } = engine;
  const value = engine.getSync(SWEEPING_KEY);
  if (value === undefined) return { pending: [], mark: EMPTY_BYTES };
  const records = await readAll(engine, namespaceBounds(OLD_NAMESPACE.sweep));
  const [first, ...later] = records.map((record) => decodeSweep(location, record));
  return decodeBody(location, SWEEPING_KEY, value, (body) => {
    body.next();
    const main = body.next();
    const sub = body.next();
    body.u32();
    const done = body.next();
    const key = body.rest();
    const stage = first?.main === main ? 'keys' : 'log';
    const mark = concatBytes(utf8(`${main} ${sub} ${stage} `), key);
    return { pending: first === undefined ? [] : [restOf(first, key, done), ...later], mark };
  });
}

/** The revision that has deleted a version of the current column. Infinity for a live one. */
export function sweptAt(sweeps: readonly Sweep[], pair: KeyValue): number {
  const sweep = sweeps.find(({ main, leaseId, ranges }) => {
    if (main <= pair.modRevision || (leaseId !== NO_ID && leaseId !== pair.leaseId)) return false;
    const next = countBelow(ranges, pair.key, ({ start }) => start);
    return ranges.slice(Math.max(0, next - 1), next + 1).some((it) => isInRange(pair.key, it));
  });
  return sweep?.main ?? Infinity;
}

function decodeSweep(location: string, { key, value }: EngineEntry): Sweep {
  return decodeBody(location, key, value, (body) => {
    const changeCount = body.next();
    const leaseId = body.optionalId();
    const listed = Array.from({ length: body.next() }, () => {
      const sub = body.next();
      const count = body.next();
      const start = body.raw(body.next());
      const end = body.raw(body.next());
      return { sub, count, start, end: end.length === 0 ? undefined : end };
    });
    const all = { sub: 0, count: changeCount, start: EMPTY_BYTES, end: undefined };
    const main = readU64(viewOf(key), 1) as Revision;
    return { main, changeCount, leaseId, ranges: leaseId === NO_ID ? listed : [all] };
  });
}

function restOf(sweep: Sweep, key: Uint8Array, done: number): Sweep {
  const ranges = sweep.ranges.flatMap((range) => {
    if (!isInRange(key, range)) return Buffer.compare(key, range.start) < 0 ? [range] : [];
    return [{ ...range, start: key, sub: range.sub + done, count: range.count - done }];
  });
  return { ...sweep, ranges: ranges.filter(({ count }) => count > 0) };
}
