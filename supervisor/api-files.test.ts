/** The files, certificates and log of an API server. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../base/encoding/bytes';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger, type Logger } from '../base/ports/logger';
import { ManualClock } from '../base/test-support/manual-clock';
import { pollUntil } from '../base/test-support/wait';
import { apiArguments } from './processes';
import { openEtcd } from '../setup/connect/etcd-client';
import { etcdServersOf, type StorageOptions } from '../setup/settings/etcd-servers';
import { createFrontProxyPki } from '../setup/pki/memory-credentials';
import { loadOnce } from '../setup/pki/certificate-reloader';
import { pkiPaths } from '../setup/pki/pki';
import { openEncryption } from '../runtime/apiserver/encryption-file';
import { frontProxyDefaults, openFrontProxy } from '../runtime/apiserver/front-proxy';
import { throttleWarnings } from '../base/node/log/throttled-logger';

// The files of an API server: the keys of encryption at rest.

function temporaryDirectory(t: Test): string {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-files-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** The next timer is set when the read has ended. */
function reread(clock: ManualClock): Promise<void> {
  clock.advance(5_000);
  return pollUntil(() => clock.pending > 0);
}

/** For an encryption that has no storage, and so nothing to search. */
const unanswered = () => Promise.withResolvers<never>().promise;
const NO_STORE = {
  kv: { get: unanswered, list: unanswered },
  signal: new AbortController().signal,
};

t.test('keys are read again when their file changes; a wrong file changes nothing', async (t) => {
  const file = join(temporaryDirectory(t), 'keys.yaml');
  const write = (name: string): void =>
    writeFileSync(
      file,
      'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n' +
        `resources: [{resources: [secrets], providers: [{aesgcm: {keys: [{name: ${name}, ` +
        `secret: ${Buffer.alloc(32).toString('base64')}}]}}]}]`,
    );
  const clock = new ManualClock();
  const errors: string[] = [];
  const logger: Logger = { ...nullLogger, error: (message) => errors.push(message) };
  t.throws(
    () => openEncryption(file, { ...NO_STORE, clock, logger }),
    /Cannot load the encryption.*ENOENT/,
  );
  write('one');
  const transformer = openEncryption(file, { ...NO_STORE, clock, logger })?.transformerOf({
    group: '',
    resource: 'secrets',
  });
  const prefix = (): string =>
    fromUtf8(transformer?.toStore(utf8('k'), utf8('{}')).subarray(0, 22) ?? utf8(''));
  t.equal(prefix(), 'k8s:enc:aesgcm:v1:one:');
  write('two');
  await reread(clock);
  t.equal(prefix(), 'k8s:enc:aesgcm:v1:two:');
  writeFileSync(file, 'kind: Nothing');
  await reread(clock);
  t.equal(prefix(), 'k8s:enc:aesgcm:v1:two:');
  t.same(errors, ['failed to reload the encryption configuration; keeping the previous one']);
});

t.test('a misspelled resource to encrypt stops the start, and a reload', async (t) => {
  const file = join(temporaryDirectory(t), 'keys.yaml');
  const clock = new ManualClock();
  const causes: unknown[] = [];
  const logger: Logger = { ...nullLogger, error: (_, fields) => causes.push(fields?.['cause']) };
  const key = `{aesgcm: {keys: [{name: k, secret: ${Buffer.alloc(32).toString('base64')}}]}}`;
  const write = (...resources: string[]): void =>
    writeFileSync(
      file,
      'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n' +
        `resources: [{resources: ${JSON.stringify(resources)}, providers: [${key}]}]`,
    );
  for (const [name, meant] of [
    ['secret', 'secrets'],
    ['secrets.v1', 'secrets'],
    ['deployments', 'deployments.apps'],
    ['deployments.v1.apps', 'deployments.apps'],
    ['*.app', '*.apps'],
    ['*.netwroking.k8s.io', '*.networking.k8s.io'],
    ['ingreses.networking.k8s.io', 'ingresses.networking.k8s.io'],
    ['networkpolicy.networking.k8s.io', 'networkpolicies.networking.k8s.io'],
    ['roles.rbac.k8s.io', 'roles.rbac.authorization.k8s.io'],
    ['roles.rbac.authorization', 'roles.rbac.authorization.k8s.io'],
    ['secrets.v1.core', 'secrets'],
    ['leases.coordination.k8s.oi', 'leases.coordination.k8s.io'],
    ['widgets', undefined],
  ] as const) {
    write('pods', name);
    const remedy = meant === undefined ? 'Correct or remove it' : `Did you mean "${meant}"?`;
    const message = `"${name}" matches no resource, so it would encrypt nothing. ${remedy}`;
    t.throws(() => openEncryption(file, { ...NO_STORE, clock, logger }), { message });
  }
  write(
    'secrets.',
    'jobs.batch',
    'roles.rbac.authorization.k8s.io',
    '*.',
    '*.apps',
    '*.*',
    'secrets.example.com',
    '*.example.com',
    'ingresses.networking.x-k8s.io',
    '*.node.k3s.io',
    'gateways.gateway.networking.k8s.io',
    'policies.networking.k8s.io',
    '*.storage.k8s.io',
    'clustertrustbundles.certificates.k8s.io',
  );
  openEncryption(file, { ...NO_STORE, clock, logger });
  write('secret');
  await reread(clock);
  t.match(causes, [/"secret" matches no resource/]);
});

t.test('keelson up gives each of several API servers an audit log of its own', (t) => {
  const flags = { auditLogPath: '/x/audit.log', auditLogMaxsize: 1, auditLogMaxbackup: 0 };
  t.equal(apiArguments(flags, 'apiserver-1', true)[0], '--audit-log-path=/x/audit.log');
  t.equal(
    apiArguments(flags, 'apiserver-2', false)[0],
    '--audit-log-path=/x/audit-apiserver-2.log',
  );
  t.end();
});

t.test('flags of an etcd that do not go together are refused by name', (t) => {
  const plain = ['http://a:1'];
  const tls = ['https://a:1'];
  const cases: readonly (readonly [StorageOptions, RegExp])[] = [
    [{ storage: 'etcd' }, /--storage=etcd requires --etcd-servers/],
    [{ etcdServers: plain }, /--etcd-servers requires --storage=etcd/],
    [
      { storage: 'etcd', etcdServers: tls, etcdCertfile: 'c' },
      /--etcd-keyfile must be set together/,
    ],
    [{ storage: 'etcd', etcdServers: plain, etcdCafile: 'c' }, /require https.*http:\/\/a:1/],
  ];
  for (const [flags, expected] of cases) t.throws(() => etcdServersOf(flags), expected);
  t.equal(etcdServersOf({}), undefined);
  const servers = { etcdServers: tls, etcdCafile: '/ca' };
  t.same(etcdServersOf({ storage: 'etcd', ...servers }), servers);
  const { random } = systemRandom();
  const parts = { clock: new RealClock(), random, logger: nullLogger };
  const wrong = { etcdServers: tls, etcdCafile: __filename };
  t.throws(() => openEtcd(wrong, parts), /test.js contains no PEM certificate/);
  t.end();
});

// A backend that trusts only what the cluster publishes must accept the proxy's certificate.

t.test('the published CA and name match the certificate, in memory and on disk', async (t) => {
  const generated = await createFrontProxyPki(Date.now());
  const { certificate, key } = (await generated.clientCertificate())!;
  const dir = t.testdir({
    'front-proxy-ca.crt': generated.ca,
    'front-proxy-client.crt': certificate,
    'front-proxy-client.key': key,
  });
  const fromDisk = openFrontProxy(frontProxyDefaults({}, pkiPaths(dir)), undefined, loadOnce);
  for (const { clientCertificate, requestHeader } of [
    openFrontProxy({}, generated, loadOnce),
    fromDisk,
  ]) {
    const leaf = new X509Certificate((await clientCertificate())!.certificate);
    t.ok(leaf.verify(new X509Certificate(requestHeader!.clientCa).publicKey));
    t.same(requestHeader!.allowedNames, [leaf.subject.replace('CN=', '')]);
  }
  t.same(frontProxyDefaults({}, pkiPaths(join(dir, 'old'))), {}, 'a directory without the files');
  const flags = { proxyClientCertFile: 'own.crt' };
  t.same(frontProxyDefaults(flags, pkiPaths(dir)), {}, 'flags are not mixed with defaults');
  t.throws(() => openFrontProxy(flags, generated, loadOnce), /must be set together/);
});

// Repeated warnings are bounded and counted.

t.test('a flood across child loggers hides no other warning', (t) => {
  const lines: string[] = [];
  const root: Logger = {
    ...nullLogger,
    with: () => root,
    warn: (message, fields = {}) => lines.push([message, ...Object.values(fields)].join(' ')),
  };
  const clock = new ManualClock();
  const logger = throttleWarnings(root, clock);
  for (let resource = 0; resource < 100; resource++) logger.with({ resource }).warn('lost');
  logger.warn('other');
  t.same(lines.splice(0), ['lost', 'other']);
  clock.advance(60_000);
  logger.warn('lost');
  t.same(lines.splice(0), ['suppressed repeated warnings lost 99', 'lost']);
  for (let id = 0; id < 20; id++) logger.warn('failed', { id, cause: Math.floor(id / 2) });
  t.same(lines.splice(0), ['failed 0 0', 'failed 2 1', 'failed 4 2', 'failed 6 3', 'failed 8 4']);
  logger.close();
  logger.warn('late');
  t.same([lines, clock.pending], [['suppressed repeated warnings failed 15', 'late'], 0]);
  t.end();
});

t.test('repeated errors are counted at their own level', (t) => {
  const lines: string[] = [];
  const root: Logger = {
    ...nullLogger,
    error: (message, fields = {}) => lines.push([message, ...Object.values(fields)].join(' ')),
  };
  const logger = throttleWarnings(root, new ManualClock());
  logger.warn('failed', { cause: 'a' });
  for (const cause of 'aaba') logger.error('failed', { cause });
  logger.close();
  t.same(lines, ['failed a', 'failed b', 'suppressed repeated errors failed 2']);
  t.end();
});

t.test("a replica's failures are counted, but not its events, or errors of other objects", (t) => {
  const lines: string[] = [];
  const record = (message: string) => void lines.push(message);
  const root = { ...nullLogger, warn: record, error: record };
  const logger = throttleWarnings(root, new ManualClock(), { passesEvents: true });
  for (const name of ['a', 'b']) {
    logger.warn('retrying', { name, error: 'no quorum' });
    logger.warn('alarm');
    logger.warn('unsent', { peer: name, cause: 'timeout' });
    logger.error('broken', { name, cause: 'a bug' });
  }
  t.same(lines, ['retrying', 'alarm', 'unsent', 'broken', 'alarm', 'unsent', 'broken']);
  t.end();
});
