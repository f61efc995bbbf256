/**
 * The replica's small HTTP servers: one under its WebSockets, where clients of etcd may be served
 * too, and an optional one for health and metrics. The Kubernetes API has a server of its own
 * (`apiserver/http/server/server.ts`).
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { allowOrigins, passesBrowserGuard, type Origins } from '../../http/browser-guard';
import { containFaults, failConnection, type FaultLogger } from '../../http/contain-faults';
import { errorPage, pageAt, type WebPages } from '../../pages/pages';
import { sendPage, type PageRequest } from '../../pages/send-page';
import { TCP_KEEPALIVE } from '../../socket-options';
import type { ConnectionLimit } from './connection-limit';
import { createTlsServer, replaceServerTls, type ServerTls } from './https-server';
import { listenOn } from './listen-on';

/** A server that is listening. */
export interface HttpListener {
  /** The bound address, `host:port`. */
  readonly address: string;
  /** Uses new certificates, if it has TLS. */
  replaceIdentity(identity: ServerTls['identity']): void;
  close(): Promise<void>;
}

/** Timeout for a client's first bytes. Busy machines take seconds for a handshake. */
const HANDSHAKE_MS = 15_000;

/**
 * Node treats any `Upgrade` as one. As Go does, a port ignores what it does not speak: the `h2c`
 * that Java's client offers by default, and WebSockets that offer no protocol of keelson.
 */
function offersOwnWebSocket({ headers }: IncomingMessage): boolean {
  const { upgrade, 'sec-websocket-protocol': offered = '' } = headers;
  return upgrade?.toLowerCase() === 'websocket' && offered.includes('keelson-');
}

/**
 * As in etcd, an idle connection stays open, and so does a request body, which for a JSON watch or
 * lease renewal is a stream. Node would end the first after 5 s, and the second after 5 minutes.
 */
const HTTP1_OPTIONS = {
  ...TCP_KEEPALIVE,
  shouldUpgradeCallback(this: Server, request: IncomingMessage): boolean {
    return this.listenerCount('upgrade') > 0 && offersOwnWebSocket(request);
  },
  keepAliveTimeout: 0,
  requestTimeout: 0,
  headersTimeout: 300_000,
  // As for HTTP/2. Go allows 1 MiB, which each connection could hold outside the memory budget.
  maxHeaderSize: 80 * 1024,
} as const;

/** Serves other protocols on the WebSocket port. */
export interface WebHandler {
  /** Takes over a connection whose client speaks HTTP/2. Without it, the port has no HTTP/2. */
  readonly onHttp2?: ((socket: Socket) => void) | undefined;
  /** Handles an HTTP/1.1 request that is not a WebSocket upgrade. */
  onRequest(request: IncomingMessage, response: ServerResponse): void;
  /** Takes over a connection to a plaintext port whose client begins a TLS handshake. */
  readonly onTls?: ((socket: Socket) => void) | undefined;
}

/** The type of the first record that a TLS client sends. */
const TLS_HANDSHAKE = 0x16;

/** The start of the HTTP/2 client preface (RFC 9113 3.4); no HTTP/1.1 method begins like it. */
const HTTP2_PREFACE = Buffer.from('PRI * HTTP/2.0');
const UPGRADE_REQUIRED: WebHandler = {
  onRequest: (_request, response) => {
    response.writeHead(426, { 'content-type': 'text/plain', connection: 'close' });
    response.end('This port serves only the WebSocket protocol of keelson replicas.\n');
  },
};

/** Creates the HTTP server for WebSocket upgrades; plaintext without `tls`. */
export function createUpgradeServer(
  tls: ServerTls | undefined,
  given?: WebHandler,
  limit?: ConnectionLimit,
): Server {
  const web = given && limit ? withinLimit(given, limit) : given;
  const answer = (request: IncomingMessage, response: ServerResponse): void => {
    if (passesBrowserGuard(request, response))
      (web ?? UPGRADE_REQUIRED).onRequest(request, response);
  };
  if (tls === undefined) {
    const server = createServer(HTTP1_OPTIONS, answer);
    if (web?.onHttp2 !== undefined) separateHttp2(server, 'connection', web);
    return server;
  }
  const ALPNProtocols = web?.onHttp2 === undefined ? ['http/1.1'] : ['h2', 'http/1.1'];
  return createTlsServer(tls, answer, {
    ...HTTP1_OPTIONS,
    handshakeTimeout: HANDSHAKE_MS,
    ALPNProtocols,
    route: (server) => web?.onHttp2 && separateHttp2(server, 'secureConnection', web),
  });
}

/** Lets the pages of `origins` call a server. Without this, it rejects every other site. */
export function serveOrigins(server: Server, origins: Origins | undefined): void {
  if (origins === undefined) return;
  for (const event of ['connection', 'secureConnection']) {
    server.prependListener(event, (socket: Socket) => allowOrigins(socket, origins));
  }
}

function withinLimit(web: WebHandler, limit: ConnectionLimit): WebHandler {
  return {
    onTls: web.onTls,
    onHttp2:
      web.onHttp2 &&
      ((socket) => (limit.admitsLink(socket, false) ? web.onHttp2?.(socket) : socket.destroy())),
    onRequest: (request, response) => {
      if (admits(limit, request, response)) web.onRequest(request, response);
    },
  };
}

/** Whether to serve a request; else responds 503. A connection beyond the limit then closes. */
function admits(
  limit: ConnectionLimit | undefined,
  { socket, method, url }: IncomingMessage,
  response: ServerResponse,
): boolean {
  if (limit?.isBeyond(socket) !== true) return true;
  response.setHeader('connection', 'close');
  if (limit.admitsRequest(socket, method, url)) return true;
  response.writeHead(503, { 'content-type': 'text/plain', 'retry-after': '1' });
  response.end('too many connections\n');
  return false;
}

/**
 * Routes HTTP/2 connections away from Node's server, which assumes HTTP/1.1. With TLS, ALPN
 * identifies the protocol; without it, the first bytes do.
 */
function separateHttp2(
  server: Server,
  event: 'connection' | 'secureConnection',
  web: WebHandler,
): void {
  const serve = server.listeners(event) as ((socket: Socket) => void)[];
  const serveHttp1 = (socket: Socket): void => {
    for (const each of serve) each.call(server, socket);
  };
  server.removeAllListeners(event);
  server.on(event, (socket: Socket & { readonly alpnProtocol?: string | false }) => {
    if (event === 'connection') awaitFirstBytes(socket, web, serveHttp1);
    else if (socket.alpnProtocol === 'h2') web.onHttp2?.(socket);
    else serveHttp1(socket);
  });
}

/** Hands a plaintext connection on by the protocol of its first bytes, which stay unread. */
export function awaitFirstBytes(
  socket: Socket,
  web: Pick<WebHandler, 'onHttp2' | 'onTls'>,
  serveHttp1: (socket: Socket) => void,
): void {
  const destroy = (): void => void socket.destroy();
  socket.setTimeout(HANDSHAKE_MS, destroy);
  socket.once('error', destroy);
  socket.once('end', destroy);
  let first = Buffer.alloc(0);
  const read = (): void => {
    for (let chunk: unknown = socket.read(); chunk !== null; chunk = socket.read()) {
      first = Buffer.concat([first, chunk as Buffer]);
    }
    const mayBeHttp2 = HTTP2_PREFACE.indexOf(first.subarray(0, HTTP2_PREFACE.length)) === 0;
    if (mayBeHttp2 && first.length < HTTP2_PREFACE.length) return;
    socket.off('readable', read);
    socket.setTimeout(0, destroy);
    socket.off('timeout', destroy).off('error', destroy).off('end', destroy);
    socket.unshift(first);
    if (mayBeHttp2) web.onHttp2?.(socket);
    else if (first[0] === TLS_HANDSHAKE && web.onTls) web.onTls(socket);
    else serveHttp1(socket);
  };
  socket.on('readable', read);
}

/** The grace period for connections to close on shutdown. */
const GOODBYE_MS = 1_000;

/**
 * Returns a function that closes the server; call this before it listens. Node's own `close` would
 * wait for connections that have not sent anything yet.
 */
export function closerOf(server: Server): () => Promise<void> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  return async () => {
    const timer = setTimeout(() => {
      for (const socket of sockets) socket.destroy();
    }, GOODBYE_MS);
    // The server itself does not count the sockets that another port has accepted for it.
    const ends = [...sockets].map((socket) => new Promise((end) => socket.once('close', end)));
    ends.push(new Promise((end) => server.close(end)));
    server.closeAllConnections();
    await Promise.all(ends);
    clearTimeout(timer);
  };
}

/** Responds to an HTTP/1 request on a port that has only pages. */
export function servePage(
  pages: WebPages,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const { method = '', url = '', headers } = request;
  const respond: PageRequest['respond'] = (status, fields) => response.writeHead(status, fields);
  pageAt(pages, method, url)
    .catch((error: unknown) => errorPage(500, String(error)))
    .then((page) => sendPage({ method, headers, respond }, page))
    .catch((error: unknown) => failConnection(request, error));
}

/** Without `tls`, the port is plaintext. */
export interface HttpListenerOptions {
  readonly tls?: ServerTls | undefined;
  readonly limit?: ConnectionLimit | undefined;
  readonly origins?: Origins | undefined;
  readonly logger?: FaultLogger | undefined;
}

/** Serves the pages for health and metrics. */
export async function startHttpListener(
  address: string,
  pages: WebPages,
  { tls, limit, origins, logger }: HttpListenerOptions = {},
): Promise<HttpListener> {
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    if (!passesBrowserGuard(request, response)) return;
    if (admits(limit, request, response)) servePage(pages, request, response);
  };
  const server =
    tls === undefined
      ? createServer(HTTP1_OPTIONS, serve)
      : createTlsServer(tls, serve, { ...HTTP1_OPTIONS, handshakeTimeout: HANDSHAKE_MS });
  containFaults(server, logger);
  serveOrigins(server, origins);
  const close = closerOf(server);
  return {
    address: await listenOn(server, address, limit),
    replaceIdentity: (identity) => replaceServerTls(server, identity),
    close,
  };
}
