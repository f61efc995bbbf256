/** The two ways to count a range whose keys may have changed since an older revision. */
import { mark } from '../../../../base/mark';
import { isInRange } from '../../../key-range';
import type { Walk } from '../current-stream';
import { readChanges } from '../logged-changes';
import { walkRange } from '../range-walk';

/**
 * By how many keys the range has grown since, from the revision log. Undefined if that takes more
 * than `changesMax` records, or one is missing, as until a sweep has written it.
 */
export async function growthSince(read: Walk, changesMax: number): Promise<number | undefined> {
  const { engine, view, range, revision } = read;
  // Each revision has at least one change.
  if (view.revision - revision > changesMax) return undefined;
  const span = { from: revision + 1, to: view.revision + 1, snapshot: view.snapshot };
  let growth = 0;
  let changes = 0;
  const isWhole = await readChanges(engine, span, ({ type, key, previousMain }) => {
    if (isInRange(key, range)) growth += type === 'delete' ? -1 : Number(previousMain === 0);
    return ++changes <= changesMax;
  });
  if (!isWhole) return undefined;
  mark('past count from the revision log');
  return growth;
}

/** Counts by walking the range, which is cheaper for few keys with many changes since. */
export async function countByWalk(read: Walk): Promise<number> {
  const { view, range, revision } = read;
  mark('past count by a scan');
  // Without a deletion, the current pairs tell which keys existed.
  const walked = read.keySet.mayHaveDeleted(range, revision) ? revision : view.revision;
  let count = 0;
  await walkRange({ ...read, revision: walked }, ({ createRevision }) => {
    if (createRevision <= revision) count += 1;
    return true;
  });
  return count;
}
