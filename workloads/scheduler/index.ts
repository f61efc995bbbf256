/** The simulated scheduler, and the node predicates that other controllers share. */
export { matchesNodeAffinity, matchesNodeSelector } from './node-affinity';
export { tolerates, untoleratedTaint } from './taints';
export {
  ALL_ADDRESSES,
  claimsOf,
  hostPortsOf,
  ownershipProblem,
  requestsOf,
  type ClaimUse,
} from './demand';
export { UNSCHEDULABLE_TAINT } from './node-filters';
export { schedulerController } from './scheduler';
