/**
 * The JSON gateway: serves `POST /v3/kv/range` and the like with the same implementations as gRPC,
 * and GET pages for probes and operators.
 */
import { GatewayCall, respondError } from './gateway-call';
import { METHODS_BY_URL } from './gateway-paths';
import {
  GrpcError,
  type HeldBytes,
  type Implementation,
  type OnAnswer,
  type WebExchange,
} from '../grpc';
import { fromJson } from '../proto';
import { toGrpcError } from '../refusals';

/** The response to a GET request. */
export interface WebPage {
  readonly status: number;
  readonly contentType: string;
  readonly body: string;
}

/** Finds the page at a path; undefined if there is none. */
export type WebPages = (path: string, query: URLSearchParams) => Promise<WebPage | undefined>;

/** The services, pages and limits of a {@link Gateway}. */
export interface GatewayOptions {
  readonly implementations: readonly Implementation[];
  readonly bodyBytesMax: number;
  readonly memory: HeldBytes;
  readonly onAnswer: OnAnswer;
  readonly pages: WebPages;
}

const NOT_FOUND: WebPage = {
  status: 404,
  contentType: 'text/plain; charset=utf-8',
  body: '404 page not found\n',
};

/** Serves the requests that are not gRPC. */
export class Gateway {
  readonly #options: GatewayOptions;
  readonly #implementations: ReadonlyMap<string, Implementation>;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.#implementations = new Map(
      options.implementations.map((each) => [each.method.path, each]),
    );
  }

  serve(exchange: WebExchange): void {
    // If the client disconnects mid-request, the exchange's close event handles it.
    exchange.body.on('error', () => undefined);
    const [path = '', query] = exchange.url.split('?', 2);
    const method = METHODS_BY_URL.get(path);
    if (method === undefined) {
      // Discard the body, so that the client is not blocked on sending it.
      exchange.body.resume();
      this.#showPage(exchange, path, new URLSearchParams(query)).catch((error: unknown) =>
        respondError(exchange, toGrpcError(error)),
      );
      return;
    }
    const implementation = this.#implementations.get(method.path);
    if (implementation === undefined || exchange.method !== 'POST') {
      exchange.body.resume();
      respondError(exchange, new GrpcError('unimplemented', 'Not Implemented'));
    } else void this.#call(exchange, implementation);
  }

  async #showPage(exchange: WebExchange, path: string, query: URLSearchParams): Promise<void> {
    const isRead = exchange.method === 'GET' || exchange.method === 'HEAD';
    const page = (isRead ? await this.#options.pages(path, query) : undefined) ?? NOT_FOUND;
    const output = exchange.respond(page.status, { 'content-type': page.contentType });
    output.end(exchange.method === 'HEAD' ? undefined : page.body);
  }

  /** Reads the whole body before the first request is processed. Its size is bounded. */
  async #call(exchange: WebExchange, { method, open }: Implementation): Promise<void> {
    const call = new GatewayCall(exchange, method, this.#options);
    try {
      const body = await readBody(exchange, this.#options);
      const requests = messagesIn(body).map((json) => fromJson(method.request, json));
      const receiver = open(call);
      call.attach(receiver);
      for (const request of requests) await receiver.receive(request);
      receiver.finished();
    } catch (error) {
      const isMalformed = error instanceof RangeError || error instanceof SyntaxError;
      call.end(isMalformed ? new GrpcError('invalidArgument', error.message) : error);
    }
  }
}

/** The bytes received count against the memory limit until the exchange closes. */
function readBody(
  exchange: WebExchange,
  { bodyBytesMax, memory }: Pick<GatewayOptions, 'bodyBytesMax' | 'memory'>,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const pieces: Buffer[] = [];
    let bytes = 0;
    const take = (piece: Buffer): void => {
      if (bytes + piece.length > bodyBytesMax) {
        throw new GrpcError('resourceExhausted', 'http: request body too large');
      }
      memory.take(piece.length);
      bytes += piece.length;
      pieces.push(piece);
    };
    exchange.onClose(() => memory.hold(-bytes));
    exchange.body.on('data', (piece: Buffer) => {
      try {
        take(piece);
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
    exchange.body.once('end', () => resolve(Buffer.concat(pieces).toString()));
  });
}

/** Parses one message, or one per line. An empty body is one message without fields. */
function messagesIn(body: string): readonly unknown[] {
  if (body.trim() === '') return [{}];
  try {
    return [JSON.parse(body)];
  } catch (error) {
    const lines = body.split('\n').filter((line) => line.trim() !== '');
    if (lines.length < 2) throw error;
    return lines.map((line): unknown => JSON.parse(line));
  }
}
