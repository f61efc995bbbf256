/** Tells whether a key's lease lets it return. */
import { LRUCache } from '../../base/bundled/lru-cache';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyValue, TxnKv } from '../../store';
import { leaseIdOf } from '../../store/lock';

/** Why its lease keeps a key out. No client would release a restored lock or leadership. */
export type LeaseObstacle = (pair: KeyValue) => Promise<'lock' | 'leaseGone' | undefined>;

/** Asks the store once for each lease. */
export function leaseObstacles(kv: Pick<TxnKv, 'leaseTimeToLive'>): LeaseObstacle {
  const leases = new LRUCache<string, Promise<boolean>>({ max: 10_000 });
  return async ({ key, leaseId }) => {
    if (leaseId === NO_ID) return undefined;
    if (leaseIdOf(key) === leaseId) return 'lock';
    const isGone =
      leases.get(leaseId) ?? kv.leaseTimeToLive(leaseId).then(({ ttlSeconds }) => ttlSeconds === 0);
    leases.set(leaseId, isGone);
    return (await isGone) ? 'leaseGone' : undefined;
  };
}
