/** Sets conditions in a Pod's status. Pure. */
import { conditionOf, type Pod, type PodCondition, type PodStatus } from '../apiserver/controllers';
import type { FeatureGates } from '../apiserver/features';

/**
 * The Pod's conditions, with `updates` replacing those of their type or appended. A transition time
 * changes only with the status.
 */
export function withConditions(
  pod: Pod,
  updates: readonly PodCondition[],
  now: string,
): readonly PodCondition[] {
  const byType = new Map(pod.status.conditions?.map((each) => [each.type, each]));
  for (const update of updates) {
    const old = conditionOf(pod, update.type);
    byType.set(update.type, {
      ...update,
      observedGeneration: pod.metadata.generation,
      lastProbeTime: null,
      lastTransitionTime: old?.status === update.status ? old.lastTransitionTime : now,
    });
  }
  return [...byType.values()];
}

/** The status without any `observedGeneration`, unless the server keeps those. */
export function withGatedGeneration(status: PodStatus, gates: FeatureGates): PodStatus {
  if (gates.isEnabled('PodObservedGenerationTracking')) return status;
  const conditions = status.conditions?.map((each) => ({ ...each, observedGeneration: undefined }));
  return { ...status, observedGeneration: undefined, conditions };
}
