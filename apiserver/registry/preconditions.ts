/**
 * The conflicts of a uid or resourceVersion that is not the stored one (K39, K43, K47). Kubernetes
 * words them by the layer that notices, and programs match on those words.
 */
import { invalidField } from '../machinery/field-error';
import type { KubernetesObject } from '../machinery/object';
import {
  ApiError,
  conflict,
  invalid,
  objectModified,
  resourceVersionConflict,
  uidConflict,
} from '../machinery/status';
import type { Preconditions, StoredObject } from '../storage';
import { objectPath, type StoreParts, type WriteContext } from './store-parts';

type Field = 'UID' | 'ResourceVersion';

/** The text that names both values. */
export function failedPrecondition(field: Field, wanted: string, stored: string): string {
  const values = `${field} in precondition: ${wanted}, ${field} in object meta: ${stored}`;
  return `Precondition failed: ${values}`;
}

/** The 409 of Kubernetes' storage layer, by which operators recognize a deleted object. */
export function storageConflict(
  { definition }: Pick<StoreParts, 'definition'>,
  { namespace }: Pick<WriteContext, 'namespace'>,
  name: string,
  why: string,
): ApiError {
  const key = `/registry/${definition.keySegment}/${objectPath(definition, namespace, name)}`;
  const error = `StorageError: invalid object, Code: 4, Key: ${key}, ResourceVersion: 0`;
  return conflict(definition, name, `${error}, AdditionalErrorMsg: ${why}`);
}

/** A uid that the client sent must be that of the stored object, if there is one (K43). */
export function checkUid(
  parts: Pick<StoreParts, 'definition'>,
  context: Pick<WriteContext, 'namespace'>,
  name: string,
  { metadata: { uid = '' } }: KubernetesObject,
  old: KubernetesObject | undefined,
): void {
  const stored = old?.metadata.uid ?? '';
  if (uid === '' || uid === stored) return;
  throw storageConflict(parts, context, name, failedPrecondition('UID', uid, stored));
}

/** A resourceVersion that the client sent must be the stored one; some kinds require it (K43). */
export function checkVersion(
  { definition }: StoreParts,
  name: string,
  object: KubernetesObject,
  current: StoredObject,
): void {
  const { resourceVersion = '' } = object.metadata;
  if (resourceVersion === '' || resourceVersion === '0') {
    if (definition.strategy.allowUnconditionalUpdate) return;
    const { group, resource: kind } = definition;
    const text = 'must be specified for an update';
    throw invalid({ group, kind }, name, [
      { ...invalidField('metadata.resourceVersion', 0, text) },
    ]);
  }
  if (!/^\d+$/.test(resourceVersion)) {
    const message = `strconv.ParseUint: parsing ${JSON.stringify(resourceVersion)}: invalid syntax`;
    throw new ApiError({ code: 500, reason: '', message });
  }
  if (resourceVersion !== current.resourceVersion) throw objectModified(definition, name);
}

/** The preconditions of a DELETE. Its conflicts name the stored Kind (K39). */
export function checkDeletion(
  { definition }: StoreParts,
  { verb }: Pick<WriteContext, 'verb'>,
  name: string,
  { uid, resourceVersion }: Preconditions,
  current: StoredObject,
): void {
  const { group, storageGroup = group, kind, strategy } = definition;
  const check = (field: Field, precondition: string | undefined, stored: string): void => {
    if (precondition === undefined || precondition === stored) return;
    // Kubernetes deletes a single object that has a cleanup with code of its own.
    if (strategy.cleanup !== undefined && verb !== 'deletecollection') {
      throw conflict(definition, name, failedPrecondition(field, precondition, stored));
    }
    const conflictOf = field === 'UID' ? uidConflict : resourceVersionConflict;
    throw conflictOf({ group: storageGroup, resource: kind }, name, { precondition, stored });
  };
  check('UID', uid, current.object.metadata.uid ?? '');
  check('ResourceVersion', resourceVersion, current.resourceVersion);
}
