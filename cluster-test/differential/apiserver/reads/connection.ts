/** An administrator's HTTP/2 connections, on which hundreds of lists and watches run at once. */
import {
  connect,
  constants,
  type ClientHttp2Session,
  type SecureClientSessionOptions,
} from 'node:http2';
import type { Json } from '../../../../apiserver/machinery/object';

/** Each server allows at least 100 streams on a connection. */
const SESSIONS = 8;

/** Where a server listens, and how its administrator logs in. */
export interface Endpoint {
  readonly url: string;
  readonly tls: SecureClientSessionOptions;
  readonly token?: string;
}

/** A response, whose `text` grows until it has ended. */
export interface Stream {
  readonly code: number;
  readonly warnings: string;
  text: string;
  hasEnded: boolean;
  readonly ended: Promise<void>;
  /** Called whenever `text` has grown. */
  onText?: () => void;
  close(): void;
}

interface Session {
  readonly http2: ClientHttp2Session;
  streams: number;
}

/** Sends each request on the connection that has the fewest open. */
export class Connection {
  readonly #sessions: readonly Session[];
  readonly #login: Readonly<Record<string, string>>;

  constructor({ url, tls, token }: Endpoint, sessions = SESSIONS) {
    this.#login = token === undefined ? {} : { authorization: `Bearer ${token}` };
    this.#sessions = Array.from({ length: sessions }, () => ({
      // A failed connection fails its requests, which report it.
      http2: connect(url, tls).on('error', () => undefined),
      streams: 0,
    }));
  }

  /** Resolves when the response's headers have arrived. */
  open(path: string, method = 'GET', body?: Json): Promise<Stream> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    return this.request(
      method,
      path,
      { 'content-type': type },
      body === undefined ? '' : JSON.stringify(body),
    );
  }

  /** As {@link open}, with headers that may replace the login, and a body that is sent as it is. */
  request(
    method: string,
    path: string,
    sent: Readonly<Record<string, string>>,
    body: string | Uint8Array,
  ): Promise<Stream> {
    const session = this.#sessions.reduce((a, b) => (b.streams < a.streams ? b : a));
    const request = session.http2.request(
      { ':method': method, ':path': path, ...this.#login, ...sent },
      { endStream: body.length === 0 },
    );
    if (body.length > 0) request.end(body);
    session.streams += 1;
    request.once('close', () => (session.streams -= 1));
    return new Promise((resolve, reject) => {
      request.on('error', reject);
      request.once('close', () => reject(new Error(`${method} ${path} got no response`)));
      request.once('response', (headers) => {
        const stream: Stream = {
          code: Number(headers[':status']),
          warnings: headers['warning'] ?? '',
          text: '',
          hasEnded: false,
          ended: new Promise((end) => request.once('close', end)),
          close: () => request.close(constants.NGHTTP2_CANCEL),
        };
        request.setEncoding('utf8').on('data', (chunk: string) => {
          stream.text += chunk;
          stream.onText?.();
        });
        request.once('end', () => (stream.hasEnded = true));
        resolve(stream);
      });
    });
  }

  /** Resolves with the whole response. */
  async send(path: string, method?: string, body?: Json): Promise<Stream> {
    const stream = await this.open(path, method, body);
    await stream.ended;
    return stream;
  }

  /** Resolves with the body of a success, and throws for any other response. */
  async json(path: string, method = 'GET', body?: Json): Promise<Json> {
    const { code, text } = await this.send(path, method, body);
    if (code >= 300) throw new Error(`${method} ${path} returned ${code} ${text}`);
    return JSON.parse(text) as Json;
  }

  close(): void {
    for (const { http2 } of this.#sessions) http2.destroy();
  }
}
