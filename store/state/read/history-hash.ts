/**
 * Hashes the key versions that reads can see, for `HashKV`. It depends on nothing else: not on how
 * far sweeps and compaction have come, nor on whether the records were applied, received or
 * restored. The CRC of the revision log would not do, since a restore starts it again.
 */
import { emptyHash128, hash128 } from '../../../base/encoding/hash128';
import type { EngineEntry, KvEngine } from '../../engine';
import type { KeyValue, Revision } from '../../kv';
import { decodeCurrent, decodeHistory, NAMESPACE, namespaceBounds } from '../../mvcc';
import type { SweptView } from '../sweep/swept-view';
import type { ReadView } from './read-view';

/** Not 0: responses omit that value, and clients take it for a missing hash. */
const EMPTY_HASH = 1;

/** What to hash. */
export interface HashedHistory {
  readonly engine: KvEngine;
  readonly view: ReadView;
  readonly swept: SweptView;
  /** The last revision that counts. */
  readonly revision: Revision;
}

/** The 32-bit sum over the versions from the view's compact revision to `revision`. */
export async function hashHistory(history: HashedHistory): Promise<number> {
  const { engine, view, revision } = history;
  let sum = EMPTY_HASH;
  const add = (version: KeyValue, endRevision: number): void => {
    if (version.modRevision > revision) return;
    sum = (sum + hashVersion(version, endRevision > revision ? 0 : endRevision)) >>> 0;
  };
  await scan(history, NAMESPACE.current, ({ key, value }) => {
    add(decodeCurrent(engine.location, key, value).keyValue, 0);
  });
  await scan(history, NAMESPACE.history, ({ key, value }) => {
    const { keyValue, supersededMain } = decodeHistory(engine.location, key, value);
    // One that ended at the compact revision is kept as a previous value, but etcd's file lacks it.
    if (supersededMain > view.compactRevision) add(keyValue, supersededMain);
  });
  return sum;
}

/** Passes each record of a namespace to `take`. The event loop has a turn between two chunks. */
async function scan(
  { engine, view, swept }: HashedHistory,
  namespace: number,
  take: (entry: EngineEntry) => void,
): Promise<void> {
  const iterator = engine.iterate(namespaceBounds(namespace), { snapshot: view.snapshot });
  try {
    for await (const chunk of swept.records(namespace, iterator)) chunk.forEach(take);
  } finally {
    await iterator.close();
  }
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
