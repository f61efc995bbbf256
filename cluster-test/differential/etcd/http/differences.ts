/** What is compared of a response, and where keelson differs from etcd on purpose. */
import type { Setup } from './members';
import { STYLES, type PlainRequest, type Style } from './requests';
import { SILENT, type PlainResponse } from './send';

/** The parts of a response that are compared. */
export interface Shown {
  readonly status: number;
  readonly type: string;
  readonly body: string;
  readonly headers: string;
  readonly cors: string;
  readonly staysOpen: boolean | undefined;
}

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

interface Named {
  readonly name: string;
}

const HEADERS = ['allow', 'location', 'content-encoding', 'x-content-type-options'];

/** Masks what varies between two servers. */
export function shown({ status, headers, body, staysOpen }: PlainResponse): Shown {
  return {
    status,
    type: headers['content-type']?.replace('; escaping=underscores', '') ?? '',
    body: shownBody(body),
    headers: HEADERS.flatMap((name) => (name in headers ? `${name}: ${headers[name]}` : [])).join(),
    cors: headers['access-control-allow-origin'] ?? '',
    staysOpen,
  };
}

function shownBody(body: string): string {
  if (/^# HELP /.test(body)) return /^etcd_server_has_leader .*/m.exec(body)?.[0] ?? body;
  // The comparison of calls checks their results.
  if (/^\{"(header|result)"/.test(body)) return 'a result';
  if (!/^(\{"|\[\{)/.test(body)) return body;
  const json = JSON.parse(body) as Record<string, unknown>;
  // Newer gateways no longer repeat the message in `error`.
  if ('code' in json) return JSON.stringify([json['code'], json['message']]);
  // Members are listed by ID, which depends on their ports.
  if (Array.isArray(json)) json.sort((a: Named, b: Named) => a.name.localeCompare(b.name));
  const text = JSON.stringify(json, (key, value: unknown) =>
    /^(id|Now|etcdserver|etcdcluster)$/.test(key) ? typeof value : value,
  );
  return text.replace(/:\d+"/g, ':port"');
}

const isHealth = ({ path }: Exchange): boolean => /^\/health(\?|$)/.test(path);
const isCheck = ({ path }: Exchange): boolean => /^\/(livez|readyz)/.test(path);
const isCall = ({ port, path }: Exchange): boolean => port === 'client' && /^\/v3/.test(path);
const isHttp2 = ({ style }: Exchange): boolean => (STYLES[style] as Style).version === '2';

const RELEASED: readonly KnownDifference[] = [
  {
    reason: 'Released: a transaction without operations is linearizable, so it needs a leader.',
    applies: ({ setup, path, keelson }) =>
      setup === 'no leader' && path === '/v3/kv/txn' && keelson.status === 503,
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
    reason: 'Released: `/health` has the media type of JSON.',
    parts: ['type', 'headers'],
    applies: (it) => isHealth(it) && it.keelson.type === 'application/json',
  },
  {
    reason: "Released: `/livez` and `/readyz` have Kubernetes' text, and keelson's checks.",
    parts: ['body', 'headers'],
    applies: (it) => isCheck(it) && [200, 503].includes(it.keelson.status),
  },
  {
    reason: 'Released: `/healthz`, and `/version` on a metrics port.',
    applies: ({ port, path, etcd }) =>
      etcd.status === 404 &&
      ((port !== 'peer' && path === '/healthz') || (port === 'metrics' && path === '/version')),
  },
  {
    reason: 'Released: a client port takes HEAD wherever it takes GET.',
    applies: ({ port, method, keelson, etcd }) =>
      port === 'client' &&
      method === 'HEAD' &&
      etcd.status === 405 &&
      [200, 503].includes(keelson.status),
  },
  {
    reason: 'Released: a client port without TLS serves pages over HTTP/2, and not only gRPC.',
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
    applies: ({ port, keelson }) => port === 'peer' && keelson.status === 426,
  },
  {
    reason: 'Only the client port speaks HTTP/2. With TLS, clients fall back to HTTP/1.1.',
    applies: (it) => isHttp2(it) && it.port !== 'client' && it.keelson.status === 0,
  },
];

const INCIDENTAL: readonly KnownDifference[] = [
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
    applies: ({ method, path }) => method === 'POST' && path === '/v3/kv/compaction',
  },
];

const OLD_ETCD: readonly KnownDifference[] = [
  {
    reason: 'etcd 3.4 ignores `serializable` at `/health`.',
    applies: ({ setup, path }: Exchange) =>
      setup === 'no leader' && path === '/health?serializable=true',
  },
  {
    reason: 'etcd 3.4 responds to more calls without a login.',
    applies: ({ keelson, etcd }: Exchange) =>
      keelson.body.includes('user name is empty') && etcd.status === 200,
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
const KNOWN_DIFFERENCES = [...RELEASED, ...NOT_SERVED, ...INCIDENTAL, ...OLD_ETCD];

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
