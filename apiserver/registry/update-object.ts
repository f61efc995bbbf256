/**
 * Update (K43 to K46, K48): PUT, PATCH, status, scale and finalize are one loop that differs in
 * how the new object is computed from the stored one. A write that empties the finalizers of a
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
import type { StoredObject } from '../storage';
import { beforeUpdate, type UpdateTarget } from './before-update';
import { claiming } from './claims';
import { admitNew, prepareNew, ttlOf, type ClaimingContext } from './create-object';
import { mayBeRemoved } from './finalizers';
import { withMetadata, withUniqueOwners } from './object-meta';
import { trackOwners } from './ownership';
import { normalized } from './resource';
import {
  admissionAttributes,
  nowText,
  objectPath,
  type StoreParts,
  type WriteContext,
} from './store-parts';
import { rejectInvalid, updateErrors } from './validate-object';

/** How the new object comes about. */
export interface ObjectChange {
  readonly target: UpdateTarget;
  /** The new object, computed from the stored one (undefined: there is none and it may be new). */
  apply(old: KubernetesObject | undefined): Promise<KubernetesObject>;
  /** Whether an absent object is created (K43). */
  readonly mayCreate: boolean;
  /** Whether `apply` itself says who owns what (K55); else the writer owns what changed. */
  readonly hasOwners?: boolean;
  /** In a patch, another uid is a change of an immutable field rather than a precondition. */
  readonly isPatch?: boolean;
}

/** What an update did. */
export interface UpdateResult {
  readonly stored: StoredObject;
  readonly isCreated: boolean;
}

/** Thrown through the store's loop: the object is to be removed rather than written. */
class FinalizersEmptied extends Error {
  readonly current: StoredObject;
  readonly object: KubernetesObject;

  constructor(current: StoredObject, object: KubernetesObject) {
    super('the last finalizer of a marked object was removed');
    this.current = current;
    this.object = object;
  }
}

/** Applies a change; lost races are retried with what is stored then. */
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

/** An update with what its claims depend on. */
interface UpdateOutcome extends UpdateResult {
  readonly old: KubernetesObject | undefined;
  readonly isRemoved: boolean;
}

async function update(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: ClaimingContext,
): Promise<UpdateOutcome> {
  const path = objectPath(parts.definition, context.namespace, name);
  const options = { dryRun: context.isDryRun, signal: context.signal };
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
                // k8s: an event that is written again lives on for its full time.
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

/** A write to an absent object: a creation where that is meant, else 404. */
async function createInstead(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: ClaimingContext,
): Promise<{ readonly object: KubernetesObject; readonly ttlSeconds?: number }> {
  if (!change.mayCreate) throw notFound(parts.definition, name);
  await context.authorizeCreate();
  const applied = await change.apply(undefined);
  // Who names a uid means the object that there was. A resourceVersion alone says nothing.
  checkUid(parts, name, applied, '');
  const object = await admitNew(parts, owned(parts, change, { object: applied }, context), context);
  return { object: await prepareNew(parts, { object, name }, context), ...ttlOf(parts) };
}

/** The new object with its owners. */
function owned(
  parts: StoreParts,
  { hasOwners = false }: ObjectChange,
  { old, object }: { readonly old?: KubernetesObject; readonly object: KubernetesObject },
  context: WriteContext,
): KubernetesObject {
  return hasOwners ? object : trackOwners(parts, context, { old, object });
}

/** The object to write; storage leaves it at what is there if the bytes are the same (K44). */
async function changed(
  parts: StoreParts,
  { name, change, current }: { name: string; change: ObjectChange; current: StoredObject },
  context: ClaimingContext,
): Promise<KubernetesObject> {
  const { definition } = parts;
  // A default that is newer than the stored object is no change of its spec.
  const stored = normalized(definition, definition.strategy.applyDefaults(current.object));
  const writing = { now: nowText(parts), user: context.user };
  let sent = await change.apply(stored);
  const old = definition.builtin?.stored.comparable(stored, sent) ?? stored;
  if (change.isPatch !== true) {
    checkUid(parts, name, sent, old.metadata.uid ?? '');
    sent = withUniqueOwners(sent, context.warn, 'request');
  }
  checkVersion(parts, name, sent, current);
  // Nobody owns what a subresource leaves as it is.
  const isPart = typeof change.target === 'object';
  const object = isPart ? change.target.prepare(sent, old, writing) : sent;
  const applied = owned(parts, change, { old: stored, object }, context);
  const admitted = await parts.admission.mutate(
    admissionAttributes(parts, context, {
      operation: 'update',
      name,
      object: applied,
      oldObject: old,
    }),
  );
  const unique = withUniqueOwners(admitted ?? applied, context.warn, 'admission');
  const valid = beforeUpdate(definition, { object: unique, old, target: change.target }, writing);
  rejectInvalid(
    definition,
    name,
    updateErrors(definition, { object: valid, old, target: change.target }),
  );
  if (change.target === 'object') definition.strategy.warnings(valid, old).forEach(context.warn);
  if (change.target === 'status') definition.strategy.statusWarnings(valid).forEach(context.warn);
  const completed = change.target === 'object' ? await context.claims?.complete(valid, old) : valid;
  const result = completed ?? valid;
  const write = { operation: 'update', name, object: result, oldObject: old } as const;
  await parts.admission.validate(admissionAttributes(parts, context, write));
  if (mayBeRemoved(definition, result)) throw new FinalizersEmptied(current, result);
  return withoutIdleTimes(result, stored);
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

/** A resourceVersion that the client sent must be the stored one; some kinds demand it (K43). */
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

/** Removes the object; undefined if it changed meanwhile and the change must be computed anew. */
async function removeEmptied(
  parts: StoreParts,
  path: string,
  { current, object }: FinalizersEmptied,
  options: { readonly dryRun: boolean; readonly signal: AbortSignal },
): Promise<StoredObject | undefined> {
  const { resourceVersion } = current;
  const uid = current.object.metadata.uid;
  try {
    await parts.storage.delete(path, { uid, resourceVersion }, () => Promise.resolve(), options);
  } catch (error) {
    if (isApiError(error, 'Conflict')) return undefined;
    if (!isApiError(error, 'NotFound')) throw error;
  }
  // K48: the answer shows the object as the client left it, at the revision it had.
  const shown = withMetadata(object, { resourceVersion });
  return {
    path,
    resourceVersion,
    object: shown,
    json: encodeJson(parts.definition.builtin?.stored.marshal(shown) ?? shown),
  };
}
