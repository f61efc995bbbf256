/**
 * Update (K43 to K46, K48). PUT, PATCH, status, scale and finalize share one retry loop, and differ
 * in how the new object is computed from the stored one. A write that empties the finalizers of a
 * marked object removes it instead.
 */
import { withoutIdleTimes } from '../apply';
import { invalidField } from '../machinery/field-error';
import { encodeJson } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import {
  ApiError,
  conflict,
  invalid,
  isApiError,
  notFound,
  objectModified,
} from '../machinery/status';
import type { StoredObject, WriteOptions } from '../storage';
import { admitMutating, admitMutatingScale, admitValidating, requestView } from './admit';
import { beforeUpdate, type UpdateTarget } from './before-update';
import { claiming } from './claims';
import { admitNew, prepareNew, ttlOf, type ClaimingContext } from './create-object';
import { mayBeRemoved } from './finalizers';
import { checkName, withMetadata, withUniqueOwners } from './object-meta';
import { trackOwners } from './ownership';
import { normalized } from './resource';
import { applyScale } from './scale';
import {
  nowText,
  objectPath,
  writeOptions,
  type StoreParts,
  type WriteContext,
} from './store-parts';
import { rejectInvalid, updateErrors } from './validate-object';
import { toDefaultedHub } from './versions';

/** Describes how an update computes the new object. */
export interface ObjectChange {
  readonly target: UpdateTarget;
  /**
   * Computes the new object from the stored one, which is undefined if there is none. Both are as
   * the request sees them: in its version, or a Scale.
   */
  apply(old: KubernetesObject | undefined): Promise<KubernetesObject>;
  /** Whether an absent object is created (K43). */
  readonly mayCreate: boolean;
  /** Whether `apply` works on the whole hub object instead, and sets its managedFields (K55). */
  readonly hasOwners?: boolean;
  /** In a patch, another uid is a change of an immutable field rather than a precondition. */
  readonly isPatch?: boolean;
}

/** The stored object, and whether the update created it. */
export interface UpdateResult {
  readonly stored: StoredObject;
  readonly isCreated: boolean;
}

/** Aborts the store's retry loop when the object must be removed rather than written. */
class FinalizersEmptied extends Error {
  readonly current: StoredObject;
  readonly object: KubernetesObject;

  constructor(current: StoredObject, object: KubernetesObject) {
    super('the last finalizer of a marked object was removed');
    this.current = current;
    this.object = object;
  }
}

/** Applies a change. After a write conflict it retries against the newly stored object. */
export async function updateObject(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: WriteContext,
): Promise<UpdateResult> {
  const claims = parts.beginClaims?.(context);
  return claiming(claims, async () => {
    const { old, isRemoved, ...result } = await update(parts, name, change, { ...context, claims });
    await claims?.settle(isRemoved ? undefined : result.stored.object, old);
    return result;
  });
}

/** An update's result, with what is needed to settle its claims. */
interface UpdateAttempt extends UpdateResult {
  readonly old: KubernetesObject | undefined;
  readonly isRemoved: boolean;
}

async function update(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: ClaimingContext,
): Promise<UpdateAttempt> {
  const path = objectPath(parts.definition, context.namespace, name);
  const options = writeOptions(context);
  let old: KubernetesObject | undefined;
  for (;;) {
    try {
      const stored = await parts.storage.guaranteedUpdate(
        path,
        { uid: undefined, resourceVersion: undefined },
        async (current) => {
          old = current?.object;
          return current === undefined
            ? createInstead(parts, name, change, context)
            : {
                object: await changed(parts, { name, change, current }, context),
                // k8s: rewriting an Event restarts its TTL.
                ...ttlOf(parts),
              };
        },
        options,
      );
      return { stored, old, isCreated: old === undefined, isRemoved: false };
    } catch (error) {
      if (!(error instanceof FinalizersEmptied)) throw error;
      const removed = await removeEmptied(parts, path, error, options);
      if (removed !== undefined) return { stored: removed, old, isCreated: false, isRemoved: true };
    }
  }
}

/** Handles an update of an absent object: creates it if that is allowed, otherwise 404. */
async function createInstead(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: ClaimingContext,
): Promise<{ readonly object: KubernetesObject; readonly ttlSeconds?: number }> {
  if (!change.mayCreate) throw notFound(parts.definition, name);
  await context.authorizeCreate();
  const { object: sent } = await proposal(parts, change, undefined, context);
  // A uid refers to an object that no longer exists. A resourceVersion alone is ignored.
  checkUid(parts, name, sent, '');
  const tracked = await owned(parts, change, { object: sent }, context);
  const admitted = await admitNew(parts, tracked, context);
  // Kubernetes would store an object that admission renamed under the key of its former name.
  checkName(admitted, name);
  const object = await prepareNew(parts, { object: admitted, name }, context);
  await admitValidating(parts, context, { name, object });
  return { object, ...ttlOf(parts) };
}

/** The requested object in the hub version, and the Scale that was sent, if any. */
async function proposal(
  parts: StoreParts,
  change: ObjectChange,
  old: KubernetesObject | undefined,
  context: WriteContext,
): Promise<{ readonly object: KubernetesObject; readonly scale?: KubernetesObject }> {
  if (change.hasOwners === true) return { object: await change.apply(old) };
  const { definition } = parts;
  const sent = await change.apply(old && requestView(parts, context, old));
  if (context.subresource === 'scale' && old !== undefined) {
    return { object: applyScale(old, sent, definition.custom?.scale), scale: sent };
  }
  return { object: toDefaultedHub(definition, sent) };
}

/** The new object with its managedFields updated. */
async function owned(
  parts: StoreParts,
  { hasOwners = false, target }: ObjectChange,
  { old, object }: { readonly old?: KubernetesObject; readonly object: KubernetesObject },
  context: WriteContext,
): Promise<KubernetesObject> {
  if (hasOwners) return object;
  if (typeof target !== 'object' || old === undefined) {
    return trackOwners(parts, context, { old, object });
  }
  // Fields that the subresource ignores get no manager, but admission sees them as they were sent.
  const writing = { now: nowText(parts), user: context.user, gates: parts.types.gates };
  const written = target.prepare(object, old, writing);
  const { metadata } = await trackOwners(parts, context, { old, object: written });
  return withMetadata(object, { managedFields: metadata['managedFields'] });
}

/** The object to write. Storage skips the write if the bytes are unchanged (K44). */
async function changed(
  parts: StoreParts,
  { name, change, current }: { name: string; change: ObjectChange; current: StoredObject },
  context: ClaimingContext,
): Promise<KubernetesObject> {
  const { definition } = parts;
  // A default introduced after the object was stored does not count as a change of its spec.
  const stored = normalized(definition, definition.strategy.applyDefaults(current.object));
  const writing = { now: nowText(parts), user: context.user, gates: parts.types.gates };
  const proposed = await proposal(parts, change, stored, context);
  let sent = proposed.object;
  const old = definition.builtin?.stored.comparable(stored, sent) ?? stored;
  if (change.isPatch !== true) {
    checkUid(parts, name, sent, old.metadata.uid ?? '');
    sent = withUniqueOwners(sent, context.warn, 'request');
  }
  const object = await owned(parts, change, { old: stored, object: sent }, context);
  const admitted =
    context.subresource === 'scale'
      ? await admitMutatingScale(parts, context, { name, object, old }, proposed.scale)
      : await admitMutating(parts, context, { name, object, old });
  checkVersion(parts, name, admitted, current);
  const unique = withUniqueOwners(admitted, context.warn, 'admission');
  const valid = beforeUpdate(definition, { object: unique, old, target: change.target }, writing);
  rejectInvalid(
    definition,
    valid.metadata.name ?? '',
    updateErrors(definition, { object: valid, old, target: change.target }),
  );
  if (change.target === 'object') definition.strategy.warnings(valid, old).forEach(context.warn);
  if (change.target === 'status') definition.strategy.statusWarnings(valid).forEach(context.warn);
  const completed = change.target === 'object' ? await context.claims?.complete(valid, old) : valid;
  const result = withoutIdleTimes(completed ?? valid, stored);
  const metadata = { ...result.metadata, resourceVersion: current.resourceVersion };
  await admitValidating(parts, context, { name, object: { ...result, metadata }, old });
  if (mayBeRemoved(definition, result)) throw new FinalizersEmptied(current, result);
  return result;
}

/** A uid that the client sent must be the stored one; empty if there is no object (K43). */
function checkUid(
  { definition }: StoreParts,
  name: string,
  object: KubernetesObject,
  stored: string,
): void {
  const { uid = '' } = object.metadata;
  if (uid === '' || uid === stored) return;
  const why = `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${stored}`;
  throw conflict(definition, name, why);
}

/** A resourceVersion that the client sent must be the stored one; some kinds require it (K43). */
function checkVersion(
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

/** Removes the object. Returns undefined if it changed meanwhile and the update must be retried. */
async function removeEmptied(
  parts: StoreParts,
  path: string,
  { current, object }: FinalizersEmptied,
  options: WriteOptions,
): Promise<StoredObject | undefined> {
  const { resourceVersion } = current;
  const uid = current.object.metadata.uid;
  try {
    await parts.storage.delete(path, { uid, resourceVersion }, () => Promise.resolve(), options);
  } catch (error) {
    if (isApiError(error, 'Conflict')) return undefined;
    if (!isApiError(error, 'NotFound')) throw error;
  }
  // The response shows the object as the client wrote it, at its last revision (K48).
  const shown = withMetadata(object, { resourceVersion });
  return {
    path,
    resourceVersion,
    object: shown,
    json: encodeJson(parts.definition.builtin?.stored.marshal(shown) ?? shown),
  };
}
