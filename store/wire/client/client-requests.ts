/**
 * The pending requests of a client: matched with responses by id, moved to another replica where
 * that is safe (`pending-request.ts`), and ended at their deadline. Writes pass admission first
 * (R110).
 */
import { Admission } from '../../../base/async/admission/admission';
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { storeError, type StoreError } from '../../errors';
import { txnBytes } from '../../mvcc';
import type { ClientConnection } from './client-connection';
import { WIRE_LIMITS } from '../flow-control';
import type { ClientBody, ServerBody } from '../messages';
import { isReplicaUnusable, PendingRequest, type RequestKind } from './pending-request';
import {
  closedError,
  neverSentError,
  replacedError,
  timeoutError,
  whyLeft,
  withLostQuorum,
} from './request-errors';
import type { RunningTime } from './running-time';
import { writeRequest } from './write-request';
import type { WriteSessions } from './write-sessions';

const SWEEP_INTERVAL_MS = 250;
const RETRY_DELAY_MS = 50;
/** On a full disk, retries stop this early: one that the deadline cuts off would hide the cause. */
const NO_SPACE_MARGIN_MS = 2_000;
/** A client's writes are sent in the order of its calls. */
const IN_ORDER = { flow: 'client' };

/** What the table needs of its client. */
export interface RequestsHost {
  readonly clock: Clock;
  /** For deadlines. Its timer is the sweep's. */
  readonly time: RunningTime;
  readonly random: Random;
  readonly timeoutMs: number;
  readonly sessions: WriteSessions;
  readonly watches: {
    /** How many were ever opened. */
    readonly opened: number;
    /** Whether each of the first `count` knows its start revision, or has ended. */
    haveStarted(count: number): boolean;
  };
  current(): ClientConnection | undefined;
  nextId(): number;
  /** A connection is needed. */
  want(): void;
  /** Fails over from a replica that cannot serve. */
  leave(connection: ClientConnection, reason: string): void;
  /** Called when a request on this connection has ended. */
  settle(connection: ClientConnection): void;
  /** Repeats a renewal beside its busy connection. */
  detour(connection: ClientConnection, id: number, body: ClientBody): void;
  /** Why there is no connection. */
  reason(): string;
  /** Whether no retry can succeed, because another cluster is at the endpoints. */
  isReplaced(): boolean;
  /** Expires the other waits that have a deadline. Returns whether any remain. */
  expire(nowMs: number): boolean;
}

export class ClientRequests {
  readonly #host: RequestsHost;
  /** In the order of their ids. */
  readonly #sent = new Map<number, PendingRequest>();
  readonly #waiting = new Set<PendingRequest>();
  /** Writes that were made to wait for the start of a watch. Some may have ended since. */
  readonly #held = new Set<PendingRequest>();
  /** Writes that are not admitted yet, oldest first. */
  readonly #queued = new Set<PendingRequest>();
  readonly #admission: Admission<PendingRequest>;
  #cancelSweep: Cancel | undefined;
  #cancelRetry: Cancel | undefined;
  #isClosed = false;
  #failure: StoreError | undefined;

  constructor(host: RequestsHost) {
    this.#host = host;
    this.#admission = new Admission({
      clock: host.time,
      timeoutMs: host.timeoutMs,
      queuedBytesMax: Infinity,
      propose: (pending) => {
        this.#queued.delete(pending);
        this.#send(pending);
      },
      reject: (pending) => this.#rejectQueued(pending),
    });
  }

  /** Whether requests wait for a connection. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** The id of the request that has waited longest for its response. */
  get oldestId(): number | undefined {
    return this.#sent.keys().next().value;
  }

  /** Whether a response is awaited on `connection`. */
  isUsing(connection: ClientConnection): boolean {
    for (const pending of this.#sent.values()) if (pending.connection === connection) return true;
    return false;
  }

  /**
   * Sends a request, and resolves with its response. If `signal` aborts, it rejects with the
   * reason, except for a write that may have been sent, whose outcome is unknown.
   */
  request(body: ClientBody, kind: RequestKind, signal?: AbortSignal): Promise<ServerBody> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) {
        reject(this.#failure ?? closedError(body));
        return;
      }
      const { time, timeoutMs, watches } = this.#host;
      const nowMs = time.monotonicMs();
      const pending = new PendingRequest({
        body,
        kind,
        startMs: nowMs,
        deadlineMs: nowMs + timeoutMs,
        watchesBefore: watches.opened,
        resolve,
        reject,
      });
      if (signal?.aborted === true) {
        pending.abort(signal.reason);
        return;
      }
      if (signal) pending.listenTo(signal, () => this.#abort(pending, signal.reason));
      if (kind === 'write') {
        // Writes that ended without a response would otherwise delay this one.
        if (this.#pendingCount === 0) this.#admission.restart();
        this.#queued.add(pending);
        pending.ticket = this.#admission.offer(pending, bytesOf(body), IN_ORDER, nowMs);
      } else this.#send(pending);
      this.sweepLater();
    });
  }

  /** A connection or a session is ready: sends what waits for one. */
  sendWaiting(): void {
    if (this.#waiting.size === 0) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    this.#held.clear();
    for (const pending of waiting) this.#send(pending);
  }

  /** Ends the requests that wait for a connection or a session, or the chosen ones among them. */
  rejectWaiting(error: StoreError, isChosen: (each: PendingRequest) => boolean = () => true): void {
    for (const pending of [...this.#waiting].filter(isChosen)) {
      this.#waiting.delete(pending);
      pending.giveUp(error);
      this.#served(pending);
    }
  }

  /** A watch has started: sends the writes that waited for it, and for no later one. */
  sendHeld(): void {
    for (const pending of this.#held) {
      if (!this.#host.watches.haveStarted(pending.start.watchesBefore)) return;
      this.#held.delete(pending);
      if (this.#waiting.delete(pending)) this.#send(pending);
    }
  }

  /** Handles a response. One for a request that has already ended is dropped. */
  answer(connection: ClientConnection, id: number, body: ServerBody): void {
    const pending = this.#sent.get(id);
    if (pending?.connection !== connection) return;
    this.#sent.delete(id);
    pending.resolve(body);
    this.#served(pending);
    this.#host.settle(connection);
  }

  /** A failure arrived; false if it is for no request of this table. */
  fail(connection: ClientConnection, id: number, failure: StoreError): boolean {
    const pending = this.#sent.get(id);
    if (pending?.connection !== connection) return false;
    const error = withLostQuorum(failure, connection);
    this.#sent.delete(id);
    const { sessions } = this.#host;
    const isExpired = error.code === 'STORE_SESSION_EXPIRED';
    if (isExpired && pending.session !== undefined) sessions.expired(pending.session);
    const isRetried = pending.failed(error) && (isExpired || this.#hasTime(pending, error));
    if (!isRetried) pending.reject(error);
    else if (isExpired) this.#send(pending);
    else this.#waiting.add(pending);
    if (pending.start.body.kind === 'openSession') this.#sessionFailed(error);
    // A rejection for overload overtakes earlier writes, and must not make room for more.
    if (error.code === 'STORE_OVERLOADED' && pending.ticket) this.#admission.backOff();
    else if (!isRetried) this.#served(pending);
    if (isReplicaUnusable(error)) this.#host.leave(connection, whyLeft(connection, error));
    if (isRetried && !isExpired) this.#retryLater();
    this.#host.settle(connection);
    return true;
  }

  /** A connection is gone: what is safe goes elsewhere, the rest has an unknown outcome. */
  lost(connection: ClientConnection, reason: string): void {
    for (const [id, pending] of this.#sent) {
      if (pending.connection !== connection) continue;
      this.#sent.delete(id);
      if (pending.isSent && !pending.isRepeatable) {
        const message = `Outcome of ${pending.start.body.kind} unknown: the connection to`;
        pending.reject(
          storeError(
            'STORE_CONNECTION_LOST',
            `${message} ${connection.address} was lost: ${reason}`,
          ),
        );
        continue;
      }
      pending.abandon(pending.isSent);
      this.#waiting.add(pending);
    }
    // It may have been draining beside a current one.
    this.sendWaiting();
  }

  /** A connection is still open but no longer trusted: repeats elsewhere what can be repeated. */
  reclaim(connection: ClientConnection): void {
    for (const [id, pending] of this.#sent) {
      if (pending.connection !== connection || !pending.isRepeatable) continue;
      this.#sent.delete(id);
      pending.abandon(true);
      this.#waiting.add(pending);
    }
    this.sendWaiting();
    this.#host.settle(connection);
  }

  /** Fails all pending requests, and rejects new ones, with `failure` if there is one. */
  close(failure?: StoreError): void {
    this.#isClosed = true;
    this.#failure ??= failure;
    this.#cancelSweep?.();
    this.#cancelRetry?.();
    for (const pending of [...this.#sent.values(), ...this.#waiting, ...this.#queued]) {
      this.#unqueue(pending);
      pending.abandon(pending.isSent);
      pending.close(failure ?? closedError(pending.start.body));
    }
    this.#sent.clear();
    this.#waiting.clear();
  }

  /** Sweeps for expired deadlines periodically, while anything has one. */
  sweepLater(): void {
    if (this.#cancelSweep !== undefined || this.#isClosed) return;
    this.#cancelSweep = this.#host.time.after(SWEEP_INTERVAL_MS, () => {
      this.#cancelSweep = undefined;
      const nowMs = this.#host.time.monotonicMs();
      const isNeeded = this.#host.expire(nowMs);
      this.#expire(nowMs);
      this.#admission.tick(nowMs);
      if (isNeeded || this.#pendingCount > 0) this.sweepLater();
    });
  }

  get #pendingCount(): number {
    return this.#sent.size + this.#waiting.size + this.#queued.size;
  }

  #send(pending: PendingRequest): void {
    const connection = this.#host.current();
    if (connection === undefined || !this.#prepare(pending)) {
      this.#waiting.add(pending);
      this.#host.want();
      return;
    }
    const id = this.#host.nextId();
    pending.id = id;
    pending.connection = connection;
    pending.isSent = false;
    this.#sent.set(id, pending);
    const refusal = writeRequest(connection, id, pending, this.#host.time);
    if (refusal === undefined) return;
    this.#sent.delete(id);
    pending.giveUp(refusal);
  }

  /** Gives a write its id. False if it has to wait. */
  #prepare(pending: PendingRequest): boolean {
    if (!pending.needsSession) return true;
    const session = this.#host.sessions.take();
    // A watch that moved to another replica before it knew its start could miss this write.
    const isHeld = !this.#host.watches.haveStarted(pending.start.watchesBefore);
    if (isHeld) this.#held.add(pending);
    if (session === 'opening' || isHeld) return false;
    pending.identify(session);
    return true;
  }

  /** Whether another attempt can end before the deadline. */
  #hasTime(pending: PendingRequest, error: StoreError): boolean {
    const { time, timeoutMs } = this.#host;
    const isFull = error.code === 'RAFT_NO_SPACE' && !pending.isInDoubt;
    const marginMs = isFull ? Math.min(NO_SPACE_MARGIN_MS, timeoutMs / 2) : RETRY_DELAY_MS;
    return time.monotonicMs() + marginMs < pending.deadlineMs;
  }

  /** If a full disk has rejected a session, records that as the cause for the writes that wait. */
  #sessionFailed(error: StoreError): void {
    if (error.code !== 'RAFT_NO_SPACE') return;
    for (const pending of this.#waiting) if (pending.needsSession) pending.lastError = error;
  }

  /** Delayed, so that a replica that rejects quickly is not retried in a tight loop. */
  #retryLater(): void {
    const { clock, random } = this.#host;
    this.#cancelRetry ??= clock.after(RETRY_DELAY_MS * (0.5 + random.unit() / 2), () => {
      this.#cancelRetry = undefined;
      this.sendWaiting();
    });
  }

  #expire(nowMs: number): void {
    // Those that wait come first: leaving a replica changes the reason for their failure.
    for (const pending of this.#queued) {
      if (pending.deadlineMs > nowMs) break;
      this.#rejectQueued(pending);
    }
    for (const pending of this.#waiting) {
      if (pending.deadlineMs > nowMs) continue;
      this.#waiting.delete(pending);
      const lastError = this.#host.isReplaced() ? undefined : pending.lastError;
      pending.giveUp(lastError ?? this.#neverSent(pending.start.body));
    }
    for (const [id, pending] of this.#sent) {
      pending.prolongIfArriving(nowMs + this.#host.timeoutMs);
      const { connection, start } = pending;
      if (connection && pending.takeDetour(nowMs)) this.#host.detour(connection, id, start.body);
      if (pending.deadlineMs > nowMs) continue;
      this.#sent.delete(id);
      const error = timeoutError(pending.start.body, pending.connection);
      pending.reject(error);
      if (pending.connection === undefined) continue;
      this.#host.leave(pending.connection, whyLeft(pending.connection, error));
      this.#host.settle(pending.connection);
    }
  }

  #served({ ticket }: PendingRequest): void {
    if (ticket !== undefined) this.#admission.applied(ticket);
  }

  #unqueue(pending: PendingRequest): void {
    this.#queued.delete(pending);
    if (pending.ticket !== undefined) this.#admission.withdraw(pending.ticket);
  }

  #rejectQueued(pending: PendingRequest): void {
    this.#unqueue(pending);
    const { body } = pending.start;
    const message = `Store request ${body.kind} rejected: too many requests are waiting`;
    const isServing = this.#host.current()?.hasLeader === true;
    pending.giveUp(isServing ? storeError('STORE_OVERLOADED', message) : this.#neverSent(body));
  }

  #neverSent(body: ClientBody): StoreError {
    const reason = this.#host.reason();
    if (this.#host.isReplaced()) return replacedError(`Store request ${body.kind}`, reason);
    return neverSentError(body, this.#host.current(), reason);
  }

  #abort(pending: PendingRequest, reason: unknown): void {
    this.#unqueue(pending);
    // Its response will be ignored.
    this.#served(pending);
    this.#waiting.delete(pending);
    this.#sent.delete(pending.id);
    pending.abort(reason);
  }
}

/** About the size of a write's keys and values. An oversized one is never sent. */
function bytesOf(body: ClientBody): number {
  let bytes = 0;
  if (body.kind === 'txn') bytes = txnBytes(body.txn);
  else if (body.kind === 'optimisticPut') bytes = body.key.length + body.value.length;
  return bytes > WIRE_LIMITS.requestBytesMax ? 0 : bytes;
}
