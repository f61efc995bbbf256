/**
 * Feeds this client's watches from etcd. One watch on all keys supplies new events, and further
 * watches read the history that lagging watchers need.
 *
 * With all keys watched, every revision has an event. That gives reliable progress with any etcd
 * version (S34), whereas etcd's own notifications could overtake events before 3.4.31 and 3.5.13. A
 * gap also reveals silent loss: older versions drop deletions at the compact revision, and no
 * version has previous values there.
 */
import { delay } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { isStoreError, storeError, type StoreError } from '../../errors';
import type { WatchFeedState } from '../../feed';
import type { Revision, WatchEvent } from '../../kv';
import type { EventSlice } from '../../state';
import { Watch } from '../proto';
import type { EtcdCalls } from './calls';
import { failureOfWatch } from './failure';
import { eventOf } from './kv-messages';

/** The receiver of etcd's changes. */
export interface ChangesOwner {
  /** The newest events. */
  published(slice: EventSlice): void;
  /** The revision advanced past unpublished events, so all watchers must catch up from history. */
  jumped(): void;
}

/** A caller of `reached`. */
interface Waiter {
  readonly revision: Revision;
  readonly resolve: () => void;
}

const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const PAUSE_MS = 200;
const REACHED_TIMEOUT_MS = 10_000;

/** Follows an etcd cluster's changes until it is closed. */
export class EtcdChanges implements WatchFeedState {
  readonly events = { read: (from: Revision) => this.#read(from) };
  readonly #calls: EtcdCalls;
  readonly #logger: Logger;
  readonly #closed = new AbortController();
  readonly #waiters = new Set<Waiter>();
  /** When a watch last got a response, or was moved for lack of one. */
  #activeMs = 0;
  #revision = 0 as Revision;
  #compactRevision = 0 as Revision;

  constructor(calls: EtcdCalls, logger: Logger) {
    this.#calls = calls;
    this.#logger = logger;
  }

  revision(): Revision {
    return this.#revision;
  }

  /** Capped at the next unpublished revision, because synced watchers have missed nothing yet. */
  compactRevision(): Revision {
    return Math.min(this.#compactRevision, this.#revision + 1) as Revision;
  }

  /** Publishes new events until it is closed. `present` fetches the current revision. */
  async follow(owner: ChangesOwner, present: () => Promise<Revision>): Promise<void> {
    while (!this.#closed.signal.aborted) {
      try {
        // Fetched on every reconnect, because a member that responds is healthy enough to watch.
        const revision = await present();
        if (this.#revision === 0 || this.#revision + 1 < this.#compactRevision) {
          this.#moveTo(revision);
          owner.jumped();
        }
        for await (const slice of this.#slicesFrom((this.#revision + 1) as Revision)) {
          this.#moveTo(slice.throughRevision);
          owner.published(slice);
        }
      } catch (error) {
        if (!isStoreError(error)) throw error;
        this.#logger.info('etcd watch disconnected', { error: error.message });
      }
      await this.#pause();
    }
  }

  /** Resolves when all events up to `revision` have been published. */
  reached(revision: Revision, timeoutMs = REACHED_TIMEOUT_MS): Promise<void> {
    if (this.#revision >= revision) return Promise.resolve();
    const startMs = this.#calls.clock.monotonicMs();
    return new Promise((resolve, reject) => {
      const waiter = {
        revision,
        resolve: () => {
          cancel();
          resolve();
        },
      };
      const cancel = this.#calls.clock.after(timeoutMs, () => {
        this.#waiters.delete(waiter);
        if (timeoutMs >= REACHED_TIMEOUT_MS) this.#failOverIfSilent(startMs);
        reject(storeError('STORE_TIMEOUT', 'Watch progress request timed out'));
      });
      this.#waiters.add(waiter);
    });
  }

  close(): void {
    this.#closed.abort();
  }

  /** A member can respond to reads and pings while its watch delivers nothing. */
  #failOverIfSilent(sinceMs: number): void {
    if (this.#activeMs > sinceMs) return;
    this.#activeMs = this.#calls.clock.monotonicMs();
    this.#calls.failOver('the watch stopped delivering events');
  }

  /** Reads past events: as many as etcd sends in one response. */
  async #read(from: Revision): Promise<EventSlice> {
    // Revision 1 is the empty store. That it has no event is not a gap.
    if (from === 1) return { throughRevision: from, changes: [] };
    while (!this.#closed.signal.aborted) {
      try {
        for await (const slice of this.#slicesFrom(from)) return this.#past(slice);
      } catch (error) {
        if (!isStoreError(error) || error.code === 'STORE_COMPACTED') throw error;
      }
      await this.#pause();
    }
    return { throughRevision: from, changes: [] };
  }

  /** Cuts a slice at the last published revision. Later events arrive through `follow`. */
  #past({ throughRevision, changes }: EventSlice): EventSlice {
    return {
      throughRevision: Math.min(throughRevision, this.#revision) as Revision,
      changes: changes.filter(({ revision }) => revision <= this.#revision),
    };
  }

  async *#slicesFrom(from: Revision): AsyncGenerator<EventSlice, void, undefined> {
    const createRequest = { ...ALL_KEYS, startRevision: from, prevKv: true, fragment: true };
    let next = from;
    let events: WatchEvent[] = [];
    for await (const response of this.#calls.follow(
      Watch.watch,
      { createRequest },
      this.#closed.signal,
    )) {
      this.#activeMs = this.#calls.clock.monotonicMs();
      if (response.canceled) throw this.#noted(failureOfWatch(response));
      for (const event of response.events) events.push(eventOf(event));
      if (response.fragment || events.length === 0) continue;
      const slice = sliceOf(events, next);
      if (slice === undefined) throw this.#noted(lostHistory(next));
      yield slice;
      next = (slice.throughRevision + 1) as Revision;
      events = [];
    }
  }

  #moveTo(revision: Revision): void {
    this.#revision = revision;
    for (const waiter of this.#waiters) {
      if (waiter.revision > revision) continue;
      this.#waiters.delete(waiter);
      waiter.resolve();
    }
  }

  /** Records the compact revision that an error reports. */
  #noted(error: StoreError): StoreError {
    const found = Number(error.details['compactRevision'] ?? 0);
    this.#compactRevision = Math.max(this.#compactRevision, found) as Revision;
    return error;
  }

  #pause(): Promise<void> {
    return delay(this.#calls.clock, PAUSE_MS, this.#closed.signal);
  }
}

/** Groups events by revision, from `next`. Undefined if a revision or previous value is missing. */
function sliceOf(events: readonly WatchEvent[], next: Revision): EventSlice | undefined {
  const changes: { readonly revision: Revision; readonly events: WatchEvent[] }[] = [];
  for (const event of events) {
    const { modRevision: revision, createRevision } = event.keyValue;
    const isCreation = event.kind === 'put' && createRevision === revision;
    if (!isCreation && event.previous === undefined) return undefined;
    const last = changes.at(-1);
    if (last?.revision === revision) last.events.push(event);
    else if (revision === (last === undefined ? next : last.revision + 1)) {
      changes.push({ revision, events: [event] });
    } else return undefined;
  }
  return { throughRevision: (next + changes.length - 1) as Revision, changes };
}

/** `revision` itself is incomplete, so the usable history starts after it. */
function lostHistory(revision: Revision): StoreError {
  const compactRevision = revision + 1;
  const message = `Cannot watch from revision ${revision}: etcd no longer has all of its events`;
  return storeError('STORE_COMPACTED', message, { details: { compactRevision } });
}
