/** What a Pod occupies on its Node: resources, host ports and claims. Pure. */
import { amountsOfPod } from '../../apiserver/machinery/amounts';
import {
  conditionOf,
  isControlledBy,
  keyOf,
  type Container,
  type PersistentVolumeClaim,
  type Pod,
} from '../../apiserver/controllers';
import { isSystemPod } from '../system-pods';

/** A port on a Node. The address `0.0.0.0` stands for all. */
export interface HostPort {
  /** The protocol and number, such as `TCP/80`. */
  readonly port: string;
  readonly address: string;
}

/** A claim that one of a Pod's volumes uses. */
export interface ClaimUse {
  readonly volume: string;
  readonly name: string;
  /** Created from the volume's template, for this Pod alone. */
  readonly isEphemeral: boolean;
}

/** The address of a host port without `hostIP`. */
export const ALL_ADDRESSES = '0.0.0.0';

const ONE_POD = 1_000_000_000n;

/** Admission sets it, unless the plugin `Priority` is off. */
export function priorityOf({ spec }: Pod): number {
  return spec.priority ?? 0;
}

/**
 * Positive requests in billionths, with the Pod itself under `pods`. A system Pod takes no place,
 * so a Node has as much room for a test as its options say.
 */
export function requestsOf(pod: Pod): ReadonlyMap<string, bigint> {
  const requests = new Map(isSystemPod(pod) ? [] : [['pods', ONE_POD]]);
  for (const [name, { nanos }] of amountsOfPod(pod.spec, 'requests')) {
    if (nanos > 0n) requests.set(name, nanos);
  }
  return requests;
}

/** Like {@link requestsOf}, but a Pod whose resize is pending keeps what it has been granted. */
export function occupiedBy(pod: Pod): ReadonlyMap<string, bigint> {
  const pending = conditionOf(pod, 'PodResizePending');
  if (pending === undefined) return requestsOf(pod);
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status;
  const granted = (container: Container): Container => {
    const status = [...containerStatuses, ...initContainerStatuses].find(
      ({ name }) => name === container.name,
    );
    return { ...container, resources: status?.resources ?? container.resources };
  };
  const { containers, initContainers = [] } = pod.spec;
  const occupied = new Map(
    requestsOf({
      ...pod,
      spec: {
        ...pod.spec,
        containers: containers.map(granted),
        initContainers: initContainers.map(granted),
      },
    }),
  );
  // The room for a deferred resize is not given to new Pods.
  for (const [name, nanos] of pending.reason === 'Infeasible' ? [] : requestsOf(pod)) {
    if (nanos > (occupied.get(name) ?? 0n)) occupied.set(name, nanos);
  }
  return occupied;
}

/** The host ports of the containers and sidecars. */
export function hostPortsOf({ spec }: Pod): readonly HostPort[] {
  const sidecars = spec.initContainers?.filter((each) => each.restartPolicy === 'Always') ?? [];
  return [...sidecars, ...spec.containers]
    .flatMap(({ ports }) => ports ?? [])
    .filter(({ hostPort = 0 }) => hostPort > 0)
    .map(({ protocol = 'TCP', hostPort = 0, hostIP = ALL_ADDRESSES }) => ({
      port: `${protocol}/${hostPort}`,
      address: hostIP,
    }));
}

/** The claims in the Pod's namespace that its volumes use. */
export function claimsOf({ metadata, spec }: Pod): readonly ClaimUse[] {
  return (spec.volumes ?? []).flatMap(({ name: volume, persistentVolumeClaim, ephemeral }) => {
    const isEphemeral = ephemeral !== undefined;
    const name = isEphemeral ? `${metadata.name}-${volume}` : persistentVolumeClaim?.claimName;
    return name === undefined ? [] : [{ volume, name, isEphemeral }];
  });
}

/** Set if an ephemeral volume's claim is not the Pod's own, such as that of its predecessor. */
export function ownershipProblem(
  pod: Pod,
  { isEphemeral }: Pick<ClaimUse, 'isEphemeral'>,
  claim: PersistentVolumeClaim,
): string | undefined {
  if (!isEphemeral || isControlledBy(claim, pod)) return undefined;
  return `PVC ${keyOf(claim)} was not created for pod ${keyOf(pod)} (pod is not owner)`;
}
