/**
 * What a DELETE does to an object, decided from its present state (K47, K48). Pure: the store's
 * loop asks again whenever the object changed meanwhile.
 *
 *   no finalizer, no grace ─────────────► remove
 *   finalizer or grace     ─► mark ─► … ─► removed by the write that empties the finalizers,
 *                              │            or by a DELETE with grace 0
 *                              └─ DELETE again: keep, unless it shortens the grace or wants
 *                                 something else for the dependents
 */
import { withCondition, type DefinitionCondition } from '../crd/schema';
import { isJsonObject, sameJson } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import {
  deletionFinalizers,
  isDefinitionResource,
  isNamespaceResource,
  pendingFinalizers,
  type PropagationPolicy,
} from './finalizers';
import { isMarkedDeleted, withMetadata } from './object-meta';
import type { ResourceDefinition } from './resource';
import { formatTime, parseTime } from '../machinery/time';

/** What a deletion does. */
export type DeletionDecision =
  | { readonly kind: 'remove' }
  | { readonly kind: 'mark'; readonly object: KubernetesObject }
  /** Already marked, and this request changes nothing. */
  | { readonly kind: 'keep' };

/** What the client asked for, if it did, and when. */
export interface DeletionWish {
  readonly requestedSeconds: number | undefined;
  readonly propagationPolicy: PropagationPolicy | undefined;
  readonly nowMs: number;
}

/** Decides what becomes of the object. */
export function decideDeletion(
  definition: ResourceDefinition,
  object: KubernetesObject,
  { requestedSeconds, propagationPolicy, nowMs }: DeletionWish,
): DeletionDecision {
  // k8s: a negative grace is a mistake of a client that meant "soon" (K47).
  const requested = requestedSeconds !== undefined && requestedSeconds < 0 ? 1 : requestedSeconds;
  const period = definition.strategy.gracePeriodSeconds(object, requested);
  const grace = period ?? 0;
  const finalizers = deletionFinalizers(definition, object, propagationPolicy);
  const finalized = withMetadata(object, { resourceVersion: undefined, finalizers });
  const isHeld = pendingFinalizers(definition, finalized).length > 0;
  if (isMarkedDeleted(object)) return decideAgain(object, { finalized, requested, grace, isHeld });
  // Pods and namespaces are always marked first, so that watchers see the deletionTimestamp.
  if (period === undefined && !isHeld && !isNamespaceResource(definition))
    return { kind: 'remove' };
  // Namespaces and CRDs get the timestamp alone.
  const isTimestampOnly = isNamespaceResource(definition) || isDefinitionResource(definition);
  const marked = withMetadata(finalized, {
    deletionTimestamp: formatTime(nowMs + grace * 1000),
    deletionGracePeriodSeconds: isTimestampOnly ? undefined : grace,
    generation: isTimestampOnly ? object.metadata.generation : nextGeneration(object),
  });
  return { kind: 'mark', object: withTerminatingStatus(definition, marked, formatTime(nowMs)) };
}

/** Of an object that is marked: a shorter grace changes it, or another policy. */
function decideAgain(
  object: KubernetesObject,
  facts: {
    /** With the finalizers that this request wants. */
    readonly finalized: KubernetesObject;
    readonly requested: number | undefined;
    readonly grace: number;
    readonly isHeld: boolean;
  },
): DeletionDecision {
  const { finalized } = facts;
  const left = object.metadata.deletionGracePeriodSeconds ?? 0;
  const wanted = facts.requested === undefined ? left : Math.min(facts.grace, left);
  if (left === 0 && !facts.isHeld) return { kind: 'remove' };
  const isSamePolicy = sameJson(finalized.metadata.finalizers, object.metadata.finalizers);
  // k8s: while its grace runs, only a shorter one is listened to.
  if (wanted === left && (isSamePolicy || left > 0)) return { kind: 'keep' };
  const end = parseTime(object.metadata.deletionTimestamp ?? '') ?? 0;
  const changed = withMetadata(finalized, {
    deletionTimestamp: formatTime(end - (left - wanted) * 1000),
    deletionGracePeriodSeconds: wanted,
  });
  return { kind: 'mark', object: changed };
}

function nextGeneration({ metadata }: KubernetesObject): number | undefined {
  return metadata.generation === undefined ? undefined : metadata.generation + 1;
}

/** Two kinds say in their status that they are being deleted. */
function withTerminatingStatus(
  definition: ResourceDefinition,
  marked: KubernetesObject,
  now: string,
): KubernetesObject {
  if (isDefinitionResource(definition)) return withCondition(marked, deletionPending, now);
  if (!isNamespaceResource(definition)) return marked;
  const status = isJsonObject(marked['status']) ? marked['status'] : {};
  return { ...marked, status: { ...status, phase: 'Terminating' } };
}

const deletionPending: DefinitionCondition = {
  type: 'Terminating',
  status: 'True',
  reason: 'InstanceDeletionPending',
  message: 'CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon',
};
