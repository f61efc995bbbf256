/**
 * Checks an eviction against a PodDisruptionBudget (k8s: registry/core/pod/storage/eviction.go).
 */
import { conditionOf, numberAt, objectAt, textAt, valueAt } from '../../machinery/fields';
import { isJsonObject } from '../../machinery/json';
import { selectorMatches } from '../../machinery/label-validation';
import type { KubernetesObject } from '../../machinery/object';
import { ApiError, forbidden } from '../../machinery/status';
import { withStatusCondition } from './conditions';

const DISRUPTED_PODS_MAX = 2000;

const count = (budget: KubernetesObject, field: string): number =>
  numberAt(budget, 'status', field) ?? 0;

/** An empty selector covers every pod, and an absent one none. */
export function covers(budget: KubernetesObject, pod: KubernetesObject): boolean {
  const selector = valueAt(budget, 'spec', 'selector');
  return isJsonObject(selector) && selectorMatches(selector, pod.metadata.labels);
}

/**
 * An unready pod costs no disruption if enough pods are healthy, or the budget's policy says so.
 */
export function isFreeToEvict(pod: KubernetesObject, budget: KubernetesObject): boolean {
  if (conditionOf(pod, 'Ready')?.['status'] === 'True') return false;
  if (textAt(budget, 'spec', 'unhealthyPodEvictionPolicy') === 'AlwaysAllow') return true;
  const desired = count(budget, 'desiredHealthy');
  return desired > 0 && count(budget, 'currentHealthy') >= desired;
}

/** The budget with one disruption spent on a pod; throws if it has none to spend. */
export function withDisruption(
  budget: KubernetesObject,
  pod: string,
  now: string,
): KubernetesObject {
  const { name = '', generation = 0 } = budget.metadata;
  const observedGeneration = count(budget, 'observedGeneration');
  if (observedGeneration < generation) {
    throw evictionDenied(
      `The disruption budget ${name} is still being processed by the server.`,
      10,
    );
  }
  const disrupted = objectAt(budget, 'status', 'disruptedPods');
  if (Object.keys(disrupted).length > DISRUPTED_PODS_MAX) {
    const why = 'DisruptedPods map too big - too many evictions not confirmed by PDB controller';
    throw forbidden({ group: 'policy', resource: 'poddisruptionbudget' }, name, why);
  }
  const disruptionsAllowed = count(budget, 'disruptionsAllowed') - 1;
  if (disruptionsAllowed < 0)
    throw evictionDenied(`The disruption budget ${name} ${shortage(budget)}`, 0);
  const status = {
    ...objectAt(budget, 'status'),
    disruptionsAllowed,
    disruptedPods: { ...disrupted, [pod]: now },
  };
  if (disruptionsAllowed > 0) return { ...budget, status };
  const exhausted = {
    type: 'DisruptionAllowed',
    status: 'False',
    reason: 'InsufficientPods',
    observedGeneration,
  };
  return { ...budget, status: withStatusCondition(status, exhausted, now) };
}

function shortage(budget: KubernetesObject): string {
  const condition = conditionOf(budget, 'DisruptionAllowed');
  const reason = textAt(condition, 'reason');
  const message = condition?.['status'] === 'False' ? textAt(condition, 'message') : '';
  const denial = 'does not allow evicting pods currently';
  if (message !== '' && reason === 'SyncFailed') {
    return `${denial} because it failed sync: ${message}`;
  }
  const desired = count(budget, 'desiredHealthy');
  const current = count(budget, 'currentHealthy');
  if (current <= desired) return `needs ${desired} healthy pods and has ${current} currently`;
  return message === '' ? denial : `${denial} (${reason}): ${message}`;
}

/** A 429, which clients retry. With `retryAfterSeconds` 0 they choose the delay. */
export function evictionDenied(why: string, retryAfterSeconds: number): ApiError {
  return new ApiError({
    code: 429,
    reason: 'TooManyRequests',
    message: "Cannot evict pod as it would violate the pod's disruption budget.",
    details: {
      causes: [{ reason: 'DisruptionBudget', message: why }],
      ...(retryAfterSeconds === 0 ? {} : { retryAfterSeconds }),
    },
  });
}
