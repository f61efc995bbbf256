/**
 * The settings that common installers give one member of etcd, with other paths and ports.
 * `$CLIENT`, `$PEER`, `$METRICS` and `$HTTP` stand for ports, and `$CA`, `$CERT` and `$KEY` for files.
 */

type Settings = Readonly<Record<string, string | number | boolean>>;

/** How one installer starts etcd. */
export interface Installer {
  readonly flags?: Settings;
  /** By the name of the flag. */
  readonly variables?: Settings;
  readonly file?: Readonly<Record<string, unknown>>;
}

function urls(scheme: string, host = '127.0.0.1'): Settings {
  return {
    'listen-client-urls': `${scheme}://${host}:$CLIENT`,
    'advertise-client-urls': `${scheme}://127.0.0.1:$CLIENT`,
    'listen-peer-urls': `${scheme}://${host}:$PEER`,
  };
}

function member(scheme: string, host?: string): Settings {
  return {
    ...urls(scheme, host),
    name: 'one',
    'data-dir': 'data',
    'initial-advertise-peer-urls': `${scheme}://127.0.0.1:$PEER`,
    'initial-cluster': `one=${scheme}://127.0.0.1:$PEER`,
  };
}

const FILES = {
  'cert-file': '$CERT',
  'key-file': '$KEY',
  'trusted-ca-file': '$CA',
  'client-cert-auth': true,
};
const TLS = {
  ...FILES,
  ...Object.fromEntries(Object.entries(FILES).map(([name, value]) => [`peer-${name}`, value])),
};
const NEW = { 'initial-cluster-state': 'new', 'initial-cluster-token': 'token' };
const METRICS = { 'listen-metrics-urls': 'http://127.0.0.1:$METRICS' };
const CHECKED = { 'experimental-initial-corrupt-check': true };
const PROGRESS = 'experimental-watch-progress-notify-interval';
const NO_TLS = {
  'cert-file': null,
  'client-cert-auth': false,
  'auto-tls': false,
  'allowed-cn': null,
};
const SUITES = ['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'CHACHA20_POLY1305_SHA256'].flatMap(
  (cipher) => [`TLS_ECDHE_ECDSA_WITH_${cipher}`, `TLS_ECDHE_RSA_WITH_${cipher}`],
);
/** The scripts of Bitnami's image have variables of their own, and leave others empty. */
const BITNAMI = {
  'auto-tls': false,
  'client-cert-auth': false,
  'peer-auto-tls': false,
  'trusted-ca-file': '',
  'log-level': 'info',
  'daemon-user': 'etcd',
};

/** By the installer's name. */
export const INSTALLERS: Readonly<Record<string, Installer>> = {
  kubeadm: {
    flags: {
      ...member('https'),
      ...TLS,
      ...METRICS,
      ...CHECKED,
      [PROGRESS]: '5s',
      'snapshot-count': 10_000,
    },
  },
  Debian: { variables: { ...urls('http', 'localhost'), name: 'host', 'data-dir': 'default' } },
  'k3s and RKE2': {
    file: {
      ...member('https'),
      ...METRICS,
      ...CHECKED,
      [PROGRESS]: 5e9,
      'listen-client-http-urls': 'https://127.0.0.1:$HTTP',
      'client-transport-security': FILES,
      'peer-transport-security': FILES,
      'election-timeout': 5000,
      'heartbeat-interval': 500,
      'log-outputs': ['stderr'],
      logger: 'zap',
      'socket-options': { 'reuse-address': true, 'reuse-port': true },
    },
  },
  Talos: {
    flags: {
      ...member('https', '[::]'),
      ...TLS,
      ...CHECKED,
      [PROGRESS]: '5s',
      'auto-tls': false,
      'peer-auto-tls': false,
      'experimental-compact-hash-check-enabled': true,
    },
  },
  kops: {
    variables: {
      ...member('https', '0.0.0.0'),
      ...TLS,
      ...NEW,
      ...CHECKED,
      'enable-v2': false,
      'listen-metrics-urls': '',
      'log-outputs': 'stdout',
      logger: 'zap',
      'strict-reconfig-check': true,
    },
  },
  kubespray: {
    variables: {
      ...member('https'),
      ...TLS,
      ...NEW,
      'peer-client-cert-auth': 'True',
      'enable-v2': true,
      metrics: 'basic',
      proxy: 'off',
      'election-timeout': 5000,
      'heartbeat-interval': 250,
      'auto-compaction-retention': 8,
      'snapshot-count': 100_000,
    },
  },
  k0s: {
    flags: {
      ...member('https'),
      ...TLS,
      'auth-token': 'jwt,pub-key=jwt.pub,priv-key=jwt.key,sign-method=RS512,ttl=10m',
      'cipher-suites': SUITES.join(),
      'tls-min-version': 'TLS1.2',
      'enable-pprof': false,
      'log-level': 'info',
    },
  },
  autobase: {
    variables: {
      ...member('https'),
      ...TLS,
      ...NEW,
      'election-timeout': 5000,
      'heartbeat-interval': 1000,
      'initial-election-tick-advance': false,
      'auto-compaction-retention': 1,
    },
  },
  "Patroni's compose file": {
    flags: { name: 'one', 'initial-advertise-peer-urls': 'http://127.0.0.1:$PEER' },
    variables: {
      ...urls('http', '0.0.0.0'),
      ...NEW,
      'initial-cluster': 'one=http://127.0.0.1:$PEER',
      'unsupported-arch': 'arm64',
    },
  },
  "Milvus's compose file": {
    flags: { ...urls('http', '0.0.0.0'), 'data-dir': 'data' },
    variables: {
      'auto-compaction-mode': 'revision',
      'auto-compaction-retention': 1000,
      'quota-backend-bytes': 2 ** 32,
      'snapshot-count': 50_000,
    },
  },
  "APISIX's compose file": { variables: { ...urls('http', '0.0.0.0'), 'enable-v2': true } },
  "Bitnami's image": { variables: { ...urls('http', '0.0.0.0'), ...BITNAMI, name: '' } },
  "Bitnami's chart": {
    variables: {
      ...member('http', '0.0.0.0'),
      ...BITNAMI,
      'on-k8s': 'yes',
      'auth-token': 'jwt,priv-key=jwt.key,sign-method=RS256,ttl=10m',
    },
  },
  "etcd's sample file": {
    file: {
      ...member('http', 'localhost'),
      ...NEW,
      'data-dir': null,
      cors: null,
      discovery: null,
      'discovery-fallback': 'proxy',
      proxy: 'off',
      'quota-backend-bytes': 0,
      'strict-reconfig-check': false,
      'enable-pprof': true,
      'client-transport-security': NO_TLS,
      'peer-transport-security': NO_TLS,
      'self-signed-cert-validity': 1,
      'log-level': 'debug',
      'force-new-cluster': false,
      'auto-compaction-mode': 'periodic',
      'auto-compaction-retention': '1',
      'cipher-suites': SUITES,
      'tls-min-version': 'TLS1.2',
      'tls-max-version': 'TLS1.3',
    },
  },
};
