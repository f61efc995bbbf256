/** Computes the status of a PodDisruptionBudget as Kubernetes' disruption controller does. Pure. */
import type { Work } from '../../../base/async/scheduler';
import { numberAt, objectAt, objectsAt, textAt, valueAt } from '../../machinery/fields';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import { formatTime, parseTime } from '../../machinery/time';
import { isPodReady, type Pod } from '../framework';

/** An evicted pod that is still not deleted after this long counts as healthy again. */
const EVICTION_TIMEOUT_MS = 2 * 60_000;
const CONDITION = 'DisruptionAllowed';

/** What the controller found for one budget. */
export interface Observation {
  readonly pods: readonly Pod[];
  readonly expectedPods: number;
  readonly nowMs: number;
}

/** Whether the budget is relative to the replicas of the pods' controllers. */
export function needsScale(budget: KubernetesObject): boolean {
  const isPercentage = typeof valueAt(budget, 'spec', 'minAvailable') === 'string';
  return isPercentage || valueAt(budget, 'spec', 'maxUnavailable') !== undefined;
}

/** Returns the status that the budget should have. */
export function* budgetStatus(budget: KubernetesObject, observed: Observation): Work<JsonObject> {
  const { pods, nowMs } = observed;
  const hasLimit = needsScale(budget) || valueAt(budget, 'spec', 'minAvailable') !== undefined;
  const expectedPods = hasLimit ? observed.expectedPods : 0;
  const disrupted = new Map<string, string>();
  let currentHealthy = 0;
  for (const pod of pods) {
    yield;
    const { name, deletionTimestamp } = pod.metadata;
    if (deletionTimestamp !== undefined) continue;
    const evictedAt = textAt(budget, 'status', 'disruptedPods', name);
    if (expiryMs(evictedAt) > nowMs) disrupted.set(name, evictedAt);
    else if (isPodReady(pod)) currentHealthy++;
  }
  const desiredHealthy = desiredHealthyOf(budget, expectedPods);
  const disruptionsAllowed = expectedPods > 0 ? Math.max(0, currentHealthy - desiredHealthy) : 0;
  const observedGeneration = budget.metadata.generation;
  const condition =
    disruptionsAllowed > 0
      ? { status: 'True', observedGeneration, reason: 'SufficientPods', message: '' }
      : { status: 'False', observedGeneration, reason: 'InsufficientPods', message: '' };
  return {
    observedGeneration,
    ...(disrupted.size === 0 ? {} : { disruptedPods: Object.fromEntries(disrupted) }),
    disruptionsAllowed,
    currentHealthy,
    desiredHealthy,
    expectedPods,
    conditions: conditionsWith(budget, condition, nowMs),
  };
}

/** Returns the status of a budget that cannot be computed: it allows no disruption. */
export function failedStatus(budget: KubernetesObject, message: string, nowMs: number): JsonObject {
  const status = objectAt(budget, 'status');
  const hasFailed = objectsAt(status, 'conditions').some(({ reason }) => reason === 'SyncFailed');
  // A kube-controller-manager may word the failure differently; the two must not keep overwriting
  // it.
  if (hasFailed && status['disruptionsAllowed'] === 0) return status;
  const observedGeneration = numberAt(status, 'observedGeneration');
  const condition = { status: 'False', observedGeneration, reason: 'SyncFailed', message };
  return { ...status, disruptionsAllowed: 0, conditions: conditionsWith(budget, condition, nowMs) };
}

/** Returns when the first entry of `disruptedPods` expires; Infinity if there is none. */
export function nextExpiryMs(status: JsonObject): number {
  const times = Object.values(objectAt(status, 'disruptedPods'));
  return Math.min(...times.map((time) => expiryMs(textAt(time))));
}

function expiryMs(evictedAt: string): number {
  return (parseTime(evictedAt) ?? -Infinity) + EVICTION_TIMEOUT_MS;
}

function desiredHealthyOf(budget: KubernetesObject, expectedPods: number): number {
  const maxUnavailable = valueAt(budget, 'spec', 'maxUnavailable');
  return maxUnavailable === undefined
    ? podCount(valueAt(budget, 'spec', 'minAvailable'), expectedPods)
    : Math.max(0, expectedPods - podCount(maxUnavailable, expectedPods));
}

/** A number, or a percentage of `total` rounded up. */
function podCount(value: Json | undefined, total: number): number {
  if (typeof value !== 'string') return numberAt(value) ?? 0;
  return Math.ceil((Number.parseInt(value, 10) * total) / 100);
}

function conditionsWith(
  budget: KubernetesObject,
  fields: JsonObject,
  nowMs: number,
): readonly JsonObject[] {
  const conditions = objectsAt(budget, 'status', 'conditions');
  const old = conditions.find(({ type }) => type === CONDITION);
  const lastTransitionTime =
    old?.['status'] === fields['status'] ? textAt(old, 'lastTransitionTime') : formatTime(nowMs);
  const condition = { type: CONDITION, ...fields, lastTransitionTime };
  if (old === undefined) return [...conditions, condition];
  return conditions.map((each) => (each === old ? condition : each));
}
