/**
 * The watch streams of one cache (K6, K14 to K16): first the initial state or the backlog, then the
 * events that dispatch queues. Nothing is awaited between taking a snapshot of the first and
 * registering for the second, so no change is missed or delivered twice.
 */
import type { Eventual } from '../../base/async/eventual';
import { finish, startNow, type Flow, type Work } from '../../base/async/scheduler';
import { isAborted } from '../../base/async/is-aborted';
import type { Clock } from '../../base/ports/clock';
import type { Revision } from '../../store/index';
import { expired, timeout, type ApiError } from '../machinery/status';
import {
  resourceLabels,
  endedWatch,
  flowOf,
  followedBy,
  isInScope,
  omissionsChanged,
  resourceVersionOf,
  revisionOf,
  type Freshness,
  type KvResource,
  type StorageWatchEvent,
  type WatchRequest,
} from '../storage/index';
import { LATE_RESUME_MS, startBookmarks } from './bookmarks';
import { CacheWatcher } from './cache-watcher';
import type { ChangeEvent } from './change-event';
import { Dispatcher } from './dispatch';
import type { FreshnessGate } from './freshness';
import type { CacherLimits } from './limits';
import type { Readiness } from './readiness';
import { OBJECTS_PER_STEP, type Found } from './store-snapshot';
import { HISTORY_LOST, type Processed, type WatchCache } from './watch-cache';

/** What a stream begins with. */
interface Beginning {
  /** Changes up to this revision are skipped. */
  readonly after: Revision;
  readonly initial?: Work<Found>;
  readonly backlog: readonly ChangeEvent[];
  /** When the first change after the watch's position arrived, whether it selects it or not. */
  readonly behindSinceMs?: number | undefined;
}

type Events = AsyncIterator<StorageWatchEvent, undefined>;

/** A watcher that has joined, and the cache's revision at that time. */
interface Opened {
  readonly watcher: CacheWatcher;
  readonly queue: Events;
  readonly openedMs: number;
  readonly snapshotAt: Revision;
}

interface WatchStreamsParts {
  readonly resource: KvResource;
  readonly cache: WatchCache;
  readonly freshness: FreshnessGate;
  readonly readiness: Readiness;
  readonly clock: Clock;
  readonly limits: CacherLimits;
}

/** The watchers of one cache. */
export class WatchStreams {
  readonly #parts: WatchStreamsParts;
  readonly #dispatcher: Dispatcher;

  constructor(parts: WatchStreamsParts) {
    this.#parts = parts;
    this.#dispatcher = new Dispatcher(parts.cache.terms);
  }

  /** Sends changes to the watchers, and counts the deliveries. The next call must wait for it. */
  dispatch({ events, failures }: Processed, flow: Flow): Eventual<number> {
    const work = this.#dispatcher.dispatch(events);
    if (failures.length === 0) return startNow(flow, work);
    const delivered = finish(work);
    for (const { path, error } of failures) this.#fail(path, error);
    return delivered;
  }

  /** Ends all streams after what they have queued. */
  endAll(error?: ApiError): void {
    for (const watcher of this.#dispatcher.clear()) watcher.end(error);
  }

  /**
   * Resolves once the stream has its position, so that it delivers every write that starts later.
   * A failure is reported by the stream (K10).
   */
  async open(request: WatchRequest): Promise<AsyncIterable<StorageWatchEvent>> {
    const { cache, clock, readiness } = this.#parts;
    const openedMs = clock.monotonicMs();
    try {
      await this.#waitFor(request);
      // A watcher that joined after `endAll` would live through a relist, and miss its changes.
      if (request.signal.aborted || !readiness.isReady) return endedWatch();
      const beginning = this.#begin(request);
      const watcher = this.#join(request, beginning.after);
      const queue = watcher.queue[Symbol.asyncIterator]();
      const opened = { watcher, queue, openedMs, snapshotAt: cache.revision };
      return continued(this.#begun(beginning, opened), queue);
    } catch (error) {
      return endedWatch(error as Error);
    }
  }

  /** Yields a stream's initial events, then returns the queue of later ones, unless it aborted. */
  async *#begun(
    beginning: Beginning,
    { watcher, queue, openedMs, snapshotAt }: Opened,
  ): AsyncGenerator<StorageWatchEvent, Events | undefined, undefined> {
    const { request } = watcher;
    const { signal } = request;
    const { metrics, resource } = this.#parts.resource;
    const flow = flowOf(this.#parts.resource, request);
    let isBegun = false;
    try {
      const found = beginning.initial && (await startNow(flow, beginning.initial));
      if (found) metrics?.initialEvents.increment(resourceLabels(resource), found.objects.length);
      for (const object of found?.objects ?? []) {
        if (isAborted(signal)) return undefined;
        yield { kind: 'added', object };
      }
      request.afterInitialEvents?.();
      if (request.initialEventsEnd) {
        const resourceVersion = resourceVersionOf(snapshotAt);
        yield { kind: 'bookmark', resourceVersion, initialEventsEnd: true };
      }
      let examined = 0;
      let held: StorageWatchEvent | undefined;
      for (const change of beginning.backlog) {
        if (++examined % OBJECTS_PER_STEP === 0) await flow.turn();
        if (isAborted(signal)) return undefined;
        const event = watcher.seen(change);
        if (event === undefined) continue;
        if (held !== undefined) yield followedBy(held, event);
        held = event;
      }
      if (held !== undefined) yield held;
      const behindMs = openedMs - (beginning.behindSinceMs ?? openedMs);
      if (request.bookmarks && behindMs >= LATE_RESUME_MS) {
        yield {
          kind: 'bookmark',
          resourceVersion: resourceVersionOf(snapshotAt),
          initialEventsEnd: false,
        };
      }
      isBegun = true;
      return queue;
    } finally {
      if (!isBegun) await queue.return?.();
    }
  }

  /** Registers a watcher for dispatch, until its signal aborts or its consumer stops reading. */
  #join(request: WatchRequest, after: Revision): CacheWatcher {
    const { signal } = request;
    const { cache, clock, limits, freshness } = this.#parts;
    const leave = (): void => {
      stopBookmarks();
      signal.removeEventListener('abort', leave);
      this.#dispatcher.remove(watcher);
      watcher.end();
    };
    const watcher = this.#watcher(request, after, leave);
    signal.addEventListener('abort', leave, { once: true });
    this.#dispatcher.add(watcher);
    const stopBookmarks = startBookmarks({
      watcher,
      flow: flowOf(this.#parts.resource, request),
      clock,
      periodMs: limits.bookmarkPeriodMs,
      freshness,
      send: () => {
        this.#dispatcher.catchUp(watcher);
        watcher.bookmark(cache.revision);
      },
    });
    return watcher;
  }

  /** Waits until the cache is as fresh as the request wants (K6). */
  async #waitFor({ start, signal, flow }: WatchRequest): Promise<void> {
    if (start.kind === 'from') return;
    await this.#waitForFreshness(start.freshness, signal);
    // One response of the store may release thousands of watches, which all respond next.
    await flow?.shortTurn();
  }

  async #waitForFreshness(wanted: Freshness, signal: AbortSignal): Promise<void> {
    const { freshness } = this.#parts;
    if (wanted.kind === 'notOlderThan') {
      await freshness.atLeast(wanted.resourceVersion, signal);
    } else if (wanted.kind === 'consistent') {
      const isFresh = await freshness.consistent(signal);
      // A list would fall back to the store. A watch cannot, so its client must retry.
      if (!isFresh && !isAborted(signal)) {
        throw timeout('the watch cache did not reach the current revision in time', 1);
      }
    }
  }

  #begin(request: WatchRequest): Beginning {
    const { start, scope, predicate } = request;
    const { cache } = this.#parts;
    cache.omittedFrom(request);
    switch (start.kind) {
      case 'initialState': {
        const initial = cache.select({ scope, predicate, startPath: undefined, limit: 0 });
        return { after: cache.revision, initial, backlog: [] };
      }
      case 'from':
        return this.#resume(request, start.resourceVersion);
      case 'now':
        return { after: cache.revision, backlog: [] };
    }
  }

  /** Resumes after a revision. Throws 410 if the history does not reach back to it (K14). */
  #resume(request: WatchRequest, resourceVersion: string): Beginning {
    const after = revisionOf(resourceVersion);
    if (this.#parts.cache.isLost(after)) throw expired(HISTORY_LOST);
    const { history, terms } = this.#parts.cache;
    const backlog = history.since(after, terms.ofWatch(request));
    if (backlog === undefined) {
      const oldest = resourceVersionOf(history.oldestDeliverable);
      throw expired(`too old resource version: ${resourceVersion} (${oldest})`);
    }
    return { after, backlog, behindSinceMs: history.arrivalAfter(after) };
  }

  #watcher(request: WatchRequest, after: Revision, onReturn: () => void): CacheWatcher {
    const { clock, limits, resource } = this.#parts;
    const watcher: CacheWatcher = new CacheWatcher({
      request,
      after,
      clock,
      limits,
      onReturn,
      onSlow: () => {
        this.#dispatcher.remove(watcher);
        resource.metrics?.terminatedWatchers.increment(resourceLabels(resource.resource));
      },
    });
    return watcher;
  }

  /** A value that cannot be decoded ends the watches that would see it (K81). */
  #fail(path: string, error: ApiError): void {
    for (const watcher of this.#dispatcher.watchers()) {
      if (!isInScope(path, watcher.request.scope)) continue;
      this.#dispatcher.remove(watcher);
      watcher.end(watcher.request.omitsUndecodable === true ? omissionsChanged() : error);
    }
  }
}

/**
 * Chains a generator with the iterator that it returns. `yield*` would add several microtask turns
 * per event, which dominates the cost of a write with a thousand watchers.
 */
function continued(
  beginning: AsyncGenerator<StorageWatchEvent, Events | undefined, undefined>,
  queue: Events,
): AsyncIterable<StorageWatchEvent> {
  let rest: Events | undefined;
  const begin = async (): Promise<IteratorResult<StorageWatchEvent, undefined>> => {
    const result = await beginning.next();
    if (result.done !== true) return result;
    rest = result.value;
    return rest?.next() ?? { value: undefined, done: true };
  };
  return {
    [Symbol.asyncIterator]: () => ({
      next: () => rest?.next() ?? begin(),
      return: async () => {
        if (rest === undefined) await beginning.return(undefined);
        // A generator that was never started runs no `finally`.
        await queue.return?.();
        return { value: undefined, done: true };
      },
    }),
  };
}
