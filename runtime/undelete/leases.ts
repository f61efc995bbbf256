/** Tells whether a key's lease lets it return. */
import { LRUCache } from '../../base/bundled/lru-cache';
import { bytesId } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyValue, TxnKv } from '../../store';
import { leaseIdOf } from '../../store/lock';

/**
 * Why its lease keeps a key out. No client would release a restored `lock` or leadership. A
 * `leaseNamed` key has a value and a live lease: it is an election's, or a service's registration.
 */
export type LeaseObstacle = (
  pair: KeyValue,
) => Promise<'lock' | 'leaseNamed' | 'leaseGone' | undefined>;

/** Asks the store once for each lease. `allowsNamed`: the user says that there is no election. */
export function leaseObstacles(
  kv: Pick<TxnKv, 'leaseTimeToLive'>,
  allowsNamed: boolean,
): LeaseObstacle {
  const leases = new LRUCache<string, Promise<boolean>>({ max: 10_000 });
  return async ({ key, value, leaseId }) => {
    if (leaseId === NO_ID) return undefined;
    const isNamed = leaseIdOf(key) === leaseId;
    if (isNamed && value.length === 0) return 'lock';
    const isGone =
      leases.get(leaseId) ?? kv.leaseTimeToLive(leaseId).then(({ ttlSeconds }) => ttlSeconds === 0);
    leases.set(leaseId, isGone);
    if (isNamed && !allowsNamed) return (await isGone) ? 'lock' : 'leaseNamed';
    return (await isGone) ? 'leaseGone' : undefined;
  };
}

/** For surveys. A `leaseNamed` key weighs as little as an expired one, and `ids` gets its id. */
export function notingNamed(obstacleOf: LeaseObstacle, ids: Set<string>): LeaseObstacle {
  return async (pair) => {
    const obstacle = await obstacleOf(pair);
    if (obstacle !== 'leaseNamed') return obstacle;
    ids.add(bytesId(pair.key));
    return 'leaseGone';
  };
}
