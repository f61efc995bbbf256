/**
 * A client's watch, which outlives connections: it tracks the first revision not yet received, and
 * resumes there on the next replica. Unconsumed events count against a flow control window, so a
 * slow consumer cannot exhaust the memory of either end.
 */
import { BoundedQueue } from '../../../base/async/bounded-queue';
import { finalError, storeError, type StoreError } from '../../errors';
import type { KeyRange, KvWatch, Revision, WatchBatch, WatchEvent, WatchFilter } from '../../kv';
import { eventsBytes, WIRE_LIMITS } from '../flow-control';
import { FragmentCursor } from '../fragment-cursor';

export interface WatchClient {
  /** The consumer took this much. */
  sendCredit(watch: ClientWatch, bytes: number): void;
  /** Requests progress for this watch in the current turn's frame. */
  askProgress(watch: ClientWatch): void;
  /** The watch is over on this side. */
  onWatchClosed(watch: ClientWatch): void;
}

/** A pending call of `requestProgress`. */
export interface ProgressWaiter {
  readonly deadlineMs: number;
  readonly resolve: (revision: Revision) => void;
  readonly reject: (error: Error) => void;
}

/** The consuming end of a watch. */
export class ClientWatch implements KvWatch {
  readonly range: KeyRange;
  readonly filter: Required<WatchFilter>;
  /** The watch's number on the present connection; 0 without one. */
  wireId = 0;
  readonly #client: WatchClient;
  readonly #deadline: () => number;
  readonly #queue: BoundedQueue<WatchBatch>;
  /** The first revision not received yet; 0 until the first replica has said where it starts. */
  #nextRevision: Revision;
  /** The part of a batch that has arrived. */
  #parts: WatchEvent[] = [];
  /** Set for a consumer that gets each part as it arrives. */
  readonly #fragments: FragmentCursor | undefined;
  /**
   * Bytes consumed but not yet credited. Negative while an earlier connection's events are queued.
   */
  #takenBytes = 0;
  #queuedBytes = 0;
  #isClosed = false;
  /** Waiters whose progress request is not sent yet, and those whose request is in flight. */
  #due: ProgressWaiter[] = [];
  readonly #asked = new Map<number, ProgressWaiter[]>();

  constructor(
    client: WatchClient,
    options: {
      range: KeyRange;
      startRevision: Revision;
      filter: WatchFilter;
      fragments: boolean;
      deadline: () => number;
    },
  ) {
    this.#client = client;
    this.range = options.range;
    const { noPuts = false, noDeletes = false, noPrevious = false } = options.filter;
    this.filter = { noPuts, noDeletes, noPrevious };
    this.#fragments = options.fragments ? new FragmentCursor() : undefined;
    this.#nextRevision = options.startRevision;
    this.#deadline = options.deadline;
    // No bound in batches: the window bounds what the replica may send.
    this.#queue = new BoundedQueue({
      capacity: Number.POSITIVE_INFINITY,
      onReturn: () => this.close(),
    });
  }

  /** Where the next replica has to start. */
  get nextRevision(): Revision {
    return this.#nextRevision;
  }

  /** Whether its consumer gets a large revision in parts. */
  get isFragmented(): boolean {
    return this.#fragments !== undefined;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  [Symbol.asyncIterator](): AsyncIterator<WatchBatch, undefined> {
    const inner = this.#queue[Symbol.asyncIterator]();
    return {
      next: async () => {
        const step = await inner.next();
        if (step.done !== true && step.value.kind === 'events') this.#taken(step.value.events);
        return step;
      },
      return: () => {
        this.close();
        return Promise.resolve({ value: undefined, done: true });
      },
    };
  }

  requestProgress(): Promise<Revision> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) {
        reject(closedError());
        return;
      }
      this.#due.push({ deadlineMs: this.#deadline(), resolve, reject });
      this.#client.askProgress(this);
    });
  }

  close(): void {
    if (this.#finish(undefined)) this.#client.onWatchClosed(this);
  }

  /** Ends the watch with an error. */
  fail(error: StoreError): void {
    if (this.#finish(error)) this.#client.onWatchClosed(this);
  }

  /** A replica serves it from `startRevision` on. */
  started(startRevision: Revision): void {
    if (this.#nextRevision === 0) this.#nextRevision = startRevision;
  }

  /** Events arrived; with `more` the rest of their revision follows. */
  receive(revision: Revision, events: readonly WatchEvent[], more: boolean): void {
    if (this.#fragments !== undefined) {
      const fresh = this.#fragments.take(events);
      this.#nextRevision = more ? this.#fragments.revision : ((revision + 1) as Revision);
      this.#makeRoom(eventsBytes(events) - eventsBytes(fresh));
      if (fresh.length > 0) this.#push({ kind: 'events', revision, events: fresh, more });
      return;
    }
    // One by one: a part may hold more events than a call takes arguments.
    if (more || this.#parts.length > 0) for (const event of events) this.#parts.push(event);
    if (more) return;
    const whole = this.#parts.length > 0 ? this.#parts : events;
    this.#parts = [];
    if (revision < this.#nextRevision) return;
    this.#nextRevision = (revision + 1) as Revision;
    this.#push({ kind: 'events', revision, events: whole });
  }

  /**
   * Handles the response to progress request `requestId`: all events up to `revision` have arrived.
   */
  progress(requestId: number, revision: Revision): void {
    if (revision >= this.#nextRevision) this.#nextRevision = (revision + 1) as Revision;
    const delivered = (this.#nextRevision - 1) as Revision;
    this.#queue.push({ kind: 'progress', revision: delivered });
    for (const waiter of this.#asked.get(requestId) ?? []) waiter.resolve(revision);
    this.#asked.delete(requestId);
  }

  /** Whether a progress request needs to be sent. */
  get hasDue(): boolean {
    return this.#due.length > 0;
  }

  /** Whether any caller still waits for progress request `requestId`. */
  isAsking(requestId: number): boolean {
    return this.#asked.has(requestId);
  }

  /**
   * Assigns the unsent waiters to progress request `requestId`. Returns false if there are none.
   */
  takeDue(requestId: number): boolean {
    if (this.#due.length === 0) return false;
    this.#asked.set(requestId, this.#due);
    this.#due = [];
    return true;
  }

  /** Requeues the waiters of a progress request that failed. */
  askAgain(requestId: number): void {
    const waiters = this.#asked.get(requestId);
    if (waiters === undefined) return;
    this.#asked.delete(requestId);
    this.#due.push(...waiters);
    this.#client.askProgress(this);
  }

  /** Resets what was in flight on a lost connection, so that it restarts on the next. */
  detach(): void {
    this.wireId = 0;
    this.#parts = [];
    this.#fragments?.restart();
    this.#takenBytes = -this.#queuedBytes;
    for (const waiters of this.#asked.values()) this.#due.push(...waiters);
    this.#asked.clear();
  }

  /** Fails progress waiters past their deadline. Returns whether any remain. */
  expire(nowMs: number, cause: () => string): boolean {
    const isLate = (waiter: ProgressWaiter): boolean => waiter.deadlineMs <= nowMs;
    const late = [this.#due, ...this.#asked.values()].flat().filter(isLate);
    this.#due = this.#due.filter((waiter) => !isLate(waiter));
    for (const [id, waiters] of this.#asked) {
      const left = waiters.filter((waiter) => !isLate(waiter));
      if (left.length === 0) this.#asked.delete(id);
      else this.#asked.set(id, left);
    }
    for (const { reject } of late) {
      reject(storeError('STORE_TIMEOUT', `Watch progress request timed out: ${cause()}`));
    }
    return this.#due.length > 0 || this.#asked.size > 0;
  }

  #finish(error: StoreError | undefined): boolean {
    if (this.#isClosed) return false;
    this.#isClosed = true;
    this.#queue.end(error);
    if (error === undefined) void this.#queue[Symbol.asyncIterator]().return?.();
    for (const { reject } of [this.#due, ...this.#asked.values()].flat()) {
      reject(error ?? closedError());
    }
    this.#due = [];
    this.#asked.clear();
    return true;
  }

  #push(batch: Extract<WatchBatch, { readonly kind: 'events' }>): void {
    this.#queuedBytes += eventsBytes(batch.events);
    this.#queue.push(batch);
  }

  #taken(events: readonly WatchEvent[]): void {
    const size = eventsBytes(events);
    this.#queuedBytes -= size;
    this.#makeRoom(size);
  }

  #makeRoom(size: number): void {
    this.#takenBytes += size;
    if (this.#takenBytes * 2 < WIRE_LIMITS.watchWindowBytes) return;
    const bytes = this.#takenBytes;
    this.#takenBytes = 0;
    this.#client.sendCredit(this, bytes);
  }
}

function closedError(): StoreError {
  return finalError('STORE_STOPPED', 'Progress request failed: the watch is closed');
}
