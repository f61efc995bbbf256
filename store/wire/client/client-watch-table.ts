/**
 * A client's watches, which follow the current connection. One message can request progress for any
 * number of them, and responses name the watches as they become up to date.
 */
import { onAbort } from '../../../base/async/abortable';
import { finalError, type StoreError } from '../../errors';
import type { KeyRange, KvWatch, Revision, WatchOptions } from '../../kv';
import type { ClientConnection } from './client-connection';
import { checkWatch } from '../../watch';
import { ClientWatch, type WatchClient } from './client-watch';
import type { ServerBody } from '../messages';
import { lostQuorumAt } from './request-errors';
import { markShared } from './shared-events';
import { fromWireFailure } from '../wire-failure';

/** What the table needs of its client. */
export interface WatchTableHost {
  current(): ClientConnection | undefined;
  nextId(): number;
  want(): void;
  /** Why there is no connection. */
  reason(): string;
  /** The deadline for a wait that starts now. */
  deadlineMs(): number;
  /** Why no watch may start at this revision, if so. */
  refuse(startRevision: Revision): StoreError | undefined;
  /** A watch is about to be sent on the current connection. */
  beforeAttach(): void;
  /** A watch without a start revision has learnt it, or has ended. */
  onStarted(): void;
}

type WatchBody = Extract<
  ServerBody,
  { readonly kind: 'watchStarted' | 'events' | 'progress' | 'watchEnded' }
>;

/** The watches of a client. */
export class WatchTable implements WatchClient {
  readonly #host: WatchTableHost;
  readonly #watches = new Set<ClientWatch>();
  readonly #byWireId = new Map<number, ClientWatch>();
  /** Watches with a progress request that has not been sent yet. */
  readonly #due = new Set<ClientWatch>();
  /** Progress requests in flight, with the watches that they name. */
  readonly #asked = new Map<number, ClientWatch[]>();
  /** Watches that do not know their start revision yet, with how many were opened before each. */
  readonly #unstarted = new Map<ClientWatch, number>();
  /** Removes a watch's listener from its signal, which may outlive it. */
  readonly #unlisten = new Map<ClientWatch, () => void>();
  #opened = 0;
  /** The connection that carries the watches. It may already be draining. */
  #connection: ClientConnection | undefined;
  #isClosed = false;
  #failure: StoreError | undefined;

  constructor(host: WatchTableHost) {
    this.#host = host;
  }

  /** Number of open watches. */
  get size(): number {
    return this.#watches.size;
  }

  /** Number of watches ever opened. */
  get opened(): number {
    return this.#opened;
  }

  /** The id of the oldest watch or progress request that awaits a response. */
  get oldestId(): number | undefined {
    const ids = [...this.#asked]
      .filter(([id, watches]) => watches.some((watch) => watch.isAsking(id)))
      .map(([id]) => id);
    const oldest = Math.min(
      ids[0] ?? Infinity,
      this.#unstarted.keys().next().value?.wireId ?? Infinity,
    );
    return oldest === Infinity ? undefined : oldest;
  }

  /** Whether each of the first `count` watches knows its start revision, or has ended. */
  haveStarted(count: number): boolean {
    return this.#unstarted.size === 0 || (this.#unstarted.values().next().value ?? 0) >= count;
  }

  /** Opens a watch. */
  open(range: KeyRange, options: WatchOptions): KvWatch {
    const { startRevision = 0 as Revision, signal } = options;
    const watch = new ClientWatch(this, {
      range,
      startRevision,
      filter: options,
      fragments: options.fragments === true,
      deadline: () => this.#host.deadlineMs(),
    });
    if (this.#isClosed) {
      watch.fail(
        this.#failure ?? finalError('STORE_STOPPED', 'Watch failed: the client is closed'),
      );
      return watch;
    }
    const refusal = checkWatch(range, startRevision);
    if (refusal !== undefined) {
      watch.fail(refusal);
      return watch;
    }
    if (signal?.aborted === true) {
      watch.close();
      return watch;
    }
    const loss = this.#host.refuse(startRevision);
    if (loss !== undefined) {
      watch.fail(loss);
      return watch;
    }
    if (signal !== undefined) {
      const close = (): void => watch.close();
      this.#unlisten.set(watch, onAbort(signal, close));
    }
    this.#watches.add(watch);
    if (startRevision === 0) this.#unstarted.set(watch, this.#opened);
    this.#opened += 1;
    const connection = this.#host.current();
    if (connection === undefined) this.#host.want();
    else this.#attach(watch, connection);
    return watch;
  }

  /** Resumes all watches on `connection`, each from its own next revision. */
  moveTo(connection: ClientConnection): void {
    const before = this.#connection;
    this.#connection = connection;
    for (const watch of [...this.#watches]) {
      if (watch.wireId !== 0 && before?.isReady === true) {
        before.write(watch.wireId, { kind: 'cancelWatch' });
      }
      this.#detach(watch);
      this.#attach(watch, connection);
    }
  }

  /** A connection is gone; its watches wait for the next one. */
  lost(connection: ClientConnection): void {
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    for (const watch of [...this.#watches]) this.#detach(watch);
    if (this.#watches.size > 0) this.#host.want();
  }

  /** Ends all watches with an error. The table stays open. */
  fail(error: StoreError): void {
    for (const watch of [...this.#watches]) watch.fail(error);
  }

  /** A message for a watch, or for several. */
  receive(connection: ClientConnection, id: number, body: WatchBody): void {
    if (connection !== this.#connection) return;
    if (body.kind === 'progress') {
      for (const watchId of body.watchIds) this.#byWireId.get(watchId)?.progress(id, body.revision);
      return;
    }
    if (body.kind === 'events') {
      const { watchIds, revision, events, more } = body;
      if (watchIds.length > 1) markShared(events);
      for (const watchId of watchIds) this.#byWireId.get(watchId)?.receive(revision, events, more);
      return;
    }
    const watch = this.#byWireId.get(id);
    if (watch === undefined) return;
    if (body.kind === 'watchStarted') {
      watch.started(body.startRevision);
      if (this.#unstarted.delete(watch)) this.#host.onStarted();
    } else if (body.failure !== undefined) this.#ended(watch, fromWireFailure(body.failure));
  }

  /** Resends a failed progress request for the callers that are still waiting. */
  unanswered(requestId: number): void {
    const watches = this.#asked.get(requestId);
    this.#asked.delete(requestId);
    for (const watch of watches ?? []) watch.askAgain(requestId);
  }

  /** Adds the pending progress request to the frame that is about to leave. */
  writeDue(connection: ClientConnection): void {
    if (this.#due.size === 0 || connection !== this.#connection) return;
    const requestId = this.#host.nextId();
    const watches: ClientWatch[] = [];
    for (const watch of this.#due) {
      if (watch.wireId !== 0 && watch.takeDue(requestId)) watches.push(watch);
    }
    this.#due.clear();
    if (watches.length === 0) return;
    this.#asked.set(requestId, watches);
    connection.write(requestId, {
      kind: 'progress',
      watchIds: watches.map((watch) => watch.wireId),
    });
  }

  /** Fails progress requests past their deadline. Returns whether any remain. */
  expire(nowMs: number): boolean {
    let isWaiting = false;
    const cause = (): string =>
      this.#connection ? (lostQuorumAt(this.#connection) ?? 'no response') : this.#host.reason();
    for (const watch of this.#watches) if (watch.expire(nowMs, cause)) isWaiting = true;
    for (const [id, watches] of this.#asked) {
      if (!watches.some((watch) => watch.isAsking(id))) this.#asked.delete(id);
    }
    return isWaiting;
  }

  /** Ends all watches; their iterations throw `failure`, or else just end. */
  close(failure?: StoreError): void {
    this.#isClosed = true;
    this.#failure ??= failure;
    for (const watch of [...this.#watches]) {
      if (failure === undefined) watch.close();
      else watch.fail(failure);
    }
  }

  sendCredit(watch: ClientWatch, bytes: number): void {
    if (watch.wireId === 0) return;
    this.#connection?.write(watch.wireId, { kind: 'credit', bytes });
  }

  askProgress(watch: ClientWatch): void {
    this.#due.add(watch);
    if (this.#connection?.isReady === true) this.#connection.touch();
    else this.#host.want();
  }

  onWatchClosed(watch: ClientWatch): void {
    this.#watches.delete(watch);
    this.#due.delete(watch);
    this.#unlisten.get(watch)?.();
    this.#unlisten.delete(watch);
    if (this.#unstarted.delete(watch)) this.#host.onStarted();
    if (watch.wireId === 0) return;
    this.#byWireId.delete(watch.wireId);
    if (this.#connection?.isReady === true)
      this.#connection.write(watch.wireId, { kind: 'cancelWatch' });
    watch.wireId = 0;
  }

  #attach(watch: ClientWatch, connection: ClientConnection): void {
    this.#host.beforeAttach();
    this.#connection = connection;
    watch.wireId = this.#host.nextId();
    this.#byWireId.set(watch.wireId, watch);
    connection.write(watch.wireId, {
      kind: 'watch',
      range: watch.range,
      startRevision: watch.nextRevision,
      filter: watch.filter,
      fragments: watch.isFragmented,
    });
    if (watch.hasDue) this.#due.add(watch);
  }

  #detach(watch: ClientWatch): void {
    this.#byWireId.delete(watch.wireId);
    watch.detach();
  }

  #ended(watch: ClientWatch, error: StoreError): void {
    if (error.code === 'STORE_STOPPED') {
      // The replica cannot serve it; the end of the connection follows, and then the next replica.
      this.#detach(watch);
      return;
    }
    watch.fail(error);
  }
}
