/**
 * Saves the scan its seeks for keys that change often. A key's first change after the revision
 * names its version, and many records of the revision log cost as much as one seek.
 */
import { bytesId } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import type { KeyValue } from '../../../kv';
import { supersededKey } from '../../../mvcc';
import { readChanges } from '../logged-changes';
import type { PastRange } from './past-range';

/** The engine keys of some of these pairs' versions, by `bytesId`. All were replaced since. */
export async function versionsFromLog(
  { engine, view, revision }: PastRange,
  pairs: readonly KeyValue[],
): Promise<Map<string, Uint8Array | undefined>> {
  const { records, loggedPerKey } = view.tuning.historyScan;
  let left = loggedPerKey * pairs.length;
  const changesInTime = ({ createRevision, modRevision, version }: KeyValue): boolean =>
    Math.min((modRevision - createRevision) / (version - 1), modRevision - revision) <= left;
  const missing = new Set(pairs.filter(changesInTime).map(({ key }) => bytesId(key)));
  const found = new Map<string, Uint8Array | undefined>();
  if (missing.size === 0) return found;
  const chunkSize = Math.min(records, missing.size);
  const span = { from: revision + 1, to: view.revision + 1, snapshot: view.snapshot, chunkSize };
  await readChanges(engine, span, (change) => {
    const id = bytesId(change.key);
    if (missing.delete(id)) {
      mark('seek saved by the revision log');
      found.set(id, supersededKey(change));
    }
    return missing.size > 0 && --left > 0;
  });
  return found;
}
