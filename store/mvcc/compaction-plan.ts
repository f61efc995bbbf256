/**
 * Determines what compaction at R removes: the revision log below R, since no watch may start
 * there, and the version that each of those changes superseded. No read at or above R sees such a
 * version, and no event at or above R has it as its previous state. Everything at R itself stays,
 * including tombstones, since a watch from R must see it (S30).
 */
import { assert } from '../../base/assert';
import type { Revision } from '../kv';
import { historyKey, NAMESPACE, revisionBounds, type Bounds } from './keyspace';
import type { LoggedChange } from './revision-log';

/** The revision log records to remove, given that removal has finished up to `compactDone`. */
export function dueRevisions(compactDone: Revision, compactRevision: Revision): Bounds {
  assert(compactDone <= compactRevision, 'compaction never goes back', {
    compactDone,
    compactRevision,
  });
  return revisionBounds(NAMESPACE.revisionLog, compactDone, compactRevision);
}

/** The history key of the version that a change superseded; undefined if there is none. */
export function supersededKey(change: LoggedChange): Uint8Array | undefined {
  const { key, previousMain, previousSub } = change;
  return previousMain === 0 ? undefined : historyKey(key, previousMain, previousSub);
}
