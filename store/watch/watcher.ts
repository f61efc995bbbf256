/**
 * One watch: a range, a position, a sink, and one of four states.
 *
 *   synced ──(sink is full)──> blocked ──(unblock)──> catchingUp ──(has all)──> synced
 *     catchingUp ──(sink is full)──> blocked           any ──(cancel, compacted)──> ended
 *
 * Invariant: everything of the range below `cursor` was accepted by the sink, nothing from `cursor`
 * on was, except the parts of a large revision below `sub`. A synced watcher has its cursor above
 * the hub's revision.
 */
import type { KeyRange, Revision, WatchEvent, WatchFilter } from '../kv';
import { CollectedEvents } from './collected-events';
import type { EventsBatch, WatchSink } from './event';

/** The most that is collected of one revision, for a sink that takes it only as a whole. */
export const WHOLE_REVISION_BYTES_MAX = 64 * 1024 * 1024;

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
  /** The first change of revision `cursor` that it has not been given. */
  sub = 0;
  /** Events below `sub` that the sink has not got yet, so that its last part is never empty. */
  #held = CollectedEvents.NONE;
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

  /**
   * Offers its events among the changes of revision `cursor` from `sub` up to `nextSub`, or to the
   * end. After a rejection the same part is due again. A sink that takes whole revisions starts
   * over instead, so that a stalled consumer holds nothing.
   */
  deliverPart(
    events: readonly WatchEvent[],
    nextSub: number | undefined,
  ): 'accepted' | 'rejected' | 'tooLarge' {
    const revision = this.#position;
    const takesParts = this.sink.takesParts === true;
    let held = this.#held.with(events);
    let verdict: 'accepted' | 'rejected' | 'tooLarge' = 'accepted';
    if (!takesParts && held.bytes > WHOLE_REVISION_BYTES_MAX) verdict = 'tooLarge';
    else if (nextSub === undefined) {
      const batch = { kind: 'events', revision, events: held.events } as const;
      if (!this.deliver(held.events.length > 0 ? [batch] : [], revision)) verdict = 'rejected';
      held = CollectedEvents.NONE;
    } else if (takesParts) {
      const { leading, last } = held.split();
      const batch = { kind: 'events', revision, events: leading, more: true } as const;
      if (leading.length > 0 && !this.sink.push(batch)) verdict = 'rejected';
      held = last;
    }
    if (verdict === 'accepted') [this.#held, this.sub] = [held, nextSub ?? 0];
    else if (!takesParts) [this.#held, this.sub] = [CollectedEvents.NONE, 0];
    return verdict;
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
