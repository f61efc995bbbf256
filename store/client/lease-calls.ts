/** The lease calls that both a client and its `atLeader` have, with their arguments checked. */
import { BOOLEAN, checkArgument, checkFields } from '../../base/arguments/check-fields';
import type { LeaseClocks, LeaseRenewal, LeaseTimeToLive } from '../kv';
import { asBuffer } from './buffers';
import { ID } from './options';

/** The option rules of `leaseTimeToLive`, apart from the signal. */
export const TIME_TO_LIVE_RULES = { withKeys: BOOLEAN };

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
  const wanted = checkFields('leaseTimeToLive', options, TIME_TO_LIVE_RULES);
  const lease = await clocks.leaseTimeToLive(leaseId, wanted);
  return { ...lease, keys: lease.keys.map(asBuffer) };
}
