/**
 * An in-memory `Storage` (K5 to K7, K14 to K23): the watch cache of one resource in front of its
 * `KvStorage`. Writes go to the store, with the cached object as a first guess. Reads come from the
 * cache, with the freshness guarantees of K7 and K8.
 *
 * The caches of all built-in resources are filled concurrently at startup. An empty resource costs
 * one list and one watch on a shared connection, and the server is ready only when all caches are
 * (K64). Lazy filling would save little, and would delay or reject the first `kubectl get` (K21).
 */
import { finish, startNow, type Flow, type Work } from '../../base/async/scheduler';
import { andThen, type Eventual } from '../../base/async/eventual';
import type { Clock } from '../../base/ports/clock';
import { noFaults, type FaultPoint } from '../../base/ports/fault-point';
import { nullLogger, type Logger } from '../../base/ports/logger';
import type { Revision } from '../../store/index';
import {
  groupResourceName,
  isEventResource,
  type GroupResource,
  type KubernetesObject,
} from '../machinery/object';
import { tooManyRequests, type ApiError } from '../machinery/status';
import {
  resourceLabels,
  continueExpired,
  decodeContinueToken,
  everything,
  flowOf,
  resourceVersionOf,
  revisionOf,
  translated,
  type ContinuePosition,
  type EncodedObject,
  type Freshness,
  type KvStorage,
  type ListRequest,
  type Preconditions,
  type ReadTrace,
  type Scope,
  type Storage,
  type StorageWatchEvent,
  type StoredList,
  type StoredObject,
  type UpdateFunction,
  type WatchRequest,
  type WriteOptions,
} from '../storage/index';
import { pageOf, startPathOf } from './cache-list';
import { decideGet, decideList, listFacts } from './delegation';
import { FreshnessGate } from './freshness';
import { HistoryLoader } from './history-loader';
import { DEFAULT_CACHER_LIMITS, type CacherLimits } from './limits';
import { ProgressRequester } from './progress-requester';
import { Readiness } from './readiness';
import { CACHE_LEVEL, Reflector } from './reflector';
import type { Found } from './store-snapshot';
import { leaveRevision, TokenAges } from './token-ages';
import { WatchCache, type DecodeFailure, type Processed } from './watch-cache';
import { WatchStreams } from './watch-streams';

export interface CacherOptions {
  /** The resource in the store; the cacher writes through it and falls back to it. */
  readonly storage: KvStorage;
  readonly clock: Clock;
  readonly logger?: Logger;
  readonly limits?: Partial<CacherLimits>;
  /** `cacheBeforeApply`: holds or delays this cache for tests (K25, K90). */
  readonly faultPoint?: FaultPoint;
}

export class Cacher implements Storage {
  readonly resource: GroupResource;
  readonly #storage: KvStorage;
  readonly #readiness = new Readiness();
  readonly #cache: WatchCache;
  readonly #reflector: Reflector;
  readonly #freshness: FreshnessGate;
  readonly #streams: WatchStreams;
  readonly #loader: HistoryLoader;
  readonly #limits: CacherLimits;
  readonly #tokenAges: TokenAges;
  /** The revision of the latest event, or else of the list that filled the cache. */
  #changedAt = 0 as Revision;

  constructor(options: CacherOptions) {
    const { storage, clock, logger = nullLogger, faultPoint = noFaults } = options;
    this.resource = storage.resource;
    this.#storage = storage;
    const limits = { ...DEFAULT_CACHER_LIMITS, ...options.limits };
    this.#limits = limits;
    this.#tokenAges = new TokenAges(clock);
    const resource = storage.parts;
    this.#cache = new WatchCache({ resource, clock, limits });
    const target = {
      cache: this.#cache,
      filled: () => {
        resource.metrics?.initializations.increment(resourceLabels(this.resource));
        this.#changedAt = this.#cache.revision;
        this.#loader.open();
        this.#readiness.setReady();
      },
      lost: (error?: ApiError) => {
        this.#readiness.setPending();
        this.#loader.close();
        this.#streams.endAll(error);
      },
      changed: (processed: Processed, revision: Revision) =>
        this.#changed(processed, revision, flow),
    };
    const flow = resource.scheduler.flow(CACHE_LEVEL, groupResourceName(this.resource));
    this.#reflector = new Reflector({ resource, target, flow, clock, limits, logger, faultPoint });
    this.#loader = new HistoryLoader({ resource, cache: this.#cache, flow, clock, limits });
    const progress = new ProgressRequester(() => this.#reflector.requestProgress());
    this.#freshness = new FreshnessGate({ cache: this.#cache, progress, clock, limits });
    const cache = this.#cache;
    const freshness = this.#freshness;
    const readiness = this.#readiness;
    this.#streams = new WatchStreams({ resource, cache, freshness, clock, limits, readiness });
  }

  /** Fills the cache and keeps it current until the signal aborts; watches then end cleanly. */
  async run(signal: AbortSignal): Promise<void> {
    try {
      await this.#reflector.run(signal);
    } finally {
      this.#readiness.stop();
      this.#loader.close();
      this.#streams.endAll();
    }
  }

  isReady(): boolean {
    return this.#readiness.isReady;
  }

  whenReady(signal?: AbortSignal): Promise<void> {
    return this.#readiness.whenReady(signal);
  }

  problem(): string | undefined {
    if (this.#reflector.isStale) return `the watch of ${this.resource.resource} has stalled`;
    return this.#cache.problem();
  }

  /** The values that cannot be decoded (K81). */
  undecodable(): readonly DecodeFailure[] {
    return this.#cache.undecodable();
  }

  /** Forgets all history, so that every watch from an older revision gets 410 (K14). */
  forgetHistory(): void {
    this.#loader.close();
    this.#cache.forgetHistory();
  }

  /**
   * The position from which a watcher has seen every object that was stored by a resourceVersion.
   * Undefined if the cache is not ready, lags, or has an undecodable value.
   */
  async positionCovering(
    resourceVersion: string,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const isFresh =
      this.#cache.revision >= revisionOf(resourceVersion) ||
      (await this.#freshness.consistent(signal));
    if (!isFresh || !this.isReady() || this.#cache.problem() !== undefined) return undefined;
    return this.#cache.size === 0 ? '0' : resourceVersionOf(this.#changedAt);
  }

  /** Cached objects in key order, however stale; undefined unless the cache has all objects. */
  peek(
    scope: Scope,
    startPath: string | undefined,
    limit: number,
  ): readonly EncodedObject[] | undefined {
    if (!this.isReady() || this.#cache.problem() !== undefined) return undefined;
    return finish(this.#cache.select({ scope, predicate: everything, startPath, limit })).objects;
  }

  create(path: string, object: KubernetesObject, options?: WriteOptions): Promise<StoredObject> {
    return this.#storage.create(path, object, options);
  }

  async get(
    path: string,
    freshness: Freshness,
    signal?: AbortSignal,
    trace?: ReadTrace,
  ): Promise<StoredObject | undefined> {
    if (trace !== undefined) trace.servedFrom = 'cache';
    const decision = decideGet(freshness, this.isReady());
    if (decision === 'cacheNotOlderThan' && freshness.kind === 'notOlderThan') {
      await this.#freshness.atLeast(freshness.resourceVersion, signal);
    }
    // An undecodable value is read from the store, as its encryption key may be back (K81).
    const isFresh =
      decision !== 'cacheConsistent' ||
      ((await this.#freshness.consistentSoon()) && this.#cache.isDecodable(path));
    if (decision === 'store' || !isFresh || !this.isReady()) {
      return this.#storage.get(path, freshness, signal, trace);
    }
    return this.#cache.get(path)?.object;
  }

  async list(request: ListRequest): Promise<StoredList> {
    if (request.trace !== undefined) request.trace.servedFrom = 'cache';
    const { continueToken } = request;
    const position = continueToken === undefined ? undefined : decodeContinueToken(continueToken);
    if (position === undefined || position.revision < 0) {
      return andThen(this.#list(request, position), (first) => {
        if (first.continueToken !== undefined)
          this.#tokenAges.start(revisionOf(first.resourceVersion));
        return first;
      });
    }
    const ageMs = this.#tokenAges.ageMs(position.revision);
    if (ageMs >= this.#limits.continueExpiresMs) {
      await translated(leaveRevision(this.#storage.parts.kv, position.revision));
      throw continueExpired(position);
    }
    const isCached = ageMs < this.#limits.continueCachedMs;
    return isCached ? this.#list(request, position) : this.#storage.list(request);
  }

  #list(request: ListRequest, position: ContinuePosition | undefined): Eventual<StoredList> {
    const known = { continueRevision: position?.revision, isReady: this.isReady() };
    const decision = decideList(listFacts(request, known));
    const present = (): Eventual<StoredList> =>
      this.isReady()
        ? this.#listPresent(request, position, request.limit)
        : this.#storage.list(request);
    switch (decision.kind) {
      case 'refuse':
        throw notReady();
      case 'store':
        return this.#storage.list(request);
      case 'cacheAny':
        return this.#listPresent(request, undefined, 0);
      case 'cacheConsistent':
        return this.#freshness.consistent(request.signal).then((isFresh) => {
          this.#countConsistent(isFresh);
          return isFresh ? present() : this.#storage.list(request);
        });
      case 'cacheNotOlderThan':
        return this.#freshness.atLeast(decision.resourceVersion, request.signal).then(present);
      case 'cacheExact':
        return this.#freshness
          .atLeast(decision.resourceVersion, request.signal)
          .then(() => this.#listPast(request, position, revisionOf(decision.resourceVersion)));
    }
  }

  guaranteedUpdate(
    path: string,
    preconditions: Preconditions,
    update: UpdateFunction,
    options?: WriteOptions,
  ): Promise<StoredObject> {
    const guess = this.#guess(path);
    return this.#storage.guaranteedUpdate(path, preconditions, update, options, guess);
  }

  delete(
    path: string,
    preconditions: Preconditions,
    validate: (current: StoredObject) => Promise<void>,
    options?: WriteOptions,
  ): Promise<StoredObject> {
    return this.#storage.delete(path, preconditions, validate, options, this.#guess(path));
  }

  deleteUndecodable(path: string, options: Pick<WriteOptions, 'dryRun'>): Promise<boolean> {
    return this.#storage.deleteUndecodable(path, options);
  }

  async watch(request: WatchRequest): Promise<AsyncIterable<StorageWatchEvent>> {
    if (request.trace !== undefined) request.trace.servedFrom = 'cache';
    if (!this.isReady()) throw notReady();
    const { start, signal } = request;
    if (start.kind === 'from') {
      const after = revisionOf(start.resourceVersion);
      await this.#loader.reach(after, signal);
      // Kubernetes watches Events in the store, so only compaction expires their revisions (K14).
      const isMissing = after < this.#cache.history.oldestDeliverable;
      if (isMissing && isEventResource(this.resource)) return this.#storage.watch(request);
    }
    return this.#streams.open(request);
  }

  #guess(path: string): ReturnType<WatchCache['guess']> {
    return this.isReady() ? this.#cache.guess(path) : undefined;
  }

  /** Lists the cache's current state. */
  #listPresent(
    request: ListRequest,
    position: ContinuePosition | undefined,
    limit: number,
  ): Eventual<StoredList> {
    const { scope, predicate } = request;
    const startPath = startPathOf(request, position);
    const isExact = request.freshness.kind === 'exact';
    const omitted = this.#cache.omittedFrom(request);
    const selecting = this.#cache.select({ scope, predicate, startPath, limit, isExact });
    return this.#page(request, selecting, { revision: this.#cache.revision, omitted });
  }

  /** A list of the state at `revision`, from history or else from the store (K22). */
  #listPast(
    request: ListRequest,
    position: ContinuePosition | undefined,
    revision: Revision,
  ): Eventual<StoredList> {
    if (!this.isReady()) return this.#storage.list(request);
    const { scope, predicate, limit } = request;
    if (revision === this.#cache.revision) return this.#listPresent(request, position, limit);
    const startPath = startPathOf(request, position);
    const omitted = this.#cache.omittedFrom(request);
    const selecting = this.#cache.selectPast({ scope, predicate, startPath, limit }, revision);
    if (selecting === undefined) return this.#storage.list(request);
    return this.#page(request, selecting, { revision, omitted });
  }

  /** Builds a page, starting at once: admission lists for most writes, and must not wait a turn. */
  #page(
    request: ListRequest,
    selecting: Work<Found>,
    { revision, omitted }: { readonly revision: Revision; readonly omitted: readonly string[] },
  ): Eventual<StoredList> {
    const { parts } = this.#storage;
    return andThen(startNow(flowOf(parts, request), selecting, request.signal), (found) => {
      this.#countList(found.index, found.fetched, found.objects.length);
      return pageOf(request, found, { revision, omitted, isNamespaced: parts.isNamespaced });
    });
  }

  #changed(processed: Processed, revision: Revision, flow: Flow): Eventual<number> {
    const { metrics } = this.#storage.parts;
    const labels = resourceLabels(this.resource);
    const delivered = this.#streams.dispatch(processed, flow);
    // If dispatch has paused, a watcher still gets the event before a bookmark of it (K19).
    this.#cache.advance(revision);
    this.#changedAt = processed.events.at(-1)?.revision ?? this.#changedAt;
    metrics?.eventsReceived.increment(labels, processed.events.length);
    metrics?.objects.set(labels, this.#cache.size);
    metrics?.cacheRevision.set(labels, this.#cache.revision);
    metrics?.historyCapacity.set(labels, this.#cache.history.capacity);
    return andThen(delivered, (count) => {
      metrics?.eventsDispatched.increment(labels, count);
      return count;
    });
  }

  #countList(index: string, fetched: number, returned: number): void {
    const { metrics } = this.#storage.parts;
    const labels = resourceLabels(this.resource);
    metrics?.cacheLists.increment([...labels, index]);
    metrics?.cacheFetched.increment([...labels, index], fetched);
    metrics?.cacheReturned.increment(labels, returned);
  }

  #countConsistent(isFresh: boolean): void {
    const labels = [...resourceLabels(this.resource), String(isFresh), String(!isFresh)];
    this.#storage.parts.metrics?.consistentReads.increment(labels);
  }
}

function notReady(): Error {
  return tooManyRequests('storage is (re)initializing');
}
