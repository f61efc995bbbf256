/**
 * Keeps the status of PodDisruptionBudgets current, which evictions depend on. The status is
 * written at the resourceVersion that was read before the pods were, so a disruption that an
 * eviction spent in between is never handed out again.
 */
import { valueAt } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import { labelsSatisfy, type LabelRequirement } from '../../machinery/label-selector';
import { requirementsOf } from '../../machinery/match-labels';
import { groupResourceName, type KubernetesObject } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import type { Controller, ControllerContext } from '../controller';
import { getObject, listObjects } from '../objects';
import { objectPath } from '../resource-table';
import { WorkQueue } from '../framework';
import { budgetStatus, failedStatus, needsScale, nextExpiryMs } from './budget-status';
import { expectedScale, type ExpectedScale } from './expected-scale';

const BUDGETS = 'poddisruptionbudgets.policy';
const WATCHED: ReadonlySet<string> = new Set([
  BUDGETS,
  'pods',
  'replicationcontrollers',
  'deployments.apps',
  'replicasets.apps',
  'statefulsets.apps',
]);
const WORKERS = 2;
/** Each sync lists pods, so a burst of changes shares one. */
const BATCH_MS = 100;
/** Clients can write any eviction time, and one far ahead would overflow a timer. */
const RECHECK_MS_MAX = 2 * 60_000;

type Selector = readonly LabelRequirement[] | undefined;

interface TrackedBudget {
  readonly namespace: string;
  readonly selector: Selector;
  /** The uids behind the status. Unknown during a sync, so any change repeats the sync. */
  inputs: ReadonlySet<string | undefined> | undefined;
}

/** The `disruption-budgets` controller. */
export class DisruptionBudgets implements Controller {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  /** By URL path. */
  readonly #budgets = new Map<string, TrackedBudget>();

  constructor(context: ControllerContext) {
    this.#context = context;
    const { clock, logger } = context;
    const work = (path: string, signal: AbortSignal): Promise<void> => this.#sync(path, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  /** Any custom resource may have a scale subresource and control pods. */
  concerns(resource: ResourceDefinition): boolean {
    return WATCHED.has(groupResourceName(resource)) || resource.custom !== undefined;
  }

  changed(resource: ResourceDefinition, object: KubernetesObject): void {
    const { namespace = '', uid } = object.metadata;
    const name = groupResourceName(resource);
    if (name === BUDGETS) {
      const path = objectPath(resource, object.metadata);
      this.#budgets.set(path, { namespace, selector: selectorOf(object), inputs: undefined });
      this.#queue.add(path);
      return;
    }
    for (const [path, budget] of this.#budgets) {
      if (budget.namespace !== namespace) continue;
      const isSelected = name === 'pods' && selects(budget.selector, object);
      if (isSelected || (budget.inputs?.has(uid) ?? true)) this.#queue.addAfter(path, BATCH_MS);
    }
  }

  deleted(resource: ResourceDefinition, object: KubernetesObject): void {
    this.changed(resource, object);
  }

  listed(): void {
    for (const path of this.#budgets.keys()) this.#queue.add(path);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #sync(path: string, signal: AbortSignal): Promise<void> {
    const { client, clock, resources } = this.#context;
    const tracked = this.#budgets.get(path);
    if (tracked === undefined) return;
    tracked.inputs = undefined;
    const budget = await getObject(client, path, signal);
    if (budget === undefined) {
      if (this.#budgets.get(path) === tracked) this.#budgets.delete(path);
      return;
    }
    const { namespace } = tracked;
    const selector = selectorOf(budget);
    const all = await listObjects(client, { path: `/api/v1/namespaces/${namespace}/pods`, signal });
    const pods = all.filter((pod) => selects(selector, pod));
    const scale: ExpectedScale = needsScale(budget)
      ? await expectedScale(pods, { client, resources, namespace, signal })
      : { kind: 'found', replicas: pods.length, uids: [] };
    const nowMs = clock.wallMs();
    const status =
      scale.kind === 'found'
        ? budgetStatus(budget, { pods, expectedPods: scale.replicas, nowMs })
        : failedStatus(budget, scale.message, nowMs);
    if (scale.kind === 'found') {
      tracked.inputs = new Set([...scale.uids, ...pods.map(({ metadata }) => metadata.uid)]);
      const waitMs = nextExpiryMs(status) - nowMs;
      if (waitMs < Infinity) this.#queue.addAfter(path, Math.min(waitMs, RECHECK_MS_MAX));
    }
    if (sameJson(status, budget['status'])) return;
    const body = { ...budget, status };
    await client.send({ method: 'PUT', path: `${path}/status`, body, signal });
  }
}

function selectorOf(budget: KubernetesObject): Selector {
  return requirementsOf(valueAt(budget, 'spec', 'selector'));
}

/** An absent selector selects no pod, an empty one every pod. */
function selects(selector: Selector, { metadata }: KubernetesObject): boolean {
  return selector?.every((term) => labelsSatisfy(metadata.labels ?? {}, term)) ?? false;
}
