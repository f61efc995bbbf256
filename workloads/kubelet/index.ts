/** Simulated Nodes and their kubelet. No image is pulled; only `processes/` executes anything. */
export { nodeIp } from './addresses';
export { kubeletController } from './kubelet';
export { MISSING_REFERENCE } from './missing-references';
export { describeNeed, referencesOf, unmetNeeds } from './references';
export { nodeLifecycleController } from './node-lifecycle';
export { nodesController } from './nodes';
export { simulatedLogs } from './pod-logs';
