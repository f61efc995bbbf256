/**
 * Checks leases against true time (S40 to S46). Unless its holder revokes it, a lease lasts at
 * least its TTL from the last acknowledged renewal, across leader changes. A renewal counts from
 * when it was sent, which is the latest time that the holder can rely on.
 */
import type { Complaints } from './complaints';

interface TrackedLease {
  ttlMs: number;
  readonly renewedMs: number[];
  endedMs: number | undefined;
  /** The holder requested revocation, whether or not it succeeded. */
  isRevoked: boolean;
}

/** Tracks all leases of a run, and reports those that expire early. */
export class LeaseTimes {
  readonly #complaints: Complaints;
  readonly #leases = new Map<string, TrackedLease>();
  #ended = 0;

  readonly #driftMax: number;

  /** Member clocks may run fast by the fraction `driftMax`, which shortens a TTL accordingly. */
  constructor(complaints: Complaints, driftMax = 0) {
    this.#complaints = complaints;
    this.#driftMax = driftMax;
  }

  /** The number of leases that have ended. */
  get expired(): number {
    return this.#ended;
  }

  /** The ids of the leases that have not ended. */
  running(): string[] {
    return [...this.#leases].filter(([, each]) => each.endedMs === undefined).map(([id]) => id);
  }

  /** Records that a member applied a grant. The client may never get the response. */
  granted(leaseId: string, ttlSeconds: number): void {
    if (this.#leases.has(leaseId)) return;
    const ttlMs = ttlSeconds * 1_000;
    this.#leases.set(leaseId, { ttlMs, renewedMs: [], endedMs: undefined, isRevoked: false });
  }

  /** Records an acknowledged grant or renewal that the holder sent at `calledMs`. */
  renewed(leaseId: string, calledMs: number): void {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined) {
      this.#complaints.add('a renewed lease exists', { leaseId });
      return;
    }
    lease.renewedMs.push(calledMs);
    this.#check(leaseId, lease);
  }

  /** Records that the holder is about to revoke the lease. */
  revoking(leaseId: string): void {
    const lease = this.#leases.get(leaseId);
    if (lease !== undefined) lease.isRevoked = true;
  }

  /** Records the first time that a member applies the lease's expiry or revocation. */
  ended(leaseId: string, nowMs: number): void {
    const lease = this.#leases.get(leaseId);
    if (lease === undefined || lease.endedMs !== undefined) return;
    lease.endedMs = nowMs;
    this.#ended += 1;
    this.#check(leaseId, lease);
  }

  #check(leaseId: string, { endedMs, renewedMs, ttlMs, isRevoked }: TrackedLease): void {
    if (endedMs === undefined || isRevoked) return;
    for (const calledMs of renewedMs) {
      // This also catches a successful renewal that was sent after the lease ended.
      if (calledMs + ttlMs / (1 + this.#driftMax) > endedMs) {
        this.#complaints.add('a lease never expires early', { leaseId, calledMs, ttlMs, endedMs });
        return;
      }
    }
  }
}
