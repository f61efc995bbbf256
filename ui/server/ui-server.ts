/** Serves the inspection page on loopback, and proxies its requests with the user's credentials. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream/promises';
import type { FailureStatus } from '../../apiserver/control';
import { describeFailure } from '../../base/failure';
import { containFaults } from '../../base/http/contain-faults';
import { HEADER_BYTES_MAX } from '../../base/http/headers';
import { listenError } from '../../base/node';
import { builtPath } from '../../base/node/package-info';
import { ControlError } from '../../admin/api/client';
import { checkRequest, checkToken, SECURITY_HEADERS } from './guard';
import { Upstream, type UiTargets } from './upstream';

/** A page that is being served. */
export interface UiServer {
  /** Has the token in its fragment, which browsers send to no server. */
  readonly link: string;
  close(): Promise<void>;
}

/** Resolves with the JSON response of a route that no API server serves. */
export type LocalRoute = (
  route: string,
  query: URLSearchParams,
  signal: AbortSignal,
) => Promise<object>;

/** What the page reads: API servers, a store, or both. */
export interface UiSources {
  readonly api?: () => UiTargets;
  /** When the input of `api` last changed. */
  readonly apiChangedMs?: () => number | undefined;
  readonly store?: LocalRoute | undefined;
  /** Names the source for the user. */
  readonly url?: string;
  /** Gets the address of each request with a wrong token. */
  readonly onInvalidToken?: (client: string) => void;
}

const HOST = '127.0.0.1';
/** A browser sends the cookies of every other program on loopback, whatever its port. */
const SERVER_OPTIONS = { maxHeaderSize: HEADER_BYTES_MAX };
const ROUTE_PREFIX = '/keelson/v1/';

/** The page's static files. They hold no cluster data, so they need no token. */
const ASSETS = new Map([
  ['/', { file: 'ui/index.html', type: 'text/html' }],
  ['/app.js', { file: 'ui/app.js', type: 'text/javascript' }],
  ['/app.css', { file: 'ui/app.css', type: 'text/css' }],
]);

/** Listens on `port`, or on a free one. It contacts an API server only when the page asks. */
export async function startUiServer(sources: UiSources, port = 0): Promise<UiServer> {
  const upstream = sources.api && new Upstream(sources.api, sources.apiChangedMs);
  const token = randomBytes(24).toString('hex');
  const server = createServer(SERVER_OPTIONS, (request, response) => {
    serve({ ...sources, upstream, token }, request, response).catch((error: unknown) =>
      fail(response, error),
    );
  });
  containFaults(server);
  try {
    await once(server.listen(port, HOST), 'listening');
  } catch (error) {
    throw listenError(`${HOST}:${port}`, error);
  }
  return {
    link: `http://${HOST}:${(server.address() as AddressInfo).port}/#token=${token}`,
    close: async () => {
      const closed = once(server.close(), 'close');
      server.closeAllConnections();
      upstream?.close();
      await closed;
    },
  };
}

async function serve(
  {
    upstream,
    token,
    store,
    url: where,
    onInvalidToken,
  }: UiSources & { upstream?: Upstream | undefined; token: string },
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  checkRequest(request);
  const { url = '' } = request;
  const [path = ''] = url.split('?');
  const asset = ASSETS.get(path);
  if (asset !== undefined) {
    const content = await readFile(builtPath(asset.file));
    begin(response, 200, asset.type).end(content);
    return;
  }
  if (!path.startsWith(ROUTE_PREFIX)) throw new ControlError(404, 'Not found.');
  checkToken(request, token, onInvalidToken);
  const route = path.slice(ROUTE_PREFIX.length);
  if (route === 'session') {
    const target = upstream?.session() ?? { url: where, servers: [] };
    const has = { hasApi: upstream !== undefined, hasStore: store !== undefined };
    begin(response, 200).end(JSON.stringify({ ...target, ...has }));
    return;
  }
  const gone = new AbortController();
  response.once('close', () => {
    if (!response.writableFinished) gone.abort();
  });
  const query = new URLSearchParams(url.slice(path.length));
  if (upstream === undefined || route.startsWith('store/')) {
    if (store === undefined) throw new ControlError(404, 'The page has no such route.');
    const result = await store(route, query, gone.signal);
    begin(response, 200).end(JSON.stringify(result));
    return;
  }
  const { status, body } = await upstream.open(route, query, gone.signal);
  // The page polls this route on every server, and a browser logs each 404 as an error.
  if (route === 'findings' && status === 404) {
    body.resume();
    begin(response, 200).end('null');
    return;
  }
  const isStream = route === 'changes' && status === 200;
  begin(response, status, isStream ? 'application/x-ndjson' : undefined);
  await pipeline(body, response);
}

function begin(
  response: ServerResponse,
  status: number,
  type = 'application/json',
): ServerResponse {
  const headers = { ...SECURITY_HEADERS, allow: 'GET', 'content-type': `${type}; charset=utf-8` };
  return response.writeHead(status, headers);
}

function fail(response: ServerResponse, error: unknown): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  const code = error instanceof ControlError ? error.status : 500;
  const status: FailureStatus = { kind: 'Status', code, message: describeFailure(error) };
  begin(response, code).end(JSON.stringify(status));
}
