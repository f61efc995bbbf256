/** The server's changes to object metadata. Empty fields are omitted. */
import { textAt } from '../machinery/fields';
import { canonicalJson, isJsonArray } from '../machinery/json';
import type { KubernetesObject, ObjectMeta } from '../machinery/object';
import { badRequest } from '../machinery/status';

/** The metadata fields that the server may set, or remove with undefined. */
export type MetaChanges = {
  readonly [
    Field in
      | 'name'
      | 'generateName'
      | 'namespace'
      | 'uid'
      | 'selfLink'
      | 'resourceVersion'
      | 'generation'
      | 'creationTimestamp'
      | 'deletionTimestamp'
      | 'deletionGracePeriodSeconds'
      | 'labels'
      | 'annotations'
      | 'finalizers'
      | 'managedFields'
  ]?: ObjectMeta[Field] | undefined;
};

/**
 * The object with its metadata changed. Empty lists, maps and strings are omitted, as in
 * Kubernetes: `labels: {}` and no labels are the same object and must have the same bytes (K44).
 * Field order does not matter, because storage writes a canonical one.
 */
export function withMetadata(object: KubernetesObject, changes: MetaChanges): KubernetesObject {
  const metadata: Record<string, ObjectMeta[string]> = {};
  const changed = changes as ObjectMeta;
  for (const field in object.metadata) {
    const value = Object.hasOwn(changed, field) ? changed[field] : object.metadata[field];
    if (isSet(value)) metadata[field] = value;
  }
  for (const field in changed) if (isSet(changed[field])) metadata[field] = changed[field];
  return { ...object, metadata };
}

/** A new object without the fields that only the server sets, before admission sees them. */
export function withoutSystemFields(object: KubernetesObject): KubernetesObject {
  return withMetadata(object, {
    uid: undefined,
    creationTimestamp: undefined,
    deletionTimestamp: undefined,
    deletionGracePeriodSeconds: undefined,
    selfLink: undefined,
  });
}

/** The old object with the new one's managedFields, for writes to a subresource (K46). */
export function withOwnersOf(old: KubernetesObject, object: KubernetesObject): KubernetesObject {
  const { managedFields } = object.metadata;
  return withMetadata(old, { resourceVersion: undefined, managedFields });
}

/**
 * {@link withOwnersOf}, but with the uid that was sent, so that validation rejects a write that is
 * meant for another object. The other two fields are as in k8s: ResetObjectMetaForStatus.
 */
export function withIdentityOf(old: KubernetesObject, object: KubernetesObject): KubernetesObject {
  const { uid, generateName, deletionGracePeriodSeconds } = object.metadata;
  return withMetadata(withOwnersOf(old, object), { uid, generateName, deletionGracePeriodSeconds });
}

/** Removes duplicate ownerReferences, with the warning that Kubernetes gives. */
export function withUniqueOwners(
  object: KubernetesObject,
  warn: (text: string) => void,
  stage: 'request' | 'admission',
): KubernetesObject {
  const owners = object.metadata['ownerReferences'];
  if (!isJsonArray(owners)) return object;
  const unique = new Map(owners.map((owner) => [canonicalJson(owner), owner]));
  if (unique.size === owners.length) return object;
  const repeated = owners.filter((owner) => unique.get(canonicalJson(owner)) !== owner);
  const uids = repeated.map((owner) => textAt(owner, 'uid'));
  const when = stage === 'admission' ? ' after mutating admission happens' : '';
  warn(
    `.metadata.ownerReferences contains duplicate entries${when}; ` +
      'API server dedups owner references ' +
      'in 1.20+, and may reject such requests as early as 1.24; please fix your requests; ' +
      `duplicate UID(s) observed: ${uids.join(', ')}`,
  );
  return { ...object, metadata: { ...object.metadata, ownerReferences: [...unique.values()] } };
}

/** Rejects an object whose namespace is set and differs from the URL's (K42, K43). */
export function checkNamespace(
  { isNamespaced }: { readonly isNamespaced: boolean },
  { metadata }: KubernetesObject,
  namespace: string,
): void {
  const named = metadata.namespace ?? '';
  if (!isNamespaced || named === '' || named === namespace) return;
  throw badRequest(
    'the namespace of the provided object does not match the namespace sent on the request',
  );
}

/** Rejects an object whose name is missing or differs from the URL's (K43). */
export function checkName(object: KubernetesObject, urlName: string): void {
  const { name = '' } = object.metadata;
  if (name === '') {
    throw badRequest(
      `the name of the object (${urlName} based on URL) was undeterminable: name must be provided`,
    );
  }
  if (name !== urlName) {
    throw badRequest(
      `the name of the object (${name}) does not match the name on the URL (${urlName})`,
    );
  }
}

/** Whether the object is marked for deletion, pending its finalizers or grace period. */
export function isMarkedDeleted(object: KubernetesObject): boolean {
  return object.metadata.deletionTimestamp !== undefined;
}

function isSet(value: ObjectMeta[string]): boolean {
  if (typeof value !== 'object') return value !== undefined && value !== '';
  return value !== null && Object.keys(value).length > 0;
}
