/**
 * Fills a watch cache from the store without relying on its history: a full store compacts sooner
 * than gigabytes can be listed (S27). Each page is read at the newest revision, while a watch
 * reports what has changed since the first page. A key that the watch reports follows the watch
 * alone, and any other key is the same at all of these revisions. So once the watch has passed the
 * last page's revision, the cache holds the store's state at the watch's revision.
 */
import { Condition } from '../../base/async/condition';
import type { Flow } from '../../base/async/scheduler';
import { keyAfter } from '../../base/encoding/bytes';
import type { Clock } from '../../base/ports/clock';
import {
  storeError,
  type KeyValue,
  type KvWatch,
  type ListResult,
  type Revision,
  type WatchEvent,
} from '../../store/index';
import { revisionAfter, WHOLE, type KvResource } from '../storage/index';
import type { CacherLimits } from './limits';
import type { WatchCache } from './watch-cache';

/** What a fill reads and writes. */
export interface FillOptions {
  readonly resource: KvResource;
  readonly cache: WatchCache;
  readonly flow: Flow;
  readonly clock: Clock;
  readonly limits: CacherLimits;
  readonly signal: AbortSignal;
}

/** Replaces the cache's content. After a failure the cache is incomplete. */
export async function fillCache(options: FillOptions): Promise<void> {
  const { resource, cache, flow, limits, signal } = options;
  const { start, end } = resource.keys.rangeOf(WHOLE);
  const read = async (from: Uint8Array): Promise<ListResult> => {
    // All caches begin together, and an in-memory store reads the page in this thread.
    await flow.turn(signal);
    return resource.kv.list({ start: from, end }, { limit: limits.listPageSize, signal });
  };
  cache.beginReplace();
  let page = await read(start);
  const changes = page.more ? new ChangesDuringList(options, page.revision) : undefined;
  const add = (pair: KeyValue): void => {
    if (changes?.has(pair) !== true) cache.addListed(pair);
  };
  try {
    for (;;) {
      await flow.each(page.keyValues, add, signal);
      const last = page.keyValues.at(-1);
      if (!page.more || last === undefined) break;
      changes?.check();
      page = await read(keyAfter(last.key));
    }
    cache.endReplace(changes === undefined ? page.revision : await changes.finish(page.revision));
  } finally {
    await changes?.close();
  }
}

/** Applies the changes after a revision to a cache that is being filled. */
class ChangesDuringList {
  readonly #options: FillOptions;
  readonly #watch: KvWatch;
  readonly #paths = new Set<string>();
  readonly #progressed = new Condition();
  readonly #following: Promise<void>;
  /** All changes up to here are applied. */
  #revision: Revision;
  #failure: { readonly error: unknown } | undefined;

  constructor(options: FillOptions, revision: Revision) {
    const { resource, signal } = options;
    this.#options = options;
    this.#revision = revision;
    const startRevision = revisionAfter(revision);
    this.#watch = resource.kv.watch(resource.keys.rangeOf(WHOLE), { startRevision, signal });
    this.#following = this.#follow().catch((error: unknown) => this.#fail(error));
  }

  /** Whether the key has changed, so that a page's value may be outdated. */
  has({ key }: KeyValue): boolean {
    return this.#paths.size > 0 && this.#paths.has(this.#options.resource.keys.pathOf(key));
  }

  /** Throws if the watch has failed. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Follows the changes up to `wanted` at least, and returns the revision where it stopped. */
  async finish(wanted: Revision): Promise<Revision> {
    const { clock, limits, signal } = this.#options;
    // Without a response the wait below times out.
    if (this.#revision < wanted) this.#watch.requestProgress().catch(() => undefined);
    while (this.#revision < wanted) {
      const before = this.#revision;
      const hasMoved = (): boolean => this.#revision > before || this.#failure !== undefined;
      await this.#progressed.until(hasMoved, signal, { clock, ms: limits.staleAfterMs });
      signal.throwIfAborted();
      if (!hasMoved()) throw storeError('STORE_UNREACHABLE', 'Cannot list: the watch has stalled');
      this.check();
    }
    await this.close();
    this.check();
    return this.#revision;
  }

  /** Resolves when the cache is no longer written to. */
  close(): Promise<void> {
    this.#watch.close();
    return this.#following;
  }

  async #follow(): Promise<void> {
    const { flow, signal } = this.#options;
    for await (const batch of this.#watch) {
      if (batch.kind === 'events') await flow.each(batch.events, (e) => this.#apply(e), signal);
      if (batch.revision > this.#revision) this.#revision = batch.revision;
      this.#progressed.notify();
    }
  }

  #apply({ kind, keyValue }: WatchEvent): void {
    const { cache, resource } = this.#options;
    const path = resource.keys.pathOf(keyValue.key);
    this.#paths.add(path);
    cache.removeListed(path);
    if (kind === 'put') cache.addListed(keyValue);
  }

  #fail(error: unknown): void {
    this.#failure = { error };
    this.#progressed.notify();
  }
}
