/** Ownership of plain writes: create, update, patch, status and scale (K54). */
import { andThen, type Eventual } from '../../base/async/eventual';
import { objectsAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import type { Json, KubernetesObject } from '../machinery/object';
import {
  isReset,
  isSameButForTimes,
  readManagedFields,
  writeManagedFields,
  type ManagedEntry,
} from './managed-fields';
import { trackUpdate, type OwnedWrite } from './ownership';

/** An update, before its previous entries are known. */
export type PlainWrite = Omit<OwnedWrite, 'entries'>;

/** The new object with its owners; `old` is undefined if it is created. Both in hub form. */
export function withOwners(
  write: PlainWrite,
  old: KubernetesObject | undefined,
  object: KubernetesObject,
): Eventual<KubernetesObject> {
  const entries = ownersBefore(write, old, object);
  // k8s: an untracked object stays untracked until its first apply.
  if (old !== undefined && entries.length === 0) return withManagedFields(object, undefined);
  const owners = trackUpdate({ entries, ...write }, { old: old ?? { metadata: {} }, now: object });
  return andThen(owners, (after) => withManagedFields(object, writeManagedFields(after)));
}

/**
 * A client may rewrite managedFields, as kubectl does when it migrates to server-side apply, or
 * reset it. If the client omits it or sends an invalid one, the stored entries are kept.
 */
function ownersBefore(
  { owner }: PlainWrite,
  old: KubernetesObject | undefined,
  object: KubernetesObject,
): readonly ManagedEntry[] {
  const sent = owner.subresource === '' ? object.metadata['managedFields'] : undefined;
  if (isReset(sent)) return [];
  const entries = readManagedFields(sent);
  if (!('invalid' in entries) && entries.length > 0) return entries;
  const stored = readManagedFields(old?.metadata['managedFields']);
  return 'invalid' in stored ? [] : stored;
}

/** Restores the stored managedFields if the write would change only their timestamps (K44). */
export function withoutIdleTimes(
  object: KubernetesObject,
  old: KubernetesObject,
): KubernetesObject {
  const before = old.metadata['managedFields'];
  const now = object.metadata['managedFields'];
  // Compare the objects first: most writes change something, so this fails early.
  const isIdle = now !== before && isSameBeside(object, old) && isSameButForTimes(now, before);
  return isIdle ? withManagedFields(object, before) : object;
}

/** Whether two objects list the same managers in the same order, which follows their times. */
export function hasSameOwnerOrder(object: KubernetesObject, old: KubernetesObject): boolean {
  const order = (each: KubernetesObject): string =>
    JSON.stringify(objectsAt(each, 'metadata', 'managedFields'), [
      'manager',
      'operation',
      'apiVersion',
      'subresource',
    ]);
  return order(object) === order(old);
}

function isSameBeside(object: KubernetesObject, old: KubernetesObject): boolean {
  const beside = ({ metadata, ...rest }: KubernetesObject): Json => ({
    metadata: { ...metadata, managedFields: undefined, resourceVersion: undefined },
    ...rest,
  });
  return sameJson(beside(object), beside(old));
}

function withManagedFields(
  object: KubernetesObject,
  managedFields: Json | undefined,
): KubernetesObject {
  return { ...object, metadata: { ...object.metadata, managedFields } };
}
