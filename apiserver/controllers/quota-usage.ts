/**
 * Maintains each ResourceQuota's status: its limits and their usage (k8s: the quota controller).
 * Admission charges new objects itself. This controller recounts, which releases the usage of
 * objects that were deleted, changed or never stored.
 *
 * An object that was just charged may not be stored yet, so a recount waits until the quota stops
 * changing, up to a limit.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { isInScope, usageOf, usersOf } from '../admission';
import type { Loopback } from '../loopback';
import { amountsAt, amountsJson, pieces, sumOf, type Amounts } from '../machinery/amounts';
import { objectAt, valueAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import { groupResourceName, isEventResource, type KubernetesObject } from '../machinery/object';
import type { ResourceDefinition } from '../registry';
import type { Controller } from './controller';
import { collectionPath, objectPath, UNCONVERTED, type ResourceTable } from './resource-table';
import { WorkQueue } from './framework';

/** Dependencies of the `quota-usage` controller. */
export interface QuotaUsageOptions {
  readonly client: Loopback;
  readonly resources: ResourceTable;
  readonly clock: Clock;
  readonly logger: Logger;
}

const WORKERS = 5;
/** Longer than a write normally takes from being charged to being stored. */
const QUIET_MS = 50;
const WAIT_MS_MAX = 1_000;
const QUOTAS = { group: '', version: 'v1', resource: 'resourcequotas' };

/** The `quota-usage` controller. */
export class QuotaUsage implements Controller {
  readonly #options: QuotaUsageOptions;
  readonly #queue: WorkQueue;
  /** Names of quotas by namespace. */
  readonly #quotas = new Map<string, Set<string>>();
  /** Quotas awaiting a recount: the version last seen, and when the wait began. */
  readonly #waiting = new Map<string, { readonly version: string; readonly sinceMs: number }>();

  constructor(options: QuotaUsageOptions) {
    this.#options = options;
    const work = (key: string, signal: AbortSignal): Promise<void> => this.#count(key, signal);
    this.#queue = new WorkQueue({ ...options, workers: WORKERS, work });
  }

  concerns(resource: ResourceDefinition): boolean {
    return resource.isNamespaced && !isEventResource(resource);
  }

  changed(resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    const { namespace = '', name = '' } = metadata;
    if (groupResourceName(resource) === QUOTAS.resource) {
      this.#quotas.set(namespace, (this.#quotas.get(namespace) ?? new Set()).add(name));
    }
    this.#look(namespace);
  }

  deleted(resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    const { namespace = '', name = '' } = metadata;
    if (groupResourceName(resource) === QUOTAS.resource) {
      const known = this.#quotas.get(namespace);
      known?.delete(name);
      if (known?.size === 0) this.#quotas.delete(namespace);
      this.#waiting.delete(`${namespace}/${name}`);
    }
    this.#look(namespace);
  }

  /** Deletions may have been missed while no watch was running. */
  listed(): void {
    for (const namespace of this.#quotas.keys()) this.#look(namespace);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  #look(namespace: string): void {
    for (const name of this.#quotas.get(namespace) ?? []) this.#queue.add(`${namespace}/${name}`);
  }

  async #count(key: string, signal: AbortSignal): Promise<void> {
    const { client, clock } = this.#options;
    const [namespace = '', name = ''] = key.split('/');
    if (this.#quotas.get(namespace)?.has(name) !== true) return;
    const path = objectPath(QUOTAS, { namespace, name });
    const quota = (await client.send({ method: 'GET', path, signal })) as KubernetesObject;
    const hard = objectAt(quota, 'spec', 'hard');
    const isCounted = sameJson(hard, objectAt(quota, 'status', 'hard'));
    const { resourceVersion: version = '' } = quota.metadata;
    const now = clock.monotonicMs();
    const before = this.#waiting.get(key);
    const sinceMs = before?.sinceMs ?? now;
    if (isCounted && before?.version !== version && now - sinceMs < WAIT_MS_MAX) {
      this.#waiting.set(key, { version, sinceMs });
      this.#queue.addAfter(key, QUIET_MS);
      return;
    }
    this.#waiting.delete(key);
    const used = amountsJson(await this.#used(quota, signal));
    const isSame = isCounted && sameJson(used, valueAt(quota, 'status', 'used'));
    if (isSame) return;
    const body = { ...quota, status: { hard, used } };
    await client.send({ method: 'PUT', path: `${path}/status`, body, signal });
  }

  /** The current usage of everything that the quota limits. */
  async #used(quota: KubernetesObject, signal: AbortSignal): Promise<Amounts> {
    const { client, resources, clock } = this.#options;
    const { namespace } = quota.metadata;
    const limited = [...amountsAt(quota, 'spec', 'hard').keys()];
    const users = new Set(limited.map(usersOf));
    const used = new Map(limited.map((name) => [name, pieces(0)]));
    for (const resource of resources.all()) {
      if (!users.has(groupResourceName(resource)) || !resource.isNamespaced) continue;
      const path = collectionPath(resource, namespace);
      const list = await client.send({ method: 'GET', path, query: UNCONVERTED, signal });
      const { items } = list as unknown as { readonly items: readonly KubernetesObject[] };
      const usages = items
        .filter((object) => isInScope(quota, resource, object))
        .map((object) => usageOf(resource, object, clock.wallMs()));
      for (const [name, amount] of sumOf(usages)) if (used.has(name)) used.set(name, amount);
    }
    return used;
  }
}
