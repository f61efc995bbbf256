/**
 * Reads past events for lagging watches, from the stored changes. A revision that is too large for
 * memory is read in parts (S9).
 */
import { mark } from '../../../base/mark';
import type { HistoryHash, KeyValue, Revision, WatchEvent } from '../../kv';
import { checkReadRevision, compactedError, tombstone } from '../../mvcc';
import type { ChangeCursor, RecordName } from '../../mvcc';
import type { PartRequest, RevisionEvents, RevisionPart } from '../../watch';
import { finishScan, scanChanges, type ScanSource } from './change-scan';
import { hashHistory } from './history-hash';
import type { ReadView, ViewSource } from './read-view';

/** A part of the history. */
export interface EventSlice {
  /** `changes` has all needed events up to and including this revision. */
  readonly throughRevision: Revision;
  readonly changes: readonly RevisionEvents[];
  /** Why the slice is empty, if its first revision cannot be read as a whole. */
  readonly obstacle?: { readonly kind: 'large' };
}

/** How much to read at once. */
export interface EventLimits {
  readonly bytesMax?: number;
  /** Counts the events that are not needed too. */
  readonly eventsMax?: number;
  /** By default all. */
  readonly needs?: PartRequest['needs'];
}

/** An event whose previous pair may still have to be read. */
interface Needed {
  readonly event: Omit<WatchEvent, 'previous'> & { previous: KeyValue | undefined };
  readonly replaced: RecordName | undefined;
}

const NEEDS_ALL = { needs: () => 'previous' as const };
const LARGE = { kind: 'large' } as const;

/** Reads events with their previous values, concurrently with writes. */
export class EventReader {
  readonly #source: ScanSource;
  readonly #views: ViewSource;

  constructor(source: ScanSource, views: ViewSource) {
    this.#source = source;
    this.#views = views;
  }

  /**
   * Events from `fromRevision` on, whole revisions, until about `bytesMax` or `eventsMax`.
   * `STORE_COMPACTED` if `fromRevision` is below the compact revision.
   */
  read(fromRevision: Revision, limits: EventLimits = {}): Promise<EventSlice> {
    return this.#views.use(async (view) => {
      if (fromRevision < view.compactRevision) throw compactedError(fromRevision, view);
      const wanted = { ...view.tuning.eventSlice, ...NEEDS_ALL, ...limits };
      const { through, needed } = await this.#collect(view, fromRevision, wanted);
      if (through === undefined) {
        return { throughRevision: (fromRevision - 1) as Revision, changes: [], obstacle: LARGE };
      }
      const changes = byRevision(await this.#complete(needed));
      const [first] = changes;
      const isAtCompact = first?.revision === view.compactRevision;
      if (isAtCompact && first.events.some(({ kind }) => kind === 'delete')) {
        mark('watch at compactRevision with tombstone');
      }
      return { throughRevision: through as Revision, changes };
    });
  }

  /** The next events of a large revision that watchers need. Fails like {@link read}. */
  readPart({ revision, fromSub, needs }: PartRequest): Promise<RevisionPart> {
    return this.#views.use(async (view) => {
      if (revision < view.compactRevision) throw compactedError(revision, view);
      mark('events read in parts');
      const { eventSlice, batchLimits } = view.tuning;
      const endSub = fromSub + Math.min(eventSlice.eventsMax, batchLimits.keysMax);
      const span = { main: revision, sub: fromSub, through: revision, isByKey: true };
      const needed: Needed[] = [];
      let bytes = 0;
      let nextSub: number | undefined;
      const take = (record: ChangeCursor): boolean => {
        nextSub = record.isLast ? undefined : record.sub + 1;
        bytes += this.#addNeeded(record, needs, needed);
        return nextSub === undefined || (bytes < eventSlice.bytesMax && nextSub < endSub);
      };
      await finishScan(scanChanges(this.#source, span, take));
      return { events: await this.#complete(needed), nextSub };
    });
  }

  /** See {@link HistoryHash}; 0 for the latest revision. It reads every key version. */
  historyHash(wanted: Revision, signal?: AbortSignal): Promise<HistoryHash> {
    return this.#views.use(async (view) => {
      const failure = checkReadRevision(wanted, view);
      if (failure !== undefined) throw failure;
      const { revision: currentRevision, compactRevision } = view;
      const revision = wanted === 0 ? currentRevision : wanted;
      const hash = await hashHistory({ source: this.#source, view, revision, signal });
      return { revision, hash, currentRevision, compactRevision };
    });
  }

  /** The needed events of whole revisions. `through` is undefined if the first is too large. */
  async #collect(
    { revision, baseRevision, tuning }: ReadView,
    from: Revision,
    { bytesMax, eventsMax, needs }: Required<EventLimits>,
  ): Promise<{ readonly through: number | undefined; readonly needed: readonly Needed[] }> {
    const { batchLimits, eventScanBytes } = tuning;
    const main = Math.max(from, baseRevision + 1);
    const needed: Needed[] = [];
    /** What the complete revisions have. */
    const whole = { through: main - 1, events: 0, bytes: 0, isAll: true };
    let count = 0;
    let bytes = 0;
    let scannedBytes = 0;
    const fits = (record: ChangeCursor): boolean => {
      if (record.kind === 'deleteRange') return false;
      count += 1;
      bytes += this.#addNeeded(record, needs, needed);
      scannedBytes += record.recordBytes;
      if (record.sub >= batchLimits.keysMax || bytes - whole.bytes > batchLimits.bytesMax) {
        return false;
      }
      if (!record.isLast) return true;
      whole.through = record.main;
      whole.events = needed.length;
      whole.bytes = bytes;
      return bytes < bytesMax && count < eventsMax && scannedBytes < eventScanBytes;
    };
    const span = { main, sub: 0, through: revision };
    await finishScan(scanChanges(this.#source, span, (record) => (whole.isAll = fits(record))));
    if (whole.isAll) return { through: Math.max(revision, from - 1), needed };
    needed.length = whole.events;
    return { through: whole.through < from ? undefined : whole.through, needed };
  }

  /** Adds the event of a put or a delete if it is needed, and returns its size. */
  #addNeeded(record: ChangeCursor, needs: PartRequest['needs'], needed: Needed[]): number {
    const kind = record.kind === 'put' ? 'put' : 'delete';
    const need = needs(kind, record.lendKey());
    if (need === 'nothing') return 0;
    const { main, sub } = record;
    const keyValue = kind === 'put' ? record.pair() : tombstone(record.pair().key, main);
    const hasPrevious = need === 'previous' && keyValue.version !== 1;
    const replaced = hasPrevious ? this.#source.index.history.endedBy(main, sub) : undefined;
    needed.push({ event: { kind, keyValue, previous: undefined }, replaced });
    return keyValue.key.length + keyValue.value.length + (replaced?.bytes ?? 0);
  }

  /** Versions that ended at or above the compact revision are kept (S31). */
  async #complete(needed: readonly Needed[]): Promise<WatchEvent[]> {
    const lacking = needed.filter(({ replaced }) => replaced !== undefined);
    const pairs = await this.#source.records.read(
      lacking.map(({ replaced }) => replaced as RecordName),
    );
    lacking.forEach(({ event }, at) => (event.previous = pairs[at]));
    return needed.map(({ event }) => event);
  }
}

function byRevision(events: readonly WatchEvent[]): RevisionEvents[] {
  const changes: { readonly revision: Revision; readonly events: WatchEvent[] }[] = [];
  for (const event of events) {
    const revision = event.keyValue.modRevision;
    const last = changes.at(-1);
    if (last?.revision === revision) last.events.push(event);
    else changes.push({ revision, events: [event] });
  }
  return changes;
}
