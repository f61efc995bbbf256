/** Generates the plain HTTP requests that load balancers, probes and browsers send to a member. */
import type { Random } from '../../../../base/ports/random';
import * as proto from '../../../../store/etcd/proto';

/** A member's ports. */
const PORTS = ['client', 'metrics', 'peer'] as const;
export type PortName = (typeof PORTS)[number];

/** How a request is sent. */
export interface Style {
  readonly version?: '1.0' | '2';
  /** An undefined value removes the header. `Host` is sent by default. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly body?: string;
  /** Changes the request target. */
  readonly target?: (path: string) => string;
}

/** One request. */
export interface PlainRequest {
  readonly port: PortName;
  readonly method: string;
  readonly path: string;
  readonly style: keyof typeof STYLES;
}

const METHODS = ['GET', 'HEAD', 'OPTIONS', 'POST', 'PUT', 'PATCH', 'DELETE', 'TRACE', 'PROPFIND'];

const { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } = proto;
const CALL_PATHS = [Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch]
  .flatMap((service) => Object.values<{ readonly httpPaths: readonly string[] }>(service))
  .flatMap(({ httpPaths }) => httpPaths);

/** Posted without arguments, these wait for an event, or stop other requests for a while. */
const WAITING_CALLS = /\/(watch|observe|campaign|lock\/lock|defragment|snapshot)$/;

const PAGE_PATHS = `
  / * /favicon.ico /robots.txt /health /HEALTH /health/x /healthz /version /metrics /livez /readyz
  /health?serializable=true /health?exclude=NOSPACE /readyz?verbose /livez?verbose
  /readyz?exclude=linearizable_read /livez/serializable_read /readyz/serializable_read
  /readyz/linearizable_read /readyz/data_corruption /readyz/non_learner /readyz/nothing
  /v2 /v2/keys /v2/members /v2/stats/self /v3 /v3/ /v3/nothing /v3/kv/range /v3beta/kv/range
  /v3beta/nothing /v3alpha/kv/range /debug/vars /debug/pprof/ /config/local/log /members /raft
  /raft/probing /raft/snapshot /leases /members/hashkv /downgrade/enabled`
  .trim()
  .split(/\s+/);

const ORIGIN = { origin: 'https://example.com' };
const JSON_BODY = { 'content-type': 'application/json', 'content-length': '2' };

/** The styles, by who uses them or what they change. */
export const STYLES = {
  plain: {},
  haproxy: { version: '1.0', headers: { host: undefined } },
  nginx: { version: '1.0', headers: { connection: 'close', 'x-forwarded-for': '192.0.2.1' } },
  'keep-alive in 1.0': { version: '1.0', headers: { connection: 'keep-alive' } },
  'no host': { headers: { host: undefined } },
  'other host': { headers: { host: 'etcd.example.com' } },
  kubelet: { headers: { 'user-agent': 'kube-probe/1.34', accept: '*/*', connection: 'close' } },
  prometheus: { headers: { accept: 'text/plain;version=0.0.4', 'accept-encoding': 'gzip' } },
  'no gzip': { headers: { 'accept-encoding': 'gzip;q=0, identity' } },
  browser: { headers: { ...ORIGIN, accept: 'text/html', 'accept-encoding': 'gzip, deflate, br' } },
  preflight: { headers: { ...ORIGIN, 'access-control-request-method': 'POST' } },
  conditional: { headers: { range: 'bytes=0-1', 'if-none-match': '*' } },
  'basic login': { headers: { authorization: 'Basic bm86Ym9keQ==' } },
  'h2c upgrade': {
    headers: { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': '' },
  },
  'upgrade header only': { headers: { upgrade: 'websocket' } },
  websocket: {
    headers: {
      connection: 'Upgrade',
      upgrade: 'websocket',
      'sec-websocket-version': '13',
      'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
    },
  },
  http2: { version: '2' },
  'http2 with body': { version: '2', headers: JSON_BODY, body: '{}' },
  body: { headers: JSON_BODY, body: '{}' },
  chunked: { headers: { 'transfer-encoding': 'chunked' }, body: '2\r\n{}\r\n0\r\n\r\n' },
  'expect continue': { headers: { ...JSON_BODY, expect: '100-continue' }, body: '{}' },
  'expect other': { headers: { expect: 'nothing' } },
  query: { target: (path) => `${path}${path.includes('?') ? '&' : '?'}a=b?c&%zz` },
  'trailing slash': { target: (path) => path.replace(/\?|$/, '/$&') },
  'double slash': { target: (path) => `/${path}` },
  'dot segments': { target: (path) => `/a/..${path}` },
  escaped: { target: (path) => path.replace(/^([^?e]*)e/, '$1%65') },
  'bad escape': { target: (path) => `/%zz${path}` },
  absolute: { target: (path) => `http://127.0.0.1${path}` },
} as const satisfies Record<string, Style>;

/** Every method against every path of every port. The pages are requested in every style. */
function allRequests(): readonly PlainRequest[] {
  const styles = Object.keys(STYLES) as PlainRequest['style'][];
  const targets = [
    ...PAGE_PATHS.flatMap((path) => styles.map((style) => ({ path, style }))),
    ...CALL_PATHS.map((path) => ({ path, style: 'plain' as const })),
  ].filter(({ path, style }) => path !== '*' || canSendAsterisk(STYLES[style]));
  return PORTS.flatMap((port) =>
    METHODS.flatMap((method) => targets.map((target) => ({ port, method, ...target }))),
  ).filter(({ method, path }) => method !== 'POST' || !WAITING_CALLS.test(path));
}

function canSendAsterisk({ target, version }: Style): boolean {
  return target === undefined && version !== '2';
}

/** A sample of `count`, and always what probes and HAProxy send by default. */
export function drawRequests(random: Random, count: number): readonly PlainRequest[] {
  const all = allRequests();
  const isUsual = ({ method, path, style }: PlainRequest): boolean =>
    /^(GET|HEAD|OPTIONS)$/.test(method) &&
    /^\/(health|version|metrics)?$/.test(path) &&
    /^(plain|haproxy|prometheus)$/.test(style);
  return all.filter((request) => isUsual(request) || random.below(all.length) < count);
}
