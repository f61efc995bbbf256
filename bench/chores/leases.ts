/** Leases of many scattered keys, as kube-apiserver's Events have. */
import { randomBytes } from 'node:crypto';
import type { EtcdClient } from '../clients/etcd-client';

const KEYS_PER_LEASE = 1_000;
const KEYS_PER_TXN = 125;
/** About the size of an Event. */
const VALUE_BYTES = 500;

/** Grants leases with 1,000 scattered keys each, and renews them meanwhile. */
export async function fillLeases(
  client: EtcdClient,
  leases: number,
  ttlSeconds: number,
): Promise<readonly string[]> {
  const leaseIds: string[] = [];
  const pair = () =>
    [Buffer.from(`/events/${randomBytes(8).toString('hex')}`), randomBytes(VALUE_BYTES)] as const;
  for (let renewedMs = performance.now(); leaseIds.length < leases;) {
    const leaseId = await client.grant(ttlSeconds);
    leaseIds.push(leaseId);
    const putSome = () => client.putAll(Array.from({ length: KEYS_PER_TXN }, pair), leaseId);
    await Promise.all(Array.from({ length: KEYS_PER_LEASE / KEYS_PER_TXN }, putSome));
    if (performance.now() - renewedMs < (ttlSeconds * 1_000) / 4) continue;
    renewedMs = performance.now();
    await renewAll(client, leaseIds);
  }
  return leaseIds;
}

/** Throws if one has ended. */
export async function renewAll(client: EtcdClient, leaseIds: readonly string[]): Promise<void> {
  const renewed = await Promise.all(leaseIds.map((leaseId) => client.renew(leaseId)));
  if (renewed.includes(false)) throw new Error('A lease expired while the store was filled');
}
