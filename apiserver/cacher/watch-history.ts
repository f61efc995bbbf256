/**
 * The ring buffer of one resource's recent events, from which watches resume (K14). Within its
 * limits, it doubles when it cannot hold 75 s of events, and halves when a quarter of it would do.
 * The oldest events are dropped, whatever their age, when the byte limit is exceeded. A watch from
 * before a dropped event is rejected even if the store still has that revision, so that clients'
 * handling of 410 can be tested.
 *
 * Events are also indexed by their terms. After a failover the watches of all Nodes resume at once,
 * and each would otherwise examine the changes of all others.
 */
import { assert } from '../../base/assert';
import { firstWhere } from '../../base/collections/binary-search';
import type { Revision } from '../../store/index';
import type { CacheEntry } from './cache-entry';
import type { ChangeEvent } from './change-event';
import type { ExactTerms, Term } from './exact-terms';
import { ValueIndex } from './value-index';

/** The ring's bounds, part of the cacher's limits. */
export interface HistoryLimits {
  readonly historyEventsMin: number;
  readonly historyEventsMax: number;
  readonly historyBytesMax: number;
  readonly historyFreshMs: number;
}

/** Recent events in revision order. */
export class WatchHistory {
  readonly #limits: HistoryLimits;
  readonly #terms: ExactTerms;
  readonly #byTerm = new ValueIndex<ChangeEvent>();
  /** A ring: `#size` events from `#start` on. */
  #events: (ChangeEvent | undefined)[];
  #start = 0;
  #size = 0;
  #bytes = 0;
  /** Invariant: every event above this revision is in the ring. */
  #oldestDeliverable: Revision;

  constructor(limits: HistoryLimits, revision: Revision, terms: ExactTerms) {
    this.#limits = limits;
    this.#terms = terms;
    this.#events = new Array<undefined>(limits.historyEventsMin).fill(undefined);
    this.#oldestDeliverable = revision;
  }

  get capacity(): number {
    return this.#events.length;
  }

  get size(): number {
    return this.#size;
  }

  /** The smallest N from which a watch can be served. */
  get oldestDeliverable(): Revision {
    return this.#oldestDeliverable;
  }

  append(event: ChangeEvent): void {
    const newest = this.#size === 0 ? undefined : this.#at(this.#size - 1);
    assert(newest === undefined || event.revision >= newest.revision, 'events come in order', {
      revision: event.revision,
    });
    if (this.#size === this.capacity) this.#resize(event.atMs);
    if (this.#size === this.capacity) this.#dropOldest();
    this.#events[(this.#start + this.#size) % this.capacity] = event;
    this.#size += 1;
    this.#bytes += weightOf(event);
    this.#index(event);
    while (this.#bytes > this.#limits.historyBytesMax) this.#dropOldest();
  }

  /** Adds the events above `after`, up to `until`. False unless they adjoin the ring, and fit. */
  prepend(past: {
    readonly after: Revision;
    readonly until: Revision;
    readonly events: readonly ChangeEvent[];
  }): boolean {
    if (past.until !== this.#oldestDeliverable) return false;
    const { historyEventsMax, historyBytesMax } = this.#limits;
    // The rest of a partly dropped revision comes again with the past.
    while (this.#size > 0 && this.#at(0).revision === past.until) this.#dropOldest();
    const size = this.#size + past.events.length;
    const bytes = past.events.reduce((sum, event) => sum + weightOf(event), this.#bytes);
    if (size > historyEventsMax || bytes > historyBytesMax) return false;
    if (size > this.capacity) this.#moveTo(Math.min(2 * size, historyEventsMax));
    this.#start = (this.#start + this.capacity - past.events.length) % this.capacity;
    for (const [i, event] of past.events.entries()) {
      this.#events[(this.#start + i) % this.capacity] = event;
      this.#index(event);
    }
    this.#size = size;
    this.#bytes = bytes;
    this.#oldestDeliverable = past.after;
    return true;
  }

  /**
   * The events above `revision` in order, or undefined if some of them are gone. With a term, it
   * may leave out those that lack it.
   */
  since(revision: Revision, term?: Term): ChangeEvent[] | undefined {
    if (revision < this.#oldestDeliverable) return undefined;
    const first = this.#firstAbove(revision);
    if (term !== undefined && this.#byTerm.count(term[0], [term[1]]) < this.#size - first) {
      const found = [...this.#byTerm.members(term[0], [term[1]])];
      // Prepended events are indexed after newer ones.
      return found
        .filter((event) => event.revision > revision)
        .sort((a, b) => a.revision - b.revision);
    }
    const events: ChangeEvent[] = [];
    for (let i = first; i < this.#size; i++) events.push(this.#at(i));
    return events;
  }

  /** When the first event above `revision` arrived, if there is one. */
  arrivalAfter(revision: Revision): number | undefined {
    const first = this.#firstAbove(revision);
    return first < this.#size ? this.#at(first).atMs : undefined;
  }

  /**
   * The state at `revision` of each path that has changed since (undefined: there was no object).
   * Returns undefined if the ring does not reach back that far, or more than `eventsMax` events
   * would have to be undone. Exact reads (K22) thus need no snapshot per revision.
   */
  undo(
    revision: Revision,
    eventsMax: number,
  ): ReadonlyMap<string, CacheEntry | undefined> | undefined {
    if (revision < this.#oldestDeliverable) return undefined;
    const first = this.#firstAbove(revision);
    if (this.#size - first > eventsMax) return undefined;
    const states = new Map<string, CacheEntry | undefined>();
    for (let i = first; i < this.#size; i++) {
      const event = this.#at(i);
      if (!states.has(event.path)) states.set(event.path, event.previous);
    }
    return states;
  }

  /** Forgets all events: only what follows `revision` can be delivered now. */
  forget(revision: Revision): void {
    this.#events = new Array<undefined>(this.#limits.historyEventsMin).fill(undefined);
    this.#start = 0;
    this.#size = 0;
    this.#bytes = 0;
    this.#byTerm.clear();
    this.#oldestDeliverable = revision;
  }

  #index(event: ChangeEvent): void {
    for (const [key, value] of this.#terms.ofChange(event)) this.#byTerm.add(key, value, event);
  }

  #at(i: number): ChangeEvent {
    return this.#events[(this.#start + i) % this.capacity] as ChangeEvent;
  }

  #firstAbove(revision: Revision): number {
    return firstWhere(0, this.#size, (at) => this.#at(at).revision > revision);
  }

  #dropOldest(): void {
    const oldest = this.#at(0);
    // This may split a revision's events, so watches from before that revision are rejected.
    this.#oldestDeliverable = oldest.revision;
    this.#events[this.#start] = undefined;
    this.#start = (this.#start + 1) % this.capacity;
    this.#size -= 1;
    this.#bytes -= weightOf(oldest);
    for (const [key, value] of this.#terms.ofChange(oldest))
      this.#byTerm.remove(key, value, oldest);
  }

  /** Called when the ring is full. */
  #resize(nowMs: number): void {
    const { historyEventsMin, historyEventsMax, historyFreshMs } = this.#limits;
    const { capacity } = this;
    if (nowMs - this.#at(0).atMs < historyFreshMs) {
      this.#moveTo(Math.min(capacity * 2, historyEventsMax));
      return;
    }
    const quarter = this.#at(this.#size - Math.max(1, Math.floor(capacity / 4)));
    if (nowMs - quarter.atMs > historyFreshMs) {
      this.#moveTo(Math.max(Math.floor(capacity / 2), historyEventsMin));
    }
  }

  #moveTo(capacity: number): void {
    if (capacity === this.capacity) return;
    while (this.#size > capacity) this.#dropOldest();
    const events = new Array<ChangeEvent | undefined>(capacity).fill(undefined);
    for (let i = 0; i < this.#size; i++) events[i] = this.#at(i);
    this.#events = events;
    this.#start = 0;
  }
}

/**
 * The bytes that an event retains: the state it replaced. Its new state is either current or
 * counted by a later event.
 */
function weightOf({ previous }: ChangeEvent): number {
  return previous?.object.jsonLength ?? 0;
}
