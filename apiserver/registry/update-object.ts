/**
 * Update (K43 to K46, K48). PUT, PATCH, status, scale and finalize share one retry loop, and differ
 * in how the new object is computed from the stored one. A write that empties the finalizers of a
 * marked object removes it instead.
 */
import { hasSameOwnerOrder, withoutIdleTimes } from '../apply';
import { encodeJson } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import { checkObjectSize } from '../machinery/size-budget';
import { isApiError, notFound } from '../machinery/status';
import {
  TooLargeToStore,
  type StoredObject,
  type UpdatedObject,
  type WriteOptions,
} from '../storage';
import { admitMutating, admitValidating, requestView } from './admit';
import { beforeUpdate } from './before-update';
import { claiming } from './claims';
import { admitNew, prepareNew, rewriteLater, ttlOf } from './create-object';
import { mayBeRemoved } from './finalizers';
import { checkName, withMetadata, withUniqueOwners } from './object-meta';
import { trackOwners, trackUpdateOwners, withoutManagers } from './ownership';
import { checkUid, checkVersion } from './preconditions';
import { hiddenChange, storesEmptyFields, type ObjectChange, type Proposal } from './proposal';
import { normalized } from './resource';
import { scaledObject } from './scale-update';
import {
  objectPath,
  strategyContext,
  writeOptions,
  type StoreParts,
  type WriteContext,
} from './store-parts';
import { rejectInvalid, updateErrors } from './validate-object';
import { toDefaultedHub } from './versions';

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
export function updateObject(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: WriteContext,
): Promise<UpdateResult> {
  if (parts.beginClaims === undefined) return update(parts, name, change, context);
  return claiming(parts.beginClaims, context, (each) => update(parts, name, change, each));
}

/** The object to store, and whether reading would change the form in which Kubernetes stores it. */
interface Written extends UpdatedObject {
  readonly isChangedByReading: boolean;
}

async function update(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: WriteContext,
): Promise<UpdateResult> {
  const path = objectPath(parts.definition, context.namespace, name);
  const options = writeOptions(context);
  let isCreated = false;
  let written: Written | undefined;
  for (;;) {
    try {
      const stored = await parts.storage.guaranteedUpdate(
        path,
        { uid: undefined, resourceVersion: undefined },
        async (current) => {
          isCreated = current === undefined;
          written = await (current === undefined
            ? createInstead(parts, name, change, context)
            : changed(parts, { name, change, current }, context));
          // k8s: rewriting an Event restarts its TTL.
          return { ...written, ...ttlOf(parts) };
        },
        options,
      );
      if (written?.isChangedByReading === true) rewriteLater(parts, stored, context);
      return { stored, isCreated };
    } catch (error) {
      if (error instanceof TooLargeToStore && mayDropManagers(change, context)) {
        return update(parts, name, { ...change, dropsManagers: true }, context);
      }
      if (!(error instanceof FinalizersEmptied)) throw error;
      const removed = await removeEmptied(parts, path, error, options);
      if (removed === undefined) continue;
      await context.claims?.afterRemoval(removed.object);
      return { stored: removed, isCreated: false };
    }
  }
}

/** A Scale has only the entries for the replicas, so the object would keep the others. */
function mayDropManagers(change: ObjectChange, { subresource }: WriteContext): boolean {
  return change.hasOwners !== true && change.dropsManagers !== true && subresource !== 'scale';
}

/** Handles an update of an absent object: creates it if that is allowed, otherwise 404. */
async function createInstead(
  parts: StoreParts,
  name: string,
  change: ObjectChange,
  context: WriteContext,
): Promise<Written> {
  if (!change.mayCreate) {
    const checksUid = !parts.types.gates.isEnabled('MissingObjectBeforeUid');
    if (checksUid && context.verb === 'update') {
      checkUid(parts, context, name, (await change.apply(undefined)).object, undefined);
    }
    throw notFound(parts.definition, name);
  }
  await context.authorizeCreate();
  const { object: sent, document } = await proposal(parts, change, undefined, context);
  // A uid refers to an object that no longer exists. A resourceVersion alone is ignored.
  checkUid(parts, context, name, sent, undefined);
  const tracked =
    change.hasOwners === true ? sent : await trackOwners(parts, context, { object: sent });
  const mutated = await admitNew(parts, tracked, context);
  const admitted = change.dropsManagers === true ? withoutManagers(mutated) : mutated;
  // Kubernetes would store an object that admission renamed under the key of its former name.
  checkName(admitted, name);
  const object = await prepareNew(parts, { object: admitted, name }, context);
  await admitValidating(parts, context, { name, object });
  const { definition } = parts;
  const isChangedByReading =
    definition.strategy.isStoredWithoutDefault(admitted) ||
    (document !== undefined &&
      storesEmptyFields(definition, hiddenChange(definition, change, document, object)));
  return { object, isChangedByReading };
}

/** The requested object in the hub version. */
async function proposal(
  parts: StoreParts,
  change: ObjectChange,
  old: KubernetesObject | undefined,
  context: WriteContext,
): Promise<Proposal> {
  if (change.hasOwners === true) return change.apply(old);
  const { object, document } = await change.apply(old && requestView(parts, context, old));
  const hub = toDefaultedHub(parts.definition, object);
  checkObjectSize(hub, old);
  return { object: hub, document };
}

/** The requested object after mutating admission, and the stored one in a comparable form. */
async function admittedProposal(
  parts: StoreParts,
  { name, change, stored }: { name: string; change: ObjectChange; stored: KubernetesObject },
  context: WriteContext,
): Promise<Proposal & { readonly old: KubernetesObject }> {
  if (context.subresource === 'scale') {
    return {
      object: await scaledObject(parts, { name, change, old: stored }, context),
      old: stored,
    };
  }
  const proposed = await proposal(parts, change, stored, context);
  let sent = proposed.object;
  const old = parts.definition.builtin?.stored.comparable(stored, sent) ?? stored;
  if (change.isPatch !== true) {
    sent = withUniqueOwners(sent, context.warn, 'request');
    checkUid(parts, context, name, sent, old);
  }
  const owned =
    change.hasOwners === true
      ? sent
      : await trackUpdateOwners(parts, context, change.target, {
          ...proposed,
          old: stored,
          object: sent,
        });
  const mutated = await admitMutating(parts, context, { name, object: owned, old });
  const object = change.dropsManagers === true ? withoutManagers(mutated) : mutated;
  return { object, old, document: proposed.document };
}

/** The object to write. Storage skips the write if the bytes are unchanged (K44). */
async function changed(
  parts: StoreParts,
  { name, change, current }: { name: string; change: ObjectChange; current: StoredObject },
  context: WriteContext,
): Promise<Written> {
  const { definition } = parts;
  // A default introduced after the object was stored does not count as a change of its spec.
  const stored = normalized(definition, definition.strategy.applyDefaults(current.object));
  const writing = strategyContext(parts, context);
  const { object, old, document } = await admittedProposal(
    parts,
    { name, change, stored },
    context,
  );
  checkVersion(parts, name, object, current);
  const unique = withUniqueOwners(object, context.warn, 'admission');
  const prepared = beforeUpdate(
    definition,
    { object: unique, old, target: change.target },
    writing,
  );
  const hidden = document ? hiddenChange(definition, change, document, prepared) : 'none';
  const generation = (old.metadata.generation ?? 0) + 1;
  const valid = hidden === 'generation' ? withMetadata(prepared, { generation }) : prepared;
  const errors = [
    ...updateErrors(parts, { object: valid, old, target: change.target }),
    ...(document === undefined ? [] : definition.strategy.validateDocument(document, old)),
  ];
  // Kubernetes allocates before it validates, so the errors of the allocation hide all others.
  const claimed = change.target === 'object' ? await context.claims?.complete(valid, old) : valid;
  rejectInvalid(parts, valid.metadata.name ?? '', errors);
  if (change.target === 'object') definition.strategy.warnings(valid, old).forEach(context.warn);
  if (change.target === 'status') definition.strategy.statusWarnings(valid).forEach(context.warn);
  const completed = claimed ?? valid;
  const idle = hidden === 'none' ? withoutIdleTimes(completed, stored) : completed;
  // Kubernetes keeps the new times if they reorder the managers.
  const keepsTimes = idle !== completed && !hasSameOwnerOrder(completed, stored);
  const result = keepsTimes ? completed : idle;
  const metadata = { ...result.metadata, resourceVersion: current.resourceVersion };
  await admitValidating(parts, context, { name, object: { ...result, metadata }, old });
  if (mayBeRemoved(definition, result)) throw new FinalizersEmptied(current, result);
  const isChangedByReading = storesEmptyFields(definition, hidden);
  const isForced = isChangedByReading || parts.pendingRewrites.has(current);
  return { object: result, isForced, isChangedByReading };
}

/** Removes the object. Returns undefined if it changed meanwhile and the update must be retried. */
async function removeEmptied(
  parts: StoreParts,
  path: string,
  { current, object }: FinalizersEmptied,
  options: WriteOptions,
): Promise<StoredObject | undefined> {
  let { resourceVersion } = current;
  const seen = { uid: current.object.metadata.uid, resourceVersion };
  try {
    const last = await parts.storage.delete(path, seen, () => Promise.resolve(), options);
    if (parts.types.gates.isEnabled('RevisionInSuccess')) ({ resourceVersion } = last);
  } catch (error) {
    if (isApiError(error, 'Conflict')) return undefined;
    if (!isApiError(error, 'NotFound')) throw error;
  }
  // The response shows the object as the client wrote it (K48).
  const shown = withMetadata(object, { resourceVersion });
  return {
    path,
    resourceVersion,
    object: shown,
    json: encodeJson(parts.definition.builtin?.stored.marshal(shown) ?? shown),
  };
}
