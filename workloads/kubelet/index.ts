/** Simulated Nodes and their kubelet. No image is pulled; only `processes/` executes anything. */
export { kubeletController } from './kubelet';
export { nodeLifecycleController } from './node-lifecycle';
export { nodesController } from './nodes';
export { simulatedLogs } from './pod-logs';
