/**
 * Creates, resizes and deletes the volumes of {@link PROVISIONER}, as the sidecars of a CSI driver
 * do. It only responds to what the binder asks for, so it works with kube-controller-manager too.
 * Where Nodes have disks, it also creates and deletes those of {@link LOCAL_PATH}.
 * One queue has claims and volumes: a claim's key contains a slash, and a volume's does not.
 */
import {
  conditionOf,
  isPodTerminal,
  keyIn,
  keyOf,
  kindOf,
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  STORAGE_CLASSES,
  VOLUME_ATTRIBUTES_CLASSES,
  watch,
  type Controller,
  type Draft,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from '../../apiserver/controllers';
import { formatTime } from '../../apiserver/machinery/time';
import { claimKeysOf, mountedClaimKeysOf, usersOfClaims } from '../claim-users';
import type { SimulationContext } from '../context';
import { announceOnce } from '../notices';
import { referenceTo } from '../references';
import { hasFailed } from '../simulated-node';
import {
  annotated,
  annotation,
  PROVISIONED_BY,
  SELECTED_NODE,
  WANTED_PROVISIONER,
} from '../volume-annotations';
import { classNameOf } from '../volume-matching';
import { isOurs, PROVISIONER } from './default-class';
import { LOCAL_PATH, localPathProblem, localPathSource } from './local-path';
import { awaitsResize, planResize } from './plan-resize';
import {
  provisioningFailure,
  provisioningObstacle,
  SNAPSHOT_GROUP,
  sourceOf,
} from './provisioning-obstacle';
import { stepRunner } from './steps';
import { nodeAffinityFor } from './topology';

const SNAPSHOTS = kindOf(`${SNAPSHOT_GROUP}/v1`, 'VolumeSnapshot', 'volumesnapshots');

export function volumeProvisionerController(context: SimulationContext): Controller {
  const claims = context.lister(CLAIMS);
  const volumes = context.lister(VOLUMES);
  const provision = provisioning(context);
  const resize = resizing(context);
  const hasDisks = context.workloads.nodes?.named?.some(({ disk }) => disk !== undefined) === true;
  const serves = (name?: string): boolean =>
    name === PROVISIONER || (hasDisks && name === LOCAL_PATH);
  const wantsVolume = (claim: PersistentVolumeClaim): boolean =>
    isUnbound(claim) && serves(annotation(claim, WANTED_PROVISIONER));
  const isDiscarded = (volume: PersistentVolume): boolean =>
    awaitsDeletion(volume) && (isOurs(volume) || serves(annotation(volume, PROVISIONED_BY)));
  const waiting = claims.index('waiting-for-driver', (claim) => {
    if (wantsVolume(claim)) return ['', sourceKeyOf(claim)];
    return awaitsResize(claim) ? [''] : [];
  });
  const allWaiting = (): string[] => waiting('').map(keyOf);
  return {
    for: CLAIMS,
    watches: [
      watch(VOLUMES, (volume) => {
        const { namespace, name = '' } = volume.spec.claimRef ?? {};
        return [isDiscarded(volume) ? keyOf(volume) : keyIn(namespace, name)];
      }),
      watch(CLAIMS, (claim) => waiting(keyOf(claim)).map(keyOf)),
      watch(PODS, claimKeysOf),
      watch(NODES, allWaiting),
      watch(STORAGE_CLASSES, allWaiting),
      watch(VOLUME_ATTRIBUTES_CLASSES, allWaiting),
    ],
    observes: {
      concerns: ({ group }) => group === SNAPSHOT_GROUP,
      changed: (_, snapshot) =>
        waiting(keyOf(snapshot)).forEach((claim) => context.queue.add(keyOf(claim))),
    },
    async reconcile(key) {
      const claim = claims.get(key);
      const volume = volumes.get(key);
      if (claim !== undefined && wantsVolume(claim)) await provision(claim);
      else if (claim !== undefined && awaitsResize(claim)) await resize(claim);
      else if (volume !== undefined && isDiscarded(volume)) {
        // The reclaim policy may just have been changed, to keep the volume.
        const preconditions = { resourceVersion: volume.metadata.resourceVersion };
        await context.client.delete(VOLUMES, volume, { preconditions });
      }
      return undefined;
    },
  };
}

function provisioning(context: SimulationContext): (claim: PersistentVolumeClaim) => Promise<void> {
  const { client } = context;
  const claims = context.lister(CLAIMS);
  const volumes = context.lister(VOLUMES);
  const classes = context.lister(STORAGE_CLASSES);
  const nodes = context.lister(NODES);
  const attributesClasses = context.lister(VOLUME_ATTRIBUTES_CLASSES);
  const csiEvents = context.recorder(PROVISIONER);
  const localEvents = context.recorder(LOCAL_PATH);
  const csiObstacle = async (claim: PersistentVolumeClaim, storageClass: StorageClass) => {
    const original = claims.get(sourceKeyOf(claim));
    const isServed = context.resources.ofKind(SNAPSHOTS.apiVersion, SNAPSHOTS.kind) !== undefined;
    const isRestore = isServed && sourceOf(claim) === 'snapshot';
    return provisioningObstacle(claim, {
      storageClass,
      attributesClass: attributesClasses.get(claim.spec.volumeAttributesClassName ?? ''),
      snapshot: isRestore ? await client.get(SNAPSHOTS, sourceKeyOf(claim)) : undefined,
      original,
      originalVolume: volumes.get(original?.spec.volumeName ?? ''),
    });
  };
  return async (claim) => {
    const storageClass = classes.get(classNameOf(claim) ?? '');
    if (storageClass === undefined || volumes.get(volumeNameFor(claim)) !== undefined) return;
    const selected = annotation(claim, SELECTED_NODE);
    const node = nodes.get(selected ?? '');
    if (selected !== undefined && node === undefined) {
      // The scheduler then selects another Node.
      await client.update(CLAIMS, annotated(claim, { [SELECTED_NODE]: undefined }));
      return;
    }
    if (node === undefined && storageClass.volumeBindingMode === 'WaitForFirstConsumer') return;
    const events = isLocal(claim) ? localEvents : csiEvents;
    const obstacle = isLocal(claim)
      ? provisioningFailure(storageClass, localPathProblem(claim, node))
      : await csiObstacle(claim, storageClass);
    if (obstacle !== undefined) return announceOnce(client, events, claim, obstacle);
    const starting = `External provisioner is provisioning volume for claim "${keyOf(claim)}"`;
    events.normal(claim, 'Provisioning', starting);
    const volume = await client.create(VOLUMES, volumeFor(claim, storageClass, node));
    const message = `Successfully provisioned volume ${keyOf(volume)}`;
    events.normal(claim, 'ProvisioningSucceeded', message);
  };
}

function resizing(context: SimulationContext): (claim: PersistentVolumeClaim) => Promise<void> {
  const volumes = context.lister(VOLUMES);
  const nodes = context.lister(NODES);
  const classes = context.lister(STORAGE_CLASSES);
  const attributesClasses = context.lister(VOLUME_ATTRIBUTES_CLASSES);
  const usersOf = usersOfClaims(context.lister(PODS));
  const take = stepRunner(context, PROVISIONER);
  const mountedOn = (claim: PersistentVolumeClaim): string | undefined =>
    usersOf(keyOf(claim)).find((pod) => {
      const node = nodes.get(pod.spec.nodeName ?? '');
      const hasSandbox = conditionOf(pod, 'PodReadyToStartContainers')?.status === 'True';
      const hasStarted = pod.status.phase === 'Running' || (hasSandbox && !isPodTerminal(pod));
      const isMounted = hasStarted && mountedClaimKeysOf(pod).includes(keyOf(claim));
      return isMounted && node !== undefined && !hasFailed(node);
    })?.spec.nodeName;
  return async (claim) => {
    const volume = volumes.get(claim.spec.volumeName ?? '');
    if (volume === undefined) return;
    const steps = planResize(claim, {
      volume,
      attributesClass: attributesClasses.get(claim.spec.volumeAttributesClassName ?? ''),
      mountedOn: mountedOn(claim),
      isOffline: classes.get(classNameOf(claim) ?? '')?.parameters?.['expansion'] === 'offline',
      now: formatTime(context.clock.wallMs()),
    });
    for (const step of steps) {
      await take(claim, step);
      // A write outdates the other step, and causes the next reconcile.
      if ('object' in step) return;
    }
  };
}

function isUnbound({ metadata, spec }: PersistentVolumeClaim): boolean {
  return (spec.volumeName ?? metadata.deletionTimestamp) === undefined;
}

function isLocal(claim: PersistentVolumeClaim): boolean {
  return annotation(claim, WANTED_PROVISIONER) === LOCAL_PATH;
}

function sourceKeyOf({ metadata, spec }: PersistentVolumeClaim): string {
  return keyIn(metadata.namespace, spec.dataSource?.name ?? '');
}

function awaitsDeletion({ metadata, spec, status }: PersistentVolume): boolean {
  const isReleased = status.phase === 'Released' && metadata.deletionTimestamp === undefined;
  return isReleased && spec.persistentVolumeReclaimPolicy === 'Delete';
}

/** The name follows from the claim, so a repeated attempt cannot create a second volume. */
function volumeNameFor({ metadata }: PersistentVolumeClaim): string {
  return `pvc-${metadata.uid}`;
}

function volumeFor(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
  selected: Node | undefined,
): Draft<PersistentVolume> {
  const name = volumeNameFor(claim);
  const { accessModes, resources, volumeMode, volumeAttributesClassName } = claim.spec;
  const source =
    isLocal(claim) && selected !== undefined
      ? localPathSource(name, claim, selected)
      : {
          csi: { driver: PROVISIONER, volumeHandle: name },
          mountOptions: storageClass.mountOptions,
          nodeAffinity: nodeAffinityFor(claim, storageClass, selected),
          volumeAttributesClassName:
            volumeAttributesClassName === '' ? undefined : volumeAttributesClassName,
        };
  return {
    metadata: {
      name,
      annotations: { [PROVISIONED_BY]: isLocal(claim) ? LOCAL_PATH : PROVISIONER },
    },
    spec: {
      ...source,
      capacity: { storage: resources?.requests?.['storage'] ?? '0' },
      accessModes,
      claimRef: referenceTo(claim),
      persistentVolumeReclaimPolicy: storageClass.reclaimPolicy,
      storageClassName: storageClass.metadata.name,
      volumeMode,
    },
  };
}
