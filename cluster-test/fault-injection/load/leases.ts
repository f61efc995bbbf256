/**
 * Store leases with one key each: renewed for a while, then revoked or left to expire. The
 * reference watch shows when the key was deleted.
 */
import { LeaseHolder } from './lease-holder';
import { nowMs } from './notebook';
import { several, type Workload } from './workload';

/** Long enough that some TTL remains when a new leader takes over. */
const LEASE_TTL_SECONDS = 8;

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
        const holder = new LeaseHolder({ nowMs, notebook: place.notebook }, client, key);
        if (!(await holder.grant(LEASE_TTL_SECONDS))) return;
        const { leaseId } = holder;
        const { outcome } = await client.write([[key, `of ${leaseId}`, 0]], leaseId);
        if (outcome === 'done') held.push(holder);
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
