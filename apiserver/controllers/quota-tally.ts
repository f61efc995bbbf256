/** The usage of one resource under one quota, which a change of one object updates alone. */
import { isInScope, usageOf } from '../admission';
import { differenceOf, NO_AMOUNTS, sumOf, type Amounts } from '../machinery/amounts';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import type { ResourceQuota } from './framework';

/** A running sum over the objects of the quota's namespace. */
export class QuotaTally {
  readonly #quota: ResourceQuota;
  readonly #resource: GroupResource;
  readonly #limited: ReadonlySet<string>;
  /** By name, as is `#terminating`. */
  readonly #usages = new Map<string, Amounts>();
  /** Kept whole, because their usage ends with their grace period. */
  readonly #terminating = new Map<string, KubernetesObject>();
  #sum = NO_AMOUNTS;

  constructor(quota: ResourceQuota, resource: GroupResource) {
    this.#quota = quota;
    this.#resource = resource;
    this.#limited = new Set(Object.keys(quota.spec.hard ?? {}));
  }

  /** Records an object's state, or its deletion. */
  set(name: string, object: KubernetesObject | undefined): void {
    this.#sum = differenceOf(this.#sum, this.#usages.get(name) ?? NO_AMOUNTS);
    this.#usages.delete(name);
    this.#terminating.delete(name);
    if (object === undefined || !isInScope(this.#quota, this.#resource, object)) return;
    if (object.metadata.deletionTimestamp !== undefined) {
      this.#terminating.set(name, object);
      return;
    }
    const usage = this.#usageOf(object, 0);
    this.#usages.set(name, usage);
    this.#sum = sumOf([this.#sum, usage]);
  }

  /** The usage of what the quota limits, at this Unix time. */
  sum(nowMs: number): Amounts {
    const ending = [...this.#terminating.values()].map((object) => this.#usageOf(object, nowMs));
    return sumOf([this.#sum, ...ending]);
  }

  #usageOf(object: KubernetesObject, nowMs: number): Amounts {
    const usage = [...usageOf(this.#resource, object, nowMs)];
    return new Map(usage.filter(([name]) => this.#limited.has(name)));
  }
}
