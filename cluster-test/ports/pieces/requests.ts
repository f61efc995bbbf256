/**
 * The requests that each kind of port understands, whatever protocol carries them. None names an
 * address, a member or a file, so that no damaged one can make a server reach beyond the test.
 */
import type { Random } from '../../../base/ports/random';
import { chance } from './damage';

/** What a port serves. */
export type Api = 'kubernetes' | 'etcd' | 'native' | 'pages' | 'ui';

/** What the requests to one port need. */
export interface Audience {
  readonly api: Api;
  readonly token?: string;
}

export type Header = readonly [name: string, value: string];

export interface Request {
  readonly method: string;
  readonly path: string;
  readonly headers: readonly Header[];
  readonly body: Buffer;
}

const CORE = '/api/v1/namespaces/default';
/** The Pod that the test's kubelet runs. */
export const POD_PATH = `${CORE}/pods/echo`;
export const WATCH_PATH = `${CORE}/configmaps?watch=true`;

const CONFIG_MAP = '{"metadata":{"name":"small"},"data":{"a":"b"}}';
const LARGE_CONFIG_MAP = `{"metadata":{"name":"large"},"data":{"a":"${'x'.repeat(200_000)}"}}`;
const LARGE_PUT = `{"key":"Yg==","value":"${'eHh4'.repeat(50_000)}"}`;
const WATCH_KEYS = '{"create_request":{"key":"YQ==","range_end":"eg=="}}';

type Row = readonly [method: string, path: string, body?: string];

const PAGES: readonly Row[] = ['/health', '/livez', '/readyz?verbose', '/version', '/metrics'].map(
  (path) => ['GET', path],
);

const ROWS: Readonly<Record<Api, readonly Row[]>> = {
  kubernetes: [
    ['GET', '/version'],
    ['GET', '/readyz'],
    ['GET', '/apis'],
    ['GET', `${CORE}/configmaps`],
    ['GET', `${CORE}/configmaps/large`],
    ['GET', WATCH_PATH],
    ['GET', `${WATCH_PATH}&timeoutSeconds=1`],
    ['POST', `${CORE}/configmaps`, CONFIG_MAP],
    ['POST', `${CORE}/configmaps`, LARGE_CONFIG_MAP],
    ['DELETE', `${CORE}/configmaps/small`],
    ['GET', `${POD_PATH}/log?follow=true`],
    ['GET', `${POD_PATH}/proxy/`],
    ['POST', `${POD_PATH}/proxy/a?b=c`, CONFIG_MAP],
  ],
  etcd: [
    ...PAGES,
    ['POST', '/v3/kv/put', '{"key":"YQ==","value":"YQ=="}'],
    ['POST', '/v3/kv/put', LARGE_PUT],
    ['POST', '/v3/kv/range', '{"key":"YQ==","range_end":"eg=="}'],
    ['POST', '/v3/watch', WATCH_KEYS],
    ['POST', '/v3/watch', WATCH_KEYS.repeat(3)],
    ['POST', '/v3/lease/grant', '{"TTL":2}'],
    ['POST', '/v3/lease/keepalive', '{"ID":1}'],
    ['POST', '/v3/maintenance/status', '{}'],
  ],
  native: PAGES,
  pages: [...PAGES, ['GET', '/members'], ['GET', '/']],
  ui: ['/', '/app.css', '/keelson/v1/session', '/keelson/v1/changes', '/keelson/v1/findings'].map(
    (path) => ['GET', path],
  ),
};

const ODD_METHODS = ['HEAD', 'OPTIONS', 'CONNECT', 'TRACE', 'PUT', 'PRI', 'M-SEARCH', 'get'];
const ODD_PATHS = [
  '*',
  '',
  '//',
  '/%',
  '/%ff%00',
  '/../..',
  '/?%',
  '/\xff\xfe',
  '/#',
  'localhost:1',
];
const ODD_HEADERS: readonly Header[] = [
  ['connection', 'close'],
  ['connection', 'upgrade'],
  ['upgrade', 'h2c'],
  ['upgrade', 'websocket'],
  ['expect', '100-continue'],
  ['expect', 'more'],
  ['content-length', '0'],
  ['content-length', '7'],
  ['content-length', '99999999999999999999'],
  ['content-type', 'application/grpc'],
  ['content-type', 'application/vnd.kubernetes.protobuf'],
  ['content-encoding', 'gzip'],
  ['transfer-encoding', 'chunked'],
  ['te', 'trailers'],
  ['accept', 'application/vnd.kubernetes.protobuf'],
  ['accept', ';;,=/'],
  ['accept-encoding', 'gzip'],
  ['origin', 'https://localhost'],
  ['origin', '\xe9\xff'],
  ['sec-fetch-site', 'cross-site'],
  ['access-control-request-headers', '\xff'],
  ['host', '[::'],
  ['authorization', 'Bearer \xff'],
  ['impersonate-user', 'Zo\xc3\xab'],
  ['impersonate-extra-%', '\x7f'],
  ['audit-id', '\xe2\x82\xac'],
  ['user-agent', '\xf0\x9f'],
  ['grpc-timeout', '1n'],
  ['grpc-timeout', '99999999H'],
  ['grpc-encoding', '\xff'],
  ['__proto__', 'a'],
  ['constructor', 'a'],
  ['x-long', 'a'.repeat(15_000)],
  ['x-longer', 'a'.repeat(90_000)],
];

/** The credential, which one request in five lacks, and now and then some odd headers. */
export function drawHeaders(random: Random, { token }: Audience): Header[] {
  const headers: Header[] = [];
  if (token !== undefined && chance(random, 0.8))
    headers.push(['authorization', `Bearer ${token}`]);
  while (chance(random, 0.2)) headers.push(random.pick(ODD_HEADERS));
  return headers;
}

/** A request that is valid more often than not. */
export function drawRequest(random: Random, audience: Audience): Request {
  const [method, path, body = ''] = random.pick(ROWS[audience.api]);
  const type: Header[] = body === '' ? [] : [['content-type', 'application/json']];
  return {
    method: chance(random, 0.08) ? random.pick(ODD_METHODS) : method,
    path: chance(random, 0.05) ? random.pick(ODD_PATHS) : path,
    headers: [...type, ...drawHeaders(random, audience)],
    body: Buffer.from(body),
  };
}
