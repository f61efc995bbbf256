/** One user's HTTP/2 connection, which is opened again after it breaks. */
import { connect, constants, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import type { ApiTarget } from '../harness/api-cluster';

/** A whole response. Its status is 0 after a timeout or a broken connection. */
export interface Response {
  readonly status: number;
  readonly text: string;
  /** 0 without the header `Retry-After`. */
  readonly retryAfterMs: number;
}

/** A kubelet's timeout for a renewal. */
export const WRITE_TIMEOUT_MS = 10_000;
const LIST_TIMEOUT_MS = 30_000;
const PING_TIMEOUT_MS = 5_000;

/** Sends requests, and reports every failure as a response. */
export class Connection {
  readonly #target: ApiTarget;
  #session: ClientHttp2Session | undefined;
  #isPinging = false;

  constructor(target: ApiTarget) {
    this.#target = target;
  }

  /** Sends JSON; a PATCH is a merge patch. */
  async send(method: string, path: string, body?: object): Promise<Response> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const stream = this.open(method, path, { 'content-type': type });
    let text = '';
    let retryAfterMs = 0;
    stream.on('response', (headers) => (retryAfterMs = Number(headers['retry-after'] ?? 0) * 1000));
    stream.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    if (body !== undefined) stream.end(JSON.stringify(body));
    const status = await this.#statusOf(stream, WRITE_TIMEOUT_MS);
    return { status, text, retryAfterMs };
  }

  /** Reads a large response without keeping it, and resolves with its status. */
  download(path: string, accept: string): Promise<number> {
    return this.#statusOf(this.open('GET', path, { accept }).resume(), LIST_TIMEOUT_MS);
  }

  /** Starts a request. A failed stream only closes. */
  open(method: string, path: string, headers: Record<string, string> = {}): ClientHttp2Stream {
    const { url, authority, token } = this.#target;
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed) {
      this.#session = connect(url, { ca: authority }).on('error', () => undefined);
    }
    return this.#session
      .request({ ':method': method, ':path': path, authorization: `Bearer ${token}`, ...headers })
      .on('error', () => undefined);
  }

  /** Ends all requests. A later one connects again. */
  close(): void {
    this.#session?.destroy();
  }

  #statusOf(stream: ClientHttp2Stream, timeoutMs: number): Promise<number> {
    return new Promise((resolve) => {
      let status = 0;
      const timer = setTimeout(() => {
        stream.close(constants.NGHTTP2_CANCEL);
        this.#closeIfDead();
        resolve(0);
      }, timeoutMs);
      stream.on('response', (headers) => (status = headers[':status'] ?? 0));
      stream.on('close', () => {
        clearTimeout(timer);
        resolve(stream.rstCode === constants.NGHTTP2_NO_ERROR ? status : 0);
      });
    });
  }

  /** Node.js can miss the reset of a connection, whose streams then never close. */
  #closeIfDead(): void {
    const session = this.#session;
    if (session === undefined || session.connecting || session.destroyed || this.#isPinging) return;
    this.#isPinging = true;
    const timer = setTimeout(() => session.destroy(), PING_TIMEOUT_MS).unref();
    session.ping((error) => {
      this.#isPinging = false;
      if (error === null) clearTimeout(timer);
    });
  }
}
