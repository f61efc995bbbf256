/** The usage of one resource under one quota, which a change of one object updates alone. */
import { isInScope, usageOf } from '../admission';
import { NO_AMOUNTS, sumOf, type Amounts } from '../machinery/amounts';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import type { Quantity } from '../machinery/quantity';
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
  /** By resource and notation, so that a deleted object's `1G` does not turn `1Gi` into digits. */
  readonly #sums = new Map<string, readonly [resource: string, sum: Quantity]>();

  constructor(quota: ResourceQuota, resource: GroupResource) {
    this.#quota = quota;
    this.#resource = resource;
    this.#limited = new Set(Object.keys(quota.spec.hard ?? {}));
  }

  /** Records an object's state, or its deletion. */
  set(name: string, object: KubernetesObject | undefined): void {
    this.#add(this.#usages.get(name) ?? NO_AMOUNTS, -1n);
    this.#usages.delete(name);
    this.#terminating.delete(name);
    if (object === undefined || !isInScope(this.#quota, this.#resource, object)) return;
    if (object.metadata.deletionTimestamp !== undefined) {
      this.#terminating.set(name, object);
      return;
    }
    const usage = this.#usageOf(object, 0);
    this.#usages.set(name, usage);
    this.#add(usage, 1n);
  }

  /** The usage of what the quota limits, at this Unix time. */
  sum(nowMs: number): Amounts {
    const ending = [...this.#terminating.values()].map((object) => this.#usageOf(object, nowMs));
    return sumOf([...this.#sums.values().map((each) => new Map([each])), ...ending]);
  }

  #add(usage: Amounts, sign: bigint): void {
    for (const [resource, { family, nanos: own }] of usage) {
      const key = `${family} ${resource}`;
      const nanos = (this.#sums.get(key)?.[1].nanos ?? 0n) + sign * own;
      if (nanos === 0n) this.#sums.delete(key);
      else this.#sums.set(key, [resource, { family, nanos }]);
    }
  }

  #usageOf(object: KubernetesObject, nowMs: number): Amounts {
    const usage = [...usageOf(this.#resource, object, nowMs)];
    return new Map(usage.filter(([name]) => this.#limited.has(name)));
  }
}
