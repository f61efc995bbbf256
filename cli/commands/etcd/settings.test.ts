import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
    'bcrypt-cost': '12',
    'tls-min-version': 'TLS1.3',
    'log-level': 'fatal',
    'log-format': 'json',
    'election-timeout': '2000',
    'strict-reconfig-check': 'false',
    'client-cert-auth': 'false',
    'peer-client-cert-auth': 'false',
  };
  const values = { bool: 'true', int: '70', duration: '7s', string: '7', strings: '7' };
  const of = (line: string) => [translate(line).options, logOptionsOf(read(line).flags)];
  for (const [name, type] of Object.entries(MEMBER_FLAGS.honoured)) {
    if (['help', 'version', 'config-file'].includes(name)) continue;
    const value = special[name] ?? (name.endsWith('-urls') ? 'https://h:7' : values[type]);
    t.notSame(of(`${KUBEADM} --${name}=${value}`), of(KUBEADM), name);
  }
  t.end();
});

t.test('a variable stands for a flag, and may not repeat one', (t) => {
  const variables = { ETCD_NAME: 'a', ETCD_DATA_DIR: '', ETCD_VERSION: '3.5', ETCD_MAX_WALS: '1' };
  const { options, unused } = translate('-quota-backend-bytes -1', variables);
  t.has(options, { bootstrap: { name: 'a' }, quotaBytes: Number.MAX_SAFE_INTEGER });
  t.strictSame([options.bootstrap.dataDir, unused], [undefined, ['--max-wals', 'ETCD_VERSION']]);
  t.throws(() => read('--name b', variables), /ETCD_NAME conflicts with --name/);
  t.throws(() => read('', { ETCD_DEBUG: 'yes' }), /invalid argument "yes" for ETCD_DEBUG/);
  t.throws(() => translate('', { ETCD_AUTO_TLS: '1' }), /cannot honour --auto-tls/);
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
    'client-transport-security: {allowed-cn: [a]}': /allowed-cn is not supported/,
    'peer-transport-security: {auto-tls: true}': /cannot honour --peer-auto-tls/,
    'Peer-Transport-Security: {Auto-TLS: true}': /cannot honour --peer-auto-tls/,
  };
  for (const [text, error] of Object.entries(cases)) {
    t.throws(() => translate(`--config-file ${fileWith(text)}`), error, text);
  }
  t.end();
});

t.test('a setting that is unsafe to ignore, or invalid, is rejected by name', (t) => {
  const cases = {
    '--peer-crl-file=f': /cannot honour --peer-crl-file,/,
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
  t.match(translate('--max-request-bytes=10485760 --max-txn-ops=5000').warnings, [
    /--max-request-bytes is lowered from 10485760 to 1572864/,
    /--max-txn-ops is lowered from 5000 to 1024/,
  ]);
  t.end();
});

t.test('the manual names every setting that is honoured or rejected', (t) => {
  const page = readFileSync(join(packageRoot(), 'docs/replacing-etcd.md'), 'utf8');
  const isNamed = (name: string) =>
    [name, name.replace(/^(experimental|peer)-/, '')].some((each) =>
      new RegExp(`\`(--)?${each}[\`=]`).test(page),
    );
  const missing = Object.entries(ETCD_SETTINGS).filter(
    ([name, { treatment }]) => treatment !== 'ignored' && !isNamed(name),
  );
  t.same(
    missing.map(([name]) => name),
    ['help', 'version'],
  );
  t.end();
});
