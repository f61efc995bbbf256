/**
 * Maintains each ResourceQuota's status: its limits and their usage (k8s: the quota controller).
 * Admission charges new objects itself. This controller recounts, which releases the usage of
 * objects that were deleted, changed or never stored.
 *
 * An object that was just charged may not be stored yet, so a recount waits until the quota stops
 * changing, up to a limit.
 */
import { amountsJson } from '../machinery/amounts';
import { sameJson } from '../machinery/json';
import { groupResourceName, type KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from '../registry';
import {
  keyOf,
  RESOURCE_QUOTAS,
  type Controller,
  type ControllerContext,
  type ResourceList,
} from './framework';
import { isObserved, QuotaCounter, resourcesCountedBy } from './quota-counter';

/** Longer than a write normally takes from being charged to being stored. */
const QUIET_MS = 50;
const WAIT_MS_MAX = 1_000;

export function quotaUsage(context: ControllerContext): Controller {
  const { client, clock, queue } = context;
  const quotas = context.lister(RESOURCE_QUOTAS);
  /** Quotas awaiting a recount: the version last seen, and when the wait began. */
  const waiting = new Map<string, { readonly version: string; readonly sinceMs: number }>();
  const counting = quotas.index('counted resource', resourcesCountedBy);
  const counter = new QuotaCounter(context);
  const recount = (
    resource: ResourceDefinition,
    metadata: KubernetesObject['metadata'],
    object?: KubernetesObject,
  ): void => {
    counter.observe(groupResourceName(resource), metadata, object);
    for (const quota of quotas.inNamespace(metadata.namespace)) queue.add(keyOf(quota));
  };
  return {
    for: RESOURCE_QUOTAS,
    observes: {
      concerns: isObserved,
      changed: (resource, object) => recount(resource, object.metadata, object),
      deleted: (resource, object) => recount(resource, object.metadata),
      // Deletions may have been missed while no watch was running.
      listed: (resource) => {
        counter.forgetResource(groupResourceName(resource));
        for (const quota of counting(groupResourceName(resource))) queue.add(keyOf(quota));
      },
    },
    workers: 5,
    async reconcile(key) {
      const quota = await client.get(RESOURCE_QUOTAS, key);
      const before = waiting.get(key);
      waiting.delete(key);
      if (quota === undefined) {
        counter.forgetQuota(key);
        return undefined;
      }
      const { hard = {} } = quota.spec;
      const isCounted = sameJson(hard, quota.status.hard ?? {});
      const { resourceVersion: version } = quota.metadata;
      const sinceMs = before?.sinceMs ?? clock.monotonicMs();
      if (isCounted && before?.version !== version && clock.monotonicMs() - sinceMs < WAIT_MS_MAX) {
        waiting.set(key, { version, sinceMs });
        return { requeueAfterMs: QUIET_MS };
      }
      const used = amountsJson(await counter.usedBy(quota)) as ResourceList;
      if (isCounted && sameJson(used, quota.status.used ?? {})) return undefined;
      await client.updateStatus(RESOURCE_QUOTAS, { ...quota, status: { hard, used } });
      return undefined;
    },
  };
}
