/** What the readers of an older revision share. `past-walk.ts` explains how they work together. */
import type { KvEngine } from '../../../engine';
import type { KeyRange, KeyValue, Revision } from '../../../kv';
import { corrupt, historyKey, type KeySetChanges } from '../../../mvcc';
import type { ReadView } from '../read-view';

/** A range at a revision below that of the view. */
export interface PastRange {
  readonly engine: KvEngine;
  readonly view: ReadView;
  readonly range: KeyRange;
  readonly revision: Revision;
  readonly keySet: KeySetChanges;
}

/** Whether the key of this version had another one at `revision`, and was not deleted between. */
export function isReplaced({ createRevision, modRevision }: KeyValue, revision: Revision): boolean {
  return createRevision <= revision && revision < modRevision;
}

/** The engine key from which a key's versions of at most `revision` follow. */
export function versionsFrom(key: Uint8Array, revision: number): Uint8Array {
  // No version has revision 0 or the highest sub.
  return historyKey(key, revision, 0xffff_ffff);
}

/** The error for a history that lacks a version which another record implies. */
export function missingVersion({ location }: KvEngine): Error {
  return corrupt(location, 'a key version is missing from the history');
}
