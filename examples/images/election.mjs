// Leader election through a Lease.
import { setTimeout } from 'node:timers/promises';
import * as k8s from '@kubernetes/client-node';

const LEASE_SECONDS = 15;
const RETRY_MS = 500;

/** Calls `lead` once this replica is the leader. Exits on SIGTERM, or if it loses the Lease. */
export async function runElection(config, { namespace, name, identity }, lead) {
  const api = config.makeApiClient(k8s.CoordinationV1Api);
  const write = (metadata, holderIdentity) => {
    const spec = {
      holderIdentity,
      leaseDurationSeconds: LEASE_SECONDS,
      renewTime: new k8s.V1MicroTime(),
    };
    const request = { namespace, name, body: { metadata, spec } };
    return metadata.uid ? api.replaceNamespacedLease(request) : api.createNamespacedLease(request);
  };
  const acquire = async () => {
    const { metadata, spec } = await api
      .readNamespacedLease({ namespace, name })
      .catch((error) => (error.code === 404 ? { metadata: { name } } : Promise.reject(error)));
    const isFree = !spec?.holderIdentity || Date.now() - spec.renewTime > LEASE_SECONDS * 1000;
    return isFree || spec.holderIdentity === identity ? write(metadata, identity) : undefined;
  };

  let isStopping = false;
  process.on('SIGTERM', () => (isStopping = true));
  let lease;
  while (!isStopping) {
    const wasLeader = lease !== undefined;
    lease = await acquire().catch((error) => console.error(`Election failed: ${error.code}`));
    if (wasLeader && !lease) process.exit(1);
    if (!wasLeader && lease) lead();
    await setTimeout(RETRY_MS);
  }
  // Otherwise the next leader would have to wait until the Lease expires.
  if (lease) await write(lease.metadata, '');
  process.exit(0);
}
