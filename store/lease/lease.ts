/** The replicated part of a lease. Only the leader knows when it expires (S46). */
export interface Lease {
  readonly leaseId: string;
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint; the full TTL if there was none. */
  readonly remainingSeconds: number;
}
