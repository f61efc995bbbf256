/** A client of a TLS server for tests: HTTP/1.1 and HTTP/2, responses as streams. */
import type { IncomingMessage } from 'node:http';
import {
  connect,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type SecureClientSessionOptions,
} from 'node:http2';
import type { Agent } from 'node:https';
import { text as textOf } from 'node:stream/consumers';
import { sendRequest } from '../../base/node/network/http-request';

export { textOf };

/** A certificate and its key, in PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** The server's port, and the CA that verifies it. */
export interface Target {
  readonly port: number;
  readonly authority: string;
}

/** A request over HTTP/1.1. */
export interface Http1Request {
  readonly method?: string;
  readonly path?: string;
  readonly body?: string | Uint8Array;
  /** Send the body without its length. */
  readonly chunked?: boolean;
  readonly pair?: KeyPair;
  readonly agent?: Agent;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Opens an HTTP/1.1 request; resolves with the response's headers. */
export async function open1(
  { port, authority }: Target,
  {
    method = 'GET',
    path = '/',
    body,
    chunked = false,
    pair,
    agent,
    headers = {},
  }: Http1Request = {},
): Promise<{ readonly response: IncomingMessage; readonly abort: () => void }> {
  const response = await sendRequest({
    host: '127.0.0.1',
    port,
    method,
    path,
    body,
    ca: authority,
    ...(pair === undefined ? {} : { cert: pair.certificate, key: pair.key }),
    headers: { ...headers, ...(chunked ? { 'transfer-encoding': 'chunked' } : {}) },
    agent: agent ?? false,
  });
  response.on('error', () => undefined);
  return { response, abort: () => response.destroy() };
}

/** Sends an HTTP/1.1 request and reads the whole response. */
export async function get1(
  target: Target,
  options: Http1Request = {},
): Promise<{
  readonly status: number | undefined;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
}> {
  const { response } = await open1(target, options);
  const { statusCode: status, headers } = response;
  return { status, headers, text: await textOf(response) };
}

/** An HTTP/2 connection. */
export function session2(
  { port, authority }: Target,
  options: SecureClientSessionOptions = {},
): Promise<ClientHttp2Session> {
  const session = connect(`https://127.0.0.1:${port}`, { ca: authority, ...options });
  return new Promise((resolve, reject) => {
    session.once('connect', () => resolve(session));
    session.once('error', reject);
  });
}

/** Opens an HTTP/2 request; resolves with the response's headers. */
export function open2(
  session: ClientHttp2Session,
  path: string,
): Promise<{
  readonly stream: ClientHttp2Stream;
  readonly headers: Readonly<Record<string, unknown>>;
}> {
  return new Promise((resolve, reject) => {
    const stream = session.request({ ':path': path });
    stream.on('error', reject);
    stream.on('response', (headers) => resolve({ stream, headers }));
  });
}
