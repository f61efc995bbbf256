/** PodDisruptionBudgets that reject every eviction, even while all their Pods are healthy. */
import {
  conditionOf,
  selectorMatcher,
  type PodDisruptionBudget,
} from '../../apiserver/controllers';
import type { ClusterState } from './cluster-state';
import { listed, nameOf, observe, type Observation } from './observation';
import type { Workload } from './workloads';

/** The `blocked-drain` check. */
export function blockedDrains(state: ClusterState): readonly Observation[] {
  // An operator may own such a budget on purpose, and move the Pod itself.
  const budgets = state.budgets.all.filter(({ metadata }) => !metadata.ownerReferences?.length);
  const coveredBy = new Map(budgets.map((budget) => [budget, covered(budget, state)]));
  return [...coveredBy].flatMap(([budget, workloads]) => {
    const rival = state.budgets
      .in(budget.metadata.namespace)
      .filter(({ metadata }) => metadata.name > budget.metadata.name)
      .find((other) => coveredBy.get(other)?.some((each) => workloads.includes(each)));
    if (rival !== undefined) {
      const text = `blocks every drain: ${nameOf(rival)} selects the same Pods, and Kubernetes evicts no Pod with two budgets`;
      return [observe(budget, { text, remedy: 'Narrow one of the selectors.' }, 'spec.selector')];
    }
    const total = workloads.reduce((sum, { replicas }) => sum + replicas, 0);
    if (total === 0) return [];
    const { desiredHealthy = 0, currentHealthy = 0, expectedPods = 0 } = budget.status;
    const failure = conditionOf(budget, 'DisruptionAllowed');
    if (failure?.reason === 'SyncFailed') {
      const remedy = 'Narrow the selector to Pods of workloads that can be scaled.';
      return [
        observe(
          budget,
          { text: `blocks every drain: ${failure.message}`, remedy },
          'spec.selector',
        ),
      ];
    }
    // k8s: for a plain minAvailable, expectedPods includes the Pods that have ended.
    const others = typeof budget.spec.minAvailable === 'number' ? currentHealthy : expectedPods;
    if (desiredHealthy < Math.max(total, others)) return [];
    const field = budget.spec.maxUnavailable === undefined ? 'minAvailable' : 'maxUnavailable';
    const names = listed(workloads.map(({ object }) => nameOf(object)));
    const pods = `${total} ${total === 1 ? 'Pod' : 'Pods'}`;
    const text = `blocks every drain: ${field} is ${budget.spec[field]}, with ${pods} of ${names}`;
    const remedy = 'Set maxUnavailable to 1, or run more replicas than minAvailable.';
    return [observe(budget, { text, remedy }, `spec.${field}`)];
  });
}

/** The workloads with replicas that a budget selects, except DaemonSets, which a drain skips. */
function covered(
  { metadata, spec }: PodDisruptionBudget,
  state: ClusterState,
): readonly Workload[] {
  const matches = selectorMatcher(spec.selector);
  return state
    .workloadsIn(metadata.namespace)
    .filter(
      ({ object, replicas, template }) =>
        object.kind !== 'DaemonSet' && replicas > 0 && matches(template.labels),
    );
}
