/**
 * Calls etcd's services over HTTP/2, on any available member. A read is retried on another member
 * after a transient failure; a write only if it definitely had no effect (S26).
 */
import { BoundedQueue } from '../../../base/async/bounded-queue';
import { delay, type Cancel, type Clock } from '../../../base/ports/clock';
import type { Http2Connection, Http2End, Http2Request } from '../../../base/ports/http2-client';
import { isStoreError, storeError, type StoreError, type StoreErrorCode } from '../../errors';
import { errorOfTrailers, GrpcError, frameMessage, MessageReader } from '../grpc';
import type { Given, Method, MethodKind } from '../proto';
import { failureOf } from './failure';
import { EtcdMembers, type EtcdMembersOptions } from './members';

/** A method of any kind with these message types. */
type AnyMethod<Request extends object, Response extends object> = Method<
  MethodKind,
  Request,
  Response
>;

/** Includes failover, and is longer than etcd's own request timeout. */
const TIMEOUT_MS = 10_000;
/** A response may hold 10,000 pairs, and etcd never truncates one by size. */
const MESSAGE_BYTES_MAX = 0x7fff_ffff;
const PAUSE_MS = 50;
/** The request definitely had no effect, so another member may get it. */
const RETRY_ANYTHING: ReadonlySet<StoreErrorCode> = new Set([
  'RAFT_NO_LEADER',
  'STORE_UNREACHABLE',
]);
/** The outcome is unknown, which is harmless for a read. */
const RETRY_READS: ReadonlySet<StoreErrorCode> = new Set([
  'RAFT_LEADER_CHANGED',
  'STORE_TIMEOUT',
  'STORE_CONNECTION_LOST',
]);

/** A gRPC client with retries and failover across etcd's members. */
export class EtcdCalls {
  readonly clock: Clock;
  readonly #members: EtcdMembers;

  constructor(options: EtcdMembersOptions) {
    this.clock = options.clock;
    this.#members = new EtcdMembers(options);
  }

  /** Sends one request and returns one response, also for a streaming method. */
  async ask<Request extends object, Response extends object>(
    method: AnyMethod<Request, Response>,
    message: Given<Request>,
    { isWrite = false, signal }: { isWrite?: boolean; signal?: AbortSignal | undefined } = {},
  ): Promise<Response> {
    const deadlineMs = this.clock.monotonicMs() + TIMEOUT_MS;
    for (;;) {
      const connection = await this.#members.connection(deadlineMs, signal);
      try {
        return await this.#attempt(connection, method, message, { deadlineMs, signal });
      } catch (error) {
        if (!isStoreError(error) || !mayRetry(error, false)) throw error;
        this.#members.leave(connection, error.message);
        if (!mayRetry(error, isWrite) || this.clock.monotonicMs() >= deadlineMs) throw error;
      }
      await delay(this.clock, PAUSE_MS, signal);
    }
  }

  /** Sends one request and yields its responses. Leaving the loop or aborting ends the call. */
  async *follow<Request extends object, Response extends object>(
    method: AnyMethod<Request, Response>,
    message: Given<Request>,
    signal: AbortSignal,
  ): AsyncGenerator<Response, void, undefined> {
    const deadlineMs = this.clock.monotonicMs() + TIMEOUT_MS;
    const connection = await this.#members.connection(deadlineMs, signal);
    const messages = new BoundedQueue<Response>({ capacity: Number.POSITIVE_INFINITY });
    const request = this.#begin(
      connection,
      method,
      (given) => messages.push(given),
      (error) => messages.end(error),
    );
    const onAbort = (): void => messages.end();
    signal.addEventListener('abort', onAbort, { once: true });
    // A closing connection has no keepalive, so a stream that stayed on it could hang unnoticed.
    const stopListening = this.#members.onLeave((reason) => messages.end(lost(reason, false)));
    // The request stream stays open, because etcd ends a watch when it is closed.
    request.write(frameMessage(method.request, message));
    try {
      yield* messages;
    } finally {
      stopListening();
      signal.removeEventListener('abort', onAbort);
      request.cancel();
    }
  }

  /** Ends all streams, and sends further calls to the next member. */
  failOver(reason: string): void {
    this.#members.leaveCurrent(reason);
  }

  close(): void {
    this.#members.close();
  }

  #attempt<Request extends object, Response extends object>(
    connection: Http2Connection,
    method: AnyMethod<Request, Response>,
    message: Given<Request>,
    {
      deadlineMs,
      signal,
    }: { readonly deadlineMs: number; readonly signal?: AbortSignal | undefined },
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      let answer: Response | undefined;
      const settle = (error: Error | undefined): void => {
        cancelTimer();
        signal?.removeEventListener('abort', onAbort);
        if (error === undefined && answer !== undefined) resolve(answer);
        else reject(error ?? lost('no response', false));
      };
      const request = this.#begin(connection, method, (given) => (answer = given), settle);
      const onAbort = (): void => {
        settle(signal?.reason as Error);
        request.cancel();
      };
      const cancelTimer: Cancel = this.clock.after(deadlineMs - this.clock.monotonicMs(), () => {
        settle(storeError('STORE_TIMEOUT', `etcd request timed out: ${method.path}`));
        request.cancel();
      });
      signal?.addEventListener('abort', onAbort, { once: true });
      request.write(frameMessage(method.request, message));
      request.finish();
    });
  }

  #begin<Request extends object, Response extends object>(
    connection: Http2Connection,
    method: AnyMethod<Request, Response>,
    onMessage: (message: Response) => void,
    onEnd: (error: StoreError | undefined) => void,
  ): Http2Request {
    const reader = new MessageReader(MESSAGE_BYTES_MAX);
    let failure: StoreError | undefined;
    const request = connection.request(headersOf(method.path), {
      onData: (piece) => {
        if (failure !== undefined) return;
        try {
          for (const bytes of reader.push(piece)) onMessage(method.response.decode(bytes));
        } catch (error) {
          if (!(error instanceof RangeError || error instanceof GrpcError)) throw error;
          failure = lost(error.message, false);
          request.cancel();
        }
      },
      onEnd: (end) => onEnd(failure ?? errorOfEnd(end)),
    });
    return request;
  }
}

/** With `hasleader`, a member without a leader rejects the call at once and without effect. */
function headersOf(path: string): Readonly<Record<string, string>> {
  return {
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    te: 'trailers',
    hasleader: 'true',
  };
}

function mayRetry({ code }: StoreError, isWrite: boolean): boolean {
  return RETRY_ANYTHING.has(code) || (!isWrite && RETRY_READS.has(code));
}

function errorOfEnd(end: Http2End): StoreError | undefined {
  if (end.kind === 'broken') return lost(end.reason, end.isRefused);
  const error = errorOfTrailers(end.trailers);
  return error === undefined ? undefined : failureOf(error);
}

function lost(reason: string, isRefused: boolean): StoreError {
  return storeError(
    isRefused ? 'STORE_UNREACHABLE' : 'STORE_CONNECTION_LOST',
    `No response from etcd, outcome unknown: ${reason}`,
  );
}
