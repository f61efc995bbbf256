/** The kubelet's side of containers that run as local processes. Loaded only if some do. */
export { LocalProcesses } from './local-processes';
export type { ProcessRunner } from './process-runner';
