/** What a campaign does about leases that their client no longer renews. */
import type { StoreClient } from '../../../store/client';
import type { StoreCluster } from '../../cluster/cluster';
import { endLease } from '../traffic/store-traffic';
import type { Timeline } from './timeline';

/** A check waits for no lease that has more time left than this. */
const WAITED_SECONDS_MAX = 120;
const INSPECTED_LEASES_MAX = 200;

/**
 * Ends the locks of processes that have ended, without waiting for their TTL. No program can tell
 * the difference, and the others would be idle meanwhile. Other leases may be meant to outlast
 * their process, and stay.
 */
export class DeadLocks {
  readonly #cluster: StoreCluster;
  readonly #store: StoreClient;
  readonly #timeline: Timeline;
  /** By copy, the store's revision between the end of its last process and the next one's start. */
  readonly #endRevisions = new Map<string, number>();

  constructor(cluster: StoreCluster, store: StoreClient, timeline: Timeline) {
    this.#cluster = cluster;
    this.#store = store;
    this.#timeline = timeline;
  }

  /** Without a quorum nothing is noted, and the copy's locks expire by themselves. */
  async noteEnd(copy: string): Promise<void> {
    const signal = AbortSignal.timeout(2000);
    const revision = await this.#store.currentRevision({ signal }).catch(() => undefined);
    if (revision !== undefined) this.#endRevisions.set(copy, revision);
  }

  async end(): Promise<void> {
    if (this.#endRevisions.size === 0) return;
    for (const { client, key, name, leaseId } of await this.#cluster.locks()) {
      const endRevision = this.#endRevisions.get(client);
      if (endRevision === undefined) continue;
      const { keyValue } = await this.#store.get(key);
      if (keyValue?.leaseId !== leaseId || keyValue.modRevision > endRevision) continue;
      await endLease(this.#store, leaseId);
      this.#timeline.event(
        'campaign',
        `${name} came to the dead process of ${client}: ended its lease`,
      );
    }
  }
}

/** Whether a lease with keys has not been renewed in the last `sinceMs`, and will expire soon. */
export async function isLeaseLapsing(store: StoreClient, sinceMs: number): Promise<boolean> {
  const { leaseIds } = await store.leaseList();
  for (const leaseId of leaseIds.slice(0, INSPECTED_LEASES_MAX)) {
    const lease = await store.leaseTimeToLive(leaseId, { withKeys: true });
    if (lease.remainingSeconds > WAITED_SECONDS_MAX) return false;
    const silentMs = (lease.ttlSeconds - lease.remainingSeconds + 1) * 1000;
    if (lease.keys.length > 0 && silentMs >= sinceMs) return true;
  }
  return false;
}
