/**
 * Method implementations, independent of the transport, so that they serve both gRPC and the JSON
 * gateway. Every call is a bidirectional stream; unary and server-streaming calls build on that.
 */
import type { CertifiedNames } from '../../../base/tls';
import type { MemoryShare } from '../../client-memory';
import type { Given, Method, MethodKind } from '../proto';
import { GrpcError, type GrpcErrorCode } from './status';
import type { Client, Traced } from '../../load/request-trace';

/** A call as an implementation sees it. */
export interface Call<Response> extends Traced {
  /** Headers that the caller sent. */
  readonly metadata: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** The names in the client's certificate. As in etcd, the gateway ignores certificates. */
  readonly certificate?: CertifiedNames;
  /** The certificate that the gateway ignores. It only names the client for faults. */
  readonly ignoredCertificate?: CertifiedNames | undefined;
  /** Identifies the gRPC connection that carries the call. */
  readonly connection?: symbol;
  /** The time until its deadline, if a gRPC client has set one. */
  readonly timeoutMs?: number | undefined;
  /** Aborts when the caller disconnects or its deadline passes. */
  readonly signal: AbortSignal;
  /** Too much is buffered for the caller. A producer that can should wait for `drained`. */
  readonly isCongested: boolean;
  /** What the call's connection holds of the member's memory. */
  readonly memory: MemoryShare;
  /** Whether a stream's connection has room for events of this size. If not, `drained` follows. */
  admits(bytes: number): boolean;
  send(message: Given<Response>): void;
  /** Ends the call. An error is converted to a gRPC status for the caller. */
  end(error?: unknown): void;
}

/** Takes the requests of a call. */
export interface Receiver<Request> {
  /**
   * Handles a request. If it returns a promise, the next request waits for it. A failure ends the
   * call, and no further request is delivered.
   */
  receive(request: Request): Promise<void> | undefined;
  /** The caller sends no more. */
  finished(): void;
  /** There is room for responses again. */
  drained(): void;
  /** The call is over, however it ended. */
  closed(): void;
}

/** A method with its handler. */
export interface Implementation {
  readonly method: Method<MethodKind, object, object>;
  readonly open: (call: Call<object>) => Receiver<object>;
}

/** The method of a call that is counted. */
export type MeteredMethod = Pick<Implementation['method'], 'path' | 'kind'>;

/** Counts the messages of one call, and how it ends. */
export interface CallMeter extends Traced {
  received(bytes: number): void;
  sent(bytes: number): void;
  /** Called once. A call that its caller abandons ends as `cancelled`. */
  ended(outcome: GrpcErrorCode | 'ok', message?: string): void;
}

/** Called when a call starts. */
export type MeterCall = (
  method: MeteredMethod,
  metadata: Call<never>['metadata'],
  client: Client,
) => CallMeter;

/** Implements a method with one request and one response. `answer` may throw or reject. */
export function onUnary<Request extends object, Response extends object>(
  method: Method<'unary', Request, Response>,
  answer: (request: Request, call: Call<Response>) => Promise<Given<Response>>,
): Implementation {
  const work: Work<Request, Response> = (request, call) =>
    answer(request, call).then((response) => {
      call.trace?.enter('respond');
      call.send(response);
      call.end();
    });
  return { method, open: (call) => new OneRequest(call, work) };
}

/** Implements a server stream. The next response is pulled only when there is room for it. */
export function onServerStream<Request extends object, Response extends object>(
  method: Method<'serverStream', Request, Response>,
  answers: (request: Request, call: Call<Response>) => AsyncIterable<Given<Response>>,
): Implementation {
  const work: Work<Request, Response> = async (request, call, receiver) => {
    for await (const message of answers(request, call)) {
      call.trace?.enter('respond');
      call.send(message);
      if (!(await receiver.room())) break;
    }
    call.end();
  };
  return { method, open: (call) => new OneRequest(call, work) };
}

/** Implements a bidirectional stream. */
export function onDuplex<Request extends object, Response extends object>(
  method: Method<'duplex', Request, Response>,
  open: (call: Call<Response>) => Receiver<Request>,
): Implementation {
  return { method, open };
}

/** Answers a request and ends the call, unless it fails. */
type Work<Request, Response> = (
  request: Request,
  call: Call<Response>,
  receiver: OneRequest<Request, Response>,
) => Promise<void>;

class OneRequest<Request, Response> implements Receiver<Request> {
  readonly #call: Call<Response>;
  readonly #work: Work<Request, Response>;
  #request: Request | undefined;
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor(call: Call<Response>, work: Work<Request, Response>) {
    this.#call = call;
    this.#work = work;
  }

  receive(request: Request): undefined {
    if (this.#request !== undefined) throw wrongCount('several');
    this.#request = request;
  }

  finished(): void {
    const end = (error: unknown): void => this.#call.end(error);
    try {
      if (this.#request === undefined) throw wrongCount('none');
      this.#work(this.#request, this.#call, this).catch(end);
    } catch (error) {
      end(error);
    }
  }

  drained(): void {
    this.#wake?.();
  }

  closed(): void {
    this.#isClosed = true;
    this.#wake?.();
  }

  /** Resolves when there is room; with false if the call is over. */
  async room(): Promise<boolean> {
    // A closed call never drains.
    if (!this.#isClosed && this.#call.isCongested) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    return !this.#isClosed;
  }
}

function wrongCount(received: string): GrpcError {
  return new GrpcError('internal', `grpc: expected one request message, received ${received}`);
}
