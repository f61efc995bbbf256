/**
 * `keelson lease`: leases of the store, below Kubernetes. Keys that are put with a lease go when
 * it is not renewed. `-o json` says everything; text is one fact a line.
 */
import { plainKey } from '../../../base/encoding/key-text';
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { delay } from '../../../base/ports/clock';
import type { StoreOptions } from '../../../setup/settings/options';
import { keyText, print, printValue } from '../../output/print';
import { stopSignal, withUsersClient } from '../store-client';

export interface LeaseFlags extends StoreOptions {
  readonly output: 'json' | 'text';
}

/** Grants a lease and prints its id. */
export async function runLeaseGrant(
  ttlSeconds: number,
  flags: LeaseFlags & { readonly id?: string },
): Promise<void> {
  const chosen = flags.id === undefined ? {} : { leaseId: flags.id };
  await withUsersClient(flags, 'live', async (client) => {
    const granted = await client.grantLease(ttlSeconds, chosen);
    print(flags.output === 'json' ? JSON.stringify(granted) : granted.leaseId);
  });
}

/** Ends a lease and deletes its keys. */
export async function runLeaseRevoke(leaseId: string, flags: LeaseFlags): Promise<void> {
  await withUsersClient(flags, 'live', async (client) => {
    const { revision } = await client.revokeLease(leaseId);
    print(flags.output === 'json' ? JSON.stringify({ revision }) : `revision ${revision}`);
  });
}

/** Renews a lease every third of its TTL until it is stopped; with `--once`, a single time. */
export async function runLeaseKeepAlive(
  leaseId: string,
  flags: LeaseFlags & { readonly once?: boolean },
): Promise<void> {
  const signal = stopSignal();
  const clock = new RealClock();
  await withUsersClient(flags, 'live', async (client) => {
    do {
      const renewed = await client.keepAliveLease(leaseId);
      if (renewed.ttlSeconds === 0) throw noLease(leaseId);
      print(flags.output === 'json' ? JSON.stringify(renewed) : `${renewed.ttlSeconds} s`);
      if (flags.once === true) return;
      await delay(clock, (renewed.ttlSeconds * 1_000) / 3, signal);
    } while (!signal.aborted);
  });
}

/** Prints the ids of all leases, the first to end first. */
export async function runLeaseList(flags: LeaseFlags): Promise<void> {
  await withUsersClient(flags, 'read', async (client) => {
    const list = await client.leaseList();
    if (flags.output === 'json') print(JSON.stringify(list));
    else list.leaseIds.forEach(print);
  });
}

/** Prints a lease's remaining time, and with `--keys` the keys that are attached to it. */
export async function runLeaseTimeToLive(
  leaseId: string,
  flags: LeaseFlags & { readonly keys?: boolean },
): Promise<void> {
  await withUsersClient(flags, 'read', async (client) => {
    const lease = await client.leaseTimeToLive(leaseId, { withKeys: flags.keys === true });
    if (lease.remainingSeconds < 0) throw noLease(leaseId);
    const keys = lease.keys.map(flags.output === 'json' ? plainKey : keyText);
    if (flags.output === 'json') print(JSON.stringify({ ...lease, keys }));
    else [`${lease.remainingSeconds} s of ${lease.ttlSeconds} s`, ...keys].forEach(printValue);
  });
}

function noLease(leaseId: string): CommandError {
  return new CommandError(`Lease ${leaseId} not found: it may have expired or been revoked.`);
}
