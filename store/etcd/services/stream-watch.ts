/**
 * One watch on a client's stream. It accepts a batch only while the stream has room. Otherwise its
 * position stays (S33), and it catches up from history later. A slow client therefore costs one
 * stream's buffer, and does not delay other watchers.
 */
import { derivedOnce } from '../../../base/collections/derived';
import { pairBytes } from '../../answer-size';
import type { AuthRefusal } from '../../auth';
import type { StoreError } from '../../errors';
import type { KeyRange, Revision, WatchBatch, WatchEvent } from '../../kv';
import type { WatchHandle, WatchSink, WatchSource } from '../../wire';
import type { Call } from '../grpc';
import type { ProgressingWatch } from './progress-rounds';
import {
  inParts,
  EVENT_TYPES,
  WATCH_FILTERS,
  type Given,
  type Of,
  type Watch,
  type WatchCreateRequest,
} from '../proto';
import { refusal, shownByGo } from '../refusals';
import { headerOf, messageBytesMaxOf, type ServedMember } from '../served-member';

/** A response on a watch stream. */
export type WatchResponse = Of<typeof Watch.watch.response>;
type Event = NonNullable<Given<WatchResponse>['events']>[number];

/** The request, stream and callbacks of a {@link StreamWatch}. */
export interface StreamWatchOptions {
  readonly member: ServedMember;
  readonly call: Call<WatchResponse>;
  readonly watchId: string;
  readonly request: Of<typeof WatchCreateRequest>;
  readonly startRevision: Revision;
  /** The stream's watches that wait for {@link StreamWatch.unblock}. */
  readonly blocked: Set<StreamWatch>;
  /** Why the caller may no longer read the range, if so. */
  readonly whyRefused: () => AuthRefusal | undefined;
  /** Reports that all up to `revision` was sent. Returns whether a progress round awaited it. */
  readonly onProgress: (watch: StreamWatch, revision: Revision) => boolean;
  /**
   * Called when the server has cancelled the watch. The client must be told first: this may release
   * a progress response, which the client applies to every watch that it believes open (S34).
   */
  readonly onEnd: (watch: StreamWatch) => void;
}

/** Sends one watch's batches as etcd watch responses. */
export class StreamWatch implements WatchSink, ProgressingWatch {
  readonly #options: StreamWatchOptions;
  /** The compact revision when the watch was created. */
  readonly #compactRevision: Revision;
  #handle: WatchHandle | undefined;
  #trace: Call<never>['trace'];
  #isRefused = false;

  constructor(options: StreamWatchOptions) {
    this.#options = options;
    this.#compactRevision = options.member.store.compactRevision();
  }

  /** Opens the watch. The store may offer batches before this returns. */
  open(range: KeyRange, source: Pick<WatchSource, 'openWatch'> = this.#options.member.store): void {
    const { call, request, startRevision } = this.#options;
    this.#trace = call.trace?.next(range);
    this.#trace?.openWatch();
    this.#handle = source.openWatch(range, startRevision, this, {
      noPuts: request.filters.includes(WATCH_FILTERS.NOPUT),
      noDeletes: request.filters.includes(WATCH_FILTERS.NODELETE),
      noPrevious: !request.prevKv,
    });
  }

  offer(batch: WatchBatch): boolean {
    const { member, call, watchId, request, whyRefused, onProgress } = this.#options;
    if (this.#isRefused) return true;
    const refused = whyRefused();
    if (refused !== undefined) {
      this.#refuse(refused);
      return true;
    }
    if (batch.kind === 'events' ? !call.admits(bytesOf(batch.events)) : call.isCongested) {
      this.#options.blocked.add(this);
      return false;
    }
    const { revision } = batch;
    if (batch.kind === 'events') this.#send(revision, this.#withoutCompacted(batch.events));
    else if (!onProgress(this, revision) && request.progressNotify) {
      call.send({ header: headerOf(member, revision), watchId });
    }
    return true;
  }

  end(error: StoreError): void {
    if (error.code === 'STORE_COMPACTED') {
      this.#cancel({ compactRevision: Number(error.details['compactRevision']) as Revision });
      return;
    }
    // A progress round that waits for this watch ends with the stream, without a response.
    this.#options.call.end(error);
  }

  /** The stream has room again. */
  unblock(): void {
    const { call, blocked } = this.#options;
    if (!call.isCongested && blocked.delete(this)) this.#handle?.resume();
  }

  progressAt(revision: Revision): void {
    this.#handle?.progressAt(revision);
  }

  close(): void {
    this.#options.blocked.delete(this);
    this.#trace?.closeWatch();
    this.#handle?.close();
  }

  /** Ends the watch, or its stream if the token of that has ended. No event follows (S51). */
  #refuse(reason: AuthRefusal): void {
    this.#isRefused = true;
    // The store must not be called back while it offers.
    void Promise.resolve().then(() => this.close());
    if (reason === 'invalidAuthToken') this.#options.call.end(refusal('loginEnded'));
    else this.#cancel({ cancelReason: shownByGo(refusal(reason)) });
  }

  #cancel(why: Pick<Given<WatchResponse>, 'compactRevision' | 'cancelReason'>): void {
    const { member, call, watchId, onEnd } = this.#options;
    call.send({ header: headerOf(member), watchId, canceled: true, ...why });
    this.#trace?.closeWatch();
    onEnd(this);
  }

  /**
   * etcd has no previous value for an event at the compact revision. The store keeps these values
   * for the native protocol (S31).
   */
  #withoutCompacted(events: readonly WatchEvent[]): readonly WatchEvent[] {
    if (events[0]?.keyValue.modRevision !== this.#compactRevision) return events;
    return events.map((event) =>
      event.keyValue.modRevision === this.#compactRevision
        ? { ...event, previous: undefined }
        : event,
    );
  }

  #send(revision: Revision, events: readonly WatchEvent[]): void {
    const { member, call, watchId, request } = this.#options;
    this.#trace?.streamed(bytesOf(events));
    const parts = request.fragment
      ? inParts(events, eventBytes, messageBytesMaxOf(member))
      : [events];
    parts.forEach((part, index) => {
      const fragment = index < parts.length - 1;
      call.send({ ...commonOf(part, member, revision), watchId, fragment });
    });
  }
}

/** The response fields that all watches with the same events share. */
type CommonPart = Pick<Given<WatchResponse>, 'header' | 'events'>;

/** The store passes the same list to all watches of a range, so it is encoded only once. */
const commonOf = derivedOnce(
  (events: readonly WatchEvent[], member: ServedMember, revision: Revision): CommonPart => ({
    header: headerOf(member, revision),
    events: events.map(toEvent),
  }),
);

const bytesOf = derivedOnce((events: readonly WatchEvent[]) =>
  events.reduce((sum, event) => sum + eventBytes(event), 0),
);

function toEvent({ kind, keyValue, previous }: WatchEvent): Event {
  const type = kind === 'put' ? EVENT_TYPES.PUT : EVENT_TYPES.DELETE;
  return { type, kv: keyValue, prevKv: previous };
}

function eventBytes({ keyValue, previous }: WatchEvent): number {
  return pairBytes(keyValue) + pairBytes(previous);
}
