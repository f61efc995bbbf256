/** Adoption and release of objects by label selector (k8s: ControllerRefManager). */
import { conflict, isApiError } from '../../machinery/status';
import type { Client } from './client';
import type { LabelSelector, OwnerReference } from './generated/objects';
import { keyOf } from './keys';
import { kindOf, type StoredObject } from './kinds';
import type { Lister } from './lister';
import { controllerRef, selectorMatcher, selectorOf } from './objects';

/** A workload with a label selector. */
export type SelectingOwner = StoredObject & {
  readonly spec: { readonly selector?: LabelSelector | undefined };
};

/**
 * Adopts the orphans that the owner selects, releases its objects that it no longer selects, and
 * returns the objects that it then controls. An owner that is being deleted changes nothing.
 */
export async function claimOwned<T extends StoredObject>(
  client: Client,
  lister: Lister<T>,
  owner: SelectingOwner,
  isMember: (object: T) => boolean = () => true,
): Promise<T[]> {
  const { uid, namespace, deletionTimestamp } = owner.metadata;
  const matches = selectorMatcher(selectorOf(owner));
  const isSelected = (object: T): boolean => matches(object.metadata.labels) && isMember(object);
  const controlled = (): T[] =>
    lister.ownedBy(uid).filter(({ metadata }) => metadata.namespace === namespace);
  if (deletionTimestamp !== undefined) return controlled().filter(isSelected);

  const setReference = async (object: T, references: readonly OwnerReference[]): Promise<void> => {
    const { resourceVersion, ownerReferences: all = [] } = object.metadata;
    const ownerReferences = [...all.filter((each) => each.uid !== uid), ...references];
    try {
      await client.patch(lister.kind, object, { metadata: { resourceVersion, ownerReferences } });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  };
  for (const object of controlled()) if (!isSelected(object)) await setReference(object, []);
  const orphans = lister
    .orphansIn(namespace)
    .filter((object) => object.metadata.deletionTimestamp === undefined && isSelected(object));
  if (orphans.length > 0) await checkCanAdopt(client, owner);
  for (const object of orphans) await setReference(object, [controllerRef(owner)]);
  return controlled().filter(isSelected);
}

/** Throws if the cached owner has been deleted: objects that it adopted would be collected. */
async function checkCanAdopt(client: Client, owner: StoredObject): Promise<void> {
  const kind = kindOf(owner.apiVersion, owner.kind, `${owner.kind.toLowerCase()}s`);
  const { metadata } = (await client.get(kind, keyOf(owner))) ?? {};
  if (metadata?.uid === owner.metadata.uid && metadata.deletionTimestamp === undefined) return;
  throw conflict(kind, owner.metadata.name, 'it has been deleted and cannot adopt');
}
