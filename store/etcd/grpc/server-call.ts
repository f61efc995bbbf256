/** One call on an HTTP/2 stream: frames out, and the trailers that say how it ended. */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Http2Headers, Http2Stream } from '../../../base/http';
import type { HeldBytes } from './held-bytes';
import type { Call, Implementation, OnAnswer } from './implementation';
import { framePieces } from './message-frames';
import { GrpcError, trailersOf } from './status';
import { parseTimeoutMs } from './timeout';

/** What a call needs of its server. */
export interface ServerCallOptions {
  readonly clock: Clock;
  readonly memory: HeldBytes;
  readonly onAnswer: OnAnswer;
  /** Converts an implementation's error to the status for the caller. */
  readonly toGrpcError: (error: unknown) => GrpcError;
  /** The common name in the client's certificate. */
  readonly certifiedName: () => string | undefined;
}

const HEADERS = { ':status': '200', 'content-type': 'application/grpc' } as const;
/** A stream that buffers more than this has a slow reader. */
const CONGESTED_BYTES = 1024 * 1024;
/** The longest that a timer waits. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const GONE = new GrpcError('cancelled', 'context canceled');

/** The server side of a gRPC call. */
export class ServerCall implements Call<object> {
  readonly metadata: Http2Headers;
  readonly #stream: Http2Stream;
  /** Undefined if there is no such method. */
  readonly #method: Implementation['method'] | undefined;
  readonly #options: ServerCallOptions;
  /** Created lazily, because most calls end before anything could abort them. */
  #controller: AbortController | undefined;
  #cancelDeadline: Cancel | undefined;
  #hasEnded = false;

  constructor(
    stream: Http2Stream,
    headers: Http2Headers,
    method: Implementation['method'] | undefined,
    options: ServerCallOptions,
  ) {
    this.metadata = headers;
    this.#stream = stream;
    this.#method = method;
    this.#options = options;
  }

  certifiedName(): string | undefined {
    return this.#options.certifiedName();
  }

  get signal(): AbortSignal {
    if (this.#controller !== undefined) return this.#controller.signal;
    const controller = new AbortController();
    this.#controller = controller;
    const { 'grpc-timeout': timeout } = this.metadata;
    const timeoutMs = timeout === undefined ? undefined : parseTimeoutMs(timeout);
    if (this.#stream.isClosed) controller.abort(GONE);
    else if (timeoutMs !== undefined) {
      this.#cancelDeadline = this.#options.clock.after(Math.min(timeoutMs, TIMEOUT_MS_MAX), () =>
        controller.abort(new GrpcError('deadlineExceeded', 'context deadline exceeded')),
      );
    }
    return controller.signal;
  }

  get isCongested(): boolean {
    const { queuedBytes } = this.#stream;
    return queuedBytes > (this.#options.memory.isFull ? 0 : CONGESTED_BYTES);
  }

  send(message: object): void {
    if (this.#method === undefined || this.#hasEnded) return;
    if (!this.#stream.hasResponded) this.#stream.respond(HEADERS, { hasTrailers: true });
    const pieces = framePieces(this.#method.response, message);
    for (const piece of pieces) this.#stream.write(piece);
  }

  end(error?: unknown): void {
    if (this.#hasEnded) return;
    const failure = error === undefined ? undefined : this.#options.toGrpcError(error);
    this.#hasEnded = true;
    if (this.#method) this.#options.onAnswer(this.#method, failure?.code ?? 'ok');
    const trailers = trailersOf(failure);
    this.#stream.end(this.#stream.hasResponded ? { ...trailers } : { ...HEADERS, ...trailers });
  }

  /** The stream is over. */
  closed(): void {
    this.#hasEnded = true;
    this.#cancelDeadline?.();
    this.#controller?.abort(GONE);
  }
}
