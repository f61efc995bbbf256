/**
 * Creates, expands and deletes the volumes of {@link PROVISIONER}, as the sidecars of a CSI driver
 * do. It only responds to what the binder asks for, so it works with kube-controller-manager too.
 */
import {
  keyOf,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  STORAGE_CLASSES,
  watch,
  type Controller,
  type Draft,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import { announceOnce, warning } from '../notices';
import { referenceTo } from '../references';
import { classNameOf, sizeOf } from '../volume-matching';
import { annotation, PROVISIONED_BY, WANTED_PROVISIONER } from './annotations';
import { PROVISIONER } from './default-class';

export function volumeProvisionerController(context: SimulationContext): Controller {
  const { client } = context;
  const [claims, volumes] = [context.lister(CLAIMS), context.lister(VOLUMES)];
  const classes = context.lister(STORAGE_CLASSES);
  const events = context.recorder(PROVISIONER);

  const provision = async (claim: PersistentVolumeClaim): Promise<void> => {
    const storageClass = classes.get(classNameOf(claim) ?? '');
    if (storageClass === undefined) return;
    if (claim.spec.selector !== undefined) {
      const subject = `failed to provision volume with StorageClass "${storageClass.metadata.name}"`;
      const notice = warning('ProvisioningFailed', `${subject}: claim Selector is not supported`);
      return announceOnce(client, events, claim, notice);
    }
    const draft = volumeFor(claim, storageClass);
    if (volumes.get(keyOf(draft)) !== undefined) return;
    const starting = `External provisioner is provisioning volume for claim "${keyOf(claim)}"`;
    events.normal(claim, 'Provisioning', starting);
    await client.create(VOLUMES, draft);
    events.normal(
      claim,
      'ProvisioningSucceeded',
      `Successfully provisioned volume ${keyOf(draft)}`,
    );
  };

  const expand = async (claim: PersistentVolumeClaim): Promise<void> => {
    const volume = volumes.get(claim.spec.volumeName ?? '');
    if (volume === undefined || !isOurs(volume)) return;
    events.normal(claim, 'Resizing', `External resizer is resizing volume ${keyOf(volume)}`);
    let { capacity } = volume.spec;
    if (sizeOf(capacity) < sizeOf(claim.spec.resources?.requests)) {
      capacity = requestedCapacity(claim);
      await client.update(VOLUMES, { ...volume, spec: { ...volume.spec, capacity } });
    }
    await client.updateStatus(CLAIMS, { ...claim, status: { ...claim.status, capacity } });
    events.normal(claim, 'VolumeResizeSuccessful', 'Resize volume succeeded');
  };

  return {
    for: CLAIMS,
    watches: [
      watch(VOLUMES, (volume) => (isDiscarded(volume) ? [keyOf(volume)] : [])),
      watch(STORAGE_CLASSES, () => claims.all().filter(wantsVolume).map(keyOf)),
    ],
    async reconcile(key) {
      const [claim, volume] = [claims.get(key), volumes.get(key)];
      if (claim !== undefined && wantsVolume(claim)) await provision(claim);
      else if (claim !== undefined && wantsMore(claim)) await expand(claim);
      else if (volume !== undefined && isDiscarded(volume)) {
        // The reclaim policy may just have been changed, to keep the volume.
        const preconditions = { resourceVersion: volume.metadata.resourceVersion };
        await client.delete(VOLUMES, volume, { preconditions });
      }
      return undefined;
    },
  };
}

function wantsVolume(claim: PersistentVolumeClaim): boolean {
  const isUnbound = (claim.spec.volumeName ?? claim.metadata.deletionTimestamp) === undefined;
  return isUnbound && annotation(claim, WANTED_PROVISIONER) === PROVISIONER;
}

function wantsMore({ spec, status }: PersistentVolumeClaim): boolean {
  return status.phase === 'Bound' && sizeOf(spec.resources?.requests) > sizeOf(status.capacity);
}

function isOurs(volume: PersistentVolume): boolean {
  return (annotation(volume, PROVISIONED_BY) ?? volume.spec.csi?.driver) === PROVISIONER;
}

function isDiscarded(volume: PersistentVolume): boolean {
  const { metadata, spec, status } = volume;
  const isReleased = status.phase === 'Released' && metadata.deletionTimestamp === undefined;
  return isReleased && spec.persistentVolumeReclaimPolicy === 'Delete' && isOurs(volume);
}

function requestedCapacity({ spec }: PersistentVolumeClaim): Record<string, string> {
  return { storage: spec.resources?.requests?.['storage'] ?? '0' };
}

/** The name follows from the claim, so a repeated attempt cannot create a second volume. */
function volumeFor(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
): Draft<PersistentVolume> {
  const name = `pvc-${claim.metadata.uid}`;
  const { accessModes, volumeMode, volumeAttributesClassName } = claim.spec;
  return {
    metadata: { name, annotations: { [PROVISIONED_BY]: PROVISIONER } },
    spec: {
      capacity: requestedCapacity(claim),
      csi: { driver: PROVISIONER, volumeHandle: name },
      accessModes,
      claimRef: referenceTo(claim),
      persistentVolumeReclaimPolicy: storageClass.reclaimPolicy,
      storageClassName: storageClass.metadata.name,
      mountOptions: storageClass.mountOptions,
      volumeMode,
      volumeAttributesClassName:
        volumeAttributesClassName === '' ? undefined : volumeAttributesClassName,
    },
  };
}
