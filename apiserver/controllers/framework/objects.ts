/** What controllers look up in objects: owners, selectors, conditions and Pod states. */
import { isJsonArray, isJsonObject } from '../../machinery/json';
import { labelsSatisfy } from '../../machinery/label-selector';
import { requirementsOf } from '../../machinery/match-labels';
import type { Json } from '../../machinery/object';
import type { LabelSelector, ObjectMeta, OwnerReference, Pod } from './generated/objects';
import type { StoredObject } from './kinds';

/** Returns the owner reference that is marked as the object's controller. */
export function controllerOf(object: {
  readonly metadata: Pick<ObjectMeta, 'ownerReferences'>;
}): OwnerReference | undefined {
  return object.metadata.ownerReferences?.find((owner) => owner.controller === true);
}

/** The reference that makes `owner` the controller of an object. */
export function controllerRef({ apiVersion, kind, metadata }: StoredObject): OwnerReference {
  const { name, uid } = metadata;
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}

export function isControlledBy(object: StoredObject, owner: StoredObject): boolean {
  return controllerOf(object)?.uid === owner.metadata.uid;
}

/** Compiles a selector. An absent one selects nothing, and an empty one everything. */
export function selectorMatcher(
  selector: LabelSelector | undefined,
): (labels: Readonly<Record<string, string>> | undefined) => boolean {
  const terms = requirementsOf(selector);
  return (labels = {}) => terms?.every((term) => labelsSatisfy(labels, term)) ?? false;
}

/** Returns a workload's selector. That of a ReplicationController is a plain map of labels. */
export function selectorOf(owner: StoredObject): LabelSelector | undefined {
  const { spec } = owner as { readonly spec?: { readonly selector?: Record<string, never> } };
  return owner.kind === 'ReplicationController' ? { matchLabels: spec?.selector } : spec?.selector;
}

/** The condition of a type in an object's status. */
export function conditionOf<Condition extends { readonly type: string }>(
  object: { readonly status: { readonly conditions?: readonly Condition[] | undefined } },
  type: string,
): Condition | undefined {
  return object.status.conditions?.find((condition) => condition.type === type);
}

export function isPodReady(pod: Pod): boolean {
  return conditionOf(pod, 'Ready')?.status === 'True';
}

/** Whether the Pod has succeeded or failed. */
export function isPodTerminal({ status }: Pod): boolean {
  return status.phase === 'Succeeded' || status.phase === 'Failed';
}

/** Whether the Pod counts as a replica: it has not ended and is not being deleted. */
export function isPodActive(pod: Pod): boolean {
  return !isPodTerminal(pod) && pod.metadata.deletionTimestamp === undefined;
}

/** Compares statuses. An absent field equals a zero value, which the server may have omitted. */
export function sameStatus(a: Json | undefined, b: Json | undefined): boolean {
  if (a === b) return true;
  if (isJsonArray(a) && isJsonArray(b)) {
    return a.length === b.length && a.every((item, index) => sameStatus(item, b[index]));
  }
  if (isJsonObject(a) && isJsonObject(b)) {
    return Object.keys({ ...a, ...b }).every((name) => sameStatus(a[name], b[name]));
  }
  return isZero(a) && isZero(b);
}

function isZero(value: Json | undefined): boolean {
  if (isJsonArray(value)) return value.length === 0;
  if (isJsonObject(value)) return Object.values(value).every(isZero);
  return value === undefined || value === null || value === 0 || value === false || value === '';
}
