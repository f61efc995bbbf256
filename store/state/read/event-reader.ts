/**
 * Reads past events for lagging watches, from the revision log. A revision that is too large for
 * memory is read in parts, and one whose sweep is unfinished not yet (S9).
 */
import { assert } from '../../../base/assert';
import { mark } from '../../../base/mark';
import { chunksOf, type KvEngine } from '../../engine';
import type { HistoryHash, KeyRange, Revision, WatchEvent } from '../../kv';
import {
  checkReadRevision,
  compactedError,
  decodeRevisionLog,
  NAMESPACE,
  revisionBounds,
  revisionLogKey,
  sweepTouches,
  type Bounds,
  type RevisionLogRecord,
} from '../../mvcc';
import type { PartRequest, RevisionEvents, RevisionPart } from '../../watch';
import type { Sweeper } from '../sweep/sweeper';
import { eventSize, EventValues } from './event-values';
import { hashHistory } from './history-hash';
import type { ReadView, ViewSource } from './read-view';

/** A revision whose events a sweep has yet to write. */
export interface SweepObstacle {
  readonly kind: 'sweep';
  readonly touches: (range: KeyRange) => boolean;
  readonly finish: () => Promise<void>;
}

/** A part of the history. */
export interface EventSlice {
  /** `changes` has all needed events up to and including this revision. */
  readonly throughRevision: Revision;
  readonly changes: readonly RevisionEvents[];
  /** Why the slice is empty, if its first revision cannot be read as a whole. */
  readonly obstacle?: { readonly kind: 'large' } | SweepObstacle;
}

/** How much to read at once. */
export interface EventLimits {
  readonly bytesMax?: number;
  /** Counts the events that are not needed too. */
  readonly eventsMax?: number;
  /** By default all. An idle watch thus passes a mass expiry without reading its values. */
  readonly needs?: PartRequest['needs'];
}

const NEEDS_ALL = { needs: () => 'previous' as const };
const LARGE = { kind: 'large' } as const;

/** Reads events with their previous values, concurrently with writes. */
export class EventReader {
  readonly #engine: KvEngine;
  readonly #views: ViewSource;
  readonly #sweeper: Sweeper;

  constructor(engine: KvEngine, views: ViewSource, sweeper: Sweeper) {
    this.#engine = engine;
    this.#views = views;
    this.#sweeper = sweeper;
  }

  /**
   * Events from `fromRevision` on, whole revisions, until about `bytesMax` or `eventsMax`.
   * `STORE_COMPACTED` if `fromRevision` is below the compact revision.
   */
  async read(fromRevision: Revision, limits: EventLimits = {}): Promise<EventSlice> {
    const view = this.#views.acquire();
    try {
      if (fromRevision < view.compactRevision) throw compactedError(fromRevision, view);
      const wanted = { ...view.tuning.eventSlice, ...NEEDS_ALL, ...limits };
      const slice = await this.#read(view, fromRevision, wanted);
      const [first] = slice.changes;
      const isAtCompact = first?.revision === view.compactRevision;
      if (isAtCompact && first.events.some(({ kind }) => kind === 'delete')) {
        mark('watch at compactRevision with tombstone');
      }
      return slice;
    } finally {
      view.release();
    }
  }

  /** The next events of a large revision that watchers need. Fails like {@link read}. */
  async readPart({ revision, fromSub, needs }: PartRequest): Promise<RevisionPart> {
    const view = this.#views.acquire();
    try {
      if (revision < view.compactRevision) throw compactedError(revision, view);
      const bounds = {
        start: revisionLogKey(revision, fromSub),
        end: revisionLogKey(revision + 1, 0),
      };
      const values = new EventValues(this.#engine, view);
      const { eventSlice, batchLimits } = view.tuning;
      mark('events read in parts');
      const recordsMax = Math.min(eventSlice.eventsMax, batchLimits.keysMax);
      const events: WatchEvent[] = [];
      let bytes = 0;
      for await (const group of this.#groups(view, bounds, values)) {
        for (const event of await values.neededEvents(group, needs)) {
          if (event === undefined) continue;
          events.push(event);
          bytes += eventSize(event);
        }
        const nextSub = (group.at(-1)?.sub ?? 0) + 1;
        const isFull = bytes >= eventSlice.bytesMax || nextSub - fromSub >= recordsMax;
        if (isFull || isSlow(view)) return { events, nextSub };
      }
      return { events, nextSub: undefined };
    } finally {
      view.release();
    }
  }

  /** See {@link HistoryHash}; 0 for the latest revision. It reads every key version. */
  historyHash(wanted: Revision, signal?: AbortSignal): Promise<HistoryHash> {
    return this.#views.use(async (view) => {
      const failure = checkReadRevision(wanted, view);
      if (failure !== undefined) throw failure;
      const { revision: currentRevision, compactRevision } = view;
      const revision = wanted === 0 ? currentRevision : wanted;
      const swept = this.#sweeper.sweptView(view, signal);
      const hash = await hashHistory({ engine: this.#engine, view, swept, revision });
      return { revision, hash, currentRevision, compactRevision };
    });
  }

  async #read(
    view: ReadView,
    from: Revision,
    { bytesMax, eventsMax, needs }: Required<EventLimits>,
  ): Promise<EventSlice> {
    const changes: { readonly revision: Revision; readonly events: WatchEvent[] }[] = [];
    const before = (revision: number): EventSlice => ({
      throughRevision: (Math.max(revision, from) - 1) as Revision,
      changes: changes.filter((change) => change.revision < revision),
    });
    const sweep = view.sweeps.sweeps.find(({ main }) => main >= from);
    if (sweep?.main === from) {
      mark('events wait for a sweep');
      const touches = (range: KeyRange): boolean => sweepTouches(sweep, range);
      const finish = (): Promise<void> => this.#sweeper.reach(from);
      return { ...before(from), obstacle: { kind: 'sweep', touches, finish } };
    }
    const end = sweep?.main ?? view.revision + 1;
    const bounds = revisionBounds(NAMESPACE.revisionLog, from, end);
    const values = new EventValues(this.#engine, view);
    // A revision beyond these limits is read in parts.
    const whole = view.tuning.batchLimits;
    let count = 0;
    let bytes = 0;
    let revisionBytes = 0;
    let nextSub = -1;
    let changeCount = 0;
    for await (const group of this.#groups(view, bounds, values)) {
      const events = await values.neededEvents(group, needs);
      for (const [at, { main, sub, head }] of group.entries()) {
        if (head !== undefined) {
          changes.push({ revision: main, events: [] });
          [revisionBytes, nextSub, changeCount] = [0, 0, head.changeCount];
        }
        assert(sub === nextSub++, 'the changes of a revision are complete', { main, sub });
        count += 1;
        const event = events[at];
        if (event !== undefined) {
          changes.at(-1)?.events.push(event);
          bytes += eventSize(event);
          revisionBytes += eventSize(event);
        }
        const isLarge = changeCount > whole.keysMax || revisionBytes > whole.bytesMax;
        if (isLarge) return main > from ? before(main) : { ...before(main), obstacle: LARGE };
        if (main > from && isSlow(view)) return before(main);
        const isFull = bytes >= bytesMax || count >= eventsMax;
        if (isFull && nextSub === changeCount) return before(main + 1);
      }
    }
    return before(end);
  }

  async *#groups(
    { snapshot, tuning: { eventChunk } }: ReadView,
    bounds: Bounds,
    values: EventValues,
  ): AsyncGenerator<readonly RevisionLogRecord[]> {
    const { location } = this.#engine;
    const iterator = this.#engine.iterate(bounds, { snapshot });
    for await (const chunk of chunksOf(iterator, eventChunk.records, eventChunk.first)) {
      for (let at = 0; at < chunk.length;) {
        const group = chunk.slice(at, at + values.groupSize);
        at += group.length;
        yield group.map(({ key, value }) => decodeRevisionLog(location, key, value));
      }
    }
  }
}

/** After a flush, each lookup takes a trip through the event loop. The next read has a new view. */
function isSlow({ snapshot }: ReadView): boolean {
  return snapshot.isIteratorBacked;
}
