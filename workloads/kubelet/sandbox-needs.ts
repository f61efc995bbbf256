/**
 * What a Pod needs from its Node, and an ordinary Node lacks: drivers, devices, runtime handlers
 * and security profiles. Such a Pod waits, with an Event that names the remedy.
 */
import {
  conditionOf,
  CSI_DRIVERS,
  isPodTerminal,
  keyIn,
  keyOf,
  kindOf,
  NODES,
  PODS,
  watch,
  type CSIDriver,
  type Node,
  type Pod,
  type RuntimeClass,
  type StoredObject,
  type Volume,
  type Watch,
} from '../../apiserver/controllers';
import { usedVolumes } from '../claim-users';
import type { SimulationContext } from '../context';
import type { Refusal } from './admission';
import { howToProvide, provides } from './node-provisions';

type ResourceClaim = StoredObject & {
  readonly status?: { readonly reservedFor?: readonly { readonly uid: string }[] };
};

const RUNTIME_CLASSES = kindOf<RuntimeClass>('node.k8s.io/v1', 'RuntimeClass', 'runtimeclasses');
const RESOURCE_CLAIMS = kindOf<ResourceClaim>(
  'resource.k8s.io/v1',
  'ResourceClaim',
  'resourceclaims',
);

/** Types of volumes that the API accepts, but a kubelet no longer mounts. */
const REMOVED_TYPES: readonly (keyof Volume)[] = [
  'cephfs',
  'flocker',
  'glusterfs',
  'photonPersistentDisk',
  'quobyte',
  'rbd',
  'scaleIO',
  'storageos',
];
const FQDN_LENGTH_MAX = 64;

/** The check, and the changes after which its result may differ. */
export interface SandboxNeeds {
  readonly watches: readonly Watch[];
  readonly unmetNeedOf: (pod: Pod) => Refusal | undefined;
}

/** Builds the check on the shared listers. */
export function sandboxNeeds(context: SimulationContext): SandboxNeeds {
  const nodes = context.lister(NODES);
  const drivers = context.lister(CSI_DRIVERS);
  const classes = context.lister(RUNTIME_CLASSES);
  const claims = context.lister(RESOURCE_CLAIMS);
  const hasGitRepo = context.gates.isEnabled('GitRepoVolumeDriver');
  const removed = hasGitRepo ? REMOVED_TYPES : [...REMOVED_TYPES, 'gitRepo' as const];
  const blocked = context.lister(PODS).index('without-sandbox', (pod) => {
    const isBlocked = conditionOf(pod, 'PodReadyToStartContainers')?.status === 'False';
    return isBlocked && !isPodTerminal(pod) ? ['', pod.spec.nodeName ?? ''] : [];
  });
  return {
    watches: [
      watch(NODES, ({ metadata }) => blocked(metadata.name).map(keyOf)),
      ...[CSI_DRIVERS, RUNTIME_CLASSES, RESOURCE_CLAIMS].map((kind) =>
        watch<StoredObject>(kind, () => blocked('').map(keyOf)),
      ),
    ],
    unmetNeedOf(pod) {
      const node = nodes.get(pod.spec.nodeName ?? '');
      if (node === undefined) return undefined;
      const cause =
        handlerProblem(pod, node, (name) => classes.get(name)) ??
        hostnameProblem(pod) ??
        profileProblem(pod, node);
      return (
        mountRefusal(pod, node, removed, (name) => drivers.get(name)) ??
        deviceRefusal(pod, (name) => claims.get(keyIn(pod.metadata.namespace, name))) ??
        (cause === undefined
          ? undefined
          : { reason: 'FailedCreatePodSandBox', message: `Failed to create pod sandbox: ${cause}` })
      );
    },
  };
}

function mountRefusal(
  pod: Pod,
  node: Node,
  removed: readonly (keyof Volume)[],
  driverNamed: (name: string) => CSIDriver | undefined,
): Refusal | undefined {
  const causeOf = (volume: Volume): string | undefined => {
    const type = removed.find((each) => volume[each] !== undefined);
    if (type !== undefined) return `no volume plugin matched (Kubernetes has dropped ${type})`;
    const name = volume.csi?.driver;
    if (name === undefined || provides(node, name)) return undefined;
    const driver = driverNamed(name);
    if (driver?.spec.volumeLifecycleModes?.includes('Ephemeral') === true) return undefined;
    const remedy = driver === undefined ? ` (no CSIDriver object)${howToProvide(name)}` : '';
    return `volume mode "Ephemeral" not supported by driver ${name}${remedy}`;
  };
  for (const volume of usedVolumes(pod)) {
    const cause = causeOf(volume);
    if (cause === undefined) continue;
    const message = `MountVolume.SetUp failed for volume "${volume.name}" : ${cause}`;
    return { reason: 'FailedMount', message };
  }
  return undefined;
}

/** A real kube-scheduler may have allocated the devices; the simulated one does not. */
function deviceRefusal(
  { metadata, spec, status }: Pod,
  claimNamed: (name: string) => ResourceClaim | undefined,
): Refusal | undefined {
  const unreserved = spec.resourceClaims?.find(({ name, resourceClaimName }) => {
    const generated = status.resourceClaimStatuses?.find((each) => each.name === name);
    const claim = claimNamed(resourceClaimName ?? generated?.resourceClaimName ?? '');
    return claim?.status?.reservedFor?.some(({ uid }) => uid === metadata.uid) !== true;
  });
  if (unreserved === undefined) return undefined;
  const cause = `resource claim "${unreserved.name}" is not reserved for the pod`;
  return {
    reason: 'FailedPrepareDynamicResources',
    message: `Failed to prepare dynamic resources: ${cause} (keelson does not allocate devices)`,
  };
}

function handlerProblem(
  { spec: { runtimeClassName: name } }: Pod,
  node: Node,
  classNamed: (name: string) => RuntimeClass | undefined,
): string | undefined {
  if (name === undefined) return undefined;
  const handler = classNamed(name)?.handler;
  if (handler === undefined) return `runtimeclass.node.k8s.io "${name}" not found`;
  if (handler === 'runc' || provides(node, handler)) return undefined;
  return `no runtime for "${handler}" is configured${howToProvide(handler)}`;
}

function hostnameProblem({ metadata, spec }: Pod): string | undefined {
  if (spec.setHostnameAsFQDN !== true || spec.subdomain === undefined) return undefined;
  const host = spec.hostname ?? metadata.name.slice(0, 63);
  const name = `${host}.${spec.subdomain}.${metadata.namespace}.svc.cluster.local`;
  if (name.length <= FQDN_LENGTH_MAX) return undefined;
  return (
    `failed to construct FQDN from pod hostname and cluster domain, FQDN ${name} is too long ` +
    `(${FQDN_LENGTH_MAX} characters is the max, ${name.length} characters requested)`
  );
}

function profileProblem({ spec }: Pod, node: Node): string | undefined {
  const name = [...(spec.initContainers ?? []), ...spec.containers]
    .map(({ securityContext }) => ({ ...spec.securityContext, ...securityContext }))
    // The runtime confines no privileged container with seccomp.
    .flatMap(({ privileged, seccompProfile, appArmorProfile }) => [
      (privileged === true ? undefined : seccompProfile?.localhostProfile) ?? [],
      appArmorProfile?.localhostProfile ?? [],
    ])
    .flat()
    .find((each) => !provides(node, each));
  return name && `cannot load the security profile "${name}"${howToProvide(name)}`;
}
