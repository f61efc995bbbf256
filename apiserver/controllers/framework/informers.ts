/** The shared informers of one leadership term: one for each resource that a controller needs. */
import { childSignal } from '../../../base/async/child-signal';
import { groupResourceName, type GroupResource } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import type { ResourceTable } from '../resource-table';
import {
  Informer,
  type CachedKind,
  type ChangeHandler,
  type InformerParts,
  type Observer,
} from './informer';
import type { Kind, StoredObject } from './kinds';
import { ObjectCache, type Lister } from './lister';

interface Running {
  readonly informer: Informer;
  readonly stop: () => void;
  readonly ended: Promise<void>;
}

/** Collects what controllers want to see, then runs the informers for it. */
export class Informers {
  readonly #parts: InformerParts;
  readonly #resources: ResourceTable;
  readonly #summaries: readonly Kind[];
  readonly #observers: Observer[] = [];
  /** `#cached` and `#feeding` are keyed by `plural.group`. */
  readonly #cached = new Map<string, CachedKind>();
  readonly #feeding = new Map<string, Informer>();
  readonly #running = new Map<ResourceDefinition, Running>();

  constructor(parts: InformerParts, resources: ResourceTable, summaries: readonly Kind[] = []) {
    this.#parts = parts;
    this.#resources = resources;
    this.#summaries = summaries;
  }

  /** The shared lister of a built-in kind. The first call for a kind must precede `start`. */
  lister<T extends StoredObject>(kind: Kind<T>): Lister<T> {
    return this.#cachedKind(kind).cache as unknown as Lister<T>;
  }

  /** Calls `handler` after each change of a lister. */
  onChange(kind: Kind, handler: ChangeHandler): void {
    this.#cachedKind(kind).handlers.push(handler);
  }

  /** Adds an observer, before `start`. */
  observe(observer: Observer): void {
    this.#observers.push(observer);
  }

  /** The informer that fills the lister of a kind, if there is a lister. */
  feeding(kind: GroupResource): Informer | undefined {
    return this.#feeding.get(groupResourceName(kind));
  }

  /** Resolves once the selected resources have been listed. */
  async whenListed(isNeeded: (resource: ResourceDefinition) => boolean): Promise<void> {
    const needed = [...this.#running].filter(([resource]) => isNeeded(resource));
    await Promise.all(needed.map(([, { informer }]) => informer.whenListed));
  }

  /** Waits for the selected resources to reach a resourceVersion. Returns those that cannot. */
  async catchUp(
    isNeeded: (resource: ResourceDefinition) => boolean,
    resourceVersion: string,
    signal: AbortSignal,
  ): Promise<readonly ResourceDefinition[]> {
    const asked = new Set<Informer>();
    const behind: ResourceDefinition[] = [];
    const ask = async ([resource, { informer }]: [ResourceDefinition, Running]): Promise<void> => {
      asked.add(informer);
      if (!(await informer.catchUp(resourceVersion, signal))) behind.push(resource);
    };
    // A change of a CRD ends its informer, and the next one starts from nothing.
    for (;;) {
      const rest = [...this.#running].filter(
        ([resource, { informer }]) => isNeeded(resource) && !asked.has(informer),
      );
      if (rest.length === 0) return behind.filter((resource) => this.#running.has(resource));
      await Promise.all(rest.map(ask));
      signal.throwIfAborted();
    }
  }

  /** Resolves once the observers have seen a new list of `plural.group`, if that is served. */
  async relist(name: string): Promise<void> {
    // A change of a CRD replaces its informer, and this loop then visits the new one too.
    for (const [resource, { informer }] of this.#running) {
      if (groupResourceName(resource) === name) await informer.relist();
    }
  }

  /** Starts the informers, and later those of resources that are added to the table. */
  start(signal: AbortSignal): void {
    const forget = this.#resources.onChange((removed, added) =>
      this.#follow(removed, added, signal),
    );
    signal.addEventListener('abort', forget, { once: true });
    this.#follow([], this.#resources.all(), signal);
  }

  /** Resolves when all informers have stopped, after the signal of `start` has aborted. */
  async ended(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
  }

  #cachedKind(kind: Kind): CachedKind {
    const name = groupResourceName(kind);
    const known = this.#cached.get(name);
    if (known !== undefined) return known;
    if (this.#running.size > 0) throw new Error(`The lister of ${name} was requested too late`);
    const kept = this.#summaries.find((each) => groupResourceName(each) === name) ?? kind;
    const cached = { cache: new ObjectCache(kept), handlers: [] };
    this.#cached.set(name, cached);
    return cached;
  }

  #follow(
    removed: readonly ResourceDefinition[],
    added: readonly ResourceDefinition[],
    signal: AbortSignal,
  ): void {
    for (const resource of removed) {
      const running = this.#running.get(resource);
      this.#running.delete(resource);
      running?.stop();
    }
    for (const resource of added) {
      const name = groupResourceName(resource);
      const cached = this.#cached.get(name);
      const observers = this.#observers.filter((each) => each.concerns(resource));
      if (cached === undefined && observers.length === 0) continue;
      const informer = new Informer(resource, this.#parts, { observers, cached });
      if (cached !== undefined) this.#feeding.set(name, informer);
      const { signal: own, end: stop } = childSignal(signal);
      this.#running.set(resource, { informer, stop, ended: informer.run(own) });
    }
  }
}
