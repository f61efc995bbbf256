/** Server-side apply (K55): an update computed from field ownership, or a create if none exists. */
import { configurationProblem, serverSideApply, type ApplyRequest } from '../apply';
import { objectAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { ApiError, conflict } from '../machinery/status';
import type { UpdateTarget } from './before-update';
import { withMetadata } from './object-meta';
import { entryTime, ownedKind, ownerOf, versionForm } from './ownership';
import { applyScale, scaleOf, withoutZeroReplicas } from './scale';
import type { StoreParts, WriteContext } from './store-parts';
import { updateObject, type UpdateResult } from './update-object';
import { fromHub, toDefaultedHub } from './versions';

/** A server-side apply request. */
export interface Application {
  readonly target: UpdateTarget;
  /** As sent, in the served version. */
  readonly configuration: JsonObject;
  /** Whether to take over fields that other managers own. */
  readonly isForced: boolean;
  /** Decodes the merged object, which is in the served version. */
  readonly decode: (object: JsonObject) => KubernetesObject;
}

/** Applies a configuration. After a write conflict it retries against the newly stored object. */
export async function applyObject(
  parts: StoreParts,
  name: string,
  { target, configuration, isForced, decode }: Application,
  context: WriteContext,
): Promise<UpdateResult> {
  const { definition } = parts;
  const form = versionForm(parts, context, definition);
  const problem = configurationProblem(form.type, configuration);
  if (problem !== undefined) {
    const { group, version, kind } = definition;
    const what = `${context.namespace}/${name}; ${group}/${version}, Kind=${kind}`;
    const message = `failed to create typed patch object (${what}): ${problem}`;
    // Kubernetes also returns this error without a reason.
    throw new ApiError({ code: 500, reason: '', message });
  }
  const kind = ownedKind(parts, context);
  const owner = ownerOf(parts, context, 'Apply');
  const apply = async (old: KubernetesObject | undefined): Promise<KubernetesObject> => {
    const request = { kind, form, owner, now: entryTime(parts, context), configuration, isForced };
    const live = old ?? { metadata: {} };
    const merged =
      context.subresource === 'scale'
        ? await applyToScale(parts, request, live)
        : await serverSideApply(request, live);
    const served = fromHub(definition, { ...merged, metadata: objectAt(merged, 'metadata') });
    const object = toDefaultedHub(definition, decode(served));
    const { uid = '' } = object.metadata;
    if (old === undefined && uid !== '') {
      const why = `the provided object specified uid ${uid}, and no existing object was found`;
      throw conflict(definition, name, `uid mismatch: ${why}`);
    }
    // k8s defaults only if the merge changed something. A converted object may lack defaults.
    const isUnchanged = definition.custom !== undefined && isSameContent(served, live);
    return isUnchanged ? { ...live, metadata: object.metadata } : object;
  };
  // An apply to a subresource requires the object to exist (K46).
  const mayCreate = context.subresource === '';
  return updateObject(
    parts,
    name,
    { target, mayCreate, hasOwners: true, isPatch: true, apply },
    context,
  );
}

function isSameContent(a: KubernetesObject, b: KubernetesObject): boolean {
  const unmanaged = { managedFields: undefined };
  return sameJson(withMetadata(a, unmanaged), withMetadata(b, unmanaged));
}

/** A Scale omits zero replicas, so replicas that lose their last manager are 0, not the default. */
async function applyToScale(
  { definition }: StoreParts,
  request: ApplyRequest,
  live: KubernetesObject,
): Promise<KubernetesObject> {
  const paths = definition.custom?.scale;
  const merged = await serverSideApply(request, withoutZeroReplicas(live, paths));
  const applied = { metadata: {}, ...merged };
  return applyScale(applied, scaleOf(applied, paths), paths);
}
