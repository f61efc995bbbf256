/**
 * Reads the state of a snapshot from an etcd that was started on it. That etcd expires leases while
 * it runs, so keys are read at the snapshot's revision, where later deletions do not show.
 */
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import type { Revision, TxnKv } from '../kv';
import { pagesOf } from '../migrate/registry-digest';
import type { ForeignState } from '../state';
import type { OnProgress } from './progress';

/** An etcd that serves a snapshot and has no other client. */
export interface RestoredEtcd {
  readonly kv: TxnKv;
  /** As `snapshot status` prints it: the newest revision that still has a record. */
  readonly lastRecordRevision: number;
  readonly uptimeMs: () => number;
}

const CONCURRENT_REQUESTS = 200;
const ANY_KEY = Uint8Array.of(0);

/** Reads the leases at once, and the keys on demand. */
export async function readEtcdState(
  etcd: RestoredEtcd,
  onProgress?: OnProgress,
): Promise<ForeignState> {
  const leases = await readLeases(etcd.kv);
  // A lease that has expired already cannot have had a longer TTL than this.
  const missingLeaseTtl = Math.ceil(etcd.uptimeMs() / 1000);
  const revision = await snapshotRevision(etcd);
  return {
    revision,
    leases,
    missingLeaseTtl,
    async *pages() {
      let bytes = 0;
      for await (const page of pagesOf(etcd.kv, { start: EMPTY_BYTES, end: undefined }, revision)) {
        for (const { key, value } of page) bytes += key.length + value.length;
        onProgress?.('reading from etcd', bytes);
        yield page;
      }
    },
  };
}

async function readLeases(kv: TxnKv): Promise<ReadonlyMap<string, number>> {
  const { leaseIds } = await kv.leaseList();
  const ttls = new Map<string, number>();
  for (let at = 0; at < leaseIds.length; at += CONCURRENT_REQUESTS) {
    const ids = leaseIds.slice(at, at + CONCURRENT_REQUESTS);
    for (const lease of await Promise.all(ids.map((id) => kv.leaseTimeToLive(id)))) {
      if (lease.ttlSeconds > 0) ttls.set(lease.leaseId, lease.ttlSeconds);
    }
  }
  return ttls;
}

/**
 * If the last changes were deletions and are compacted, the snapshot is at its compact revision,
 * above its last record. Either way it is at the first readable revision from that record on.
 */
async function snapshotRevision({ kv, lastRecordRevision }: RestoredEtcd): Promise<Revision> {
  let low = Math.max(1, lastRecordRevision);
  let high: number = await kv.currentRevision();
  while (low < high) {
    const middle = low + Math.floor((high - low) / 2);
    try {
      await kv.get(ANY_KEY, { revision: middle as Revision });
      high = middle;
    } catch (error) {
      if (!hasCode(error, 'STORE_COMPACTED')) throw error;
      low = middle + 1;
    }
  }
  return low as Revision;
}
