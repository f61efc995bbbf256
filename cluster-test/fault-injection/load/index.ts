/** Clients that load a cluster under faults, and record a history. */
export type { RunningWorkloads, WorkloadsOptions } from './running-workloads';
export { startWorkloads } from './start-workloads';
