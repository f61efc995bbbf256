/** The copies' requests to the store. */
import type { StoreClient } from '../../../store/client';
import { isStoreError } from '../../../store/errors';
import type { HeldLock, StoreMatch, StoreOperation } from '../../../store/faults/contract';
import type { StoreCluster } from '../../cluster/cluster';
import {
  trapOf,
  type Holder,
  type SeenRequest,
  type Selection,
  type Traffic,
  type Trap,
  type TrapAction,
} from './traffic';
import { familiesOf, prefixOf } from './write-kinds';

export class StoreTraffic implements Traffic {
  readonly #cluster: StoreCluster;
  readonly #store: StoreClient;

  constructor(cluster: StoreCluster, store: StoreClient) {
    this.#cluster = cluster;
    this.#store = store;
  }

  async requests(after: number): Promise<readonly SeenRequest[]> {
    const writes = await this.#cluster.storeRequests({ operation: 'write', after });
    return writes.map(({ id, timeMs, client, key, operation, outcome }) => {
      const isBlind = operation !== 'txn';
      return { id, timeMs, client, key, operation, isBlind, hasWritten: outcome === 'ok' };
    });
  }

  async position(): Promise<number> {
    return (await this.#cluster.storeRequests({ limit: 1 }))[0]?.id ?? 0;
  }

  async hasSeen(client: string): Promise<boolean> {
    return (await this.#cluster.storeRequests({ client, limit: 1 })).length > 0;
  }

  familiesOf(writes: readonly SeenRequest[]): readonly string[] {
    return familiesOf(writes, prefixOf);
  }

  async holders(): Promise<readonly Holder[]> {
    return (await this.#cluster.locks()).map((lock) => ({
      client: lock.client,
      name: lock.name,
      ttlMs: lock.ttlSeconds * 1000,
      isOwnKey: (key) => isKeyOf(lock, key),
      expire: () => endLease(this.#store, lock.leaseId),
    }));
  }

  async trap(action: TrapAction, { client, requests, ...schedule }: Selection): Promise<Trap> {
    const match = { client, ...matchOf(requests) };
    const fault = await this.#cluster.storeFaults.add({ action, match, ...schedule });
    return trapOf(fault, (held) => held);
  }
}

function matchOf(requests: Selection['requests']): StoreMatch {
  if (requests === undefined) return {};
  if (typeof requests === 'string') return { operation: requests };
  return { operation: requests.operation as StoreOperation, prefix: requests.family };
}

function isKeyOf({ name, key: holderKey }: HeldLock, key: string): boolean {
  return key === holderKey || key.startsWith(name.endsWith('/') ? name : `${name}/`);
}

/** Revokes a lease, unless it has ended already. */
export async function endLease(store: StoreClient, leaseId: string): Promise<void> {
  try {
    await store.revokeLease(leaseId);
  } catch (error) {
    if (!isStoreError(error) || error.code !== 'STORE_LEASE_NOT_FOUND') throw error;
  }
}
