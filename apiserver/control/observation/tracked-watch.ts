/** A client's open watch: records its progress, and lets faults end or delay it. */
import { ABORTED } from '../../../base/async/shared-abort';
import type { Clock } from '../../../base/ports/clock';
import type { RequestContext } from '../../http';
import { expired, isApiError, type ApiError } from '../../machinery/status';
import type { StorageWatchEvent } from '../../storage';
import type { RequestSubject, WatchStatus } from '../inspection/contract';
import { noteFault, subjectOf } from '../subject';
import { EventDelay } from './event-delay';
import type { RequestLog } from './request-log';

export interface TrackedWatchOptions {
  readonly id: number;
  readonly context: RequestContext;
  readonly events: AsyncIterable<StorageWatchEvent>;
  readonly end: AbortController;
  readonly clock: Clock;
  readonly log: RequestLog;
}

type Result = IteratorResult<StorageWatchEvent>;

const DONE: Result = { value: undefined, done: true };

/** Passes on the events of a watch. Not a generator, which would cost several turns per event. */
export class TrackedWatch implements AsyncIterableIterator<StorageWatchEvent> {
  readonly subject: RequestSubject;
  /** Aborts when the watch ends. */
  readonly signal: AbortSignal;
  readonly #options: TrackedWatchOptions;
  readonly #openedMs: number;
  #source: AsyncIterator<StorageWatchEvent>;
  #delay: EventDelay | undefined;
  #isSourceDelayed = false;
  #interruption: { readonly error?: ApiError } | undefined;
  #lastSent: StorageWatchEvent | undefined;
  #eventsSent = 0;
  #isWaiting = false;

  constructor(options: TrackedWatchOptions) {
    this.subject = subjectOf(options.context);
    this.signal = options.end.signal;
    this.#options = options;
    this.#openedMs = options.clock.wallMs();
    this.#source = options.events[Symbol.asyncIterator]();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Result> {
    this.#isWaiting = true;
    return this.#source.next().then(this.#onResult, this.#onError);
  }

  async return(): Promise<Result> {
    await this.#source.return?.();
    return DONE;
  }

  noteFault(id: string): void {
    noteFault(this.#options.context, id);
  }

  /** Ends the stream cleanly. */
  close(): void {
    this.#interruption ??= {};
    this.#options.end.abort(ABORTED);
  }

  /** Ends the stream with a 410 ERROR event. */
  expire(): void {
    const { lastSentResourceVersion, resourceVersion } = this.status();
    const position = lastSentResourceVersion || resourceVersion || '0';
    this.#interruption ??= { error: expired(`too old resource version: ${position}`) };
    this.close();
  }

  resetConnection(): void {
    this.#options.context.request.resetConnection?.();
    this.close();
  }

  /** Delays each event until the result is called. */
  delayEvents(ms: number): () => void {
    this.#delay ??= new EventDelay(this.#options.clock, this.signal);
    return this.#delay.add(ms);
  }

  get isCaughtUp(): boolean {
    return this.#isWaiting && this.#delay?.withheld === undefined;
  }

  /** The lag is measured against `storeRevision`. */
  status(storeRevision = 0): WatchStatus {
    const { request, record } = this.#options.context;
    // Unless a fault withholds an event, a watch that is behind is still writing its last one.
    const undelivered = Number(resourceVersionOf(this.#delay?.withheld ?? this.#lastSent));
    const isBehind = !this.isCaughtUp && undelivered > 0;
    return {
      id: this.#options.id,
      ...this.subject,
      remoteAddress: request.remoteAddress,
      openedMs: this.#openedMs,
      labelSelector: request.query.get('labelSelector') ?? '',
      fieldSelector: request.query.get('fieldSelector') ?? '',
      resourceVersion: request.query.get('resourceVersion') ?? '',
      lastSentResourceVersion: resourceVersionOf(this.#lastSent),
      eventsSent: this.#eventsSent,
      caughtUp: this.isCaughtUp,
      lagRevisions: isBehind ? Math.max(storeRevision - undelivered, 0) + 1 : 0,
      faults: record.faults ?? [],
    };
  }

  readonly #onResult = (result: Result): Result | Promise<Result> => {
    if (this.#interruption !== undefined) {
      const { error } = this.#interruption;
      return this.return().then((done) => (error === undefined ? done : this.#onError(error)));
    }
    if (result.done === true) return result;
    if (this.#delay !== undefined && !this.#isSourceDelayed) {
      this.#isSourceDelayed = true;
      this.#source = this.#delay.apply(result.value, this.#source);
      return this.next();
    }
    this.#isWaiting = false;
    this.#lastSent = result.value;
    this.#eventsSent += 1;
    return result;
  };

  /** The watch was logged with 200 when it opened, so an ERROR event gets a second entry. */
  readonly #onError = (error: unknown): never => {
    const { context, log, clock } = this.#options;
    if (isApiError(error)) {
      context.record.error = error;
      context.record.isFailureInjected = error === this.#interruption?.error;
      log.add(context, error.code, clock.wallMs() - this.#openedMs);
    }
    throw error;
  };
}

function resourceVersionOf(event: StorageWatchEvent | undefined): string {
  return (event?.kind === 'bookmark' ? event : event?.object)?.resourceVersion ?? '';
}
