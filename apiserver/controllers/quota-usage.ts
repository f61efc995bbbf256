/**
 * Maintains each ResourceQuota's status: its limits and their usage (k8s: the quota controller).
 * Admission charges new objects itself. This controller recounts, which releases the usage of
 * objects that were deleted, changed or never stored.
 *
 * An object that was just charged may not be stored yet, so a recount waits until the quota stops
 * changing, up to a limit.
 */
import { isInScope, usageOf, usersOf } from '../admission';
import { amountsAt, amountsJson, pieces, sumOf, type Amounts } from '../machinery/amounts';
import { sameJson } from '../machinery/json';
import { groupResourceName, isEventResource, type KubernetesObject } from '../machinery/object';
import {
  keyOf,
  RESOURCE_QUOTAS,
  type Controller,
  type ControllerContext,
  type ResourceList,
  type ResourceQuota,
} from './framework';
import { collectionPath, UNCONVERTED } from './resource-table';

/** Longer than a write normally takes from being charged to being stored. */
const QUIET_MS = 50;
const WAIT_MS_MAX = 1_000;

export function quotaUsage(context: ControllerContext): Controller {
  const { client, clock, queue } = context;
  const quotas = context.lister(RESOURCE_QUOTAS);
  /** Quotas awaiting a recount: the version last seen, and when the wait began. */
  const waiting = new Map<string, { readonly version: string; readonly sinceMs: number }>();
  const recount = (_resource: unknown, { metadata }: KubernetesObject): void => {
    for (const quota of quotas.inNamespace(metadata.namespace)) queue.add(keyOf(quota));
  };
  return {
    for: RESOURCE_QUOTAS,
    observes: {
      concerns: (resource) => resource.isNamespaced && !isEventResource(resource),
      changed: recount,
      deleted: recount,
      // Deletions may have been missed while no watch was running.
      listed: () => quotas.keys().forEach((key) => queue.add(key)),
    },
    workers: 5,
    async reconcile(key) {
      const quota = await client.get(RESOURCE_QUOTAS, key);
      const before = waiting.get(key);
      waiting.delete(key);
      if (quota === undefined) return undefined;
      const { hard = {} } = quota.spec;
      const isCounted = sameJson(hard, quota.status.hard ?? {});
      const { resourceVersion: version } = quota.metadata;
      const sinceMs = before?.sinceMs ?? clock.monotonicMs();
      if (isCounted && before?.version !== version && clock.monotonicMs() - sinceMs < WAIT_MS_MAX) {
        waiting.set(key, { version, sinceMs });
        return { requeueAfterMs: QUIET_MS };
      }
      const used = amountsJson(await usedBy(context, quota)) as ResourceList;
      if (isCounted && sameJson(used, quota.status.used ?? {})) return undefined;
      await client.updateStatus(RESOURCE_QUOTAS, { ...quota, status: { hard, used } });
      return undefined;
    },
  };
}

/** The current usage of everything that the quota limits. */
async function usedBy(context: ControllerContext, quota: ResourceQuota): Promise<Amounts> {
  const { client, resources, clock } = context;
  const limited = [...amountsAt(quota, 'spec', 'hard').keys()];
  const users = new Set(limited.map(usersOf));
  const used = new Map(limited.map((name) => [name, pieces(0)]));
  for (const resource of resources.all()) {
    if (!users.has(groupResourceName(resource)) || !resource.isNamespaced) continue;
    const path = collectionPath(resource, quota.metadata.namespace);
    let sum: Amounts = new Map();
    for await (const page of client.pages({ method: 'GET', path, query: UNCONVERTED })) {
      const usages = page
        .filter((object) => isInScope(quota, resource, object))
        .map((object) => usageOf(resource, object, clock.wallMs()));
      sum = sumOf([sum, ...usages]);
    }
    for (const [name, amount] of sum) if (used.has(name)) used.set(name, amount);
  }
  return used;
}
