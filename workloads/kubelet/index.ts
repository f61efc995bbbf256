/** Simulated Nodes and their kubelet. No image is pulled, and no command or probe is executed. */
export { kubeletController } from './kubelet';
export { nodeLifecycleController } from './node-lifecycle';
export { nodesController } from './nodes';
export { simulatedLogs } from './pod-logs';
