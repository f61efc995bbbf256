/**
 * Keeps web pages from using a port through their visitor's browser. Every listener asks here.
 *
 * The check relies on headers that a page can neither set nor remove:
 *
 *   Origin           on all but GET and HEAD, on WebSockets, and on readable cross-origin requests
 *   Sec-Fetch-Site   on the other requests, but only to HTTPS and to loopback
 *
 * That leaves a GET over plain HTTP, whose response a page can read after DNS rebinding. On
 * loopback, where the ports listen by default, a browser has no need of another name, so its
 * ordinary headers reveal such a page. From another machine, nothing tells it from an operator or a
 * health check, so it is served. No plaintext port may therefore give keys to a GET without a
 * credential.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { isIP, type Socket } from 'node:net';
import { errorPage, type HttpAnswer } from '../pages/pages';
import { sendPage, type PageRequest } from '../pages/send-page';

/** Origins such as `https://app.example`, whose pages may call. `*` stands for all. */
export type Origins = readonly string[];

/** A request of any HTTP version. */
export interface RequestHead {
  readonly method?: string | undefined;
  readonly headers: PageRequest['headers'];
}

/** The part of a socket that is used here. Only a TLS socket has these fields. */
export interface ServedSocket extends Pick<Socket, 'remoteAddress'> {
  readonly encrypted?: boolean;
  readonly servername?: string | false | null;
  getX509Certificate?(): { checkHost(name: string): string | undefined } | undefined;
}

const LOOPBACK = /^(127(\.\d+){3}|::1|(.+\.)?localhost)$/;
const BROWSER_ENGINE = /^Mozilla\/5\.0 .*\b(AppleWebKit|Gecko)\//;

const originsByConnection = new WeakMap<ServedSocket, Origins>();

/** Lets pages of these origins call over a connection, whichever server it is handed to. */
export function allowOrigins(socket: ServedSocket, origins: Origins): void {
  originsByConnection.set(socket, origins);
}

/** Says why a request must be rejected, and what its sender can do. Undefined if it may pass. */
export function browserRejection(request: RequestHead, socket: ServedSocket): string | undefined {
  const origin = header(request, 'origin');
  const site = header(request, 'sec-fetch-site');
  if (origin === undefined && site === undefined && !isLocalBrowserRead(request, socket)) {
    return undefined;
  }
  if (origin !== undefined && isAllowed(origin, socket)) return undefined;

  const host = header(request, 'host') ?? header(request, ':authority') ?? '';
  const own = `${socket.encrypted === true ? 'https' : 'http'}://${host}`;
  const hostName = host.replace(/:\d+$/, '').replace(/^\[(.*)]$/, '$1');
  const isOtherSite =
    origin === undefined ? isEmbedded(request) : origin !== own && site !== 'same-origin';
  if (isOtherSite) {
    return (
      `Rejected a request from a web page of ${origin ?? 'another site'}. ` +
      (originsByConnection.has(socket)
        ? 'To let that page call, add its origin to --cors.'
        : 'Use a client that is not a browser, or a proxy that drops Origin and Sec-Fetch-Site.')
    );
  }

  // Over plain HTTP, `Sec-Fetch-Site` shows that the browser has reached a proxy by HTTPS.
  const isNameProven =
    socket.encrypted === true ? isCertified(socket) : site !== undefined && origin !== own;
  if (isNameProven || isAllowed(own, socket)) return undefined;
  if (isIP(hostName) !== 0 || LOOPBACK.test(hostName)) return undefined;
  return (
    `Rejected a browser's request for ${own}, because another site could point its own name at ` +
    'this port. Use the IP address or localhost' +
    (originsByConnection.has(socket) ? ', or add that origin to --cors.' : '.')
  );
}

/** The response that replaces the port's own: a rejection, or the reply to a preflight. */
export function browserResponse(
  request: RequestHead,
  socket: ServedSocket,
): HttpAnswer | undefined {
  const rejection = browserRejection(request, socket);
  if (rejection !== undefined) return errorPage(403, rejection);
  if (request.method !== 'OPTIONS') return undefined;
  const cors = corsHeaders(request, socket);
  if (cors === undefined) return undefined;
  const headers = {
    ...cors,
    'access-control-allow-methods': 'GET, HEAD, POST',
    'access-control-allow-headers': header(request, 'access-control-request-headers') ?? '',
    'access-control-allow-private-network': 'true',
    'access-control-max-age': '600',
  };
  return { status: 200, body: '', headers };
}

/** The headers that let the page of an allowed origin read the response. */
export function corsHeaders(
  request: RequestHead,
  socket: ServedSocket,
): Readonly<Record<string, string>> | undefined {
  const origin = header(request, 'origin');
  if (origin === undefined || !isAllowed(origin, socket)) return undefined;
  return { 'access-control-allow-origin': origin, vary: 'origin' };
}

/** Whether to serve an HTTP/1.1 request. If not, it has got its response. */
export function passesBrowserGuard(request: IncomingMessage, response: ServerResponse): boolean {
  const { method = '', headers, socket } = request;
  const page = browserResponse(request, socket);
  if (page !== undefined) {
    sendPage({ method, headers, respond: (...head) => response.writeHead(...head) }, page);
    return false;
  }
  const cors = corsHeaders(request, socket);
  if (cors !== undefined) response.setHeaders(new Map(Object.entries(cors)));
  return true;
}

/**
 * Whether a GET or HEAD without `Sec-Fetch-Site` comes from a browser on this machine. Firefox lets
 * a page replace `User-Agent`, so the second test uses what it cannot change. Node's `fetch` sends
 * a language too, but always with `Sec-Fetch-Mode`, and Deno's offers neither of these encodings.
 */
function isLocalBrowserRead(request: RequestHead, { remoteAddress = '' }: ServedSocket): boolean {
  if (request.method !== 'GET' && request.method !== 'HEAD') return false;
  if (!LOOPBACK.test(remoteAddress.replace(/^::ffff:/, ''))) return false;
  if (BROWSER_ENGINE.test(header(request, 'user-agent') ?? '')) return true;
  return (
    header(request, 'accept-language') !== undefined &&
    header(request, 'sec-fetch-mode') === undefined &&
    /deflate|identity/.test(header(request, 'accept-encoding') ?? '')
  );
}

/** Whether another site's page loads the URL, as for an image. A link that opens it does not. */
function isEmbedded(request: RequestHead): boolean {
  const site = header(request, 'sec-fetch-site');
  const isOtherSite = site === 'cross-site' || site === 'same-site';
  return isOtherSite && header(request, 'sec-fetch-dest') !== 'document';
}

/** Whether the server's certificate has the name that the client asked for. An address is none. */
function isCertified(socket: ServedSocket): boolean {
  const { servername } = socket;
  if (typeof servername !== 'string' || LOOPBACK.test(servername)) return true;
  return socket.getX509Certificate?.()?.checkHost(servername) !== undefined;
}

function isAllowed(origin: string, socket: ServedSocket): boolean {
  return originsByConnection.get(socket)?.some((each) => each === '*' || each === origin) === true;
}

function header({ headers }: RequestHead, name: string): string | undefined {
  return headers[name]?.toString();
}
