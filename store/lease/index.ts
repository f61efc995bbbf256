/** Leases, and the leader's expiry timers for them. */
export type { Lease } from './lease';
export { checkLeaseId, checkLeaseTtl } from './lease-check';
export { Lessor, type LessorOptions, type TimeLeft } from './lessor';
export { listedBytes, type KeySelection } from './key-selection';
