/** Runs the real HAProxy and nginx in front of a cluster, configured as guides to etcd do it. */
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../../base/test-support/free-ports';
import type { EtcdMember } from '../../../launch/etcd-process';
import { Workspace } from '../../../launch/workspace';

/** A port of a proxy. */
export interface Front {
  readonly name: string;
  readonly address: string;
  readonly protocols: readonly ('grpc' | 'json')[];
}

/** Both proxies, running. */
export interface Proxies {
  readonly fronts: readonly Front[];
  /** For each of HAProxy's checks, the names of the members whose last check passed. */
  passing(): Promise<Record<string, readonly string[]>>;
  close(): Promise<void>;
}

interface Listener {
  readonly lines: readonly string[];
  readonly protocols?: Front['protocols'];
  readonly bind?: string;
  readonly server?: (member: EtcdMember) => string;
}

const portOf = (url: string): string => new URL(url).port;
const HEALTH = 'option httpchk GET /health';

const HAPROXY: Readonly<Record<string, Listener>> = {
  default: { lines: ['option httpchk'] },
  options: { lines: ['option httpchk /health'] },
  connect: { lines: [] },
  'tcp-check': {
    lines: [
      'option tcp-check',
      String.raw`tcp-check send GET\ /version\ HTTP/1.0\r\n\r\n`,
      'tcp-check expect string etcdserver',
    ],
  },
  'peer-version': {
    lines: ['option httpchk GET /version'],
    server: ({ peerUrl }) => `port ${portOf(peerUrl)}`,
  },
  health: { lines: [HEALTH, String.raw`http-check expect string \"health\":\"true\"`] },
  'health-metrics': { lines: [HEALTH], server: ({ healthUrl }) => `port ${portOf(healthUrl)}` },
  'health-json': { lines: ['mode http', HEALTH], protocols: ['json'] },
  'health-grpc': {
    lines: ['mode http', HEALTH],
    protocols: ['grpc'],
    bind: 'proto h2',
    server: () => 'proto h2 check-proto h1',
  },
};

/** Debian's nginx has the stream proxy as a module. */
const STREAM_MODULE = '/usr/lib/nginx/modules/ngx_stream_module.so';

function haproxyConfig(members: readonly EtcdMember[], [stats, ...addresses]: string[]): string {
  const listeners = Object.entries(HAPROXY).flatMap(([name, { lines, bind, server }], index) => [
    `listen ${name}`,
    `bind ${addresses[index]} ${bind ?? ''}`,
    ...lines,
    ...members.map((it) => `server ${it.name} 127.0.0.1:${it.port} check ${server?.(it) ?? ''}`),
  ]);
  return `global
    nbthread 1
    maxconn 200
  defaults
    mode tcp
    timeout connect 10s
    timeout check 10s
    timeout client 1m
    timeout server 1m
    default-server inter 500ms rise 1 fall 1
  listen stats
    mode http
    bind ${stats}
    stats uri /
  ${listeners.join('\n')}\n`;
}

function nginxConfig(members: readonly EtcdMember[], [grpc, json, stream]: string[]): string {
  const servers = members.map(({ port }) => `server 127.0.0.1:${port};`).join(' ');
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  return `${existsSync(STREAM_MODULE) ? `load_module ${STREAM_MODULE};` : ''}
  daemon off; master_process off; pid nginx.pid; error_log stderr;
  events {}
  http {
    access_log off;
    ${folders.map((name) => `${name}_temp_path ${name};`).join(' ')}
    upstream members { ${servers} }
    server { listen ${grpc} http2; location / { grpc_pass grpc://members; } }
    server { listen ${json}; location / { proxy_pass http://members; proxy_buffering off; } }
  }
  stream {
    upstream members { ${servers} }
    server { listen ${stream}; proxy_pass members; }
  }\n`;
}

/** Resolves when both listen. */
export async function startProxies(members: readonly EtcdMember[]): Promise<Proxies> {
  const ports = await freePorts(4 + Object.keys(HAPROXY).length);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const [grpc = '', json = '', stream = '', stats = '', ...balanced] = addresses;
  const workspace = new Workspace('proxies');
  const { directory } = workspace;
  writeFileSync(join(directory, 'haproxy.cfg'), haproxyConfig(members, [stats, ...balanced]));
  writeFileSync(join(directory, 'nginx.conf'), nginxConfig(members, addresses));
  const passing = async (): ReturnType<Proxies['passing']> =>
    passingIn(await (await fetch(`http://${stats}/;csv`)).text());
  await workspace.run('haproxy', ['-db', '-f', 'haproxy.cfg']).ready(passing);
  await workspace
    .run('nginx', ['-p', directory, '-c', 'nginx.conf', '-e', 'stderr'])
    .ready(async () => (await fetch(`http://${json}/version`)).text());
  const both = ['grpc', 'json'] as const;
  const fronts: Front[] = [
    { name: 'nginx grpc_pass', address: grpc, protocols: ['grpc'] },
    { name: 'nginx proxy_pass', address: json, protocols: ['json'] },
    { name: 'nginx stream', address: stream, protocols: both },
    ...Object.entries(HAPROXY).map(([name, { protocols = both }], index) => ({
      name: `HAProxy ${name}`,
      address: balanced[index] ?? '',
      protocols,
    })),
  ];
  return { fronts, passing, close: () => workspace.close() };
}

/** A server counts as up before its first check, so this reads the check's own result. */
function passingIn(csv: string): Record<string, readonly string[]> {
  const [names = [], ...rows] = csv.split('\n').map((line) => line.split(','));
  const passed = rows.filter((row) =>
    /^(\* )?L[47]OK$/.test(row[names.indexOf('check_status')] ?? ''),
  );
  return Object.fromEntries(
    Object.keys(HAPROXY).map((check) => [
      check,
      passed.filter(([listener]) => listener === check).map(([, member = '']) => member),
    ]),
  );
}
