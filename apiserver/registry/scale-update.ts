/** A write to `/scale` (K46): changes the object's Scale, and copies the result to the object. */
import { withOwners } from '../apply';
import { valueAt } from '../machinery/fields';
import type { KubernetesObject } from '../machinery/object';
import { badRequest, conflict } from '../machinery/status';
import { admitMutatingScale } from './admit';
import { withMetadata } from './object-meta';
import { plainKind } from './ownership';
import { checkUid, failedPrecondition } from './preconditions';
import type { ObjectChange } from './proposal';
import { applyScale, checkScale, SCALE_KIND, scaleOf } from './scale';
import { withReplicaOwners, withScaleOwners } from './scale-owners';
import { nowText, type StoreParts, type WriteContext } from './store-parts';

/** k8s: stands for the replicas of a custom resource that has none, so that a patch sets them. */
const UNSET_REPLICAS = -(2 ** 31);

/** The scaled object, after mutating admission of its Scale. */
export async function scaledObject(
  parts: StoreParts,
  { name, change, old }: { name: string; change: ObjectChange; old: KubernetesObject },
  context: WriteContext,
): Promise<KubernetesObject> {
  const { definition } = parts;
  const oldScale = scaleBefore(parts, old);
  const { object: sent } = await change.apply(oldScale);
  if (change.isPatch !== true) checkUid(parts, context, name, sent, old);
  const tracked = change.hasOwners === true ? sent : await tracking(parts, context, oldScale, sent);
  const scale = await admitMutatingScale(parts, context, { name, object: tracked, old: oldScale });
  checkScale(definition, name, scale);
  const paths = definition.custom?.scale;
  if (paths !== undefined && valueAt(scale, 'spec', 'replicas') === UNSET_REPLICAS) {
    throw badRequest(`the spec replicas field ".${paths.specReplicasPath}" cannot be empty`);
  }
  checkScaleUid(parts, scale, old);
  const scaled = applyScale(old, withMetadata(scale, { uid: undefined }), paths);
  return withScaleOwners(parts, scaled, scale);
}

function scaleBefore(parts: StoreParts, old: KubernetesObject): KubernetesObject {
  const paths = parts.definition.custom?.scale;
  const scale = withReplicaOwners(parts, scaleOf(old, paths), old);
  const isUnset = paths && valueAt(old, ...paths.specReplicasPath.split('.')) === undefined;
  return isUnset === true ? { ...scale, spec: { replicas: UNSET_REPLICAS } } : scale;
}

async function tracking(
  parts: StoreParts,
  { fieldManager, subresource }: WriteContext,
  old: KubernetesObject,
  scale: KubernetesObject,
): Promise<KubernetesObject> {
  const owner = {
    manager: fieldManager === '' ? 'unknown' : fieldManager,
    operation: 'Update',
    apiVersion: scale.apiVersion ?? '',
    subresource,
  } as const;
  const { kind } = plainKind(parts.types, SCALE_KIND);
  return withOwners({ kind, owner, now: nowText(parts) }, old, scale);
}

/**
 * The uid of a patched Scale is a precondition. Kubernetes ignores it for a custom resource, and so
 * may scale a later object of the same name.
 */
function checkScaleUid(
  { definition: { group, resource } }: StoreParts,
  { metadata: { uid = '' } }: KubernetesObject,
  { metadata: { name = '', uid: stored = '' } }: KubernetesObject,
): void {
  if (uid === '' || uid === stored) return;
  const why = failedPrecondition('UID', uid, stored);
  throw conflict({ group, resource: `${resource}/scale` }, name, why);
}
