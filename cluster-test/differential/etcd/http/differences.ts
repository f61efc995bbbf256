/** Where keelson's plain HTTP differs from etcd on purpose. */
import type { Setup } from './members';
import { STYLES, type PlainRequest, type Style } from './requests';
import { SILENT } from './send';
import type { Shown } from './shown';

/** A request with both responses. */
export interface Exchange extends PlainRequest {
  readonly setup: Setup;
  readonly keelson: Shown;
  readonly etcd: Shown;
}

/** An expected difference. */
interface KnownDifference {
  readonly reason: string;
  /** The etcd versions that show it; by default all. */
  readonly versions?: RegExp;
  /** The parts that may differ; by default all. */
  readonly parts?: readonly (keyof Shown)[];
  readonly applies: (exchange: Exchange) => boolean;
}

const PEER_PROTOCOL = /^\/(raft|raft\/snapshot|leases|members\/hashkv|downgrade\/enabled)$/;

const lacksLogin = ({ body }: Shown): boolean => body.includes('user name is empty');
const isHealth = ({ path }: Exchange): boolean => /^\/health(\?|$)/.test(path);
const isCheck = ({ path }: Exchange): boolean => /^\/(livez|readyz)/.test(path);
const isCall = ({ port, path }: Exchange): boolean => port === 'client' && /^\/v3/.test(path);
const isHttp2 = ({ style }: Exchange): boolean => (STYLES[style] as Style).version === '2';

const DELIBERATE: readonly KnownDifference[] = [
  {
    reason:
      'Any error shows that authentication is on, so `AuthStatus` needs no login. Every transaction does.',
    applies: ({ setup, path, keelson }) =>
      setup === 'authentication' &&
      ((path === '/v3/auth/status' && keelson.status === 200) ||
        (path === '/v3/kv/txn' && lacksLogin(keelson))),
  },
  {
    reason:
      'A missing login has one code, so that clients can log in. etcd loses it in elections and hashes.',
    applies: ({ keelson, etcd }) => lacksLogin(keelson) && lacksLogin(etcd) && etcd.status === 500,
  },
  {
    reason:
      'The list of leases must not be stale, and an operator needs that of alarms without a leader.',
    applies: ({ setup, path, keelson }) =>
      setup === 'no leader' &&
      ((path.endsWith('/lease/leases') && keelson.status === 503) ||
        (path === '/v3/maintenance/alarm' && keelson.status === 200)),
  },
  {
    reason:
      'A transaction without operations needs a leader, or its compares and revision could be stale.',
    applies: ({ setup, path, keelson }) =>
      setup === 'no leader' && path === '/v3/kv/txn' && keelson.status === 503,
  },
  {
    reason: "Another site's page must not use a member, unless `--cors` names it.",
    applies: ({ style, keelson }) =>
      (STYLES[style] as Style).headers?.['origin'] !== undefined && keelson.status === 403,
  },
  {
    reason: "Without CORS headers, other sites' pages cannot read a member's keys.",
    parts: ['cors'],
    applies: ({ keelson }) => keelson.cors === '',
  },
  {
    reason: 'Pages of other sites could read keys through the WebSockets of the JSON API.',
    applies: (it) => isCall(it) && it.style === 'websocket',
  },
  {
    reason: 'The body of `/health` is JSON, so it has that media type.',
    parts: ['type', 'headers'],
    applies: (it) => isHealth(it) && it.keelson.type === 'application/json',
  },
  {
    reason: "`/livez` and `/readyz` list keelson's checks, in the same text as an API server.",
    parts: ['body', 'headers'],
    applies: (it) => isCheck(it) && [200, 503].includes(it.keelson.status),
  },
  {
    reason: 'One probe fits members and API servers: `/healthz`, and `/version` on a metrics port.',
    applies: ({ port, path, etcd }) =>
      etcd.status === 404 &&
      ((port !== 'peer' && path === '/healthz') || (port === 'metrics' && path === '/version')),
  },
  {
    reason:
      'A client port takes HEAD wherever it takes GET, as HTTP requires and some probes expect.',
    applies: ({ port, method, keelson, etcd }) =>
      port === 'client' &&
      method === 'HEAD' &&
      etcd.status === 405 &&
      [200, 503].includes(keelson.status),
  },
  {
    reason:
      'A proxy that speaks plaintext HTTP/2 for gRPC can also reach the pages of a client port.',
    applies: (it) =>
      isHttp2(it) && it.port === 'client' && it.setup !== 'tls' && it.keelson.status > 0,
  },
];

const NOT_SERVED: readonly KnownDifference[] = [
  {
    reason: 'The 404 of `/v2` says that there is no v2 API.',
    parts: ['type', 'body', 'headers'],
    applies: ({ port, path, keelson }) =>
      port === 'client' && /^\/v2/.test(path) && keelson.status === 404,
  },
  {
    reason: "`/debug/vars` shows Go's runtime.",
    applies: ({ path, keelson }) => path === '/debug/vars' && keelson.status === 404,
  },
  {
    reason: "keelson does not speak etcd's peer protocol, and says so.",
    applies: ({ port, path, keelson }) =>
      port === 'peer' && keelson.status === 426 && PEER_PROTOCOL.test(path),
  },
  {
    reason: 'Only the client port speaks HTTP/2. With TLS, clients fall back to HTTP/1.1.',
    applies: (it) => isHttp2(it) && it.port !== 'client' && it.keelson.status === 0,
  },
];

const INCIDENTAL: readonly KnownDifference[] = [
  {
    reason: 'An invalid call without a login fails for the first of the two faults that is seen.',
    applies: ({ method, path, keelson, etcd }) =>
      method === 'POST' &&
      /\/(user\/get|role\/grant|member\/add|lease\/revoke)$/.test(path) &&
      [keelson, etcd].some(lacksLogin) &&
      [keelson, etcd].every(({ status }) => status === 400 || status === 404),
  },
  {
    reason: 'An invalid call without a leader fails for the first of the two faults that is seen.',
    applies: ({ setup, method, path, keelson, etcd }) =>
      setup === 'no leader' &&
      method === 'POST' &&
      /\/(role\/grant|member\/add)$/.test(path) &&
      Math.min(keelson.status, etcd.status) === 400,
  },
  {
    reason:
      'Without a leader, etcd lets a call time out, or wait for ever. keelson names the cause.',
    applies: ({ keelson, etcd }) =>
      keelson.body.includes('etcdserver: no leader') &&
      [SILENT, 500, 503, 504].includes(etcd.status),
  },
  {
    reason: 'Go closes a connection if it has not read the body, or does not know the length.',
    parts: ['staysOpen'],
    applies: ({ style, path, keelson }) =>
      keelson.staysOpen === true && (/^(expect|keep-alive)/.test(style) || path === '*'),
  },
  {
    reason: 'Node.js rejects a request without `Host` itself, without a text.',
    parts: ['type', 'body'],
    applies: ({ style }) => style === 'no host',
  },
  {
    reason: 'A stream without a message has the media type of JSON.',
    parts: ['type'],
    applies: ({ path, etcd }) => path === '/v3/lease/keepalive' && etcd.status === 200,
  },
  {
    reason: 'A new store counts as compacted at revision 0. In etcd that compaction succeeds once.',
    applies: ({ path, keelson, etcd }) =>
      path === '/v3/kv/compaction' &&
      etcd.status === 200 &&
      keelson.body.includes('has been compacted'),
  },
];

const OLD_ETCD: readonly KnownDifference[] = [
  {
    reason: 'The list of alarms of etcd 3.4 has no header.',
    parts: ['body' as const],
    applies: ({ path, etcd }: Exchange) => path === '/v3/maintenance/alarm' && etcd.body === '{}',
  },
  {
    reason: 'etcd 3.4 ignores `serializable` at `/health`.',
    applies: ({ setup, path }: Exchange) =>
      setup === 'no leader' && path === '/health?serializable=true',
  },
  {
    reason: 'etcd 3.4 responds to more calls without a login.',
    applies: ({ keelson, etcd }: Exchange) => lacksLogin(keelson) && etcd.status === 200,
  },
  {
    reason: 'etcd 3.4 compresses its metrics even for `gzip;q=0`.',
    parts: ['headers' as const],
    applies: ({ path, style }: Exchange) => path === '/metrics' && style === 'no gzip',
  },
  {
    reason: 'etcd 3.4 lacks these paths, and has `/config/local/log`.',
    applies: (it: Exchange) =>
      (it.etcd.status === 404 &&
        (isCheck(it) || /\/(downgrade|hashkv|auth\/status)$/.test(it.path))) ||
      (it.keelson.status === 404 && it.path === '/config/local/log'),
  },
  {
    reason: '`/health` of etcd 3.4 gives no reason.',
    parts: ['body' as const],
    applies: ({ keelson, etcd }: Exchange) =>
      keelson.body.replace(/,"reason":".*"/, '') === etcd.body,
  },
  {
    reason: 'The gateway of etcd 3.4 has other statuses and texts for the same failures.',
    applies: (it: Exchange) =>
      isCall(it) &&
      ['501 405', '501 404', '404 404', '400 412'].includes(
        `${it.keelson.status} ${it.etcd.status}`,
      ),
  },
].map((each) => ({ ...each, versions: /^3\.4\./ }));

/** The differences that do not fail a run. */
const KNOWN_DIFFERENCES = [...DELIBERATE, ...NOT_SERVED, ...INCIDENTAL, ...OLD_ETCD];

/** The parts of the responses that differ without a known reason. */
export function unexplainedParts(exchange: Exchange, version: string): readonly (keyof Shown)[] {
  const { keelson, etcd } = exchange;
  const known = KNOWN_DIFFERENCES.filter(
    ({ versions, applies }) => (versions?.test(version) ?? true) && applies(exchange),
  );
  return (Object.keys(keelson) as (keyof Shown)[]).filter(
    (part) =>
      keelson[part] !== etcd[part] && !known.some(({ parts }) => parts?.includes(part) ?? true),
  );
}
