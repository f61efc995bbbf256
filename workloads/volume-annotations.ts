/** The annotations through which binder, provisioners and scheduler cooperate. */
import type { StoredObject } from '../apiserver/controllers';

/** On a claim that has been bound. Without its volume it is then Lost, not Pending. */
export const BIND_COMPLETED = 'pv.kubernetes.io/bind-completed';
/** On a claim or volume whose reference to the other was set by the binder, not by a user. */
export const BOUND_BY_CONTROLLER = 'pv.kubernetes.io/bound-by-controller';
/** On a claim: the provisioner that is asked for a volume. */
export const WANTED_PROVISIONER = 'volume.kubernetes.io/storage-provisioner';
/** The older name of {@link WANTED_PROVISIONER}, which is still set. */
export const WANTED_PROVISIONER_BETA = 'volume.beta.kubernetes.io/storage-provisioner';
/** On a volume: the provisioner that made it, and deletes it. */
export const PROVISIONED_BY = 'pv.kubernetes.io/provisioned-by';
/** On a claim: the Node that the scheduler has chosen for its first Pod. */
export const SELECTED_NODE = 'volume.kubernetes.io/selected-node';

/** The value of an annotation. */
export function annotation({ metadata }: StoredObject, name: string): string | undefined {
  return metadata.annotations?.[name];
}

/** A copy with some annotations set, or removed if their value is undefined. */
export function annotated<T extends StoredObject>(
  object: T,
  changes: Readonly<Record<string, string | undefined>>,
): T {
  const entries = Object.entries({ ...object.metadata.annotations, ...changes });
  const annotations = Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  return { ...object, metadata: { ...object.metadata, annotations } };
}
