/**
 * Connects the watch hub to the source of new events (the applier, in a replica) and to the history
 * reader. One loop reads history for all lagging watchers, and dispatch never blocks on a watcher
 * (S38).
 */
import { assert } from '../../base/assert';
import { delay, type Cancel, type Clock } from '../../base/ports/clock';
import type { Random } from '../../base/ports/random';
import { isCorruption, isStoreError, storeError, type StoreError } from '../errors';
import { overlapping } from '../key-range';
import type { KeyRange, Revision, WatchFilter } from '../kv';
import type { BatchResult, EventReader } from '../state';
import { DEFAULT_TUNING, type StoreTuning } from '../tuning';
import { checkWatch, WatchHub, type CatchUp, type Watcher } from '../watch';
import type { WatchHandle, WatchSink, WatchSource } from '../wire';

/** What a feed needs of the store. */
export interface WatchFeedState {
  readonly events: Pick<EventReader, 'read'> & Partial<Pick<EventReader, 'readPart'>>;
  revision(): Revision;
  compactRevision(): Revision;
}

type Published = Pick<BatchResult, 'changes' | 'revision' | 'compactRevision'> &
  Partial<Pick<BatchResult, 'unlisted'>>;

export interface WatchFeedOptions {
  readonly state: WatchFeedState;
  readonly clock: Clock;
  readonly random: Random;
  /** Interval between progress notifications to idle watches, with 10% jitter. */
  readonly progressMs: number;
  /** The limits of one history read. */
  readonly slice?: StoreTuning['eventSlice'];
  /** Told of corruption in the history. If it returns true, only the watches that need it end. */
  readonly outlives?: (error: StoreError) => boolean;
  /** Called when reading history fails otherwise. The process must then exit (R95). */
  readonly fail: (error: unknown) => void;
}

const PROGRESS_MS_MIN = 100;

/** Opens and serves all watches of a store. */
export class WatchFeed implements WatchSource {
  readonly #options: WatchFeedOptions;
  readonly #state: WatchFeedState;
  readonly #hub: WatchHub;
  readonly #sinks = new Map<Watcher, WatchSink>();
  #compactRevision: Revision;
  /** The store's revision when a watch last started in the past. */
  #catchUpEnd = 0;
  #isReading = false;
  #isStopped = false;
  #cancelProgress: Cancel | undefined;

  constructor(options: WatchFeedOptions) {
    const { state } = options;
    this.#options = options;
    this.#state = state;
    this.#compactRevision = state.compactRevision();
    this.#hub = new WatchHub({
      revision: state.revision(),
      compactRevision: this.#compactRevision,
    });
  }

  /** The number of open watches. */
  get size(): number {
    return this.#sinks.size;
  }

  /** The number of watches that are catching up or blocked. */
  get slow(): number {
    return this.#hub.slow;
  }

  localRevision(): Revision {
    return this.#state.revision();
  }

  compactRevision(): Revision {
    return this.#compactRevision;
  }

  /** Whether a watch that gets new events needs the previous pair in this key's. */
  wantsPrevious(key: Uint8Array): boolean {
    return this.#hub.wantsPrevious(key);
  }

  /** Sends an applied batch's events to the synced watchers, once reads can see the batch. */
  publish(outcome: Published): void {
    const { unlisted = [] } = outcome;
    if (unlisted.length > 0) {
      const isAffected = (range: KeyRange): boolean =>
        unlisted.some(({ ranges }) => overlapping(ranges, range).length > 0);
      this.#hub.fallBehind(isAffected, outcome.revision);
    }
    this.#hub.publish(outcome.changes, outcome.revision);
    if (outcome.compactRevision > this.#compactRevision) {
      this.#compactRevision = outcome.compactRevision;
      this.#hub.compact(outcome.compactRevision);
    }
    this.#readLater();
  }

  /**
   * Called after a snapshot has replaced the state. Each watcher continues from its cursor, or ends
   * with `STORE_COMPACTED` if that history is gone (S35).
   */
  restored(): void {
    this.#compactRevision = this.#state.compactRevision();
    this.#hub.restore({
      revision: this.#state.revision(),
      compactRevision: this.#compactRevision,
    });
    this.#readLater();
  }

  openWatch(
    range: KeyRange,
    startRevision: Revision,
    sink: WatchSink,
    filter: WatchFilter = {},
  ): WatchHandle {
    const start = (startRevision === 0 ? this.#state.revision() + 1 : startRevision) as Revision;
    const refusal = this.#isStopped ? stoppedError() : checkWatch(range, startRevision);
    if (refusal !== undefined) {
      sink.end(refusal);
      return this.#handle(undefined, start);
    }
    const opened: { watcher: Watcher | undefined } = { watcher: undefined };
    const watcher = this.#hub.watch({
      range,
      startRevision: start,
      filter,
      sink: {
        takesParts: sink.takesParts,
        push: (batch) => sink.offer(batch),
        pushCompacted: (compactRevision) => {
          if (opened.watcher !== undefined) this.#sinks.delete(opened.watcher);
          sink.end(compactedError(start, compactRevision));
          return true;
        },
      },
    });
    opened.watcher = watcher;
    if (watcher.state !== 'ended') this.#sinks.set(watcher, sink);
    this.#readLater();
    this.#tellIdleLater();
    if (start <= this.#state.revision()) this.#catchUpEnd = this.#state.revision();
    return this.#handle(watcher, start);
  }

  /** Ends all watches. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelProgress?.();
    const error = stoppedError();
    for (const [watcher, sink] of [...this.#sinks]) {
      this.#hub.cancel(watcher);
      sink.end(error);
    }
    this.#sinks.clear();
  }

  /** Creates the watch's handle, whose methods do nothing once the watch has ended. */
  #handle(watcher: Watcher | undefined, startRevision: Revision): WatchHandle {
    const ifOpen = (act: (watcher: Watcher) => void) => (): void => {
      if (watcher === undefined || !this.#sinks.has(watcher)) return;
      act(watcher);
      this.#readLater();
    };
    return {
      startRevision,
      resume: ifOpen((each) => this.#hub.unblock(each)),
      // The requested revision is already applied here, so the current revision covers it.
      progressAt: ifOpen((each) => this.#hub.requestProgress(each)),
      close: ifOpen((each) => {
        this.#sinks.delete(each);
        this.#hub.cancel(each);
      }),
    };
  }

  /**
   * Schedules progress notifications for idle watches. After a failover, a watch then resumes from
   * a recent revision and not from one that may have been compacted (S34).
   */
  #tellIdleLater(): void {
    if (this.#cancelProgress !== undefined || this.#sinks.size === 0) return;
    const { clock, random, progressMs } = this.#options;
    const waitMs = Math.max(progressMs, PROGRESS_MS_MIN) * (0.9 + random.unit() * 0.2);
    this.#cancelProgress = clock.after(waitMs, () => {
      this.#cancelProgress = undefined;
      this.#hub.progressToIdle();
      this.#tellIdleLater();
    });
  }

  #readLater(): void {
    if (this.#isReading || this.#isStopped || this.#hub.nextCatchUp() === undefined) return;
    this.#isReading = true;
    this.#readHistory().then(
      () => {
        this.#isReading = false;
        this.#readLater();
      },
      (error: unknown) => {
        // A read that is in flight at a stop fails when the engine closes.
        if (!this.#isStopped) this.#options.fail(error);
      },
    );
  }

  async #readHistory(): Promise<void> {
    // A microtask later, so that all watches of a frame share the first read.
    await Promise.resolve();
    for (;;) {
      const next = this.#hub.nextCatchUp();
      if (next === undefined || this.#isStopped) return;
      try {
        // An in-memory engine does no I/O, so a long catch-up would block the event loop.
        if ((await this.#readSlice(next)) === 'muchLeft') await delay(this.#options.clock, 0);
      } catch (error) {
        const isReader = ({ state, cursor }: Watcher): boolean =>
          state === 'catchingUp' && cursor === next.fromRevision;
        if (this.#endIfDamaged([...this.#sinks.keys()].filter(isReader), error)) continue;
        // A compaction overtook the read. The hub ends the watchers that are too far behind.
        if (!isStoreError(error) || error.code !== 'STORE_COMPACTED') throw error;
        this.#compactRevision = this.#state.compactRevision();
        this.#hub.compact(this.#compactRevision);
      }
    }
  }

  async #readSlice({ fromRevision, isInParts }: CatchUp): Promise<'muchLeft' | undefined> {
    const { slice: sliceLimits = DEFAULT_TUNING.eventSlice } = this.#options;
    const { needs, provide } = this.#hub.nextSlice(fromRevision, sliceLimits.eventsMax);
    const limits = { ...sliceLimits, needs };
    const slice = isInParts ? undefined : await this.#state.events.read(fromRevision, limits);
    if (slice === undefined || slice.obstacle?.kind === 'large') {
      const wanted = this.#hub.nextPart(fromRevision);
      const part = await this.#state.events.readPart?.(wanted);
      assert(part !== undefined, 'a history that has large revisions reads them in parts');
      wanted.provide(part);
      return 'muchLeft';
    }
    provide(slice.throughRevision, slice.changes);
    return this.#catchUpEnd - slice.throughRevision > sliceLimits.eventsMax
      ? 'muchLeft'
      : undefined;
  }

  /** Ends these watches with `error`, if that is corruption which the member outlives (S7). */
  #endIfDamaged(watchers: Iterable<Watcher>, error: unknown): boolean {
    if (this.#isStopped || !isCorruption(error)) return false;
    if (this.#options.outlives?.(error) !== true) return false;
    for (const watcher of watchers) {
      const sink = this.#sinks.get(watcher);
      this.#sinks.delete(watcher);
      this.#hub.cancel(watcher);
      sink?.end(error);
    }
    return true;
  }
}

function stoppedError(): StoreError {
  return storeError('STORE_STOPPED', 'Watch closed: the member is shutting down');
}

function compactedError(start: Revision, compactRevision: Revision): StoreError {
  return storeError(
    'STORE_COMPACTED',
    `Cannot watch from revision ${start}: history is compacted up to revision ${compactRevision}`,
    { details: { compactRevision } },
  );
}
