/** The lease calls that both a client and its `atLeader` have, with their arguments checked. */
import { checkArgument } from '../../base/arguments/check-fields';
import { essential, FLAG, readFields } from '../../base/arguments/read-fields';
import type { LeaseClocks, LeaseRenewal, LeaseTimeToLive } from '../kv';
import { asBuffer } from './buffers';
import { ID } from './options';

/** Renews a lease once. */
export async function keepAlive(clocks: LeaseClocks, leaseId: string): Promise<LeaseRenewal> {
  checkArgument('keepAliveLease', 'leaseId', leaseId, ID);
  return clocks.keepAliveLease(leaseId);
}

/** The time that a lease has left, and optionally its keys. */
export async function timeToLive(
  clocks: LeaseClocks,
  leaseId: string,
  options: { readonly withKeys?: boolean } = {},
): Promise<LeaseTimeToLive<Buffer>> {
  checkArgument('leaseTimeToLive', 'leaseId', leaseId, ID);
  const wanted = readFields(
    'leaseTimeToLive',
    options,
    { withKeys: essential(FLAG, 'keys') },
    [],
    ['signal'],
  );
  const lease = await clocks.leaseTimeToLive(leaseId, wanted);
  return { ...lease, keys: lease.keys.map(asBuffer) };
}
