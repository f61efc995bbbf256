/** Whether a Pod can mount its bound volumes: each must be attached, in reach, and free. */
import {
  conditionOf,
  CSI_DRIVERS,
  isPodTerminal,
  keyIn,
  keyOf,
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  VOLUME_ATTACHMENTS,
  watch,
  type Node,
  type PersistentVolume,
  type Pod,
  type Watch,
} from '../../apiserver/controllers';
import { attachmentsIn, isAttached, volumeNameOf } from '../attachments';
import { mountedClaimKeysOf, usersOfClaims } from '../claim-users';
import type { SimulationContext } from '../context';
import { matchesNodeSelector } from '../scheduler';
import { servesManyNodes } from '../volume-matching';

/** The annotation by which a Node leaves attaching to a real kube-controller-manager. */
const MANAGED = 'volumes.kubernetes.io/controller-managed-attach-detach';

/** Why a Pod waits for a volume. The attach controller, not the kubelet, reports an attachment. */
export interface AccessProblem {
  readonly message: string;
  readonly reason?: 'FailedMount';
}

/** The check, and the changes after which its result may differ. */
export interface VolumeAccess {
  readonly watches: readonly Watch[];
  readonly problemOf: (pod: Pod) => AccessProblem | undefined;
}

/** Builds the check on the shared listers. */
export function volumeAccess(context: SimulationContext): VolumeAccess {
  const pods = context.lister(PODS);
  const claims = context.lister(CLAIMS);
  const nodes = context.lister(NODES);
  const volumes = context.lister(VOLUMES);
  const attachments = attachmentsIn(context);
  const usersOf = usersOfClaims(pods);
  const hasController = context.workloads.controllers?.includes('attach-detach') !== false;
  const exclusiveClaims = (pod: Pod): readonly string[] =>
    mountedClaimKeysOf(pod).filter((key) =>
      claims.get(key)?.spec.accessModes?.includes('ReadWriteOncePod'),
    );

  const attachProblem = (pod: Pod): AccessProblem | undefined => {
    const node = pod.spec.nodeName ?? '';
    if (!hasController && nodes.get(node)?.metadata.annotations?.[MANAGED] !== 'true') return;
    for (const volume of mountedClaimKeysOf(pod).flatMap(attachments.neededFor)) {
      const all = attachments.of(keyOf(volume));
      if (all.some((each) => each.spec.nodeName === node && isAttached(each))) continue;
      const holder = all.find(({ spec }) => spec.nodeName !== node)?.spec.nodeName;
      const subject = `volume "${keyOf(volume)}" of claim "${volume.spec.claimRef?.name ?? ''}"`;
      return holder === undefined || servesManyNodes(volume)
        ? { message: `Waiting for ${subject} to be attached` }
        : { message: `Multi-Attach error for ${subject}: it is attached to Node ${holder}` };
    }
    return undefined;
  };
  // The scheduler prevents this, unless a Pod names its Node.
  const sharingProblem = (pod: Pod): AccessProblem | undefined => {
    const key = exclusiveClaims(pod).find((each) =>
      usersOf(each).some(
        (rival) => mountedClaimKeysOf(rival).includes(each) && precedes(rival, pod),
      ),
    );
    if (key === undefined) return undefined;
    const message =
      `MountVolume.SetUp failed for volume "${claims.get(key)?.spec.volumeName ?? ''}" : ` +
      'volume uses the ReadWriteOncePod access mode and is already in use by another pod';
    return { reason: 'FailedMount', message };
  };
  const podsOf = (volume: string): string[] => attachments.podsOf(volume).map(keyOf);
  const volumesOf = (pod: Pod): PersistentVolume[] =>
    mountedClaimKeysOf(pod).flatMap(
      (key) => volumes.get(claims.get(key)?.spec.volumeName ?? '') ?? [],
    );
  return {
    problemOf: (pod) =>
      affinityProblem(volumesOf(pod), nodes.get(pod.spec.nodeName ?? '')) ??
      attachProblem(pod) ??
      sharingProblem(pod),
    watches: [
      watch(VOLUME_ATTACHMENTS, (attachment) => podsOf(volumeNameOf(attachment))),
      watch(VOLUMES, ({ spec: { claimRef } }) =>
        usersOf(keyIn(claimRef?.namespace, claimRef?.name ?? '')).map(keyOf),
      ),
      watch(CSI_DRIVERS, () => pods.keys()),
      watch(PODS, (pod) => exclusiveClaims(pod).flatMap(usersOf).map(keyOf)),
    ],
  };
}

/** Set if a volume's affinity excludes the Node, as when a Pod bypasses the scheduler. */
function affinityProblem(
  volumes: readonly PersistentVolume[],
  node: Node | undefined,
): AccessProblem | undefined {
  const volume = volumes.find(
    ({ spec }) => node && !matchesNodeSelector(spec.nodeAffinity?.required, node),
  );
  if (volume === undefined) return undefined;
  const check = `${volume.spec.volumeMode === 'Block' ? 'Map' : 'Mount'}Volume.NodeAffinity check`;
  const message = `${check} failed for volume "${keyOf(volume)}" : no matching NodeSelectorTerms`;
  return { reason: 'FailedMount', message };
}

/** Whether another Pod on the same Node has started, or else is older. */
function precedes(rival: Pod, pod: Pod): boolean {
  if (rival.spec.nodeName !== pod.spec.nodeName || isPodTerminal(rival)) return false;
  const age = ({ metadata }: Pod): string => `${metadata.creationTimestamp} ${metadata.name}`;
  const hasStarted = conditionOf(rival, 'PodReadyToStartContainers')?.status === 'True';
  return keyOf(rival) !== keyOf(pod) && (hasStarted || age(rival) < age(pod));
}
