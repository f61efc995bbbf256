/** One HTTP/1.1 request: receives its body, and writes the response as fast as the client reads. */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { CommonDeadline } from '../../../base/async/common-deadline';
import { ABORTED, sharedAbortController } from '../../../base/async/shared-abort';
import { utf8HeaderValue } from '../../../base/http';
import type { ApiRequest, ApiResponse } from '../../machinery/api-handler';
import { badRequest, requestEntityTooLarge } from '../../machinery/status';
import type { Peer } from './client-certificate';
import { plainHeaders, splitUrl } from './request-head';

/** Adapts one of Node's requests and its response to the API handler. */
export class Http1Exchange {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #unread: CommonDeadline;
  readonly #controller = sharedAbortController();
  #isClosed = false;
  /** The handler has returned a whole response, so there is nothing left to abort. */
  #isHandlerDone = false;
  /** Rejects a pending `readBody` call. */
  #failBody: ((error: Error) => void) | undefined;
  /** Ends a wait for an event of the response. */
  #wake: (() => void) | undefined;

  /** `unread` is the timeout for responses that the client does not read (K20). */
  constructor(request: IncomingMessage, response: ServerResponse, unread: CommonDeadline) {
    this.#request = request;
    this.#response = response;
    this.#unread = unread;
    response.on('close', this.close);
    // A broken connection also emits 'close', but an 'error' without a listener would throw.
    response.on('error', this.close);
    request.on('error', this.close);
  }

  /** Ends the work on the request: the client has its response or is gone, or the server stops. */
  readonly close = (): void => {
    this.#isClosed = true;
    if (!this.#isHandlerDone) this.#controller.abort(ABORTED);
    // A client disconnect is not a server error, whichever event Node emits.
    this.#failBody?.(badRequest('the request body is incomplete'));
    this.#wake?.();
  };

  /** Waits for the previous response to a pipelined request. False if it is closed first. */
  async awaitTurn(): Promise<boolean> {
    await this.#event('socket');
    return !this.#isClosed;
  }

  apiRequest({ certificate, address }: Peer, resetConnection: () => void): ApiRequest {
    const request = this.#request;
    const { path, query } = splitUrl(request.url ?? '/');
    return {
      method: request.method ?? '',
      path,
      query: new URLSearchParams(query),
      rawQuery: query,
      headers: plainHeaders(request),
      certificate,
      remoteAddress: address,
      readBody: (bytesMax) => this.#readBody(bytesMax),
      resetConnection,
      signal: this.#controller.signal,
      abortsOnTimeout: true,
    };
  }

  /** Writes the response; `isLast` if no other request may follow on the connection. */
  write(answer: ApiResponse, isLast: boolean): Promise<void> {
    const { body } = answer;
    if (!(body instanceof Uint8Array)) return this.#writeStream(answer, body, isLast);
    if (this.#isClosed) return Promise.resolve();
    this.#isHandlerDone = true;
    // After a timeout, the handler may still be waiting.
    if (answer.status === 504) this.#controller.abort(ABORTED);
    this.#writeHead(answer, isLast);
    if (this.#request.method === 'HEAD') this.#response.end();
    else this.#response.end(body);
    return this.#taken('finish');
  }

  async #writeStream(
    answer: ApiResponse,
    body: AsyncIterable<Uint8Array>,
    isLast: boolean,
  ): Promise<void> {
    const response = this.#response;
    if (this.#isOver()) return endBody(body);
    this.#writeHead(answer, isLast);
    if (this.#request.method === 'HEAD') {
      await endBody(body);
      response.end();
      return;
    }
    // Sends the headers before the first event (K33). `flushHeaders` would encode them as UTF-8 a
    // second time.
    response.write(Buffer.alloc(0));
    for await (const chunk of body) {
      // The client has disconnected. Leaving the loop closes the body stream.
      if (this.#isOver()) return;
      if (!response.write(chunk)) await this.#taken('drain');
    }
    response.end();
    await this.#taken('finish');
  }

  /** A method, so that TypeScript does not narrow a value that changes across awaits. */
  #isOver(): boolean {
    return this.#isClosed;
  }

  #writeHead({ status, headers, body }: ApiResponse, isLast: boolean): void {
    const all: OutgoingHttpHeaders = {};
    for (const name in headers) all[name] = utf8HeaderValue(headers[name] ?? '');
    if (body instanceof Uint8Array) all['content-length'] = String(body.length);
    // The connection cannot be reused while part of the request body is still unread.
    if (isLast || !this.#request.complete) all.connection = 'close';
    this.#response.writeHead(status, all);
  }

  /**
   * Reads the whole body. Past the limit it stops reading and rejects with 413 (K30). It avoids
   * `for await`, because leaving that loop would destroy the socket before the response is sent.
   */
  #readBody(bytesMax: number): Promise<Uint8Array> {
    const request = this.#request;
    return new Promise((resolve, reject) => {
      if (Number(request.headers['content-length'] ?? '0') > bytesMax) {
        reject(requestEntityTooLarge({ limit: bytesMax }));
        return;
      }
      this.#failBody = reject;
      if (this.#isClosed) this.close();
      const chunks: Uint8Array[] = [];
      let bytes = 0;
      const onData = (chunk: Uint8Array): void => {
        bytes += chunk.length;
        if (bytes <= bytesMax) {
          chunks.push(chunk);
          return;
        }
        request.off('data', onData);
        request.pause();
        reject(requestEntityTooLarge({ limit: bytesMax }));
      };
      request.on('data', onData);
      request.on('end', () => {
        this.#failBody = undefined;
        resolve(chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks));
      });
    });
  }

  /**
   * Resolves when the socket drains, when it has flushed everything to the OS so that shutdown
   * cannot truncate it, or when the client disconnects. Destroys the response if that takes longer
   * than the request timeout, so that unread data does not stay in memory (K20).
   */
  async #taken(event: 'drain' | 'finish'): Promise<void> {
    if (event === 'finish' && this.#response.writableFinished) return;
    const due = this.#unread.begin(() => this.#response.destroy());
    await this.#event(event);
    this.#unread.end(due);
  }

  #event(event: 'drain' | 'finish' | 'socket'): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
      if (this.#isClosed) resolve();
      else this.#response.once(event, () => resolve());
    });
  }
}

/** Closes a streamed body without reading it. */
async function endBody(body: AsyncIterable<Uint8Array>): Promise<void> {
  await body[Symbol.asyncIterator]().return?.();
}
