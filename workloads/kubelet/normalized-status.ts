/** The form in which a kubelet reports a status (k8s: kubelet/status). Pure. */
import {
  sameStatus,
  type ContainerStatus,
  type Pod,
  type PodCondition,
  type PodStatus,
} from '../../apiserver/controllers';
import type { FeatureGates } from '../../apiserver/features';
import { withGatedGeneration } from '../pod-conditions';
import { RESIZE_IN_PROGRESS, RESIZE_PENDING, restartsToResize } from './resize';
import type { SimulatedContainer } from './simulated-container';

/** The kubelet's conditions, which follow all others. */
const OWN_CONDITIONS = [
  RESIZE_PENDING,
  RESIZE_IN_PROGRESS,
  'PodReadyToStartContainers',
  'Initialized',
  'Ready',
  'ContainersReady',
  'PodScheduled',
];

/** A container's status, with the fields that repeat its spec. */
export function reportedStatus({ spec, status }: SimulatedContainer): ContainerStatus {
  const volumeMounts = spec.volumeMounts?.map(
    ({ name, mountPath, readOnly, recursiveReadOnly }) => {
      const mode = (recursiveReadOnly ?? 'Disabled') === 'Disabled' ? 'Disabled' : 'Enabled';
      return { name, mountPath, readOnly, recursiveReadOnly: readOnly ? mode : undefined } as const;
    },
  );
  if (status.containerID === undefined) return { ...status, volumeMounts };
  const isStopping = status.state?.running !== undefined && restartsToResize(spec, status);
  const resources = isStopping ? status.resources : (spec.resources ?? {});
  return { ...status, volumeMounts, resources, allocatedResources: spec.resources?.requests };
}

/** The status without the resources of containers that the server would drop. */
function withGatedResources(status: PodStatus, gates: FeatureGates): PodStatus {
  const canResize = gates.isEnabled('InPlacePodVerticalScaling');
  if (canResize && gates.isEnabled('PodResizeConditions')) return status;
  const reduced = (each: ContainerStatus): ContainerStatus => ({
    ...each,
    resources: canResize ? each.resources : undefined,
    allocatedResources: undefined,
  });
  return {
    ...status,
    initContainerStatuses: status.initContainerStatuses?.map(reduced),
    containerStatuses: status.containerStatuses?.map(reduced),
    ephemeralContainerStatuses: status.ephemeralContainerStatuses?.map(reduced),
  };
}

/** Drops gated fields. Sorts conditions by owner, and all but init containers by name. */
export function normalizedStatus(pod: Pod, full: PodStatus, gates: FeatureGates): PodStatus {
  const status = withGatedResources(withGatedGeneration(full, gates), gates);
  const byName = (a: ContainerStatus, b: ContainerStatus): number => (a.name < b.name ? -1 : 1);
  const sorted = {
    ...status,
    containerStatuses: status.containerStatuses?.toSorted(byName),
    ephemeralContainerStatuses: status.ephemeralContainerStatuses?.toSorted(byName),
  };
  // A condition that another writer has appended causes no write.
  if (sameStatus(sorted, pod.status)) return sorted;
  const rank = ({ type }: PodCondition): number => OWN_CONDITIONS.indexOf(type);
  return { ...sorted, conditions: status.conditions?.toSorted((a, b) => rank(a) - rank(b)) };
}
