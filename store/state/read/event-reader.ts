/**
 * Reads past events for lagging watches, from the stored changes. A revision that is too large for
 * memory is read in parts (S9).
 */
import { mark } from '../../../base/mark';
import type { HistoryHash, KeyValue, Revision, WatchEvent } from '../../kv';
import { checkReadRevision, compactedError, tombstone, type RecordName } from '../../mvcc';
import type { PartRequest, RevisionEvents, RevisionPart } from '../../watch';
import { scanChanges, scanRecords, type ScannedChange, type ScanSource } from './change-scan';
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
  readonly bytes: number;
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
      const span = { main: revision, sub: fromSub, through: revision };
      const needed: Needed[] = [];
      let bytes = 0;
      for await (const chunk of scanChanges(this.#source, span)) {
        for (const scanned of chunk) {
          const each = this.#neededOf(scanned, needs);
          if (each !== undefined) needed.push(each);
          bytes += each?.bytes ?? 0;
          const nextSub = scanned.change.sub + 1;
          if (scanned.change.isLast || (bytes < eventSlice.bytesMax && nextSub < endSub)) continue;
          return { events: await this.#complete(needed), nextSub };
        }
      }
      return { events: await this.#complete(needed), nextSub: undefined };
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
    let whole = { through: main - 1, events: 0, bytes: 0 };
    let count = 0;
    let bytes = 0;
    let scannedBytes = 0;
    const before = (): { through: number | undefined; needed: Needed[] } => ({
      through: whole.through < from ? undefined : whole.through,
      needed: needed.slice(0, whole.events),
    });
    for await (const chunk of scanRecords(this.#source, { main, sub: 0, through: revision })) {
      if ('kind' in chunk) return before();
      for (const scanned of chunk) {
        const each = this.#neededOf(scanned, needs);
        if (each !== undefined) needed.push(each);
        count += 1;
        bytes += each?.bytes ?? 0;
        scannedBytes += scanned.record?.value.length ?? 0;
        const { sub, isLast } = scanned.change;
        if (sub >= batchLimits.keysMax || bytes - whole.bytes > batchLimits.bytesMax) {
          return before();
        }
        if (!isLast) continue;
        whole = { through: scanned.change.main, events: needed.length, bytes };
        const isFull = bytes >= bytesMax || count >= eventsMax || scannedBytes >= eventScanBytes;
        if (isFull) return before();
      }
    }
    return { through: Math.max(revision, from - 1), needed };
  }

  #neededOf({ change, previous }: ScannedChange, needs: PartRequest['needs']): Needed | undefined {
    const { kind, main, sub } = change;
    const keyValue = kind === 'put' ? change.keyValue : tombstone(change.key, main);
    const need = needs(kind, keyValue.key);
    if (need === 'nothing') return undefined;
    const bytes = keyValue.key.length + keyValue.value.length;
    if (previous !== undefined) {
      // The key is a view on the previous record, and keeps it in memory even if it is not wanted.
      const event = { kind, keyValue, previous: need === 'previous' ? previous : undefined };
      return { event, replaced: undefined, bytes: bytes + previous.value.length };
    }
    const hasPrevious = need === 'previous' && keyValue.version !== 1;
    const replaced = hasPrevious ? this.#source.index.history.endedBy(main, sub) : undefined;
    const event = { kind, keyValue, previous: undefined };
    return { event, replaced, bytes: bytes + (replaced?.bytes ?? 0) };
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
