/**
 * Hashes the key versions that reads can see, for `HashKV`. It depends on nothing else: not on how
 * far compaction has come, nor on whether the records were applied, received or restored.
 */
import { emptyHash128, hash128 } from '../../../base/encoding/hash128';
import type { KeyValue, Revision } from '../../kv';
import { cutOf } from '../../mvcc';
import { scanRecords, scanVisible, type ScannedChange, type ScanSource } from './change-scan';
import type { ReadView } from './read-view';

/** Not 0: responses omit that value, and clients take it for a missing hash. */
const EMPTY_HASH = 1;

/** What to hash. */
export interface HashedHistory {
  readonly source: ScanSource;
  readonly view: ReadView;
  readonly signal: AbortSignal | undefined;
  /** The last revision that counts. */
  readonly revision: Revision;
}

/** The 32-bit sum over the versions from the view's compact revision to `revision`. */
export async function hashHistory(history: HashedHistory): Promise<number> {
  const { source, view, revision, signal } = history;
  const { compactRevision, baseRevision } = view;
  let sum = EMPTY_HASH;
  const add = (chunk: readonly ScannedChange[]): void => {
    view.checkOpen();
    signal?.throwIfAborted();
    for (const { change } of chunk) {
      if (change.kind !== 'put') continue;
      const end = source.index.find(change.keyValue.key, change.main)?.endMain ?? Infinity;
      // etcd's file lacks a version that ended at the compact revision.
      if (end <= Math.min(compactRevision, view.revision)) continue;
      sum = (sum + hashVersion(change.keyValue, end > revision ? 0 : end)) >>> 0;
    }
  };
  const cut = cutOf({ compactDone: compactRevision, baseRevision });
  for await (const chunk of scanVisible(source, cut)) add(chunk);
  for await (const chunk of scanRecords(source, { main: cut + 1, sub: 0, through: revision })) {
    if (!('kind' in chunk)) add(chunk);
  }
  return sum;
}

const lanes = emptyHash128();

/** `endRevision` replaced or deleted the version; 0 if it is the latest. */
function hashVersion(pair: KeyValue, endRevision: number): number {
  const { key, value, createRevision, modRevision, version, leaseId } = pair;
  lanes.fill(0);
  hash128(key, lanes);
  hash128(value, lanes);
  hash128(
    Buffer.from(`${createRevision} ${modRevision} ${version} ${leaseId} ${endRevision}`),
    lanes,
  );
  return lanes[0] as number;
}
