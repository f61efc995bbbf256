/** The service `Watch`: any number of watches on one stream. */
import { NO_ID } from '../../../base/encoding/hex-id';
import { asRange } from '../../key-range';
import type { KeyRange, Revision } from '../../kv';
import type { Access } from '../access';
import { onDuplex, type Call, type Implementation, type Receiver } from '../grpc';
import { toKeyRange } from './kv-requests';
import { ProgressRounds } from './progress-rounds';
import { Watch, type Of, type WatchCreateRequest } from '../proto';
import { refusal, shownByGo, toGrpcError } from '../refusals';
import { headerOf, type ServedMember } from '../served-member';
import type { Tap, TappedWatch, UserStore } from '../../wire';
import { StreamWatch, type WatchResponse } from './stream-watch';

type WatchRequest = Of<typeof Watch.watch.request>;

/** -1: it names no watch. */
const NO_WATCH = 'ffffffffffffffff';
/** The most watches of one stream. An idle watch takes about a kilobyte. */
const WATCHES_MAX = 131_072;
const FIRST_KEY = Uint8Array.of(0);

/** Implements the `Watch` service on a member's store. */
export function watchCalls(member: ServedMember, access: Access): readonly Implementation[] {
  return [onDuplex(Watch.watch, (call) => new WatchStream(member, call, access))];
}

class WatchStream implements Receiver<WatchRequest> {
  readonly #member: ServedMember;
  readonly #call: Call<WatchResponse>;
  readonly #store: UserStore;
  readonly #tap: Tap | undefined;
  readonly #watches = new Map<string, StreamWatch>();
  readonly #blocked = new Set<StreamWatch>();
  readonly #progress: ProgressRounds;
  #nextId = 0;
  #isOver = false;

  constructor(member: ServedMember, call: Call<WatchResponse>, access: Access) {
    this.#member = member;
    this.#call = call;
    this.#store = access.untappedStoreOf(call);
    this.#tap = access.tapOf(call);
    this.#progress = new ProgressRounds({
      currentRevision: () => member.store.currentRevision(),
      watches: () => this.#watches.values(),
      answer: (revision) => call.send({ header: headerOf(member, revision), watchId: NO_WATCH }),
    });
  }

  receive(request: WatchRequest): Promise<void> | undefined {
    const { createRequest, cancelRequest, progressRequest } = request;
    if (createRequest !== undefined) {
      // A member that lags needs the caller later, when it applies `auth enable`.
      const verifying = this.#store.verify();
      if (verifying === undefined) return this.#admit(createRequest);
      return verifying.then(() => (this.#isOver ? undefined : this.#admit(createRequest)));
    }
    if (cancelRequest !== undefined) this.#cancel(cancelRequest.watchId);
    else if (progressRequest !== undefined) this.#progress.ask();
    return undefined;
  }

  finished(): void {
    // A client that has finished sending still receives events until it disconnects.
  }

  drained(): void {
    for (const watch of [...this.#blocked]) watch.unblock();
  }

  closed(): void {
    this.#isOver = true;
    for (const watch of this.#watches.values()) watch.close();
    this.#watches.clear();
  }

  /** Creates the watch at once if it is permitted. Otherwise catches up and checks again. */
  #admit(request: Of<typeof WatchCreateRequest>): Promise<void> | undefined {
    const range = rangeOf(request);
    if (this.#store.mayRead(range)) return this.#start(request, range);
    return this.#store.requireReading(range).then(
      () => (this.#isOver ? undefined : this.#start(request, range)),
      (error: unknown) => this.#refuse(range, shownByGo(toGrpcError(error))),
    );
  }

  #refuse(range: KeyRange, cancelReason: string): void {
    this.#call.trace?.next(range).end(cancelReason);
    this.#call.send({
      header: headerOf(this.#member),
      watchId: NO_WATCH,
      created: true,
      canceled: true,
      cancelReason,
    });
  }

  /** While a fault holds a watch, the stream's later requests wait, to keep their order. */
  #start(request: Of<typeof WatchCreateRequest>, range: KeyRange): Promise<void> | undefined {
    const cancelReason = this.#problemOf(request, range);
    if (cancelReason !== undefined) this.#refuse(range, cancelReason);
    else if (this.#tap === undefined) this.#create(request, range);
    else {
      const tapped = this.#tap.watch(range, request.startRevision, (why) => this.#call.end(why));
      return tapped.admitted.then(() =>
        this.#isOver ? tapped.close() : this.#create(request, range, tapped),
      );
    }
    return undefined;
  }

  #create(request: Of<typeof WatchCreateRequest>, range: KeyRange, tapped?: TappedWatch): void {
    const watchId = request.watchId === NO_ID ? this.#freeId() : request.watchId;
    const next = (this.#member.store.localRevision() + 1) as Revision;
    const watch = new StreamWatch({
      member: this.#member,
      call: this.#call,
      watchId,
      request,
      startRevision: request.startRevision === 0 ? next : request.startRevision,
      blocked: this.#blocked,
      whyRefused: this.#store.lastingReader(range),
      onProgress: (each, revision) => this.#progress.reached(each, revision),
      onEnd: (each) => {
        this.#watches.delete(watchId);
        this.#blocked.delete(each);
        this.#progress.left(each);
      },
    });
    this.#watches.set(watchId, watch);
    // Written first: the store may offer while the watch is being opened.
    this.#call.send({ header: headerOf(this.#member), watchId, created: true });
    watch.open(range, tapped);
    if (this.#watches.has(watchId)) this.#progress.joined(watch);
  }

  /** Why the watch cannot be created, in etcd's wording. */
  #problemOf(request: Of<typeof WatchCreateRequest>, { start, end }: KeyRange): string | undefined {
    if (request.startRevision < 0) return refusal('compacted').message;
    if (end !== undefined && Buffer.compare(start, end) >= 0) return 'mvcc: watcher range is empty';
    if (this.#watches.has(request.watchId) && request.watchId !== NO_ID) {
      return 'mvcc: duplicate watch ID provided on the WatchStream';
    }
    return this.#watches.size < WATCHES_MAX ? undefined : refusal('tooManyRequests').message;
  }

  #cancel(watchId: string): void {
    const watch = this.#watches.get(watchId);
    if (watch === undefined) return;
    this.#watches.delete(watchId);
    watch.close();
    this.#call.send({ header: headerOf(this.#member), watchId, canceled: true });
    this.#progress.left(watch);
  }

  /** Counts from 0 as etcd does, skipping IDs that the client has chosen. */
  #freeId(): string {
    for (;;) {
      const watchId = (this.#nextId++).toString(16).padStart(16, '0');
      if (!this.#watches.has(watchId)) return watchId;
    }
  }
}

/** An empty key means the lowest key. */
function rangeOf({ key, rangeEnd }: Of<typeof WatchCreateRequest>): KeyRange {
  return asRange(toKeyRange(key.length === 0 ? FIRST_KEY : key, rangeEnd));
}
