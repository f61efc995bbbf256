/** One HTTP/2 request: receives its body, and writes the response as fast as the client reads. */
import type { CommonDeadline } from '../../../base/async/common-deadline';
import {
  CONNECTION_HEADERS,
  utf8HeaderValue,
  type Http2Headers,
  type Http2Stream,
  type StreamReader,
} from '../../../base/http';
import { ABORTED, sharedAbortController } from '../../../base/async/shared-abort';
import type { ApiHandler, ApiRequest, ApiResponse } from '../../machinery/api-handler';
import { badRequest, requestEntityTooLarge, unauthorized } from '../../machinery/status';
import { hasOnlyInvalidCertificate, type Peer } from './client-certificate';
import { splitUrl } from './request-head';
import type { ResponseBudget } from './response-budget';
import { errorResponse } from '../encoding/respond';

/** What all requests of a connection share. */
export interface ExchangeOptions {
  readonly handle: ApiHandler;
  /** The timeout for responses that the client does not read (K20). */
  readonly unread: CommonDeadline;
  readonly budget: ResponseBudget;
  readonly resetConnection: () => void;
}

/** A pending `readBody` call. */
interface BodyReader {
  readonly bytesMax: number;
  readonly resolve: (body: Uint8Array) => void;
  readonly reject: (error: Error) => void;
}

/** Above this many queued bytes, a streamed response pauses until the client has read them. */
const QUEUED_BYTES_MAX = 64 * 1024;
const NO_BYTES = Buffer.alloc(0);

/** Adapts one HTTP/2 stream to the API handler. */
export class Http2Exchange implements StreamReader {
  readonly #options: ExchangeOptions;
  readonly #stream: Http2Stream;
  readonly #controller = sharedAbortController();
  /** The body so far, with spare capacity. Copied, as a chunk may pin a much larger buffer. */
  #body: Buffer = NO_BYTES;
  #bytes = 0;
  #hasBody = false;
  /** The response has started, so further request data is dropped. */
  #isAnswered = false;
  /** The handler has returned a whole response, so there is nothing left to abort. */
  #isHandlerDone = false;
  #reader: BodyReader | undefined;
  /** Wakes the writer that is waiting for the client to read the queued data. */
  #taken: (() => void) | undefined;

  constructor(stream: Http2Stream, options: ExchangeOptions) {
    this.#stream = stream;
    this.#options = options;
  }

  /** Serves the request. Calls `hangUp` if the response closes the connection. */
  async serve(headers: Http2Headers, peer: Peer, hangUp: () => void): Promise<void> {
    const request = this.#request(headers, peer);
    const answer = hasOnlyInvalidCertificate(peer, request)
      ? errorResponse({ request }, unauthorized())
      : await this.#options.handle(request);
    if (answer.headers['connection'] !== undefined) hangUp();
    const { budget } = this.#options;
    const { heldBytes = 0 } = answer;
    const isHead = request.method === 'HEAD';
    const isRead = request.method === 'GET';
    if (!isHead && !budget.admitsResponse(answer, isRead)) {
      // Clients retry after REFUSED_STREAM, which is safe only for a read.
      this.#stream.reset(isRead ? 'refusedStream' : 'cancel');
      if (!(answer.body instanceof Uint8Array))
        await answer.body[Symbol.asyncIterator]().return?.();
      return;
    }
    budget.addHeld(heldBytes);
    try {
      const { body } = answer;
      this.#writeHead(answer);
      if (!(body instanceof Uint8Array)) await this.#writeStream(body, isHead);
      this.#stream.end(body instanceof Uint8Array && !isHead ? [body] : []);
      await this.#allTaken();
    } finally {
      budget.addHeld(-heldBytes);
    }
  }

  onData(piece: Uint8Array): void {
    if (this.#isAnswered) return;
    const bytes = this.#bytes + piece.length;
    if (bytes > this.#body.length) {
      const larger = Buffer.allocUnsafe(Math.max(bytes, 2 * this.#body.length));
      larger.set(this.#body.subarray(0, this.#bytes));
      this.#body = larger;
    }
    this.#body.set(piece, this.#bytes);
    this.#bytes = bytes;
    if (this.#reader !== undefined) this.#read(this.#reader);
  }

  onEnd(): void {
    this.#hasBody = true;
    if (this.#reader !== undefined) this.#read(this.#reader);
  }

  onDrain(): void {
    this.#taken?.();
  }

  onClose(): void {
    if (!this.#isHandlerDone) this.#controller.abort(ABORTED);
    this.#taken?.();
    // A client disconnect is not a server error.
    if (!this.#hasBody) {
      this.#reader?.reject(badRequest('the request body is incomplete'));
    }
  }

  #request(headers: Http2Headers, { certificate, address }: Peer): ApiRequest {
    const { path, query } = splitUrl(headers[':path'] ?? '/');
    return {
      method: headers[':method'] ?? '',
      path,
      query: new URLSearchParams(query),
      rawQuery: query,
      headers,
      certificate,
      remoteAddress: address,
      readBody: (bytesMax) => this.#readBody(bytesMax, headers),
      resetConnection: this.#options.resetConnection,
      signal: this.#controller.signal,
      abortsOnTimeout: true,
    };
  }

  /** Reads the whole body. Past the limit it stops reading and rejects with 413 (K30). */
  #readBody(bytesMax: number, headers: Http2Headers): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (Number(headers['content-length'] ?? '0') > bytesMax) {
        reject(requestEntityTooLarge({ limit: bytesMax }));
        return;
      }
      this.#reader = { bytesMax, resolve, reject };
      if (this.#stream.isClosed && !this.#hasBody) this.onClose();
      else if (headers['expect'] === '100-continue' && this.#bytes === 0 && !this.#hasBody) {
        this.#stream.sendContinue();
      } else this.#read(this.#reader);
    });
  }

  #read({ bytesMax, resolve, reject }: BodyReader): void {
    if (this.#bytes > bytesMax) reject(requestEntityTooLarge({ limit: bytesMax }));
    else if (!this.#hasBody) this.#stream.grant();
    else resolve(this.#body.subarray(0, this.#bytes));
  }

  #writeHead({ status, headers, body }: ApiResponse): void {
    this.#isAnswered = true;
    this.#isHandlerDone = body instanceof Uint8Array;
    // After a timeout, the handler may still be waiting.
    if (this.#isHandlerDone && status === 504) this.#controller.abort(ABORTED);
    this.#body = NO_BYTES;
    this.#reader = undefined;
    const all: Record<string, string | string[]> = { ':status': String(status) };
    for (const name in headers) {
      if (!CONNECTION_HEADERS.has(name)) all[name] = utf8HeaderValue(headers[name] ?? '');
    }
    if (body instanceof Uint8Array) all['content-length'] = String(body.length);
    this.#stream.respond(all);
  }

  async #writeStream(body: AsyncIterable<Uint8Array>, isHead: boolean): Promise<void> {
    if (isHead || this.#isOver()) {
      // Closes the body stream without reading it.
      await body[Symbol.asyncIterator]().return?.();
      return;
    }
    for await (const piece of body) {
      this.#stream.write(piece);
      if (this.#stream.queuedBytes > QUEUED_BYTES_MAX) await this.#allTaken();
      // The client has disconnected. Leaving the loop closes the body stream.
      if (this.#isOver()) return;
    }
  }

  /** A method, so that TypeScript does not narrow a value that changes across awaits. */
  #isOver(): boolean {
    return this.#stream.isClosed;
  }

  /**
   * Resolves when the client has read the queued data or the stream has closed. Resets the stream
   * if the client takes nothing for the request timeout, so that unread data does not stay in
   * memory (K20). On a slow link that many streams share, reading all of it may take far longer.
   */
  #allTaken(): Promise<void> {
    if (this.#isOver()) return Promise.resolve();
    const { unread } = this.#options;
    const reset = (): void => this.#stream.reset('cancel');
    let due = unread.begin(reset);
    this.#stream.onSent = () => {
      unread.end(due);
      due = unread.begin(reset);
    };
    return new Promise((resolve) => {
      this.#taken = () => {
        this.#stream.onSent = undefined;
        unread.end(due);
        resolve();
      };
    });
  }
}
