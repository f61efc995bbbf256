/**
 * Lists and watches one resource through the API. Objects are kept only if a controller has asked
 * for a lister. Custom resources are not converted, so observers may rely only on their metadata.
 */
import { childSignal } from '../../../base/async/child-signal';
import type { Eventual } from '../../../base/async/eventual';
import { isAborted } from '../../../base/async/is-aborted';
import type { Flow, Level, Scheduler } from '../../../base/async/scheduler';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import type { Cacher } from '../../cacher';
import { DECODABLE, type Loopback } from '../../loopback';
import { isJsonObject } from '../../machinery/json';
import type { KubernetesObject, ObjectMeta } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import type { ResourceDefinition } from '../../registry';
import { collectionPath, UNCONVERTED } from '../resource-table';
import type { Activity } from './activity';
import { Expectations } from './expectations';
import { keyOf } from './keys';
import { asStored, type StoredObject } from './kinds';
import type { ObjectCache } from './lister';
import { QUIET_MS } from './work-queue';

/** Receives the objects of many resources, without a cache. The callbacks must not block. */
export interface Observer {
  /** Whether the observer wants the events of this resource. */
  concerns(resource: ResourceDefinition): boolean;
  /** An object as it is now: new, changed, or found by a list. */
  changed?(resource: ResourceDefinition, object: KubernetesObject): void;
  /** The last state of an object that is gone. */
  deleted?(resource: ResourceDefinition, object: KubernetesObject): void;
  /**
   * Called after a list. Objects that it lacks were deleted while no watch was running. The
   * informer waits for the result, and the signal aborts when it stops.
   */
  listed?(resource: ResourceDefinition, listing: Listing, signal: AbortSignal): Eventual<void>;
}

/** What a list has found. */
export interface Listing {
  readonly uids: ReadonlySet<string>;
  /** The keys of undecodable objects, whose uids are unknown. A lister keeps their last state. */
  readonly omitted: ReadonlySet<string>;
}

/** Receives a change in a lister: a creation has no previous state, a deletion no current. */
export type ChangeHandler<T = StoredObject> = (
  previous: T | undefined,
  current: T | undefined,
) => void;

/** A lister, and what is called after each of its changes. */
export interface CachedKind {
  readonly cache: ObjectCache<StoredObject>;
  readonly handlers: ChangeHandler[];
}

/**
 * Resolves once a resource has an object, or the signal aborts. Awaits `onEmpty` if it must wait.
 * Most resources stay empty, and this can be much cheaper than a list and a watch through the API.
 */
export type WhenPopulated = (
  resource: ResourceDefinition,
  options: { readonly onEmpty: () => Promise<void>; readonly signal: AbortSignal },
) => Promise<void>;

/** The watch cache that serves a resource, if it has one. */
export type CacheOf = (
  resource: ResourceDefinition,
) => Pick<Cacher, 'positionCovering'> | undefined;

export interface InformerParts {
  readonly loopback: Loopback;
  readonly whenPopulated?: WhenPopulated | undefined;
  readonly cacheOf?: CacheOf | undefined;
  readonly activity: Activity;
  readonly scheduler: Scheduler;
  readonly realClock: Clock;
  readonly logger: Logger;
}

/** Twice the share of all reconciles, which would otherwise work from ever older listers. */
const INFORMER_LEVEL: Level = { name: 'informers', weight: 40, isOwn: true };
/** Objects per list page, which is parsed in one step. */
const PAGE_SIZE = 128;
/** The kinds without a lister include those whose objects can have a megabyte each. */
const UNCACHED_PAGE_SIZE = 64;
/** The timeout of a watch. It is long, because restarting one on a busy resource costs a list. */
const WATCH_SECONDS = 24 * 60 * 60;
const RETRY_MS = 100;
const CONTROLLER = 'informers';
/** The key of the waits that any event may end. */
const ANY_KEY = '';

export class Informer {
  readonly whenListed: Promise<void>;
  readonly #resource: ResourceDefinition;
  readonly #parts: InformerParts;
  readonly #flow: Flow;
  readonly #observers: readonly Observer[];
  readonly #cached: CachedKind | undefined;
  readonly #expectations: Expectations;
  /** Resolved by the next list that begins. */
  readonly #relists: (() => void)[] = [];
  /** Called at the next failure of a list or watch. */
  readonly #onFailure = new Set<() => void>();
  readonly #listed: PromiseWithResolvers<void> = Promise.withResolvers();
  #interrupt: () => void = () => undefined;
  #resourceVersion = '0';
  #hasEnded = false;
  /** Whether the last list has found an undecodable value. */
  #hasOmitted = false;
  #failingSinceMs: number | undefined;

  constructor(
    resource: ResourceDefinition,
    parts: InformerParts,
    consumers: { readonly observers: readonly Observer[]; readonly cached: CachedKind | undefined },
  ) {
    this.#resource = resource;
    this.#parts = parts;
    this.#flow = parts.scheduler.flow(INFORMER_LEVEL, resource.keySegment);
    this.#observers = consumers.observers;
    this.#cached = consumers.cached;
    this.#expectations = new Expectations(parts.realClock, () => this.relist());
    this.whenListed = this.#listed.promise;
  }

  /** Resolves once the lister has the change of this key that has this resourceVersion. */
  whenAt(key: string, resourceVersion: string): Promise<void> {
    return this.whenShown(key, () => !isOlder(this.#resourceVersion, resourceVersion));
  }

  /** Resolves once the lister's object of this key, or its absence, passes a test. */
  whenShown(key: string, isShown: (object: StoredObject | undefined) => boolean): Promise<void> {
    if (this.#hasEnded) return Promise.resolve();
    return this.#expectations.wait(key, () => isShown(this.#cached?.cache.get(key)));
  }

  /**
   * Waits until the observers have seen every object that was stored by a resourceVersion. False if
   * the cache or the informer cannot get there, which may last: a value may be undecodable (K81).
   */
  async catchUp(resourceVersion: string, signal: AbortSignal): Promise<boolean> {
    return (await this.#reach(resourceVersion, signal)) && !this.#hasOmitted;
  }

  async #reach(resourceVersion: string, signal: AbortSignal): Promise<boolean> {
    if (!isOlder(this.#resourceVersion, resourceVersion)) return true;
    await this.#flow.turn(signal);
    // A watch does not show whether a silent resource is idle or lags. Its cache knows.
    const cache = this.#parts.cacheOf?.(this.#resource);
    if (cache === undefined) return this.#beforeFailure(this.relist());
    const position = await cache.positionCovering(resourceVersion, signal);
    return position !== undefined && this.#beforeFailure(this.whenAt(ANY_KEY, position));
  }

  /** Resolves with true when `wait` does, or with false if a list or watch fails first. */
  #beforeFailure(wait: Promise<void>): Promise<boolean> {
    return new Promise((resolve) => {
      const fail = (): void => resolve(false);
      this.#onFailure.add(fail);
      // Cannot reject.
      void wait.then(() => {
        this.#onFailure.delete(fail);
        resolve(true);
      });
    });
  }

  /** Resolves once the lister shows everything that was stored before the call. */
  relist(): Promise<void> {
    if (this.#hasEnded) return Promise.resolve();
    this.#interrupt();
    return new Promise((resolve) => this.#relists.push(resolve));
  }

  /** Lists, watches from there, and lists again only on request or if the watch cannot resume. */
  async run(signal: AbortSignal): Promise<void> {
    const onEmpty = (): Promise<void> =>
      this.#announceList({ uids: new Set(), omitted: new Set() }, signal);
    await this.#interruptibly(signal, async (own) => {
      await this.#parts.whenPopulated?.(this.#resource, { onEmpty, signal: own });
    });
    let mustList = true;
    while (!isAborted(signal)) {
      try {
        if (mustList || this.#relists.length > 0) await this.#list(signal);
        mustList = false;
        if (this.#relists.length === 0) await this.#watchOnce(signal);
        this.#failingSinceMs = undefined;
      } catch (error) {
        if (isAborted(signal)) break;
        if (isApiError(error, 'Expired')) {
          mustList = true;
          continue;
        }
        this.#logFailure(error);
        for (const fail of this.#onFailure) fail();
        this.#onFailure.clear();
        await delay(this.#parts.realClock, RETRY_MS, signal);
      }
    }
    this.#hasEnded = true;
    this.#expectations.close();
    for (const resolve of [this.#listed.resolve, ...this.#relists]) resolve();
  }

  /** A watch that has lasted ends a series of failures, even if it fails in the end. */
  async #watchOnce(signal: AbortSignal): Promise<void> {
    const { realClock } = this.#parts;
    const startMs = realClock.monotonicMs();
    try {
      await this.#interruptibly(signal, (own) => this.#watch(own));
    } finally {
      if (realClock.monotonicMs() - startMs >= QUIET_MS) this.#failingSinceMs = undefined;
    }
  }

  #logFailure(error: unknown): void {
    const { logger, realClock } = this.#parts;
    const nowMs = realClock.monotonicMs();
    this.#failingSinceMs ??= nowMs;
    const level = isApiError(error) && nowMs - this.#failingSinceMs < QUIET_MS ? 'debug' : 'warn';
    const cause = error instanceof Error ? error.message : String(error);
    logger[level]('informer failed to list or watch', { resource: this.#resource.resource, cause });
  }

  async #interruptibly(
    signal: AbortSignal,
    work: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const own = childSignal(signal);
    this.#interrupt = own.end;
    try {
      await work(own.signal);
    } catch (error) {
      if (!own.signal.aborted) throw error;
    } finally {
      own.end();
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    const resourceVersion = this.#resourceVersion;
    const query = {
      ...UNCONVERTED,
      ...DECODABLE,
      resourceVersion,
      timeoutSeconds: String(WATCH_SECONDS),
    };
    const path = collectionPath(this.#resource);
    const request = { path, query, controller: CONTROLLER, signal, flow: this.#flow };
    for await (const { type, object } of this.#parts.loopback.watch(request)) {
      this.#parts.activity.touch();
      this.#resourceVersion = object.metadata.resourceVersion ?? this.#resourceVersion;
      const key = keyOf(object);
      this.#store(key, type === 'DELETED' ? undefined : object);
      const heard = type === 'DELETED' ? 'deleted' : 'changed';
      for (const observer of this.#observers) observer[heard]?.(this.#resource, object);
      this.#expectations.check(key);
      this.#expectations.check(ANY_KEY);
    }
  }

  async #list(signal: AbortSignal): Promise<void> {
    const end = this.#parts.activity.begin();
    const requested = this.#relists.length;
    const releaseWrites = this.#expectations.beforeList();
    try {
      // An object that was written straight to the store may lack a uid.
      const uids = new Set<string>();
      const missing = new Set<string>();
      await this.#flow.each(this.#cached?.cache.keys() ?? [], (key) => missing.add(key), signal);
      const { resourceVersion, omitted } = await this.#readPages(signal, (object) => {
        uids.add(object.metadata.uid ?? '');
        const key = keyOf(object);
        missing.delete(key);
        this.#store(key, object);
        for (const observer of this.#observers) observer.changed?.(this.#resource, object);
      });
      for (const key of omitted) missing.delete(key);
      await this.#flow.each(missing, (key) => this.#store(key, undefined), signal);
      this.#resourceVersion = resourceVersion;
      this.#hasOmitted = omitted.size > 0;
      await this.#announceList({ uids, omitted }, signal);
      releaseWrites();
      for (const resolve of this.#relists.splice(0, requested)) resolve();
    } finally {
      end();
    }
  }

  /** Returns the resourceVersion of the state that it has read, and its undecodable keys. */
  async #readPages(
    signal: AbortSignal,
    take: (object: KubernetesObject) => void,
  ): Promise<{ readonly resourceVersion: string; readonly omitted: ReadonlySet<string> }> {
    const path = collectionPath(this.#resource);
    const limit = String(this.#cached === undefined ? UNCACHED_PAGE_SIZE : PAGE_SIZE);
    const flow = this.#flow;
    const omitted = new Set<string>();
    let page: ObjectMeta = {};
    do {
      const query = { ...UNCONVERTED, ...DECODABLE, limit, ...continueOf(page) };
      const request = { method: 'GET', path, query, controller: CONTROLLER, signal, flow };
      const list = await this.#parts.loopback.send(request);
      if (!isJsonObject(list)) throw new Error(`Invalid list response from ${path}`);
      await this.#flow.each(list['items'] as readonly KubernetesObject[], take, signal);
      page = list['metadata'] as ObjectMeta;
      for (const key of (page['omitted'] ?? []) as readonly string[]) omitted.add(key);
    } while (continueOf(page).continue !== undefined);
    return { resourceVersion: page.resourceVersion ?? '', omitted };
  }

  #store(key: string, object: KubernetesObject | undefined): void {
    if (this.#cached === undefined) return;
    const { cache, handlers } = this.#cached;
    const previous = cache.get(key);
    if (previous?.metadata.resourceVersion === object?.metadata.resourceVersion) return;
    if (previous !== undefined && object !== undefined) {
      // A list found a new object under a known name.
      if (previous.metadata.uid !== object.metadata.uid) this.#store(key, undefined);
    }
    const replaced = cache.get(key);
    const stored = object && asStored(cache.kind, object);
    const current = stored && (cache.kind.summarize?.(stored) ?? stored);
    cache.set(key, current);
    for (const handler of handlers) handler(replaced, current);
  }

  async #announceList(listing: Listing, signal: AbortSignal): Promise<void> {
    for (const observer of this.#observers)
      await observer.listed?.(this.#resource, listing, signal);
    this.#listed.resolve();
  }
}

/** Compares two resourceVersions of one resource, which are decimal numbers of any length. */
function isOlder(a: string, b: string): boolean {
  return a.length === b.length ? a < b : a.length < b.length;
}

function continueOf(page: ObjectMeta): { readonly continue?: string } {
  const token = page['continue'];
  return typeof token === 'string' && token !== '' ? { continue: token } : {};
}
