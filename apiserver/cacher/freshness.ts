/**
 * Waits until the cache is fresh enough for a read: at the store's current revision (K7), or at a
 * given revision N (K8). The first needs no polling, because a replica queues all events up to R on
 * the watch before it reports R as current. The second requests progress every 100 ms, because N
 * may be a write that this resource's watch never sees.
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Revision } from '../../store/index';
import { resourceVersionTooLarge } from '../machinery/status';
import { resourceVersionOf, revisionOf } from '../storage/index';
import type { CacherLimits } from './limits';
import type { ProgressRequester } from './progress-requester';
import type { WatchCache } from './watch-cache';

const RECENT_MS = 1_000;

export class FreshnessGate {
  readonly #cache: WatchCache;
  readonly #progress: ProgressRequester;
  readonly #clock: Clock;
  readonly #limits: CacherLimits;
  /** The progress request that single-object reads share, and its outcome. */
  #asked: Promise<Revision> | undefined;
  #hasReached = Promise.resolve(false);
  /** Whether the last such request failed or timed out. */
  #isBehind = false;
  #recent: { readonly atMs: number; readonly isFresh: Promise<boolean> } | undefined;
  #waiting = 0;
  #isPolling = false;

  constructor(options: {
    readonly cache: WatchCache;
    readonly progress: ProgressRequester;
    readonly clock: Clock;
    readonly limits: CacherLimits;
  }) {
    this.#cache = options.cache;
    this.#progress = options.progress;
    this.#clock = options.clock;
    this.#limits = options.limits;
  }

  /** Whether the cache reached the store's current revision in time. If not, read the store. */
  consistent(signal?: AbortSignal): Promise<boolean> {
    return this.#reaches(this.#progress.current(), this.#limits.freshnessWaitMs, signal);
  }

  /**
   * Like `consistent`, for a single-object read. Reads that share a progress request also share the
   * wait, which is a third of a read's cost. The wait is short, because the store can serve them
   * too, and is skipped while the cache is known to lag.
   */
  consistentSoon(): Promise<boolean> {
    const asked = this.#progress.current();
    if (asked !== this.#asked) {
      this.#asked = asked;
      this.#hasReached = this.#reachesSoon(asked);
    }
    return this.#isBehind ? Promise.resolve(false) : this.#hasReached;
  }

  /** Like `consistent`, but the callers of one second share the request of the first. */
  recent(): Promise<boolean> {
    const atMs = this.#clock.monotonicMs();
    if (this.#recent === undefined || atMs - this.#recent.atMs >= RECENT_MS) {
      this.#recent = { atMs, isFresh: this.consistent() };
    }
    return this.#recent.isFresh;
  }

  /** Waits for a revision. Throws "Too large resource version" on timeout (K8). */
  async atLeast(resourceVersion: string, signal?: AbortSignal): Promise<void> {
    const revision = revisionOf(resourceVersion);
    if (this.#cache.revision >= revision) return;
    this.#waiting += 1;
    try {
      if (!this.#isPolling) void this.#poll();
      const { freshnessWaitMs } = this.#limits;
      if (await this.#cache.waitUntilFresh(revision, freshnessWaitMs, signal)) return;
      throw resourceVersionTooLarge(resourceVersion, resourceVersionOf(this.#cache.revision));
    } finally {
      this.#waiting -= 1;
    }
  }

  /** Requests progress while any read is waiting. Never rejects. */
  async #poll(): Promise<void> {
    this.#isPolling = true;
    while (this.#waiting > 0) {
      await this.#withDeadline(this.#progress.current());
      if (this.#waiting > 0) await delay(this.#clock, this.#limits.progressPeriodMs);
    }
    this.#isPolling = false;
  }

  async #reachesSoon(request: Promise<Revision>): Promise<boolean> {
    const isFresh = await this.#reaches(request, this.#limits.objectWaitMs);
    this.#isBehind = !isFresh;
    return isFresh;
  }

  /** Whether the response and all events before it arrived within `waitMs`. */
  async #reaches(
    request: Promise<Revision>,
    waitMs: number,
    signal?: AbortSignal,
  ): Promise<boolean> {
    const startMs = this.#clock.monotonicMs();
    const revision = await this.#withDeadline(request, waitMs);
    if (revision === undefined) return false;
    const restMs = waitMs - (this.#clock.monotonicMs() - startMs);
    return this.#cache.waitUntilFresh(revision, Math.max(0, restMs), signal);
  }

  /** The result of a request for progress, or undefined if it fails or takes too long. */
  #withDeadline(
    request: Promise<Revision>,
    waitMs = this.#limits.freshnessWaitMs,
  ): Promise<Revision | undefined> {
    return new Promise((resolve) => {
      const cancel = this.#clock.after(waitMs, () => resolve(undefined));
      const settle = (revision: Revision | undefined): void => {
        cancel();
        resolve(revision);
      };
      request.then(settle, () => settle(undefined));
    });
  }
}
