/**
 * Counts the usage of quotas. It lists a namespace's objects once for each quota and resource, and
 * then follows their events, so a recount costs as much as the changes since the last.
 */
import { usersOf } from '../admission';
import { amountsAt, pieces, type Amounts } from '../machinery/amounts';
import { textAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import {
  groupResourceName,
  isEventResource,
  type KubernetesObject,
  type ObjectMeta,
} from '../machinery/object';
import type { ResourceDefinition } from '../registry';
import { keyOf, type ControllerContext, type ResourceQuota } from './framework';
import { QuotaTally } from './quota-tally';
import { collectionPath, UNCONVERTED } from './resource-table';

interface Followed {
  /** A change of a CRD replaces it, and its informer. */
  readonly resource: ResourceDefinition;
  readonly tally: QuotaTally;
  /** The names that had an event during the list, which must not overwrite it. Undefined after. */
  heard: Set<string> | undefined;
}

/** The resources whose objects count against a quota, as `plural.group`. */
export function resourcesCountedBy({ spec }: ResourceQuota): ReadonlySet<string> {
  return new Set(Object.keys(spec.hard ?? {}).map(usersOf));
}

/** Whether the counter must be told the events of a resource. */
export function isObserved(resource: ResourceDefinition): boolean {
  return resource.isNamespaced && !isEventResource(resource);
}

/** The counts of one leadership term. */
export class QuotaCounter {
  readonly #context: ControllerContext;
  /** By `plural.group`, then by namespace, and then by the quota's key. */
  readonly #followed = new Map<string, Map<string, Map<string, Followed>>>();
  /** The quotas as they were last counted, by key. */
  readonly #quotas = new Map<string, ResourceQuota>();

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Records an object's new state, or its deletion. */
  observe(
    resource: string,
    { namespace = '', name = '' }: ObjectMeta,
    object?: KubernetesObject,
  ): void {
    for (const { heard, tally } of this.#followed.get(resource)?.get(namespace)?.values() ?? []) {
      heard?.add(name);
      tally.set(name, object);
    }
  }

  /** Drops the counts of a resource, so that the next ones list it. */
  forgetResource(resource: string): void {
    this.#followed.delete(resource);
  }

  /** Drops the counts of a quota. */
  forgetQuota(key: string): void {
    const quota = this.#quotas.get(key);
    if (quota === undefined) return;
    this.#quotas.delete(key);
    const { namespace = '' } = quota.metadata;
    for (const resource of resourcesCountedBy(quota)) {
      const namespaces = this.#followed.get(resource);
      namespaces?.get(namespace)?.delete(key);
      if (namespaces?.get(namespace)?.size === 0) namespaces.delete(namespace);
    }
  }

  /** The usage of everything that the quota limits, with all objects stored before the call. */
  async usedBy(quota: ResourceQuota): Promise<Amounts> {
    const { resources, clock } = this.#context;
    const key = keyOf(quota);
    if (!sameJson(this.#quotas.get(key)?.spec, quota.spec)) this.forgetQuota(key);
    this.#quotas.set(key, quota);
    const users = resourcesCountedBy(quota);
    const limited = [...amountsAt(quota, 'spec', 'hard').keys()];
    const used = new Map(limited.map((name) => [name, pieces(0)]));
    for (const resource of resources.all()) {
      if (!users.has(groupResourceName(resource)) || !resource.isNamespaced) continue;
      const tally =
        (await this.#follow(quota, resource)) ??
        (await this.#list(quota, resource, new QuotaTally(quota, resource)));
      for (const [name, amount] of tally.sum(clock.wallMs())) used.set(name, amount);
    }
    return used;
  }

  /** The tally of a resource; undefined if its events cannot bring that up to date. */
  async #follow(
    quota: ResourceQuota,
    resource: ResourceDefinition,
  ): Promise<QuotaTally | undefined> {
    if (!isObserved(resource)) return undefined;
    const { client, catchUp } = this.#context;
    const name = groupResourceName(resource);
    const { namespace = '' } = quota.metadata;
    const namespaces = this.#followed.getOrInsert(name, new Map());
    const quotas = namespaces.getOrInsert(namespace, new Map());
    let followed = quotas.get(keyOf(quota));
    // A list that has failed leaves its names behind.
    if (followed?.resource !== resource || followed.heard !== undefined) {
      followed = { resource, tally: new QuotaTally(quota, resource), heard: new Set() };
      quotas.set(keyOf(quota), followed);
      await this.#list(quota, resource, followed.tally, followed.heard);
      followed.heard = undefined;
    }
    // An object that is stored but not yet heard of would lose its charge.
    const path = collectionPath(resource, namespace);
    const now = await client.send({ method: 'GET', path, query: { ...UNCONVERTED, limit: '1' } });
    const version = textAt(now, 'metadata', 'resourceVersion');
    const behind = await catchUp(version, (each) => each.keySegment === resource.keySegment);
    return behind.length === 0 && this.#followed.get(name) === namespaces
      ? followed.tally
      : undefined;
  }

  async #list(
    { metadata: { namespace } }: ResourceQuota,
    resource: ResourceDefinition,
    tally: QuotaTally,
    skipped?: ReadonlySet<string>,
  ): Promise<QuotaTally> {
    const request = {
      method: 'GET',
      path: collectionPath(resource, namespace),
      query: UNCONVERTED,
    };
    for await (const page of this.#context.client.pages(request)) {
      for (const object of page) {
        const { name = '' } = object.metadata;
        if (skipped?.has(name) !== true) tally.set(name, object);
      }
    }
    return tally;
  }
}
