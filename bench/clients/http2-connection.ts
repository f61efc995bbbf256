/** Requests over HTTP/2, many on one connection, as Go's clients make them. */
import { once } from 'node:events';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import type { ApiTarget } from '../api/cluster';
import type { ApiConnection } from './https-connection';

const CALLERS_PER_SESSION = 10;
/** The flow-control windows of Go's client. */
const STREAM_WINDOW_BYTES = 4 * 1024 * 1024;
const SESSION_WINDOW_BYTES = 1024 * 1024 * 1024;

/** Sends one request at a time on a shared session. */
class Caller implements ApiConnection {
  readonly #session: ClientHttp2Session;
  readonly #authorization: string;

  constructor(session: ClientHttp2Session, token: string) {
    this.#session = session;
    this.#authorization = `Bearer ${token}`;
  }

  send(method: string, path: string, body = ''): Promise<number> {
    return new Promise((resolve, reject) => {
      const stream = this.#request(method, path, body);
      let status = 0;
      let bytes = 0;
      stream.on('response', (headers) => (status = headers[':status'] ?? 0));
      stream.on('data', (chunk: Buffer) => (bytes += chunk.length));
      stream.on('error', reject);
      stream.on('close', () => {
        if (status >= 200 && status < 300) resolve(bytes);
        else reject(new Error(`${method} ${path} returned status ${String(status)}`));
      });
    });
  }

  follow(path: string, onData: (data: Buffer) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const stream = this.#request('GET', path, '');
      stream.on('response', () => resolve());
      stream.on('data', onData);
      stream.on('error', reject);
      stream.on('close', () => reject(new Error(`${path} closed without a response`)));
    });
  }

  close(): void {
    this.#session.destroy();
  }

  #request(method: string, path: string, body: string): ClientHttp2Stream {
    const headers = {
      ':method': method,
      ':path': path,
      authorization: this.#authorization,
      'content-type': body === '' ? undefined : 'application/json',
    };
    const stream = this.#session.request(headers, { endStream: body === '' });
    return body === '' ? stream : stream.end(body);
  }
}

/** Opens `count` callers, ten per connection. */
export async function openCallers(
  { url, authority, token }: ApiTarget,
  count: number,
): Promise<readonly ApiConnection[]> {
  const callers: Caller[] = [];
  while (callers.length < count) {
    const settings = { initialWindowSize: STREAM_WINDOW_BYTES };
    const session = connect(url, { ca: authority, settings });
    await once(session, 'connect');
    // Its open streams report the error.
    session.on('error', () => undefined);
    session.setLocalWindowSize(SESSION_WINDOW_BYTES);
    const length = Math.min(CALLERS_PER_SESSION, count - callers.length);
    callers.push(...Array.from({ length }, () => new Caller(session, token)));
  }
  return callers;
}
