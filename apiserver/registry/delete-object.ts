/**
 * Delete (K47, K48). The usual case is one conditional delete; only an object with finalizers or a
 * grace period is updated first. Each retry decides again from the stored object.
 */
import type { KubernetesObject } from '../machinery/object';
import { forbidden, isApiError, type ApiError } from '../machinery/status';
import type { Preconditions, StoredObject } from '../storage';
import { admitDeletion } from './admit';
import { mayBeRemoved, specFinalizers, type PropagationPolicy } from './finalizers';
import { cannotMark, isStoreFull } from './full-store';
import { decideDeletion, type DeletionDecision } from './graceful-delete';
import { isMarkedDeleted, withMetadata } from './object-meta';
import { checkDeletion, failedPrecondition, storageConflict } from './preconditions';
import { objectPath, writeOptions, type StoreParts, type WriteContext } from './store-parts';

/** The DeleteOptions that affect a deletion. */
export interface DeletionRequest {
  readonly gracePeriodSeconds: number | undefined;
  readonly propagationPolicy: PropagationPolicy | undefined;
  readonly preconditions: Preconditions;
}

/** What a deletion did; `stored` is the last state, or the marked one. */
export interface DeletionResult {
  readonly kind: 'removed' | 'marked';
  readonly stored: StoredObject;
}

/** Aborts the store's retry loop when the stored object calls for a different action. */
class OtherDecision extends Error {
  readonly decision: DeletionDecision;
  readonly current: StoredObject;

  constructor(decision: DeletionDecision, current: StoredObject) {
    super(`the deletion turned out as ${decision.kind}`);
    this.decision = decision;
    this.current = current;
  }
}

/** Deletes an object or marks it for deletion. */
export async function deleteObject(
  parts: StoreParts,
  name: string,
  request: DeletionRequest,
  context: WriteContext,
): Promise<DeletionResult> {
  const denial = parts.definition.strategy.deletionDenial(name);
  if (denial !== undefined) throw forbidden(parts.definition, name, denial);
  const claims = parts.beginClaims?.(context);
  const result = await removeOrMark(
    parts,
    name,
    request,
    claims ? { ...context, claims } : context,
  );
  if (result.kind === 'removed') await claims?.afterRemoval(result.stored.object);
  return result;
}

async function removeOrMark(
  parts: StoreParts,
  name: string,
  request: DeletionRequest,
  context: WriteContext,
): Promise<DeletionResult> {
  const path = objectPath(parts.definition, context.namespace, name);
  const options = writeOptions(context);
  const decide = decider(parts, name, request, context);
  /** Set once the store has rejected a mark as full. */
  let fullError: ApiError | undefined;
  for (;;) {
    try {
      const stored = await parts.storage.delete(
        path,
        NO_PRECONDITIONS,
        async (current) => {
          const decision = await decide(current);
          if (decision.kind === 'mark' && fullError !== undefined) {
            if (isRemovedWhenMarked(parts, decision.object)) return;
            throw cannotMark(parts.definition, decision.object, fullError);
          }
          if (decision.kind !== 'remove') throw new OtherDecision(decision, current);
        },
        options,
      );
      return { kind: 'removed', stored };
    } catch (error) {
      if (!(error instanceof OtherDecision)) throw error;
      if (error.decision.kind === 'keep') return { kind: 'marked', stored: error.current };
    }
    try {
      const stored = await parts.storage.guaranteedUpdate(
        path,
        NO_PRECONDITIONS,
        async (current) => {
          if (current === undefined) throw new OtherDecision({ kind: 'remove' }, NOTHING);
          const decision = await decide(current);
          if (decision.kind !== 'mark') throw new OtherDecision(decision, current);
          return { object: decision.object, isForced: parts.pendingRewrites.has(current) };
        },
        options,
      );
      if (!isRemovedWhenMarked(parts, stored.object)) return { kind: 'marked', stored };
      return { kind: 'removed', stored: await removeMarked(parts, stored, context) };
    } catch (error) {
      if (isStoreFull(error)) fullError = error;
      else if (!(error instanceof OtherDecision)) throw error;
      else if (error.decision.kind === 'keep') return { kind: 'marked', stored: error.current };
    }
  }
}

/** Whether the request that marks an object also removes it. With a `cleanup`, it never does. */
function isRemovedWhenMarked({ definition }: StoreParts, marked: KubernetesObject): boolean {
  return definition.strategy.cleanup === undefined && mayBeRemoved(definition, marked);
}

/** Removes an object that was just marked with a grace of 0, unless another request was faster. */
async function removeMarked(
  parts: StoreParts,
  marked: StoredObject,
  context: WriteContext,
): Promise<StoredObject> {
  if (context.isDryRun) return marked;
  // Kubernetes admits the removal as well as the marking.
  await admitDeletion(parts, withGracePeriod(parts, context, marked.object), marked.object);
  const sameObject = { uid: marked.object.metadata.uid, resourceVersion: undefined };
  // No signal: a client that disconnects now must not leave the object half deleted.
  const options = { observe: context.observe, commit: context.claims?.commit };
  try {
    return await parts.storage.delete(marked.path, sameObject, () => Promise.resolve(), options);
  } catch (error) {
    if (isApiError(error, 'NotFound') || isApiError(error, 'Conflict')) return marked;
    throw error;
  }
}

/** Passed to storage. The registry checks preconditions itself, in Kubernetes' words (K39). */
const NO_PRECONDITIONS: Preconditions = { uid: undefined, resourceVersion: undefined };

/** Placeholder for an object that has disappeared: the next attempt responds with 404. */
const NOTHING: StoredObject = {
  path: '',
  resourceVersion: '',
  object: { metadata: {} },
  json: new Uint8Array(),
};

/** Decides what to do with the stored object, and runs admission once for each of its revisions. */
function decider(
  parts: StoreParts,
  name: string,
  request: DeletionRequest,
  context: WriteContext,
): (current: StoredObject) => Promise<DeletionDecision> {
  let admittedVersion: string | undefined;
  return async (current) => {
    const { object, resourceVersion } = current;
    checkDeletion(parts, context, name, request.preconditions, current);
    const decided = decideDeletion(parts.definition, object, {
      requestedSeconds: request.gracePeriodSeconds,
      propagationPolicy: request.propagationPolicy,
      nowMs: parts.clock.wallMs(),
    });
    if (decided.kind === 'keep' && isWindingDown(parts, object)) return decided;
    // Kubernetes writes the unchanged object back, as an idle update does.
    const decision: DeletionDecision =
      decided.kind === 'keep' && parts.pendingRewrites.has(current)
        ? { kind: 'mark', object: withMetadata(object, { resourceVersion: undefined }) }
        : decided;
    if (resourceVersion === admittedVersion) return decision;
    const isFirstMark = decision.kind === 'mark' && !isMarkedDeleted(object);
    const admitting = isFirstMark ? withGracePeriod(parts, context, decision.object) : context;
    await admitDeletion(parts, admitting, object);
    admittedVersion = resourceVersion;
    if (decision.kind === 'remove' && losesPrecondition(request, object)) {
      const why = failedPrecondition('ResourceVersion', '', resourceVersion);
      throw storageConflict(parts, context, name, why);
    }
    return decision;
  };
}

/** Kubernetes forgets the wanted resourceVersion when a DELETE drops the last finalizer. */
function losesPrecondition(
  { preconditions }: DeletionRequest,
  { metadata }: KubernetesObject,
): boolean {
  return preconditions.resourceVersion !== undefined && metadata.finalizers !== undefined;
}

/** Whether a grace period or a namespace's cleanup runs, so a repeated delete skips admission. */
function isWindingDown({ definition }: StoreParts, object: KubernetesObject): boolean {
  if (specFinalizers(definition, object).length > 0) return true;
  return (object.metadata.deletionGracePeriodSeconds ?? 0) > 0;
}

/** For a kind with graceful deletion, admission sees the effective period in the options. */
function withGracePeriod(
  { definition }: StoreParts,
  context: WriteContext,
  marked: KubernetesObject,
): WriteContext {
  if (definition.strategy.gracePeriodSeconds(marked, undefined) === undefined) return context;
  const gracePeriodSeconds = marked.metadata.deletionGracePeriodSeconds;
  return { ...context, options: { ...context.options, gracePeriodSeconds } };
}
