/**
 * In-place resize (k8s: kubelet/allocation). Pure. What a container has been granted is in its
 * status, and a resize is granted to all containers of a Pod or to none.
 */
import {
  conditionOf,
  type Container,
  type ContainerStatus,
  type Pod,
  type PodCondition,
  type PodSpec,
} from '../../apiserver/controllers';
import type { FeatureGates } from '../../apiserver/features';
import { amountsAt } from '../../apiserver/machinery/amounts';
import { requestsOf } from '../scheduler';
import { inUnits, shortageOf, type Occupancy, type Refusal } from './admission';
import { containerStatusOf, type PodEvent } from './simulated-container';

/** The condition of a resize that has not been granted. */
export const RESIZE_PENDING = 'PodResizePending';
/** The condition of a granted resize whose process has yet to restart. */
export const RESIZE_IN_PROGRESS = 'PodResizeInProgress';

const RESIZABLE = ['memory', 'cpu'];

/**
 * The Pod with the resources that it was granted; the same object if it asks for no others. The
 * status of a container that has never started has none, so they come from `granted`.
 */
export function asAllocated(pod: Pod, granted?: PodSpec): Pod {
  const known = [...(granted?.initContainers ?? []), ...(granted?.containers ?? [])];
  const allocated = (spec: Container): Container => {
    const before = known.find(({ name }) => name === spec.name);
    const resources =
      containerStatusOf(pod, spec.name)?.resources ?? (before && (before.resources ?? {}));
    return resizedResources(spec, { resources }).length > 0 ? { ...spec, resources } : spec;
  };
  const { containers, initContainers } = pod.spec;
  if ([...containers, ...(initContainers ?? [])].every((each) => allocated(each) === each)) {
    return pod;
  }
  return {
    ...pod,
    spec: {
      ...pod.spec,
      containers: containers.map(allocated),
      initContainers: initContainers?.map(allocated),
    },
  };
}

/** Whether the container's resize policy demands a restart for what has changed. */
export function restartsToResize(spec: Container, status: ContainerStatus): boolean {
  return (spec.resizePolicy ?? []).some(
    ({ resourceName, restartPolicy }) =>
      restartPolicy === 'RestartContainer' && resizedResources(spec, status).includes(resourceName),
  );
}

/** `Infeasible` if the Node is too small for the Pod's spec, `Deferred` if it is too full. */
export function resizeRefusal(pod: Pod, allocated: Pod, occupancy: Occupancy): Refusal | undefined {
  const wanted = requestsOf(pod);
  const granted = requestsOf(allocated);
  const grown = RESIZABLE.filter((name) => (wanted.get(name) ?? 0n) > (granted.get(name) ?? 0n));
  if (grown.length === 0) return undefined;
  const allocatable = amountsAt(occupancy.node.status, 'allocatable');
  for (const name of grown) {
    const requested = wanted.get(name) ?? 0n;
    const capacity = allocatable.get(name)?.nanos ?? 0n;
    if (requested <= capacity) continue;
    const amounts = `requested: ${inUnits(name, requested)}, capacity: ${inUnits(name, capacity)}`;
    return {
      reason: 'Infeasible',
      message: `Node didn't have enough capacity: ${name}, ${amounts}`,
    };
  }
  const shortage = shortageOf(pod, occupancy);
  return shortage && { reason: 'Deferred', message: shortage.message };
}

/** Why the Pod's status says that its resize has not been granted. */
export function pendingReasonOf(pod: Pod): string | undefined {
  const inField = ['Deferred', 'Infeasible'].find((reason) => reason === pod.status.resize);
  return conditionOf(pod, RESIZE_PENDING)?.reason ?? inField;
}

/** The Events about the decision on a resize, unless it is known. */
export function resizeEvents(
  pod: Pod,
  refusal: Refusal | undefined,
  gates: FeatureGates,
): readonly PodEvent[] {
  if (!gates.isEnabled('PodResizeEvents')) return [];
  const { generation } = pod.metadata;
  const summary = (list: readonly Container[] | undefined): object | undefined =>
    list?.map(({ name, resources }) => ({ name, resources }));
  const details = JSON.stringify({
    initContainers: summary(pod.spec.initContainers),
    containers: summary(pod.spec.containers),
    generation,
    error: refusal?.message,
  });
  if (refusal === undefined) {
    const stages = gates.isEnabled('PodResizeStartedEvent')
      ? ['Started', 'Completed']
      : ['Completed'];
    return stages.map((stage) => ({
      type: 'normal',
      reason: `Resize${stage}`,
      message: `Pod resize ${stage.toLowerCase()}: ${details}`,
    }));
  }
  const { reason } = refusal;
  const known: Partial<PodCondition> = conditionOf(pod, RESIZE_PENDING) ?? {};
  if (known.reason === reason && known.observedGeneration === generation) return [];
  return [
    { type: 'warning', reason: `Resize${reason}`, message: `Pod resize ${reason}: ${details}` },
  ];
}

/** Orders pending resizes as a kubelet retries them: by priority, QoS class and age. */
export function compareResizes(a: Pod, b: Pod): number {
  const isGuaranteed = ({ status }: Pod): number => Number(status.qosClass === 'Guaranteed');
  const since = (pod: Pod): string => conditionOf(pod, RESIZE_PENDING)?.lastTransitionTime ?? '';
  return (
    (b.spec.priority ?? 0) - (a.spec.priority ?? 0) ||
    isGuaranteed(b) - isGuaranteed(a) ||
    since(a).localeCompare(since(b))
  );
}

function resizedResources(
  spec: Container,
  { resources }: Pick<ContainerStatus, 'resources'>,
): readonly string[] {
  if (resources === undefined) return [];
  const differs = (name: string, list: 'requests' | 'limits'): boolean =>
    spec.resources?.[list]?.[name] !== resources[list]?.[name] &&
    amountsAt(spec.resources, list).get(name)?.nanos !==
      amountsAt(resources, list).get(name)?.nanos;
  return RESIZABLE.filter((name) => differs(name, 'requests') || differs(name, 'limits'));
}
