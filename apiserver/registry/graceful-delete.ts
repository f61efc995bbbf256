/**
 * What a DELETE does to an object, decided from its present state (K47, K48). Pure: the store's
 * loop decides again if the object changed meanwhile.
 *
 *   no finalizer, no grace ─────────────► remove
 *   finalizer or grace     ─► mark ─► … ─► removed by the write that empties the finalizers,
 *                              │            or by a DELETE with grace 0
 *                              └─ DELETE again: keep, unless it shortens the grace or changes
 *                                 the propagation policy
 */
import { sameJson } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import {
  deletionFinalizers,
  pendingFinalizers,
  specFinalizers,
  type PropagationPolicy,
} from './finalizers';
import { isMarkedDeleted, withMetadata } from './object-meta';
import type { ResourceDefinition } from './resource';
import { formatTime, parseTime } from '../machinery/time';

/** The action that a DELETE takes on an object. */
export type DeletionDecision =
  | { readonly kind: 'remove' }
  | { readonly kind: 'mark'; readonly object: KubernetesObject }
  /** Already marked, and this request changes nothing. */
  | { readonly kind: 'keep' };

/** The options of a DELETE, and the time of the request. */
export interface DeletionWish {
  readonly requestedSeconds: number | undefined;
  readonly propagationPolicy: PropagationPolicy | undefined;
  readonly nowMs: number;
}

/** Decides whether a DELETE removes the object, marks it or leaves it unchanged. */
export function decideDeletion(
  definition: ResourceDefinition,
  object: KubernetesObject,
  { requestedSeconds, propagationPolicy, nowMs }: DeletionWish,
): DeletionDecision {
  // k8s: a Namespace that is being emptied takes no other policy.
  if (isMarkedDeleted(object) && specFinalizers(definition, object).length > 0)
    return { kind: 'keep' };
  // k8s: a negative grace period is treated as one second (K47).
  const requested = requestedSeconds !== undefined && requestedSeconds < 0 ? 1 : requestedSeconds;
  const period = definition.strategy.gracePeriodSeconds(object, requested);
  const grace = period ?? 0;
  const finalizers = deletionFinalizers(definition, object, propagationPolicy);
  const finalized = withMetadata(object, { resourceVersion: undefined, finalizers });
  const isHeld = pendingFinalizers(definition, finalized).length > 0;
  if (isMarkedDeleted(object)) {
    const left = object.metadata.deletionGracePeriodSeconds;
    // Kubernetes records a grace period of zero if the mark has none that applies.
    if (left !== 0 && (left === undefined || period === undefined)) {
      const marked = withMetadata(finalized, { deletionGracePeriodSeconds: 0 });
      return isHeld ? { kind: 'mark', object: marked } : { kind: 'remove' };
    }
    return decideAgain(object, { finalized, requested, grace, isHeld, nowMs });
  }
  const { cleanup } = definition.strategy;
  const isTimestampOnly = cleanup !== undefined;
  // Pods and namespaces are always marked first, so that watchers see the deletionTimestamp.
  if (period === undefined && !isHeld && cleanup === undefined) return { kind: 'remove' };
  const marked = withMetadata(finalized, {
    deletionTimestamp: formatTime(nowMs + grace * 1000),
    deletionGracePeriodSeconds: isTimestampOnly
      ? object.metadata.deletionGracePeriodSeconds
      : grace,
    generation: isTimestampOnly ? object.metadata.generation : nextGeneration(object),
  });
  const terminating = cleanup?.withTerminatingStatus(marked, formatTime(nowMs));
  return { kind: 'mark', object: terminating ?? marked };
}

/** An object that is already marked changes only for a shorter grace period or another policy. */
function decideAgain(
  object: KubernetesObject,
  facts: {
    /** The object with the finalizers of this request's policy. */
    readonly finalized: KubernetesObject;
    readonly requested: number | undefined;
    readonly grace: number;
    readonly isHeld: boolean;
    readonly nowMs: number;
  },
): DeletionDecision {
  const { finalized } = facts;
  const left = object.metadata.deletionGracePeriodSeconds ?? 0;
  const wanted = facts.requested === undefined ? left : Math.min(facts.grace, left);
  if (left === 0 && !facts.isHeld) return { kind: 'remove' };
  const isSamePolicy = sameJson(finalized.metadata.finalizers, object.metadata.finalizers);
  // k8s: during a grace period, only a request for a shorter one has any effect.
  if (wanted === left && (isSamePolicy || left > 0)) return { kind: 'keep' };
  const end = parseTime(object.metadata.deletionTimestamp ?? '') ?? 0;
  const endMs = end - (left - wanted) * 1000;
  // k8s: a shortened period that has already passed ends now, and counts as one second.
  const isOver = wanted < left && endMs < facts.nowMs;
  const changed = withMetadata(finalized, {
    deletionTimestamp: formatTime(isOver ? facts.nowMs : endMs),
    deletionGracePeriodSeconds: isOver ? Math.min(wanted, 1) : wanted,
  });
  return { kind: 'mark', object: changed };
}

function nextGeneration({ metadata }: KubernetesObject): number | undefined {
  return metadata.generation === undefined ? undefined : metadata.generation + 1;
}
