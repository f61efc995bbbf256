/**
 * Loads the stored count index at a start, and adds the changes since from the revision log (S76).
 * So it does not matter which release has made them. If the log lacks one, all keys are counted.
 */
import { bytesId, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { mark } from '../../../base/mark';
import type { KvEngine } from '../../engine';
import { isCorruption } from '../../errors';
import { CountIndex, decodeCounts, META_KEYS, type Sweep } from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { SweepPosition } from '../sweep/sweep-slice';
import { readChanges } from './logged-changes';

/** A count index at the state's revision. */
export interface OpenedCounts {
  readonly index: CountIndex;
  /** The revision of the record that it came from; 0 for none. */
  readonly storedRevision: number;
}

/** Damage costs only the stored index. The checks of the tables report it. */
export async function openCounts(
  engine: KvEngine,
  position: SweepPosition,
  tuning: StoreTuning,
): Promise<OpenedCounts> {
  const loaded = await load(engine, position, tuning).catch((error: unknown) => {
    if (!isCorruption(error)) throw error;
  });
  return loaded ?? { index: new CountIndex(position.applied.revision, tuning), storedRevision: 0 };
}

/** Drops the counts of the keys that a sweep deletes. */
export function forgetSwept(index: CountIndex, { ranges }: Sweep, revision: number): void {
  const all = [{ start: EMPTY_BYTES, end: undefined }];
  for (const range of ranges.length > 0 ? ranges : all) index.forget(range, revision);
}

async function load(
  engine: KvEngine,
  { applied: { revision }, sweeps: { sweeps } }: SweepPosition,
  tuning: StoreTuning,
): Promise<OpenedCounts | undefined> {
  const value = engine.getSync(META_KEYS.counts);
  if (value === undefined) return undefined;
  const { revision: storedRevision, blocks } = decodeCounts(engine.location, value);
  if (storedRevision > revision) return undefined;
  const index = new CountIndex(revision, tuning, blocks);
  let left = tuning.countBlocks.replayedMax;
  let from = storedRevision + 1;
  // An unfinished sweep has yet to log its deletes. Its puts are logged, and may lie anywhere.
  for (const sweep of sweeps.filter(({ main }) => main > storedRevision)) {
    left -= await replay(engine, index, { from, to: sweep.main, left });
    if (left < 0) break;
    mark('stored counts met a sweep');
    forgetSwept(index, sweep, revision);
    for (const start of sweep.puts) index.forget({ start, end: start }, revision);
    from = sweep.main + 1;
  }
  if (left >= 0) left -= await replay(engine, index, { from, to: revision + 1, left });
  mark(left < 0 ? 'stored counts outdated' : 'stored counts loaded');
  return left < 0 ? undefined : { index, storedRevision };
}

/**
 * Adds the revisions from `from` and before `to`, and resolves with the number of their changes.
 * That is Infinity if it exceeds `left`, or if one is missing.
 */
async function replay(
  engine: KvEngine,
  index: CountIndex,
  { from, to, left }: Readonly<Record<'from' | 'to' | 'left', number>>,
): Promise<number> {
  if (from === to) return 0;
  // Each revision has at least one change.
  if (to - from > left) return Infinity;
  let changes = 0;
  const isWhole = await readChanges(engine, { from, to }, ({ type, key, previousMain }) => {
    if (type === 'delete') index.change(bytesId(key), -1);
    else if (previousMain === 0) index.change(bytesId(key), 1);
    return ++changes <= left;
  });
  return isWhole ? changes : Infinity;
}
