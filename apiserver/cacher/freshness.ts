/**
 * Waiting until the cache knows enough for a read: the present revision of the store (K7), or N
 * (K8). The first needs no polling: a replica queues all events up to R on the watch before it
 * answers that the present revision is R. The second asks for progress every 100 ms while it
 * waits, since N may be a write that this resource's watch never sees.
 */
import { delay, type Clock } from '../../base/ports/clock';
import type { Revision } from '../../store/index';
import { resourceVersionTooLarge } from '../machinery/status';
import { resourceVersionOf, revisionOf } from '../storage/index';
import type { CacherLimits } from './limits';
import type { ProgressRequester } from './progress-requester';
import type { WatchCache } from './watch-cache';

/** The freshness of one cache. */
export class FreshnessGate {
  readonly #cache: WatchCache;
  readonly #progress: ProgressRequester;
  readonly #clock: Clock;
  readonly #limits: CacherLimits;
  /** The request for progress that readers of single objects share, and what came of it. */
  #asked: Promise<Revision> | undefined;
  #hasReached = Promise.resolve(false);
  /** The last of those requests came to nothing in time. */
  #isBehind = false;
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

  /** Whether the cache reached the store's present revision in time; false: ask the store. */
  consistent(signal?: AbortSignal): Promise<boolean> {
    return this.#reaches(this.#progress.current(), this.#limits.freshnessWaitMs, signal);
  }

  /**
   * The same for a read of one object. All who share a request for progress wait as one: that is a
   * third of what a read costs. They do not wait for long, since the store answers them as well,
   * and not at all while the cache is known to be behind.
   */
  consistentSoon(): Promise<boolean> {
    const asked = this.#progress.current();
    if (asked !== this.#asked) {
      this.#asked = asked;
      this.#hasReached = this.#reachesSoon(asked);
    }
    return this.#isBehind ? Promise.resolve(false) : this.#hasReached;
  }

  /** Waits for N; throws K8's failure when it does not come in time. */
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

  /** Brings the cache up to the store if that is possible; the revision it has then. */
  async refresh(): Promise<Revision> {
    await this.consistent();
    return this.#cache.revision;
  }

  /** Asks for progress while anyone waits. Never rejects. */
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

  /** Whether the answer and all events before it came within `waitMs`. */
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
