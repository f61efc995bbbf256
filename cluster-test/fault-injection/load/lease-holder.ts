/** One lease of the store and its key. */
import { isStoreError } from '../../../store';
import type { LeaseRecord } from '../history/record';
import { nowMs, type Notebook } from './notebook';
import type { NotedStore } from './noted-store';

/** Long enough that some TTL remains when a new leader takes over. */
export const LEASE_TTL_SECONDS = 8;

/** A handle on a granted lease. */
export interface LeaseHolder {
  /** Resolves with false if the lease has ended. */
  renew(): Promise<boolean>;
  revoke(): Promise<void>;
}

/** Grants a lease and writes its key; undefined on failure. */
export async function holdLease({
  client,
  key,
  notebook,
}: {
  readonly client: NotedStore;
  readonly key: string;
  readonly notebook: Notebook;
}): Promise<LeaseHolder | undefined> {
  let leaseId = '';
  /** Sends and records a request that returns the remaining TTL; true if that is positive. */
  const ask = async (
    action: LeaseRecord['action'],
    request: () => Promise<number>,
  ): Promise<boolean> => {
    const startMs = nowMs();
    let [ttlMs, error] = [0, ''];
    try {
      ttlMs = (await request()) * 1_000;
    } catch (failure) {
      if (!isStoreError(failure)) throw failure;
      error = failure.code;
    }
    const call = { kind: 'lease', client: client.client, startMs, endMs: nowMs() } as const;
    notebook.add({ ...call, error, action, leaseId, ttlMs, key });
    return ttlMs > 0;
  };

  const isGranted = await ask('grant', async () => {
    const grant = await client.kv.grantLease(LEASE_TTL_SECONDS);
    leaseId = grant.leaseId;
    return grant.ttlSeconds;
  });
  if (!isGranted) return undefined;
  const { outcome } = await client.write([[key, `of ${leaseId}`, 0]], leaseId);
  if (outcome !== 'done') return undefined;
  return {
    renew: () => {
      return ask('renew', async () => (await client.kv.keepAliveLease(leaseId)).ttlSeconds);
    },
    revoke: async () => {
      await ask('revoke', async () => {
        await client.kv.revokeLease(leaseId);
        return 0;
      });
    },
  };
}
