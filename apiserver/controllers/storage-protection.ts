/**
 * Removes the protection finalizer from a deleted storage object once it is unused:
 *
 *   PersistentVolumeClaim   no scheduled pod mounts it
 *   PersistentVolume        it is not Bound, or its claim is gone
 *   VolumeAttributesClass   no volume or claim names it
 *
 * Usage is read consistently, because an informer may not have seen a pod that was just created.
 */
import { PROTECTION_FINALIZERS } from '../admission';
import { textAt } from '../machinery/fields';
import { groupResourceName } from '../machinery/object';
import {
  controllerOf,
  keyIn,
  keyOf,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  VOLUME_ATTRIBUTES_CLASSES as CLASSES,
  watchChanges,
  type Client,
  type Controller,
  type ControllerContext,
  type Kind,
  type PersistentVolume,
  type Pod,
  type StoredObject,
  type Watch,
} from './framework';

const PROTECTED: readonly Kind[] = [CLAIMS, VOLUMES, CLASSES];

/** The `storage-protection` controller. A key is a kind, a space and the object's key. */
export function storageProtection({ client, lister }: ControllerContext): Controller {
  /** By key, the uid of an object that uses it. Undefined in a check, so any change requeues. */
  const usedBy = new Map<string, string | undefined>();
  const watchKind = (kind: Kind): Watch =>
    watchChanges(kind, (previous, current) => {
      const { uid } = (current ?? previous)?.metadata ?? {};
      const keys = [...usedBy.keys()].filter((key) => (usedBy.get(key) ?? uid) === uid);
      const waiting = [previous, current].find((each) => each && isWaiting(kind, each));
      return waiting === undefined ? keys : [...keys, `${kind.kind} ${keyOf(waiting)}`];
    });
  return {
    watches: [...PROTECTED, PODS].map(watchKind),
    workers: 4,
    async reconcile(key) {
      const [kindName, objectKey = ''] = key.split(' ');
      const kind = PROTECTED.find((each) => each.kind === kindName) as Kind;
      const object = lister(kind).get(objectKey);
      if (object === undefined || !isWaiting(kind, object)) {
        usedBy.delete(key);
        return;
      }
      usedBy.set(key, undefined);
      const user = await findUser(client, object);
      usedBy.set(key, user?.metadata.uid);
      if (user !== undefined) return;
      const { resourceVersion, finalizers: all = [] } = object.metadata;
      const finalizers = all.filter((each) => each !== finalizerOf(kind));
      await client.patch(kind, object, { metadata: { resourceVersion, finalizers } });
    },
  };
}

function finalizerOf(kind: Kind): string {
  return PROTECTION_FINALIZERS.get(groupResourceName(kind)) ?? '';
}

function isWaiting(kind: Kind, { metadata }: StoredObject): boolean {
  const { deletionTimestamp, finalizers = [] } = metadata;
  return deletionTimestamp !== undefined && finalizers.includes(finalizerOf(kind));
}

async function findUser(client: Client, object: StoredObject): Promise<StoredObject | undefined> {
  const { name, namespace } = object.metadata;
  if (object.kind === VOLUMES.kind) return findVolumeUser(client, object as PersistentVolume);
  if (object.kind === CLAIMS.kind) {
    return (await client.list(PODS, { namespace }, (pod) => mountsClaim(pod, object)))[0];
  }
  const isUser = (each: StoredObject): boolean => attributesClassesOf(each).includes(name);
  return (await client.list(VOLUMES, {}, isUser))[0] ?? (await client.list(CLAIMS, {}, isUser))[0];
}

/** The phase alone is not enough: there may be no volume controller to set it to Released. */
async function findVolumeUser(
  client: Client,
  volume: PersistentVolume,
): Promise<StoredObject | undefined> {
  if (volume.status.phase !== 'Bound') return undefined;
  const { uid = '', namespace = '', name = '' } = volume.spec.claimRef ?? {};
  if (uid === '') return volume;
  const claim = await client.get(CLAIMS, keyIn(encodeURIComponent(namespace), name));
  return claim?.metadata.uid === uid ? claim : undefined;
}

function mountsClaim({ metadata, spec }: Pod, claim: StoredObject): boolean {
  if (spec.nodeName === undefined) return false;
  const { name, uid, deletionGracePeriodSeconds } = metadata;
  // A stopped pod releases its ephemeral claims, or foreground deletion would wait forever.
  const isLiveOwner = controllerOf(claim)?.uid === uid && deletionGracePeriodSeconds !== 0;
  return (spec.volumes ?? []).some((volume) =>
    volume.ephemeral === undefined
      ? volume.persistentVolumeClaim?.claimName === claim.metadata.name
      : isLiveOwner && `${name}-${volume.name}` === claim.metadata.name,
  );
}

function attributesClassesOf(object: StoredObject): readonly string[] {
  return [
    textAt(object, 'spec', 'volumeAttributesClassName'),
    textAt(object, 'status', 'currentVolumeAttributesClassName'),
    textAt(object, 'status', 'modifyVolumeStatus', 'targetVolumeAttributesClassName'),
  ];
}
