/** Ownership of plain writes: create, update, patch, status and scale (K54). */
import { sameJson } from '../machinery/json';
import type { Json, KubernetesObject } from '../machinery/object';
import {
  isReset,
  isSameButForTimes,
  readManagedFields,
  writeManagedFields,
  type ManagedEntry,
} from './managed-fields';
import { visibleEntries } from './owned-kind';
import { trackUpdate, type OwnedWrite } from './ownership';

/** A plain write, without the owners there were. */
export type PlainWrite = Omit<OwnedWrite, 'entries'>;

/** The new object with its owners; `old` is undefined if it is created. Both in hub form. */
export async function withOwners(
  write: PlainWrite,
  old: KubernetesObject | undefined,
  object: KubernetesObject,
): Promise<KubernetesObject> {
  const entries = ownersBefore(write, old, object);
  // k8s: an object whose owners are not known stays so until somebody applies to it.
  if (old !== undefined && visibleEntries(write.kind, entries).length === 0) {
    return withManagedFields(object, writeManagedFields(entries));
  }
  const owners = await trackUpdate(
    { ...write, entries },
    { old: old ?? { metadata: {} }, now: object },
  );
  return withManagedFields(object, writeManagedFields(owners));
}

/**
 * A client may rewrite the list, as kubectl does when it moves to server-side apply, or empty it;
 * one that leaves it out, or sends nonsense, does not know it and changes nothing by that.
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

/** The object with its old list of owners if only times in it differ from the stored one (K44). */
export function withoutIdleTimes(
  object: KubernetesObject,
  old: KubernetesObject,
): KubernetesObject {
  const before = old.metadata['managedFields'];
  const now = object.metadata['managedFields'];
  // In this order, since most writes change something and differ soon.
  const isIdle = now !== before && isSameBeside(object, old) && isSameButForTimes(now, before);
  return isIdle ? withManagedFields(object, before) : object;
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
