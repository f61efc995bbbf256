/** Chooses the Pods that a ReplicaSet deletes when it scales down. Pure. */
import { isPodReady, type Container, type Pod } from '../../../apiserver/controllers';
import { parseTime } from '../../../apiserver/machinery/time';
import { readySinceMs } from '../availability';
import { byAge } from '../order';

const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost';
const PHASES = ['Pending', 'Unknown', 'Running'];

/**
 * Returns the Pods, the most expendable first. `neighbours` are the active Pods of all ReplicaSets
 * of the same Deployment: Nodes that hold many of them are thinned out first.
 */
export function inDeletionOrder(
  pods: readonly Pod[],
  { neighbours, nowMs }: { readonly neighbours: readonly Pod[]; readonly nowMs: number },
): Pod[] {
  const crowds = new Map<string | undefined, number>();
  for (const { spec } of neighbours)
    crowds.set(spec.nodeName, 1 + (crowds.get(spec.nodeName) ?? 0));
  // The first difference decides, and the lower value is deleted.
  const worthOf = (pod: Pod): readonly number[] => [
    Number(pod.spec.nodeName !== undefined),
    PHASES.indexOf(pod.status.phase ?? 'Pending'),
    Number(isPodReady(pod)),
    Number.parseInt(pod.metadata.annotations?.[DELETION_COST] ?? '', 10) || 0,
    -(crowds.get(pod.spec.nodeName) ?? 0),
    ageClass(nowMs - (readySinceMs(pod) ?? nowMs)),
    -mostRestarts(pod.spec.containers, pod.status.containerStatuses),
    -mostRestarts(pod.spec.initContainers?.filter(isSidecar), pod.status.initContainerStatuses),
    ageClass(nowMs - (parseTime(pod.metadata.creationTimestamp) ?? nowMs)),
  ];
  return pods
    .map((pod) => ({ pod, worth: worthOf(pod) }))
    .sort((a, b) => firstDifference(a.worth, b.worth) || byAge(b.pod, a.pod))
    .map(({ pod }) => pod);
}

/** Kubernetes compares ages by the binary logarithm of their nanoseconds. */
function ageClass(ageMs: number): number {
  return ageMs > 0 ? Math.floor(Math.log2(ageMs * 1e6)) : -1;
}

function isSidecar(container: Container): boolean {
  return container.restartPolicy === 'Always';
}

function mostRestarts(
  containers: readonly Container[] | null | undefined,
  statuses: Pod['status']['containerStatuses'],
): number {
  const counted = statuses?.filter(({ name }) => containers?.some((each) => each.name === name));
  return Math.max(0, ...(counted ?? []).map(({ restartCount }) => restartCount));
}

function firstDifference(a: readonly number[], b: readonly number[]): number {
  for (const [index, value] of a.entries()) {
    const difference = value - (b[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
