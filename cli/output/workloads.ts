/** The line of a banner that says whether Pods run. */
import type { WorkloadSettings } from '../../setup/settings/options';

/** Names the flag if it is not set. */
export function workloadsLine({ workloads = false }: WorkloadSettings): string {
  return workloads === false
    ? 'No Pod will run. Add --workloads to simulate Nodes, Pods and rollouts.'
    : 'Workloads are simulated: no image is pulled and no container runs.';
}
