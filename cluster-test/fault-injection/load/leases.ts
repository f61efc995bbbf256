/**
 * Store leases with one key each: renewed for a while, then revoked or left to expire. The
 * reference watch shows when the key was deleted.
 */
import { holdLease, LEASE_TTL_SECONDS, type LeaseHolder } from './lease-holder';
import { several, type Workload } from './workload';

/** Clients with a few leases at a time. */
export const leases: Workload = (place) =>
  several(2, (number) => {
    const client = place.store(`leases-${number}`);
    const own = place.random.fork(client.client);
    const held: LeaseHolder[] = [];
    let granted = 0;
    const next = async (): Promise<void> => {
      if (held.length < 4) {
        const key = `/load/leases/${number}.${++granted}`;
        const holder = await holdLease({ client, key, notebook: place.notebook });
        if (holder !== undefined) held.push(holder);
        return;
      }
      const holder = held.shift() as LeaseHolder;
      const dice = own.unit();
      if (dice < 0.1) await holder.revoke();
      // A lease that is dropped here expires on its own.
      else if (dice < 0.8 && (await holder.renew())) held.push(holder);
    };
    return { pauseMs: (LEASE_TTL_SECONDS * 1_000) / 12, next };
  });
