/** Tells whether a key's lease lets it return. */
import { LRUCache } from '../../base/bundled/lru-cache';
import { bytesId } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { KeyValue } from '../../store';
import { leaseIdOf } from '../../store/lock';

/** The store's revision when the lease with an ID was granted; undefined if there is none. */
export type GrantOf = (leaseId: string) => Promise<number | undefined>;

/**
 * Why its lease keeps out a key that existed at revision `aliveAt`. No client would release a
 * restored `lock` or leadership. A `leaseNamed` key has a value and a live lease: it is an
 * election's, or a service's registration.
 */
export type LeaseObstacle = (
  pair: KeyValue,
  aliveAt: number,
) => Promise<'lock' | 'leaseNamed' | 'leaseGone' | undefined>;

/** Whether a key that existed at `aliveAt` had the lease. A later one has only the same ID. */
export function isOwnLease(grantedRevision: number | undefined, aliveAt: number): boolean {
  return grantedRevision !== undefined && grantedRevision <= aliveAt;
}

/** Asks the store once for each lease. `allowsNamed`: the user says that there is no election. */
export function leaseObstacles(grantOf: GrantOf, allowsNamed: boolean): LeaseObstacle {
  const grants = new LRUCache<string, Promise<number | undefined>>({ max: 10_000 });
  return async ({ key, value, leaseId }, aliveAt) => {
    if (leaseId === NO_ID) return undefined;
    const isNamed = leaseIdOf(key) === leaseId;
    if (isNamed && value.length === 0) return 'lock';
    const grant = grants.get(leaseId) ?? grantOf(leaseId);
    grants.set(leaseId, grant);
    const isGone = !isOwnLease(await grant, aliveAt);
    if (isNamed && !allowsNamed) return isGone ? 'lock' : 'leaseNamed';
    return isGone ? 'leaseGone' : undefined;
  };
}

/** For surveys. A `leaseNamed` key weighs as little as an expired one, and `ids` gets its id. */
export function notingNamed(obstacleOf: LeaseObstacle, ids: Set<string>): LeaseObstacle {
  return async (pair, aliveAt) => {
    const obstacle = await obstacleOf(pair, aliveAt);
    if (obstacle !== 'leaseNamed') return obstacle;
    ids.add(bytesId(pair.key));
    return 'leaseGone';
  };
}
