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
import type { Loopback } from '../loopback';
import { objectsAt, textAt, valueAt } from '../machinery/fields';
import { groupResourceName, type KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from '../registry';
import type { Controller, ControllerContext } from './controller';
import { controllerOf, getObject, listObjects } from './objects';
import { collectionPath, objectPath } from './resource-table';
import { WorkQueue } from './framework';

const WORKERS = 4;
const PODS = { group: '', version: 'v1', resource: 'pods' };
const CLAIMS = { group: '', version: 'v1', resource: 'persistentvolumeclaims' };
const VOLUMES = { group: '', version: 'v1', resource: 'persistentvolumes' };

/** A deleted object that still has its finalizer. */
interface Terminating {
  readonly finalizer: string;
  /** The uid of an object that uses it. Unknown during a check, so any change repeats the check. */
  usedBy: string | undefined;
}

/** The `storage-protection` controller. */
export class StorageProtection implements Controller {
  readonly #client: Loopback;
  readonly #queue: WorkQueue;
  /** By URL path. */
  readonly #terminating = new Map<string, Terminating>();

  constructor({ client, clock, logger }: ControllerContext) {
    this.#client = client;
    const work = (path: string, signal: AbortSignal): Promise<void> => this.#sync(path, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  concerns(resource: ResourceDefinition): boolean {
    const name = groupResourceName(resource);
    return name === 'pods' || PROTECTION_FINALIZERS.has(name);
  }

  changed(resource: ResourceDefinition, object: KubernetesObject): void {
    const finalizer = PROTECTION_FINALIZERS.get(groupResourceName(resource));
    if (finalizer !== undefined && isWaiting(object, finalizer)) {
      const path = objectPath(resource, object.metadata);
      this.#terminating.set(path, { finalizer, usedBy: undefined });
    }
    for (const [path, { usedBy }] of this.#terminating) {
      if (usedBy === undefined || usedBy === object.metadata.uid) this.#queue.add(path);
    }
  }

  deleted(resource: ResourceDefinition, object: KubernetesObject): void {
    this.changed(resource, object);
  }

  listed(): void {
    for (const path of this.#terminating.keys()) this.#queue.add(path);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #sync(path: string, signal: AbortSignal): Promise<void> {
    const entry = this.#terminating.get(path);
    if (entry === undefined) return;
    entry.usedBy = undefined;
    const object = await getObject(this.#client, path, signal);
    if (object !== undefined && isWaiting(object, entry.finalizer)) {
      const user = await this.#findUser(object, signal);
      if (user !== undefined) {
        entry.usedBy = user.metadata.uid;
        return;
      }
      const finalizers = object.metadata.finalizers?.filter((each) => each !== entry.finalizer);
      const body = { metadata: { resourceVersion: object.metadata.resourceVersion, finalizers } };
      await this.#client.send({ method: 'PATCH', path, body, signal });
    }
    if (this.#terminating.get(path) === entry) this.#terminating.delete(path);
  }

  async #findUser(
    object: KubernetesObject,
    signal: AbortSignal,
  ): Promise<KubernetesObject | undefined> {
    const { name = '', namespace } = object.metadata;
    const list = (resource: typeof PODS): Promise<readonly KubernetesObject[]> =>
      listObjects(this.#client, { path: collectionPath(resource, namespace), signal });
    if (object.kind === 'PersistentVolume') return this.#findVolumeUser(object, signal);
    if (object.kind === 'PersistentVolumeClaim') {
      return (await list(PODS)).find((pod) => mountsClaim(pod, object));
    }
    const candidates = [...(await list(VOLUMES)), ...(await list(CLAIMS))];
    return candidates.find((each) => attributesClassesOf(each).includes(name));
  }

  /** The phase alone is not enough: no volume controller runs here to set it to Released. */
  async #findVolumeUser(
    volume: KubernetesObject,
    signal: AbortSignal,
  ): Promise<KubernetesObject | undefined> {
    if (textAt(volume, 'status', 'phase') !== 'Bound') return undefined;
    const uid = textAt(volume, 'spec', 'claimRef', 'uid');
    if (uid === '') return volume;
    const path = objectPath(CLAIMS, {
      namespace: encodeURIComponent(textAt(volume, 'spec', 'claimRef', 'namespace')),
      name: textAt(volume, 'spec', 'claimRef', 'name'),
    });
    const claim = await getObject(this.#client, path, signal);
    return claim?.metadata.uid === uid ? claim : undefined;
  }
}

function isWaiting({ metadata }: KubernetesObject, finalizer: string): boolean {
  const { deletionTimestamp, finalizers = [] } = metadata;
  return deletionTimestamp !== undefined && finalizers.includes(finalizer);
}

function mountsClaim(pod: KubernetesObject, claim: KubernetesObject): boolean {
  if (textAt(pod, 'spec', 'nodeName') === '') return false;
  const { name = '', uid, deletionGracePeriodSeconds } = pod.metadata;
  // A stopped pod releases its ephemeral claims, or foreground deletion would wait forever.
  const isLiveOwner = controllerOf(claim)?.['uid'] === uid && deletionGracePeriodSeconds !== 0;
  return objectsAt(pod, 'spec', 'volumes').some((volume) =>
    valueAt(volume, 'ephemeral') === undefined
      ? textAt(volume, 'persistentVolumeClaim', 'claimName') === claim.metadata.name
      : isLiveOwner && `${name}-${textAt(volume, 'name')}` === claim.metadata.name,
  );
}

function attributesClassesOf(object: KubernetesObject): readonly string[] {
  return [
    textAt(object, 'spec', 'volumeAttributesClassName'),
    textAt(object, 'status', 'currentVolumeAttributesClassName'),
    textAt(object, 'status', 'modifyVolumeStatus', 'targetVolumeAttributesClassName'),
  ];
}
