/**
 * One client's watch on the cache: a selection, a start revision and a bounded queue. Dispatch
 * enqueues shared events and never blocks. A watcher whose queue grows gets a short grace period to
 * catch up. Otherwise its stream ends cleanly after the queued events (K20), and the client resumes
 * from the last event it saw.
 */
import type { Cancel, Clock } from '../../base/ports/clock';
import { BoundedQueue } from '../../base/async/bounded-queue';
import type { Revision } from '../../store/index';
import type { ApiError } from '../machinery/status';
import {
  changeKind,
  followedBy,
  nameOfPath,
  resourceVersionOf,
  scopePrefix,
  type StorageWatchEvent,
  type WatchRequest,
} from '../storage/index';
import type { CacheEntry } from './cache-entry';
import type { ChangeEvent } from './change-event';
import type { CacherLimits } from './limits';

/** A registered watcher. */
export class CacheWatcher {
  readonly request: WatchRequest;
  readonly queue: BoundedQueue<StorageWatchEvent>;
  /** The last dispatch that reached it, so that two index hits deliver once. */
  lastDispatch = 0;
  /** The path prefix of its scope. */
  readonly #prefix: string;
  readonly #after: Revision;
  readonly #clock: Clock;
  readonly #limits: CacherLimits;
  readonly #onSlow: () => void;
  #grace: Cancel | undefined;
  #hasEnded = false;
  /** An event that waits to learn whether another of its revision follows. */
  #held: StorageWatchEvent | undefined;

  constructor(options: {
    readonly request: WatchRequest;
    /** Changes up to this revision are skipped. */
    readonly after: Revision;
    readonly clock: Clock;
    readonly limits: CacherLimits;
    /** Called once if the watcher is terminated for being slow. */
    readonly onSlow: () => void;
    /** Called once when the consumer stops reading. */
    readonly onReturn: () => void;
  }) {
    const { limits } = options;
    this.request = options.request;
    this.#prefix = scopePrefix(options.request.scope);
    this.#after = options.after;
    this.#clock = options.clock;
    this.#limits = limits;
    this.#onSlow = options.onSlow;
    // A minimum weight per event makes the byte capacity enforce the count limit too.
    const share = Math.ceil(limits.watcherQueueBytesMax / limits.watcherQueueMax);
    this.queue = new BoundedQueue({
      capacity: limits.watcherQueueBytesMax,
      onReturn: options.onReturn,
      weigh: (event) => Math.max(share, event.kind === 'bookmark' ? 0 : event.object.json.length),
    });
  }

  /** How the watcher sees a change, or undefined if it does not. */
  seen(change: ChangeEvent): StorageWatchEvent | undefined {
    if (change.revision <= this.#after) return undefined;
    const { current, previous } = change;
    const kind = changeKind(this.#isSelected(previous), this.#isSelected(current));
    return kind === undefined ? undefined : change.as(kind);
  }

  /**
   * Queues a change if it matches the watcher, and returns whether it did. If it is one of several,
   * the caller must {@link flush} after the last.
   */
  offer(change: ChangeEvent, isOneOfSeveral = false): boolean {
    const event = this.seen(change);
    if (event === undefined) return false;
    if (this.#held !== undefined) this.#push(followedBy(this.#held, event));
    if (isOneOfSeveral) this.#held = event;
    else this.#push(event);
    return true;
  }

  /** Queues the last of several changes. */
  flush(): void {
    if (this.#held !== undefined) this.#push(this.#held);
    this.#held = undefined;
  }

  /** Queues a bookmark of a revision whose events were all offered to this watcher (K15, K19). */
  bookmark(revision: Revision): void {
    // A watch of a future revision stays silent until that is passed (T29).
    if (revision < this.#after || this.#hasEnded) return;
    const resourceVersion = resourceVersionOf(revision);
    // Bookmarks are optional, so they must not help fill a queue.
    if (this.queue.length >= this.#limits.watcherQueueSoft) return;
    this.queue.push({ kind: 'bookmark', resourceVersion, initialEventsEnd: false });
  }

  /** Ends the stream after what is queued; with an error as the ERROR event (K10). */
  end(error?: ApiError): void {
    this.#grace?.();
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    // A relist ends thousands at once. Meanwhile, a bookmark would skip events that were not
    // queued.
    const turn = this.request.flow?.shortTurn();
    if (turn === undefined) this.queue.end(error);
    else void turn.then(() => this.queue.end(error));
  }

  #push(event: StorageWatchEvent): void {
    if (!this.queue.push(event)) {
      this.#cut();
      return;
    }
    if (this.queue.length <= this.#limits.watcherQueueSoft || this.#grace !== undefined) return;
    this.#grace = this.#clock.after(this.#limits.slowWatcherGraceMs, () => {
      this.#grace = undefined;
      if (this.queue.length > this.#limits.watcherQueueSoft) this.#cut();
    });
  }

  #cut(): void {
    this.end();
    this.#onSlow();
  }

  #isSelected(entry: CacheEntry | undefined): boolean {
    const { scope, predicate } = this.request;
    if (entry === undefined || !entry.path.startsWith(this.#prefix)) return false;
    if (scope.name !== undefined && nameOfPath(entry.path) !== scope.name) return false;
    return predicate.isEverything || predicate.matchesAttributes(entry);
  }
}
