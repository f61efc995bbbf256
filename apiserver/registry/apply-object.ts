/** Server-side apply (K55): an update computed from field ownership, or a create if none exists. */
import { configurationProblem, serverSideApply, type ApplyRequest } from '../apply';
import { numberAt, objectAt, textAt, withoutFields } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import {
  apiVersionOf,
  type GroupVersionKind,
  type JsonObject,
  type KubernetesObject,
} from '../machinery/object';
import { checkObjectSize } from '../machinery/size-budget';
import { ApiError, conflict } from '../machinery/status';
import type { UpdateTarget } from './before-update';
import { withMetadata } from './object-meta';
import { ownedKind, ownerOf, plainKind, versionForm } from './ownership';
import type { Proposal } from './proposal';
import { SCALE_KIND } from './scale';
import { nowText, type StoreParts, type WriteContext } from './store-parts';
import { updateObject, type UpdateResult } from './update-object';
import { fromHub, toDefaultedHub } from './versions';

/** A server-side apply request. */
export interface Application {
  readonly target: UpdateTarget;
  /** As sent: in the served version, or a Scale. */
  readonly configuration: JsonObject;
  /** Whether to take over fields that other managers own. */
  readonly isForced: boolean;
  /** Rejects a configuration of the wrong kind. A missing object is reported before that. */
  readonly check: () => void;
  /** Decodes the merged object, which has the configuration's kind. */
  readonly decode: (object: JsonObject) => KubernetesObject;
}

/** Applies a configuration. After a write conflict it retries against the newly stored object. */
export async function applyObject(
  parts: StoreParts,
  name: string,
  { target, configuration, isForced, check, decode }: Application,
  context: WriteContext,
): Promise<UpdateResult> {
  const { definition } = parts;
  const isScale = context.subresource === 'scale';
  const { kind, form } = isScale
    ? plainKind(parts.types, SCALE_KIND)
    : { kind: ownedKind(parts, context, 'Apply'), form: versionForm(parts, context, definition) };
  const applied = isScale ? SCALE_KIND : definition;
  const owner = { ...ownerOf(parts, context, 'Apply'), apiVersion: apiVersionOf(applied) };
  checkObjectSize(configuration);
  const problem = configurationProblem(form.type, configuration);
  const apply = async (old: KubernetesObject | undefined): Promise<Proposal> => {
    if (isScale) checkScaleIsTracked(parts, old);
    check();
    if (problem !== undefined) {
      throw failure(
        `failed to create typed patch object (${labelOf(configuration, applied)}): ${problem}`,
      );
    }
    const request = { kind, form, owner, now: nowText(parts), configuration, isForced };
    const live = old ?? { metadata: {} };
    if (isScale) return { object: decode(await applyToScale(parts, request, live)) };
    const merged = await serverSideApply(request, live);
    const served = fromHub(definition, { ...merged, metadata: objectAt(merged, 'metadata') });
    const object = toDefaultedHub(definition, decode(served));
    checkObjectSize(object, old);
    const { uid = '' } = object.metadata;
    if (old === undefined && uid !== '') {
      const why = `the provided object specified uid ${uid}, and no existing object was found`;
      throw conflict(definition, name, `uid mismatch: ${why}`);
    }
    // k8s defaults only if the merge changed something. A converted object may lack defaults.
    const isUnchanged = definition.custom !== undefined && isSameContent(served, live);
    return {
      object: isUnchanged ? { ...live, metadata: object.metadata } : object,
      document: served,
    };
  };
  const mayCreate =
    context.subresource === '' ||
    (context.subresource === 'status' && definition.strategy.allowCreateOnStatusApply);
  return updateObject(
    parts,
    name,
    { target, mayCreate, hasOwners: true, isPatch: true, apply },
    context,
  );
}

/** Kubernetes returns the errors of its field manager without a reason. */
function failure(message: string): ApiError {
  return new ApiError({ code: 500, reason: '', message });
}

function labelOf(object: JsonObject, { group, version, kind }: GroupVersionKind): string {
  const name = `${textAt(object, 'metadata', 'namespace')}/${textAt(object, 'metadata', 'name')}`;
  return `${name}; ${group}/${version}, Kind=${kind}`;
}

function isSameContent(a: KubernetesObject, b: KubernetesObject): boolean {
  const unmanaged = { managedFields: undefined };
  return sameJson(withMetadata(a, unmanaged), withMetadata(b, unmanaged));
}

function unconverted(which: 'live' | 'new', scale: JsonObject): string {
  return (
    `failed to convert ${which} object (${labelOf(scale, SCALE_KIND)}) to proper version: ` +
    'request to convert CR to an invalid group/version: autoscaling/v1'
  );
}

/** Before it reads the configuration, Kubernetes fails on a custom Scale without managers. */
function checkScaleIsTracked(
  { definition }: StoreParts,
  scale: KubernetesObject | undefined,
): void {
  const isTracked = scale?.metadata['managedFields'] !== undefined;
  if (isTracked || definition.custom === undefined) return;
  throw failure(`failed to create manager for existing fields: ${unconverted('live', {})}`);
}

/** Null or absent replicas leave the number as it is, where Kubernetes may scale to zero. */
async function applyToBuiltinScale(
  request: ApplyRequest,
  live: KubernetesObject,
): Promise<JsonObject> {
  const { configuration: sent } = request;
  if (numberAt(sent, 'spec', 'replicas') !== undefined) return serverSideApply(request, live);
  const configuration = 'spec' in sent ? { ...sent, spec: {} } : sent;
  const merged = await serverSideApply({ ...request, configuration }, live);
  return { ...merged, spec: live['spec'] };
}

/** Kubernetes cannot convert the Scale of a custom resource, so only an idle apply succeeds. */
async function applyToScale(
  { definition }: StoreParts,
  request: ApplyRequest,
  live: KubernetesObject,
): Promise<JsonObject> {
  if (definition.custom === undefined) return applyToBuiltinScale(request, live);
  const merged = await serverSideApply(request, live);
  const content = ({ metadata, ...rest }: JsonObject): JsonObject => ({
    ...rest,
    metadata: withoutFields(objectAt(metadata), 'managedFields'),
  });
  const clearsManagers = 'managedFields' in objectAt(request.configuration, 'metadata');
  if (!clearsManagers && sameJson(content(merged), content(live))) return merged;
  throw failure(unconverted('new', request.configuration));
}
