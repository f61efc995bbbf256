/**
 * Extends a cache's history backwards from the store, for watches that began on another server or
 * before a restart (K14). A cache that has just been filled has no history, and a watch's position
 * is as old as its last bookmark, so without this all clients of a restarted server would relist.
 *
 * Nothing is read until a watch asks for it. Watches that ask meanwhile wait for the same read.
 */
import { InvariantError } from '../../base/assert';
import { whenAborted } from '../../base/async/abortable';
import type { Flow } from '../../base/async/scheduler';
import type { Clock } from '../../base/ports/clock';
import type { KvWatch, Revision, WatchEvent } from '../../store/index';
import { revisionAfter, WHOLE, type KvResource } from '../storage/index';
import { LATE_RESUME_MS } from './bookmarks';
import { CacheEntry } from './cache-entry';
import { ChangeEvent } from './change-event';
import type { CacherLimits } from './limits';
import type { WatchCache } from './watch-cache';

const READ_MS_MAX = 60_000;

interface Parts {
  readonly resource: KvResource;
  readonly cache: WatchCache;
  readonly flow: Flow;
  readonly clock: Clock;
  readonly limits: CacherLimits;
}

/** Loads the past of one cache. */
export class HistoryLoader {
  readonly #parts: Parts;
  #openUntilMs = -Infinity;
  #filledAt = 0;
  /** No load starts at or below this revision, because one has failed. */
  #floor = 0;
  #loading: Promise<void> | undefined;
  #watch: KvWatch | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The cache has been filled. Later on, its own history reaches far enough. */
  open(): void {
    const { cache, clock, limits } = this.#parts;
    this.#openUntilMs = clock.monotonicMs() + limits.historyLoadMs;
    this.#filledAt = cache.revision;
    this.#floor = 0;
  }

  /** Ends a read, and loads nothing more until the cache is filled again. */
  close(): void {
    this.#openUntilMs = -Infinity;
    this.#watch?.close();
  }

  /** Resolves when the history has every event above `after`, cannot get them, or on abort. */
  async reach(after: Revision, signal: AbortSignal): Promise<void> {
    const { history } = this.#parts.cache;
    let aborted: Promise<void> | undefined;
    while (after < history.oldestDeliverable && after > this.#floor && this.#isOpen()) {
      if (signal.aborted) return;
      this.#loading ??= this.#load(after).finally(() => (this.#loading = undefined));
      await Promise.race([this.#loading, (aborted ??= whenAborted(signal))]);
    }
  }

  /** Whether loads are still allowed. A history that has dropped events is already at its limit. */
  #isOpen(): boolean {
    const { cache, clock } = this.#parts;
    return (
      clock.monotonicMs() < this.#openUntilMs && cache.history.oldestDeliverable <= this.#filledAt
    );
  }

  async #load(after: Revision): Promise<void> {
    const { resource, cache, clock } = this.#parts;
    const until = cache.history.oldestDeliverable;
    const startRevision = revisionAfter(after);
    const watch = resource.kv.watch(resource.keys.rangeOf(WHOLE), { startRevision });
    this.#watch = watch;
    const cancel = clock.after(READ_MS_MAX, () => this.close());
    try {
      // Ends the read even if the resource is idle. A failure also shows in the stream.
      watch.requestProgress().catch(() => undefined);
      const events = await this.#read(watch, until);
      if (events !== undefined && (await this.#prepend(after, until, events))) return;
      // There may be too many events. Halving bounds the number of such attempts.
      this.#floor = (after + until) / 2;
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      // Most likely the store has compacted the revision. The watch gets its 410.
      this.#floor = after;
    } finally {
      cancel();
      this.#watch = undefined;
      watch.close();
    }
  }

  /** Extends the history by one revision at a time, so that other work gets its turns. */
  async #prepend(start: Revision, end: Revision, changes: ChangeEvent[]): Promise<boolean> {
    const { cache, flow } = this.#parts;
    for (let until = end; until > start;) {
      await flow.turn();
      const newest = changes.at(-1)?.revision;
      const events = changes.splice(changes.findLastIndex((each) => each.revision !== newest) + 1);
      const after = changes.at(-1)?.revision ?? start;
      if (!this.#isOpen() || !cache.history.prepend({ after, until, events })) return false;
      until = after;
    }
    return true;
  }

  /** Undefined if the events do not fit the history, or cannot all be read. */
  async #read(watch: KvWatch, until: Revision): Promise<ChangeEvent[] | undefined> {
    const { flow, limits } = this.#parts;
    const changes: ChangeEvent[] = [];
    const latest = new Map<string, CacheEntry | undefined>();
    let bytes = 0;
    for await (const batch of watch) {
      for (const event of batch.kind === 'events' ? batch.events : []) {
        if (event.keyValue.modRevision > until) break;
        await flow.turn();
        const change = this.#decode(event, latest);
        // A deletion has no value, and keeps the state that it removed.
        bytes += Math.max(event.keyValue.value.length, event.previous?.value.length ?? 0);
        if (change === undefined || bytes > limits.historyBytesMax) return undefined;
        if (changes.push(change) > limits.historyEventsMax) return undefined;
      }
      if (batch.revision >= until) return changes;
    }
    return undefined;
  }

  /** `latest` has each path's last state, which its next change shares. */
  #decode(
    { kind, keyValue, previous: before }: WatchEvent,
    latest: Map<string, CacheEntry | undefined>,
  ): ChangeEvent | undefined {
    const { resource, cache, clock } = this.#parts;
    // etcd omits a previous state that it has compacted.
    if (before === undefined && (kind === 'delete' || keyValue.version > 1)) return undefined;
    const path = resource.keys.pathOf(keyValue.key);
    const previous = latest.get(path) ?? (before && cache.decodePast(before));
    const current = kind === 'put' ? cache.decodePast(keyValue) : undefined;
    if (!isDecoded(previous) || !isDecoded(current)) return undefined;
    latest.set(path, current);
    // The store keeps no times. A watch that needs this event is a late one.
    const atMs = clock.monotonicMs() - LATE_RESUME_MS;
    return new ChangeEvent({ path, revision: keyValue.modRevision, current, previous, atMs });
  }
}

function isDecoded(state: unknown): state is CacheEntry | undefined {
  return state === undefined || state instanceof CacheEntry;
}
