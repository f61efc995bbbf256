/**
 * Keeps the status of PodDisruptionBudgets current, which evictions depend on. An eviction enters
 * its pod in the status, where it counts as unhealthy until the lister shows its deletion. The
 * status is written at the resourceVersion that was read, so no disruption is handed out twice.
 */
import { sameJson } from '../../machinery/json';
import { groupResourceName, type KubernetesObject } from '../../machinery/object';
import {
  keyOf,
  POD_DISRUPTION_BUDGETS as BUDGETS,
  PODS,
  selectorMatcher,
  selectorsIndex,
  watch,
  type Controller,
  type ControllerContext,
  type Pod,
} from '../framework';
import { budgetStatus, failedStatus, needsScale, nextExpiryMs } from './budget-status';
import { expectedScale, type ExpectedScale } from './expected-scale';

const SCALED: ReadonlySet<string> = new Set([
  'replicationcontrollers',
  'deployments.apps',
  'replicasets.apps',
  'statefulsets.apps',
]);
/** In a cluster with many pods, changes are batched, since a reconcile scans a whole namespace. */
const BATCH_MS = 100;
const BATCH_PODS_MIN = 500;
/** Clients can write any eviction time, and one far ahead would overflow a timer. */
const RECHECK_MS_MAX = 2 * 60_000;

export function disruptionBudgets(context: ControllerContext): Controller {
  const { client, clock, resources, queue, flow, signal } = context;
  const budgets = context.lister(BUDGETS);
  const allPods = context.lister(PODS);
  /** The uids of the workloads behind a status. Unknown during a reconcile or after a failure. */
  const workloads = new Map<string, readonly string[]>();
  const workloadChanged = (_resource: unknown, { metadata }: KubernetesObject): void => {
    for (const key of budgets.inNamespace(metadata.namespace).map(keyOf)) {
      if (workloads.get(key)?.includes(metadata.uid ?? '') ?? true) queue.add(key);
    }
  };
  const selecting = selectorsIndex(budgets, ({ spec }) => spec.selector);
  const budgetsOf = (pod: Pod): readonly string[] => {
    const keys = selecting(pod).map(keyOf);
    if (allPods.size < BATCH_PODS_MIN) return keys;
    for (const key of keys) queue.addAfter(key, BATCH_MS);
    return [];
  };
  return {
    for: BUDGETS,
    watches: [watch(PODS, budgetsOf)],
    observes: {
      // Any custom resource may have a scale subresource and control pods.
      concerns: (each) => SCALED.has(groupResourceName(each)) || each.custom !== undefined,
      changed: workloadChanged,
      deleted: workloadChanged,
      listed: () => budgets.keys().forEach((key) => queue.add(key)),
    },
    workers: 2,
    async reconcile(key) {
      workloads.delete(key);
      const budget = budgets.get(key);
      if (budget === undefined) return undefined;
      const { namespace = '' } = budget.metadata;
      const matches = selectorMatcher(budget.spec.selector);
      const pods: Pod[] = [];
      const select = (pod: Pod): unknown => matches(pod.metadata.labels) && pods.push(pod);
      await flow.each(allPods.inNamespace(namespace), select, signal);
      const scale: ExpectedScale = needsScale(budget)
        ? await expectedScale(pods, { client, resources, flow, namespace })
        : { kind: 'found', replicas: pods.length, uids: [] };
      const nowMs = clock.wallMs();
      const status =
        scale.kind === 'found'
          ? await flow.run(
              budgetStatus(budget, { pods, expectedPods: scale.replicas, nowMs }),
              signal,
            )
          : failedStatus(budget, scale.message, nowMs);
      if (scale.kind === 'found') workloads.set(key, scale.uids);
      if (!sameJson(status, budget.status)) {
        await client.updateStatus(BUDGETS, {
          ...budget,
          status,
        });
      }
      const waitMs = scale.kind === 'found' ? nextExpiryMs(status) - nowMs : Infinity;
      return waitMs < Infinity ? { requeueAfterMs: Math.min(waitMs, RECHECK_MS_MAX) } : undefined;
    },
  };
}
