/**
 * Keeps a watch cache in sync with the store: one fill up to revision R, then one watch from R + 1.
 * The store's watch survives leader and replica changes by itself. If it ends anyway, the reflector
 * resumes from the last known revision. It relists if that revision is compacted or lost (S98), or
 * if the watch stalls, and the cache is not ready in the meantime (K21).
 *
 * Lists and bursts run in slices. The objects change a whole revision at a time, so a reader always
 * sees a state that the store has had. Dispatch may pause between watchers.
 */
import type { Eventual } from '../../base/async/eventual';
import { isAborted } from '../../base/async/is-aborted';
import type { Flow, Level } from '../../base/async/scheduler';
import { delay, type Cancel, type Clock } from '../../base/ports/clock';
import { InvariantError } from '../../base/assert';
import { hasCode } from '../../base/error';
import type { FaultPoint } from '../../base/ports/fault-point';
import type { Logger } from '../../base/ports/logger';
import { storeError, type KvWatch, type Revision, type WatchEvent } from '../../store/index';
import { groupResourceName } from '../machinery/object';
import { expired, type ApiError } from '../machinery/status';
import { revisionAfter, WHOLE, type KvResource } from '../storage/index';
import { fillCache } from './cache-fill';
import type { CacherLimits } from './limits';
import { HISTORY_LOST, type Processed, type WatchCache } from './watch-cache';
import { startWatchdog } from './watchdog';

/** The reflector's callbacks into its cacher. */
export interface ReflectorTarget {
  readonly cache: WatchCache;
  /** The cache holds a complete state again. */
  filled(): void;
  /** The cache must be reloaded, so its watchers must restart. With `error`, they cannot resume. */
  lost(error?: ApiError): void;
  /** Sends changes to watchers, and counts the deliveries. `revision` is then known completely. */
  changed(processed: Processed, revision: Revision): Eventual<number>;
}

/**
 * The caches' scheduling level. It outweighs any client's, since consistent reads, admission and
 * authorization wait for the caches.
 */
export const CACHE_LEVEL: Level = { name: 'watch-caches', weight: 200, isOwn: true };

/**
 * How much a cache applies before it waits for its turn, in bytes to decode: about a millisecond.
 * A single write thus reaches the cache at once, before its client can send the next request.
 */
const UNPAUSED_BYTES_MAX = 128 * 1024;
/** The fixed cost of applying an event, as the number of bytes that take as long to decode. */
const EVENT_BYTES = 2 * 1024;
const DELIVERY_BYTES = 128;

/** The resource, target and dependencies of a reflector. */
export interface ReflectorOptions {
  readonly resource: KvResource;
  readonly target: ReflectorTarget;
  readonly flow: Flow;
  readonly clock: Clock;
  readonly limits: CacherLimits;
  readonly logger: Logger;
  /** `cacheBeforeApply`: a test may hold or delay the cache here (K25). */
  readonly faultPoint: FaultPoint;
}

/** The loop that fills one cache. */
export class Reflector {
  readonly #options: ReflectorOptions;
  #watch: KvWatch | undefined;
  #stopWatchdog: Cancel | undefined;
  #mustList = true;
  #isStale = false;
  #unpausedBytes = 0;
  #hasWokenMany = false;

  constructor(options: ReflectorOptions) {
    this.#options = options;
  }

  /** Whether the last freshness check failed. A reload alone does not show that the watch works. */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** Returns the store's current revision, which the watch then delivers to the cache. */
  async requestProgress(): Promise<Revision> {
    if (this.#watch === undefined) {
      throw storeError('STORE_UNREACHABLE', 'Cannot request progress: no watch is open');
    }
    return this.#watch.requestProgress();
  }

  /** Runs until the signal aborts. Fails only for a bug. */
  async run(signal: AbortSignal): Promise<void> {
    try {
      await this.#listAndWatch(signal);
    } finally {
      this.#stopWatchdog?.();
    }
  }

  async #listAndWatch(signal: AbortSignal): Promise<void> {
    const { target, flow, clock, limits, logger, resource } = this.#options;
    let retryMs = limits.retryMsMin;
    while (!signal.aborted) {
      try {
        if (this.#mustList) {
          await fillCache({ resource, cache: target.cache, flow, clock, limits, signal });
          if (isAborted(signal)) return;
          this.#mustList = false;
          this.#stopWatchdog = this.#startWatchdog();
          target.filled();
        }
        await this.#follow(signal, () => (retryMs = limits.retryMsMin));
        if (target.cache.hasBecomeDecodable()) this.#reload();
      } catch (error) {
        if (error instanceof InvariantError) throw error;
        if (isAborted(signal)) return;
        if (hasCode(error, 'STORE_COMPACTED')) this.#reload();
        if (hasCode(error, 'STORE_FUTURE_REVISION')) this.#reload(expired(HISTORY_LOST));
        logger.warn('watch cache lost its watch of the store', {
          resource: groupResourceName(resource.resource),
          cause: error instanceof Error ? error.message : String(error),
          retryMs,
        });
      }
      if (isAborted(signal)) return;
      await delay(clock, retryMs, signal);
      retryMs = Math.min(retryMs * 2, limits.retryMsMax);
    }
  }

  #startWatchdog(): Cancel {
    const { target, flow, clock, limits, logger, resource } = this.#options;
    return startWatchdog({
      clock,
      limits,
      cache: target.cache,
      flow,
      requestProgress: () => this.requestProgress(),
      onFresh: () => (this.#isStale = false),
      onStale: () => {
        logger.warn('watch cache failed its freshness check, reloading', {
          resource: groupResourceName(resource.resource),
          revision: target.cache.revision,
        });
        this.#isStale = true;
        this.#reload();
      },
    });
  }

  /** Takes the cache out of service until the loop has listed again. */
  #reload(error?: ApiError): void {
    if (this.#mustList) return;
    this.#mustList = true;
    this.#stopWatchdog?.();
    this.#watch?.close();
    this.#options.target.lost(error);
  }

  async #follow(signal: AbortSignal, onProgress: () => void): Promise<void> {
    const { resource, target, faultPoint, flow, clock, limits } = this.#options;
    const startRevision = revisionAfter(target.cache.revision);
    const watch = resource.kv.watch(resource.keys.rangeOf(WHOLE), { startRevision, signal });
    this.#watch = watch;
    const stopTrying = every(clock, limits.decodeAgainMs, () => {
      if (target.cache.hasBecomeDecodable()) watch.close();
    });
    try {
      for await (const batch of watch) {
        const held = faultPoint('cacheBeforeApply');
        if (held !== undefined) await held;
        if (isAborted(signal)) return;
        onProgress();
        // A progress notification with revision 0 carries no information (K7).
        if (batch.revision === 0) continue;
        const events = batch.kind === 'events' ? batch.events : [];
        for (const part of byRevision(events, batch.revision)) {
          // The watchers that were woken have used their time only after the pause below.
          if (this.#hasWokenMany) await flow.turn(signal);
          const delivered = target.changed(target.cache.process(part.events), part.revision);
          this.#count(part, delivered instanceof Promise ? await delivered : delivered);
          if (this.#unpausedBytes < UNPAUSED_BYTES_MAX) continue;
          this.#unpausedBytes = 0;
          await flow.turn(signal);
        }
      }
    } finally {
      stopTrying();
      this.#watch = undefined;
      watch.close();
    }
  }

  #count({ events }: Part, delivered: number): void {
    this.#hasWokenMany = delivered * DELIVERY_BYTES >= UNPAUSED_BYTES_MAX;
    this.#unpausedBytes += delivered * DELIVERY_BYTES;
    for (const { keyValue } of events) this.#unpausedBytes += EVENT_BYTES + keyValue.value.length;
  }
}

/** The events of one revision, and the revision up to which nothing else has changed. */
interface Part {
  readonly events: readonly WatchEvent[];
  readonly revision: Revision;
}

/** Splits a batch. The last part has the batch's revision, and no events if the batch has none. */
function* byRevision(events: readonly WatchEvent[], last: Revision): Generator<Part> {
  let start = 0;
  for (const [i, { keyValue }] of events.entries()) {
    const next = events[i + 1];
    if (next === undefined || next.keyValue.modRevision === keyValue.modRevision) continue;
    yield { events: events.slice(start, i + 1), revision: keyValue.modRevision };
    start = i + 1;
  }
  yield { events: events.slice(start), revision: last };
}

/** Runs a function periodically until cancelled. */
function every(clock: Clock, ms: number, run: () => void): Cancel {
  let cancel: Cancel = () => undefined;
  const arm = (): void => {
    cancel = clock.after(ms, () => {
      run();
      arm();
    });
  };
  arm();
  return () => cancel();
}
