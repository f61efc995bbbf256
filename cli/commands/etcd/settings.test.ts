import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCiphers } from 'node:tls';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { logOptionsOf, memberOptionsOf } from './member-options';
import { ETCD_SETTINGS, MEMBER_FLAGS } from './settings';
import { readSettings } from './sources';

const directory = t.testdir();
const read = (line: string, variables = {}) => readSettings(line.split(' '), variables);
const translate = (line: string, variables = {}) => memberOptionsOf(read(line, variables));

function fileWith(text: string): string {
  writeFileSync(join(directory, 'etcd.yml'), text);
  return join(directory, 'etcd.yml');
}

const KUBEADM =
  '--advertise-client-urls=https://10.0.0.1:2379 --cert-file=server.crt --client-cert-auth=true ' +
  '--data-dir=/var/lib/etcd --experimental-initial-corrupt-check=true ' +
  '--experimental-watch-progress-notify-interval=5s --feature-gates=InitialCorruptCheck=true ' +
  '--initial-advertise-peer-urls=https://10.0.0.1:2380 --initial-cluster=cp=https://10.0.0.1:2380 ' +
  '--key-file=server.key --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379 ' +
  '--listen-metrics-urls=http://127.0.0.1:2381 --listen-peer-urls=https://10.0.0.1:2380 --name=cp ' +
  '--peer-cert-file=peer.crt --peer-client-cert-auth=true --peer-key-file=peer.key ' +
  '--peer-trusted-ca-file=peer-ca.crt --snapshot-count=10000 --trusted-ca-file=ca.crt';

t.test("the defaults are etcd's", (t) => {
  const { options, unused, warnings } = translate('');
  t.has(options, {
    ports: {
      peer: { listenUrls: ['http://127.0.0.1:2380'] },
      client: { listenUrls: ['http://127.0.0.1:2379'], advertiseUrls: ['http://localhost:2379'] },
    },
    tuning: {
      raft: { tickMs: 10, heartbeatTicks: 10, electionTimeoutTicks: 100 },
      limits: { requestBytesMax: 1_572_864, operationsPerTxnMax: 128 },
      login: { tokenTtlMs: 300_000, bcryptCost: 10 },
    },
    autoCompactionRetention: '0',
    watchProgressNotifyInterval: 600_000,
  });
  t.strictSame([options.quotaBytes, unused, warnings], [undefined, [], []]);
  t.end();
});

t.test("Bitnami's root password comes from a variable or a file", (t) => {
  const read = (variables: Record<string, string>, line = '') => {
    const { options, unused } = translate(line, variables);
    t.strictSame(unused, []);
    return options.rootPassword;
  };
  const given = { ETCD_ROOT_PASSWORD: 'a b' };
  const fromFile = (text: string) => read({ ...given, ETCD_ROOT_PASSWORD_FILE: fileWith(text) });
  t.throws(() => read({ ETCD_ROOT_PASSWORD_FILE: '' }), /ETCD_ROOT_PASSWORD_FILE is empty/);
  t.equal(read({ ETCD_ROOT_PASSWORD_FILE: '', ALLOW_NONE_AUTHENTICATION: 'yes' }), undefined);
  t.equal(read({ ...given, ETCD_ROOT_PASSWORD_FILE: '' }), 'a b');
  for (const ETCD_ROOT_PASSWORD of ['', '\n']) {
    const allowing = (ALLOW_NONE_AUTHENTICATION: string) =>
      read({ ETCD_ROOT_PASSWORD, ALLOW_NONE_AUTHENTICATION });
    t.throws(() => read({ ETCD_ROOT_PASSWORD }), /ETCD_ROOT_PASSWORD is empty/);
    for (const no of ['', 'no', 'false', '10']) t.throws(() => allowing(no), /is empty/);
    for (const yes of ['yes', 'TRUE', '1']) t.equal(allowing(yes), undefined);
    t.equal(read({ ETCD_ROOT_PASSWORD, ETCD_ROOT_PASSWORD_FILE: fileWith('a') }), 'a');
  }
  t.equal(read({ ...given, ALLOW_NONE_AUTHENTICATION: 'yes' }), 'a b');
  t.equal(read({ ETCD_ROOT_PASSWORD: 'a\n' }), 'a\n', 'an older store may need the newline');
  t.equal(read(given), 'a b');
  t.equal(read(given, `--config-file ${fileWith('name: a')}`), 'a b');
  for (const text of ['pä ', 'pä \n', '\uFEFFpä \r\n\r\n']) t.equal(fromFile(text), 'pä ');
  for (const text of ['', '\n', 'a\nb']) t.throws(() => fromFile(text), /one line/);
  t.throws(() => fromFile('a\0'), /NUL character/);
  const latin1 = fileWith('');
  writeFileSync(latin1, 'pä\n', 'latin1');
  t.throws(() => read({ ETCD_ROOT_PASSWORD_FILE: latin1 }), /line 1: invalid UTF-8/);
  t.throws(
    () => read({ ETCD_ROOT_PASSWORD_FILE: directory }),
    /Cannot read ETCD_ROOT_PASSWORD_FILE/,
  );
  t.end();
});

t.test('a configuration file can enable self-healing', (t) => {
  t.equal(translate(`--config-file ${fileWith('self-heal: true')}`).options.selfHeal, true);
  t.end();
});

t.test('a configuration file has one document, and empty ones do not count', (t) => {
  const load = (text: string) => translate(`--config-file ${fileWith(text)}`);
  t.throws(
    () => load('name: a\n---\nclient-transport-security: {client-cert-auth: true}'),
    /line 3: a second YAML document/,
  );
  t.equal(load('---\n# head\n---\nname: 007\n---\n').options.bootstrap.name, '007');
  t.end();
});

t.test('no flag is taken for a misspelling of another', (t) => {
  const values = { bool: 'false', int: '1', duration: '1s', string: 'a', strings: 'a' };
  for (const [name, { type }] of Object.entries(ETCD_SETTINGS)) {
    if (name !== 'config-file') t.ok(read(`--${name}=${values[type]}`).flags.has(name), name);
    const hint = { message: /not defined/, similarFlag: name };
    t.throws(() => read(`--${name.toUpperCase()}=1`), hint, name);
  }
  t.end();
});

t.test("kubeadm's arguments are accepted", (t) => {
  const { options, unused } = translate(KUBEADM);
  t.has(options, {
    bootstrap: { name: 'cp', dataDir: '/var/lib/etcd', isExisting: false },
    ports: {
      peer: { tls: { cert: 'peer.crt', key: 'peer.key', ca: 'peer-ca.crt', clientCertAuth: true } },
      client: {
        tls: { cert: 'server.crt', key: 'server.key', ca: 'ca.crt', clientCertAuth: true },
      },
      metricsUrls: ['http://127.0.0.1:2381'],
    },
    watchProgressNotifyInterval: 5_000,
  });
  t.same(unused, ['--experimental-initial-corrupt-check', '--feature-gates', '--snapshot-count']);
  t.end();
});

t.test('every honoured setting changes the options', (t) => {
  const special: Readonly<Record<string, string>> = {
    'initial-cluster-state': 'existing',
    'auto-compaction-mode': 'revision',
    'auth-token': `jwt,sign-method=HS256,priv-key=${fileWith('secret')}`,
    'backup-interval': '7s',
    'bcrypt-cost': '12',
    cors: 'https://app.test',
    'tls-min-version': 'TLS1.3',
    'cipher-suites': 'TLS_RSA_WITH_AES_128_CBC_SHA',
    'log-level': 'fatal',
    'log-format': 'json',
    'election-timeout': '2000',
    'strict-reconfig-check': 'false',
    'client-cert-auth': 'false',
    'peer-client-cert-auth': 'false',
  };
  const values = { bool: 'true', int: '70', duration: '7s', string: '7', strings: '7' };
  const of = (line: string) => [translate(line).options, logOptionsOf(read(line).flags)];
  const base = `${KUBEADM} --peer-client-cert-file=c --peer-client-key-file=k --backup-dir=b`;
  for (const [name, type] of Object.entries(MEMBER_FLAGS.honoured)) {
    // These count only without files.
    if (/auto-tls|self-signed/.test(name)) continue;
    if (['help', 'version', 'config-file'].includes(name)) continue;
    const usual = values[name.endsWith('-duration') ? 'duration' : type];
    const value = special[name] ?? (name.endsWith('-urls') ? 'https://h:7' : usual);
    t.notSame(of(`${base} --${name}=${value}`), of(base), name);
  }
  t.end();
});

t.test('the retained log takes a size with or without a unit', (t) => {
  const sizeOf = (line: string) => translate(line).options.retainedLogBytes;
  for (const [text, bytes] of Object.entries({
    '1MiB': 2 ** 20,
    '2GB': 2e9,
    4096: 4096,
    0: 0,
    '-1': 0,
  })) {
    t.equal(sizeOf(`--retained-log-bytes=${text}`), bytes);
  }
  for (const [text, bytes] of Object.entries({ '1Gi': 2 ** 30, '8e9': 8e9 })) {
    t.equal(sizeOf(`--config-file=${fileWith(`retained-log-bytes: ${text}`)}`), bytes);
  }
  t.throws(() => sizeOf('--retained-log-bytes=much'), /must be a size such as 1GiB.*"much"/);
  t.end();
});

t.test('a variable stands for a flag, and may not repeat one', (t) => {
  const variables = { ETCD_NAME: 'a', ETCD_DATA_DIR: '', ETCD_VERSION: '3.5', ETCD_MAX_WALS: '1' };
  const { options, unused } = translate('-quota-backend-bytes -1', variables);
  t.has(options, { bootstrap: { name: 'a' }, quotaBytes: Number.MAX_SAFE_INTEGER });
  t.strictSame([options.bootstrap.dataDir, unused], [undefined, ['--max-wals', 'ETCD_VERSION']]);
  for (const line of ['--version=false', '--help=false']) {
    t.equal(translate(line, variables).options.bootstrap.name, 'a', line);
  }
  t.throws(() => read('--name b', variables), /ETCD_NAME conflicts with --name/);
  t.throws(() => read('', { ETCD_DEBUG: 'yes' }), /invalid argument "yes" for ETCD_DEBUG/);
  t.throws(() => translate('', { ETCD_PROXY: 'on' }), /cannot honour --proxy/);
  t.end();
});

t.test('a configuration file replaces flags and variables', (t) => {
  const file = fileWith(`
name: a
wal-dir:
proxy: 'off'
cipher-suites: []
log-outputs: [stderr]
listen-peer-urls: https://10.0.0.1:2380
listen-client-urls: http://10.0.0.1:2379
watch-progress-notify-interval: 5000000000
client-cert-auth: true
client-transport-security:
  cert-file: server.crt
peer-transport-security:
  {cert-file: p.crt, key-file: p.key, trusted-ca-file: ca.crt, allowed-cn: [x, z], auto-tls: no}
`);
  const { options, unused } = translate(`--name b --config-file ${file}`, { ETCD_NAME: 'c' });
  t.has(options, {
    bootstrap: { name: 'a' },
    ports: { peer: { tls: { cert: 'p.crt', ca: 'ca.crt', allowedCommonNames: ['x', 'z'] } } },
    watchProgressNotifyInterval: 5_000,
  });
  t.same(unused, ['--cert-file', '--name', 'ETCD_NAME', 'client-cert-auth']);
  t.same(translate('', { ETCD_CONFIG_FILE: file }).options, options);
  const discovery = fileWith('discovery-config: {discovery-token: t}\nwal-dir: wal');
  t.has(translate(`--config-file ${discovery}`).options.bootstrap, {
    discovery: ['--discovery-token'],
    walDir: 'wal',
  });
  const cases = {
    '- name': /etcd.yml: it must consist of lines/,
    'name: [': /Cannot load the configuration file/,
    'name: y': /name must be a text or a number/,
    'election-timeout: soon': /invalid argument "soon" for election-timeout/,
    'PeerTLSInfo: {AllowedCN: a}': /peertlsinfo.allowedcn is not supported/,
  };
  for (const [text, error] of Object.entries(cases)) {
    t.throws(() => translate(`--config-file ${fileWith(text)}`), error, text);
  }
  t.end();
});

t.test('a setting that is unsafe to ignore, or invalid, is rejected by name', (t) => {
  const cases = {
    '--proxy=on --host-whitelist=a': /cannot honour --host-whitelist, --proxy,/,
    '--enable-grpc-gateway=false': /cannot honour --enable-grpc-gateway=false,/,
    '--listen-metrics-urls=unix://': /--listen-metrics-urls needs the path of a socket/,
    '--listen-metrics-urls=unixs://m.sock': /unixs:..m.sock requires --cert-file and --key-file/,
    '--listen-client-urls=http://127.0.0.1:1': /requires --advertise-client-urls/,
    '--listen-peer-urls=unix://socket:1': /--listen-peer-urls must have URLs/,
    '--listen-peer-urls=https://127.0.0.1:1': /requires --peer-cert-file and --peer-key-file/,
    [`${KUBEADM} --trusted-ca-file=`]: /--client-cert-auth requires --trusted-ca-file/,
    [`${KUBEADM} --listen-peer-urls=http://10.0.0.1:2380`]: /would dial its peers without TLS/,
    '--election-timeout=499': /--election-timeout must be from 500/,
    '--election-timeout=50001': /to 50000/,
    '--heartbeat-interval=0': /--heartbeat-interval must be above 0/,
    '--initial-cluster-state=old': /must be one of new, existing/,
    '--auto-compaction-retention=1d': /--auto-compaction-retention must be/,
    gateway: /does not take any arguments/,
  };
  for (const [line, error] of Object.entries(cases)) t.throws(() => translate(line), error);
  t.same(translate('--enable-v2=false --auth-token=simple --pre-vote').unused, []);
  const jwt = `--auth-token=jwt,sign-method=HS256,priv-key=${fileWith('secret')}`;
  t.match(translate(`${jwt} --auth-token-ttl=9`).warnings, [/does not apply to JWTs/]);
  t.strictSame(translate('--max-request-bytes=10485760 --max-txn-ops=10000').warnings, []);
  t.match(translate('--max-request-bytes=10485761 --max-txn-ops=10001').warnings, [
    /--max-request-bytes is lowered from 10485761 to 10485760/,
    /--max-txn-ops is lowered from 10001 to 10000/,
  ]);
  t.end();
});

t.test("a file's values mean what they do in etcd", (t) => {
  const file = fileWith(`
name: 12
Name: other
log-level: WARN
quota-backend-bytes: 8e9
auto-compaction-mode: revision
auto-compaction-retention: 5m
feature-gates: {a: true}
self-signed-cert-validity: 0
listen-client-urls: HTTPS://10.0.0.1:2379
listen-peer-urls: https://10.0.0.1:2380
Peer-Transport-Security: {Auto-TLS: true}
client-transport-security: {cert-file: c, key-file: k, trusted-ca-file: a, allowed-cn: ['A, Inc.']}
ClientTLSInfo: {CRLFile: revoked}
`);
  const { options, warnings } = translate(`--config-file ${file}`);
  t.has(options, {
    bootstrap: { name: '12' },
    ports: {
      client: { tls: { allowedCommonNames: ['A, Inc.'], crl: 'revoked' } },
      peer: { tls: { selfSignedDays: 365 } },
    },
    quotaBytes: 8e9,
  });
  t.match(warnings, [/=5m keeps 300000000000 revisions/]);
  t.equal(logOptionsOf(read(`--config-file ${file}`).flags).logLevel, 'warn');
  const released = fileWith(`
name: 007
listen-peer-urls: https://10.0.0.1:2380
peer-transport-security:
  {cert-file: c, key-file: k, trusted-ca-file: a, allowed-cn: ['a,b'], allowed-hostname: ['']}
`);
  const kept = translate(`--config-file ${released}`);
  const { allowedCommonNames, allowedHostnames } = kept.options.ports.peer.tls!;
  t.same(
    [kept.options.bootstrap.name, allowedCommonNames, allowedHostnames],
    ['007', ['a,b', 'a', 'b'], []],
  );
  t.match(kept.warnings, [/each part is allowed too/]);
  const modeless = fileWith('auto-compaction-retention: "1"');
  t.match(translate(`--config-file ${modeless}`).warnings, [/auto-compaction-mode is not set/]);
  t.end();
});

t.test('a text that looks like a number is kept as written', (t) => {
  const bootstrapOf = (text: string) =>
    translate(`--config-file ${fileWith(text)}`).options.bootstrap;
  t.has(bootstrapOf('Name: 1.10\ndata-dir: &n 0x1f\ninitial-cluster-token: *n'), {
    name: '1.10',
    dataDir: '0x1f',
    initialClusterToken: '0x1f',
  });
  const before = process.cwd();
  process.chdir(directory);
  t.teardown(() => process.chdir(before));
  t.has(bootstrapOf('name: 01'), { name: '01', dataDir: undefined });
  mkdirSync('1.etcd/keelson', { recursive: true });
  t.match(bootstrapOf('name: 01').dataDir, /\/1\.etcd$/, 'a member of 0.5.0 keeps its data');
  mkdirSync('01.etcd/keelson', { recursive: true });
  t.equal(bootstrapOf('name: 01').dataDir, undefined);
  t.end();
});

t.test('a TLS setting is applied, rejected or named in a warning', (t) => {
  const auto = '--listen-peer-urls=https://127.0.0.1:1 --peer-auto-tls';
  const tlsOf = (line: string) => translate(`${auto} ${line}`).options.ports.peer.tls;
  const cases = {
    '--peer-client-cert-auth': /--peer-client-cert-auth would have no effect/,
    '--peer-cert-file=c --peer-key-file=k --peer-crl-file=f': /requires --peer-trusted-ca-file/,
    '--peer-cert-file=c --peer-key-file=k --peer-client-key-file=f': /Set both/,
    '--cipher-suites=AES128-SHA': /unknown suite "AES128-SHA"/,
  };
  for (const [line, error] of Object.entries(cases)) t.throws(() => tlsOf(line), error);
  t.has(tlsOf('--self-signed-cert-validity=2'), { selfSignedDays: 730 });
  t.has(tlsOf('--cipher-suites=TLS_AES_128_GCM_SHA256,TLS_RSA_WITH_RC4_128_SHA'), {
    minVersion: 'TLSv1.3',
  });
  for (const exchange of ['RSA', 'ECDHE_RSA', 'ECDHE_ECDSA']) {
    for (const cipher of ['128_CBC_SHA', '256_CBC_SHA', '128_CBC_SHA256', '256_GCM_SHA384']) {
      const [suite] = tlsOf(`--cipher-suites=TLS_${exchange}_WITH_AES_${cipher}`)!.cipherSuites!;
      t.ok(getCiphers().includes(suite!.toLowerCase()));
    }
  }
  t.same(translate('--cipher-suites=a --peer-crl-file=f').unused, [
    '--peer-crl-file',
    '--cipher-suites',
  ]);
  t.match(translate(`${KUBEADM} --listen-client-http-urls=http://h:1 --enable-v2`).warnings, [
    'http://h:1 has no TLS, so --client-cert-auth does not protect it',
    /no v2 API/,
  ]);
  t.end();
});

t.test('the reference names every setting', (t) => {
  const page = readFileSync(join(packageRoot(), 'docs/reference/commands.md'), 'utf8');
  const listed = new Set(page.match(/(?<=^ {2}--)[\w-]+/gm));
  const missing = Object.keys(ETCD_SETTINGS).filter((name) => !listed.has(name));
  t.same(missing, []);
  t.end();
});

t.test('a threshold for slow requests must be a duration, as in etcd', (t) => {
  const applyMs = (line: string) => translate(line).options.tuning.slowThresholds?.applyMs;
  const inFile = (value: string) => `--config-file=${fileWith(`warning-apply-duration: ${value}`)}`;
  t.equal(applyMs('--experimental-warning-apply-duration=2s'), 2_000);
  t.equal(applyMs('--warning-apply-duration=0'), 0);
  t.equal(applyMs('--warning-apply-duration=1m1.5s'), 61_500);
  t.equal(applyMs('--warning-apply-duration=2000µs'), 2);
  t.equal(applyMs(inFile('200000000')), 200);
  t.equal(applyMs(inFile('2s')), 2_000);
  for (const name of ['warning-apply-duration', 'warning-unary-request-duration']) {
    for (const flag of [`--${name}`, `--experimental-${name}`]) {
      t.throws(() => translate(`${flag}=200`), { message: `"${flag}" flag: expected duration` });
      t.throws(() => translate(`${flag}=`), /expected duration/);
    }
  }
  t.throws(() => translate(inFile('false')), /warning-apply-duration must be a duration, such as/);
  t.throws(() => translate(inFile('soon')), /"soon" for warning-apply-duration: expected duration/);
  t.end();
});
