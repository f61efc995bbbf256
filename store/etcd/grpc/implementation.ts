/**
 * What a server does for a method, apart from how its messages travel: the same implementations
 * serve gRPC and the JSON gateway. A call is a stream each way; the usual sorts, with one request,
 * are made of that here.
 */
import type { Given, Method, MethodKind } from '../proto';
import { GrpcError, type GrpcErrorCode } from './status';

/** A call as an implementation sees it. */
export interface Call<Response> {
  /** Headers that the caller sent. */
  readonly metadata: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** The common name in the certificate of its connection; undefined without one. */
  certifiedName(): string | undefined;
  /** Aborted when nobody waits any more: the caller has gone, or its deadline has passed. */
  readonly signal: AbortSignal;
  /** More is held for the caller than there should be: whoever can, waits for `drained`. */
  readonly isCongested: boolean;
  send(message: Given<Response>): void;
  /** Nothing follows. With an error the call has failed, with what that means to a caller. */
  end(error?: unknown): void;
}

/** Takes the requests of a call. */
export interface Receiver<Request> {
  /**
   * The next request is given when the promise, if there is one, has resolved. A failure ends the
   * call, and nothing more is given.
   */
  receive(request: Request): Promise<void> | undefined;
  /** The caller sends no more. */
  finished(): void;
  /** There is room for answers again. */
  drained(): void;
  /** The call is over, however it ended. */
  closed(): void;
}

/** A method and what is done for it. */
export interface Implementation {
  readonly method: Method<MethodKind, object, object>;
  readonly open: (call: Call<object>) => Receiver<object>;
}

/** Told how each call ended: `ok`, or the code of its failure. */
export type OnAnswer = (method: Implementation['method'], outcome: GrpcErrorCode | 'ok') => void;

/** One request, one answer. */
export function onUnary<Request extends object, Response extends object>(
  method: Method<'unary', Request, Response>,
  answer: (request: Request, call: Call<Response>) => Promise<Given<Response>>,
): Implementation {
  const open = (call: Call<Response>): Receiver<Request> =>
    new OneRequest(call, async (request) => {
      call.send(await answer(request, call));
    });
  return { method, open };
}

/** One request, any number of answers, each taken when there is room for it. */
export function onServerStream<Request extends object, Response extends object>(
  method: Method<'serverStream', Request, Response>,
  answers: (request: Request, call: Call<Response>) => AsyncIterable<Given<Response>>,
): Implementation {
  const open = (call: Call<Response>): Receiver<Request> =>
    new OneRequest(call, async (request, room) => {
      for await (const message of answers(request, call)) {
        call.send(message);
        if (!(await room())) return;
      }
    });
  return { method, open };
}

/** Any number each way. */
export function onDuplex<Request extends object, Response extends object>(
  method: Method<'duplex', Request, Response>,
  open: (call: Call<Response>) => Receiver<Request>,
): Implementation {
  return { method, open };
}

type Work<Request> = (request: Request, room: () => Promise<boolean>) => Promise<void>;

class OneRequest<Request> implements Receiver<Request> {
  readonly #call: Call<never>;
  readonly #work: Work<Request>;
  #request: Request | undefined;
  #isClosed = false;
  #wake: (() => void) | undefined;

  constructor(call: Call<never>, work: Work<Request>) {
    this.#call = call;
    this.#work = work;
  }

  receive(request: Request): undefined {
    if (this.#request !== undefined) throw wrongCount('several');
    this.#request = request;
  }

  finished(): void {
    if (this.#request === undefined) {
      this.#call.end(wrongCount('none'));
      return;
    }
    this.#work(this.#request, () => this.#room())
      .then(() => this.#call.end())
      .catch((error: unknown) => this.#call.end(error));
  }

  drained(): void {
    this.#wake?.();
  }

  closed(): void {
    this.#isClosed = true;
    this.#wake?.();
  }

  /** Resolves when there is room; with false if the call is over. */
  async #room(): Promise<boolean> {
    // Of a call that is over nothing drains any more.
    if (!this.#isClosed && this.#call.isCongested) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    return !this.#isClosed;
  }
}

function wrongCount(received: string): GrpcError {
  return new GrpcError('internal', `grpc: expected one request message, received ${received}`);
}
