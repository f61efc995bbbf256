/**
 * The requests of a client on their way: matched with answers by number, moved to another replica
 * where that is safe, and ended in time. The rule of S26 is here: a write whose frame may have left
 * is never sent again; it ends with an unknown outcome.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { storeError, type StoreError, type StoreErrorCode } from '../../errors';
import type { ClientConnection } from './client-connection';
import { WIRE_LIMITS } from '../flow-control';
import type { ClientBody, ServerBody } from '../messages';

const SWEEP_INTERVAL_MS = 250;
const RETRY_DELAY_MS = 50;

/** The replica certainly did nothing, and another one may do it. */
const RETRY_ANYTHING: ReadonlySet<StoreErrorCode> = new Set([
  'STORE_STOPPED',
  'RAFT_NO_LEADER',
  'RAFT_NOT_LEADER',
  'RAFT_PROPOSAL_DROPPED',
  'RAFT_NO_SPACE',
]);
/** For a read it does not matter what became of the first attempt. */
const RETRY_READS: ReadonlySet<StoreErrorCode> = new Set(['RAFT_LEADER_CHANGED', 'STORE_TIMEOUT']);

/** One request. */
interface Pending {
  readonly body: ClientBody;
  readonly isWrite: boolean;
  readonly deadlineMs: number;
  readonly resolve: (answer: ServerBody) => void;
  readonly reject: (error: Error) => void;
  connection: ClientConnection | undefined;
  /** Its frame has left. */
  isSent: boolean;
  /** What the last attempt ended with. */
  lastError: StoreError | undefined;
}

/** What the table needs of its client. */
export interface RequestsHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly timeoutMs: number;
  current(): ClientConnection | undefined;
  nextId(): number;
  /** A connection is needed. */
  want(): void;
  /** The replica cannot serve: go elsewhere. */
  leave(connection: ClientConnection, reason: string): void;
  /** One request less on it. */
  settle(connection: ClientConnection): void;
  /** Why there is no connection. */
  reason(): string;
  /** Ends what else has a deadline; true while there is such. */
  expire(nowMs: number): boolean;
}

/** All requests of a client. */
export class ClientRequests {
  readonly #host: RequestsHost;
  readonly #sent = new Map<number, Pending>();
  readonly #waiting = new Set<Pending>();
  #cancelSweep: Cancel | undefined;
  #isClosed = false;

  constructor(host: RequestsHost) {
    this.#host = host;
  }

  /** Whether requests wait for a connection. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Whether an answer is awaited on `connection`. */
  isUsing(connection: ClientConnection): boolean {
    for (const pending of this.#sent.values()) if (pending.connection === connection) return true;
    return false;
  }

  /** Sends a request, and resolves with its answer. */
  request(body: ClientBody, isWrite: boolean, signal?: AbortSignal): Promise<ServerBody> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) {
        reject(
          storeError('STORE_STOPPED', `Store request ${body.kind} failed: the client is closed`),
        );
        return;
      }
      const { clock, timeoutMs } = this.#host;
      const onAbort = (): void => this.#abort(pending, signal?.reason);
      const release = (): void => signal?.removeEventListener('abort', onAbort);
      const pending: Pending = {
        body,
        isWrite,
        deadlineMs: clock.monotonicMs() + timeoutMs,
        resolve: (answer) => {
          release();
          resolve(answer);
        },
        reject: (error) => {
          release();
          reject(error);
        },
        connection: undefined,
        isSent: false,
        lastError: undefined,
      };
      signal?.addEventListener('abort', onAbort, { once: true });
      if (signal?.aborted === true) {
        onAbort();
        return;
      }
      this.#send(pending);
      this.sweepLater();
    });
  }

  /** A connection is ready: sends what waits for one. */
  sendWaiting(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const pending of waiting) this.#send(pending);
  }

  /** An answer arrived; those to requests that have ended are dropped. */
  answer(connection: ClientConnection, id: number, body: ServerBody): void {
    const pending = this.#sent.get(id);
    if (pending?.connection !== connection) return;
    this.#sent.delete(id);
    pending.resolve(body);
    this.#host.settle(connection);
  }

  /** A failure arrived; false if it is for no request of this table. */
  fail(connection: ClientConnection, id: number, error: StoreError): boolean {
    const pending = this.#sent.get(id);
    if (pending?.connection !== connection) return false;
    this.#sent.delete(id);
    const isRetried = this.#mayRetry(pending, error);
    if (isRetried) {
      pending.lastError = error;
      pending.connection = undefined;
      this.#waiting.add(pending);
    } else pending.reject(error);
    // One that is far behind the others knows of a leader, and answers nothing in time.
    const isOfNoUse = RETRY_ANYTHING.has(error.code) || error.code === 'STORE_TIMEOUT';
    if (isOfNoUse) this.#host.leave(connection, error.message);
    if (isRetried) this.#retryLater();
    this.#host.settle(connection);
    return true;
  }

  /** A connection is gone: what is safe goes elsewhere, the rest has an unknown outcome. */
  lost(connection: ClientConnection, reason: string): void {
    for (const [id, pending] of this.#sent) {
      if (pending.connection !== connection) continue;
      this.#sent.delete(id);
      if (pending.isWrite && pending.isSent) {
        const message = `Outcome of ${pending.body.kind} unknown: the connection to`;
        pending.reject(
          storeError(
            'STORE_CONNECTION_LOST',
            `${message} ${connection.address} was lost: ${reason}`,
          ),
        );
        continue;
      }
      pending.connection = undefined;
      this.#waiting.add(pending);
    }
    if (this.#waiting.size > 0) this.#host.want();
  }

  /** Ends everything. */
  close(): void {
    this.#isClosed = true;
    this.#cancelSweep?.();
    for (const pending of this.#all()) {
      const code = pending.isWrite && pending.isSent ? 'STORE_CONNECTION_LOST' : 'STORE_STOPPED';
      pending.reject(
        storeError(code, `Store request ${pending.body.kind} failed: the client is closed`),
      );
    }
    this.#sent.clear();
    this.#waiting.clear();
  }

  /** Looks for passed deadlines from now on, until nothing has one. */
  sweepLater(): void {
    if (this.#cancelSweep !== undefined || this.#isClosed) return;
    this.#cancelSweep = this.#host.clock.after(SWEEP_INTERVAL_MS, () => {
      this.#cancelSweep = undefined;
      const nowMs = this.#host.clock.monotonicMs();
      const isNeeded = this.#host.expire(nowMs);
      this.#expire(nowMs);
      if (isNeeded || this.#sent.size > 0 || this.#waiting.size > 0) this.sweepLater();
    });
  }

  #send(pending: Pending): void {
    const connection = this.#host.current();
    if (connection === undefined) {
      this.#waiting.add(pending);
      this.#host.want();
      return;
    }
    const id = this.#host.nextId();
    pending.connection = connection;
    pending.isSent = false;
    this.#sent.set(id, pending);
    const refusal = write(connection, id, pending);
    if (refusal === undefined) return;
    this.#sent.delete(id);
    pending.reject(refusal);
  }

  #mayRetry(pending: Pending, error: StoreError): boolean {
    if (this.#host.clock.monotonicMs() + RETRY_DELAY_MS >= pending.deadlineMs) return false;
    if (RETRY_ANYTHING.has(error.code)) return true;
    return !pending.isWrite && RETRY_READS.has(error.code);
  }

  /** Not at once: a replica that refuses quickly would be asked in a tight loop. */
  #retryLater(): void {
    const { clock, random } = this.#host;
    clock.after(RETRY_DELAY_MS * (0.5 + random.unit() / 2), () => {
      if (!this.#isClosed) this.sendWaiting();
    });
  }

  #expire(nowMs: number): void {
    for (const [id, pending] of this.#sent) {
      if (pending.deadlineMs > nowMs) continue;
      this.#sent.delete(id);
      const error = storeError(
        'STORE_TIMEOUT',
        `Store request ${pending.body.kind} timed out: no response`,
      );
      pending.reject(error);
      if (pending.connection === undefined) continue;
      this.#host.leave(pending.connection, error.message);
      this.#host.settle(pending.connection);
    }
    for (const pending of this.#waiting) {
      if (pending.deadlineMs > nowMs) continue;
      this.#waiting.delete(pending);
      const message = `Store request ${pending.body.kind} failed: all replicas are unreachable`;
      pending.reject(
        pending.lastError ?? storeError('STORE_UNREACHABLE', `${message}: ${this.#host.reason()}`),
      );
    }
  }

  #abort(pending: Pending, reason: unknown): void {
    this.#waiting.delete(pending);
    for (const [id, each] of this.#sent) if (each === pending) this.#sent.delete(id);
    pending.reject(reason as Error);
  }

  *#all(): Iterable<Pending> {
    yield* this.#sent.values();
    yield* this.#waiting;
  }
}

/** Adds a request to the frame of this turn; the failure of one that cannot be sent. */
function write(connection: ClientConnection, id: number, pending: Pending): StoreError | undefined {
  const { kind } = pending.body;
  try {
    if (connection.write(id, pending.body, pending)) return undefined;
    const message = `Store request ${kind} is too large: it exceeds ${WIRE_LIMITS.requestBytesMax} bytes`;
    return storeError('STORE_TOO_LARGE', message);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    const message = `Failed to encode store request ${kind}: ${error.message}`;
    return storeError('STORE_INVALID', message, { cause: error });
  }
}
