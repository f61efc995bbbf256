/**
 * One watch: a range, a position, a sink, and one of four states.
 *
 *   synced ──(sink is full)──> blocked ──(unblock)──> catchingUp ──(has all)──> synced
 *     catchingUp ──(sink is full)──> blocked           any ──(cancel, compacted)──> ended
 *
 * Invariant: everything of the range below `cursor` was accepted by the sink, nothing from `cursor`
 * on was. A synced watcher has its cursor above the hub's revision.
 */
import type { KeyRange, Revision, WatchFilter } from '../kv';
import type { EventsBatch, WatchSink } from './event';

/** A watcher as its owner holds it. */
export interface Watcher {
  readonly id: number;
  readonly range: KeyRange;
  /** The first revision that was not delivered yet. */
  readonly cursor: Revision;
  readonly state: 'synced' | 'catchingUp' | 'blocked' | 'ended';
}

/** A watcher as the hub holds it. */
export class WatcherState implements Watcher {
  readonly id: number;
  readonly range: KeyRange;
  readonly filter: WatchFilter;
  readonly sink: WatchSink;
  state: Watcher['state'];
  /** Whether it has been blocked since it was last synced. */
  wasBlocked = false;
  #isIdle = true;
  readonly #hub: { readonly revision: Revision };
  /** The cursor, except that it lags for an idle synced watcher: see `cursor`. */
  #position: Revision;

  constructor(options: {
    readonly id: number;
    readonly range: KeyRange;
    readonly filter: WatchFilter;
    readonly sink: WatchSink;
    readonly cursor: Revision;
    readonly state: 'synced' | 'catchingUp';
    readonly hub: { readonly revision: Revision };
  }) {
    this.id = options.id;
    this.range = options.range;
    this.filter = options.filter;
    this.sink = options.sink;
    this.#position = options.cursor;
    this.state = options.state;
    this.#hub = options.hub;
  }

  /** A synced watcher's cursor follows the hub's revision, so idle watchers need no update. */
  get cursor(): Revision {
    if (this.state !== 'synced') return this.#position;
    return Math.max(this.#position, this.#hub.revision + 1) as Revision;
  }

  /**
   * Stores the derived cursor. Call it before the hub's revision or the watcher's state changes.
   */
  settle(): void {
    this.#position = this.cursor;
  }

  /**
   * Offers its group's batches, which hold all its events up to `throughRevision`. Returns false if
   * the sink rejects one, leaving the cursor before the first rejected revision (S33).
   */
  deliver(batches: readonly EventsBatch[], throughRevision: Revision): boolean {
    for (const batch of batches) {
      const own = this.#from(batch);
      if (own !== undefined && !this.#push(own)) return false;
    }
    if (throughRevision >= this.#position) this.#position = (throughRevision + 1) as Revision;
    return true;
  }

  /** Whether progress at `revision` may be sent: not before the start revision (S34, S36). */
  mayTellProgress(revision: Revision): boolean {
    return this.state === 'synced' && this.#position <= revision + 1;
  }

  /** Whether it is synced and got no event since the last call. */
  takeIdle(): boolean {
    const isIdle = this.#isIdle && this.state === 'synced';
    this.#isIdle = true;
    return isIdle;
  }

  /** Whether events up to `revision` may be missing. */
  isBehind(revision: Revision): boolean {
    return this.#position <= revision;
  }

  /**
   * The part of a batch from the cursor on. Other watchers of the group may be further behind, and
   * one that waits for a future revision gets nothing below it (S36).
   */
  #from(batch: EventsBatch): EventsBatch | undefined {
    const isNew = ({ keyValue }: EventsBatch['events'][number]): boolean =>
      keyValue.modRevision >= this.#position;
    const [first] = batch.events;
    if (first === undefined || isNew(first)) return batch;
    return batch.revision < this.#position
      ? undefined
      : { ...batch, events: batch.events.filter(isNew) };
  }

  #push(batch: EventsBatch): boolean {
    if (!this.sink.push(batch)) return false;
    this.#position = (batch.revision + 1) as Revision;
    this.#isIdle = false;
    return true;
  }
}
