/** The files, certificates and log of an API server. */
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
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
import { openAuditLog } from '../runtime/apiserver/audit-log';
import { openEncryption } from '../runtime/apiserver/encryption-file';
import { frontProxyDefaults, openFrontProxy } from '../runtime/apiserver/front-proxy';
import { throttleWarnings } from '../base/node/log/throttled-logger';

// The files of an API server: the audit log with its policy, the keys of encryption at rest.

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

const POLICY = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]';

t.test('a full audit log gets the time into its name; the oldest go', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'a.log');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  writeFileSync(auditLogPath, 'from before\n');
  const parts = { clock: new ManualClock(), logger: nullLogger };
  // Two lines of 41 bytes fit into 100.
  const limits = { auditLogMaxsize: 100 / 2 ** 20, auditLogMaxbackup: 2 };
  const log = openAuditLog({ auditLogPath, auditPolicyFile, ...limits }, parts);
  // The clock is paused, and yet each file gets a name of its own.
  for (let i = 0; i < 9; i++) t.ok(log?.write(String(i).repeat(40)));
  await log?.close();
  const files = readdirSync(directory).sort();
  t.match(files, [/^a-2023-11-14T22-13-\d\d\.00\d\.log$/, /^a-2023/, 'a.log', 'policy']);
  t.equal(files.length, 4);
  const firsts = files.slice(0, 3).map((name) => readFileSync(join(directory, name), 'utf8'));
  t.same(
    firsts.map((text) => text.split('\n').map((line) => line.charAt(0))),
    [
      ['4', '5', ''],
      ['6', '7', ''],
      ['8', ''],
    ],
  );

  t.equal(openAuditLog(limits, parts), undefined);
  const warnings: string[] = [];
  const warned = {
    ...parts,
    logger: { ...nullLogger, warn: (line: string) => warnings.push(line) },
  };
  t.equal(openAuditLog({ auditLogPath, ...limits }, warned), undefined);
  t.equal(openAuditLog({ auditPolicyFile, ...limits }, warned), undefined);
  t.match(warnings, [/--audit-policy-file is not set/, /--audit-log-path is not set/]);
  const nested = join(directory, 'new', 'folder', 'a.log');
  await openAuditLog({ auditLogPath: nested, auditPolicyFile, ...limits }, parts)?.close();
  t.equal(readFileSync(nested, 'utf8'), '', 'a missing folder is created');
  writeFileSync(auditPolicyFile, 'kind: Policy');
  t.throws(
    () => openAuditLog({ auditLogPath, auditPolicyFile, ...limits }, parts),
    new RegExp(`Cannot load the audit policy ${auditPolicyFile}: apiVersion: Required value`),
  );
});

t.test('lines wait within a bound while the audit log is replaced', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'a.log');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  writeFileSync(auditLogPath, '');
  truncateSync(auditLogPath, 20 * 2 ** 20);
  const options = { auditLogPath, auditPolicyFile, auditLogMaxsize: 20, auditLogMaxbackup: 0 };
  const log = openAuditLog(options, { clock: new ManualClock(), logger: nullLogger })!;
  const line = 'x'.repeat(14 * 2 ** 20);
  const lines = ['being written', line, line, line, line, line];
  const outcomes = lines.map((each) => (!log.write(each) ? 'dropped' : log.isBehind?.()));
  t.same(outcomes, [false, false, true, true, true, 'dropped']);
  t.equal(readdirSync(directory).length, 2, 'no request has waited for the disk');
  await log.close();
  // The name is free for a moment during each rotation.
  const text = () => readFile(auditLogPath, 'latin1').catch(() => '');
  await pollUntil(async () => (await text()).includes('dropped'));
  t.equal(log.isBehind?.(), false);
});

t.test('the audit log goes on under its name, whatever others do to the file', async (t) => {
  const directory = temporaryDirectory(t);
  const folder = join(directory, 'logs');
  const path = join(folder, 'a.log');
  const moved = join(directory, 'a.log.1');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  const errors: string[] = [];
  const logger: Logger = { ...nullLogger, error: (message) => errors.push(message) };
  // Only one line fits, so a size that is out of date would leave a backup.
  const limits = { auditLogMaxsize: 30 / 2 ** 20, auditLogMaxbackup: 0 };
  const context = { clock: new ManualClock(), logger };
  const log = openAuditLog({ auditLogPath: path, auditPolicyFile, ...limits }, context)!;
  const write = async (line: string): Promise<string> => {
    log.write(line.padEnd(20));
    await log.close();
    return `${line.padEnd(20)}\n`;
  };
  await write('first');
  for (const [name, accident] of Object.entries({
    deleted: () => rmSync(path),
    'folder deleted': () => rmSync(folder, { recursive: true }),
    renamed: () => renameSync(path, moved),
    'renamed and created': () => {
      renameSync(path, moved);
      writeFileSync(path, '');
    },
    truncated: () => truncateSync(path),
  })) {
    accident();
    const line = await write(name);
    t.same([readdirSync(folder), readFileSync(path, 'utf8')], [['a.log'], line], name);
  }
  t.same(errors, []);

  renameSync(path, moved);
  mkdirSync(path);
  const kept = (await write('blocked')) + (await write('still blocked'));
  t.match(readFileSync(moved, 'utf8'), kept, 'the open file takes the lines meanwhile');
  t.same(errors, ['audit log rotation failed: writing on to the open file']);
  rmSync(path, { recursive: true });
  const line = await write('free again');
  t.equal(readFileSync(path, 'utf8'), line);
});

/** Makes writes of this process fail beyond a file size, as on a full volume. */
function limitFileSize(bytes: number | 'unlimited'): void {
  execFileSync('prlimit', [`--pid=${process.pid}`, `--fsize=${bytes}:`]);
}

const WITH_PRLIMIT = { skip: process.platform !== 'linux' && 'needs prlimit' };

t.test(
  'the audit log loses and tears no line while its volume is full',
  WITH_PRLIMIT,
  async (t) => {
    const directory = temporaryDirectory(t);
    t.teardown(() => limitFileSize('unlimited'));
    // Node.js ignores this signal, but tap's handler would end the process.
    process.on('SIGXFSZ', () => undefined);
    const auditPolicyFile = join(directory, 'policy');
    writeFileSync(auditPolicyFile, POLICY);
    // The limit also holds for the file that takes this test's output.
    const fullBytes = 2 ** 20;
    for (const remedy of ['room', 'deleted', 'truncated', 'none']) {
      const auditLogPath = join(directory, remedy);
      const clock = new ManualClock();
      const errors: string[] = [];
      const logger: Logger = { ...nullLogger, error: (message) => errors.push(message) };
      const log = openAuditLog({ auditLogPath, auditPolicyFile }, { clock, logger })!;
      truncateSync(auditLogPath, fullBytes);
      limitFileSize(fullBytes + 9);
      for (const line of ['first', 'second', 'third']) log.write(line);
      for (let retry = 0; retry < 3; retry++) {
        clock.advance(1_000);
        await pollUntil(() => clock.pending > 0);
      }
      t.match(log.problem?.(), /EFBIG.*events wait in memory/);
      t.same(errors, ['cannot write the audit log: events wait in memory']);
      if (remedy === 'none') {
        await log.close();
        t.equal(errors[1], 'audit events are lost');
        t.equal(clock.pending, 0, 'no retry keeps the process alive');
        continue;
      }
      limitFileSize('unlimited');
      if (remedy === 'deleted') rmSync(auditLogPath);
      if (remedy === 'truncated') truncateSync(auditLogPath);
      clock.advance(1_000);
      await log.close();
      const before = remedy === 'room' ? 'first\n' : '';
      const text = readFileSync(auditLogPath, 'utf8').replaceAll('\0', '');
      t.equal(text, `${before}second\nthird\n`, remedy);
      t.equal(log.problem?.(), undefined);
    }
  },
);

t.test('an audit log that may end at a terminal has no control characters', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'pipe');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  execFileSync('mkfifo', [auditLogPath]);
  const reader = openSync(auditLogPath, constants.O_RDONLY | constants.O_NONBLOCK);
  t.teardown(() => closeSync(reader));
  const context = { clock: new ManualClock(), logger: nullLogger };
  const options = { auditLogPath, auditPolicyFile, auditLogMaxsize: 1, auditLogMaxbackup: 0 };
  const log = openAuditLog(options, context)!;
  log.write(JSON.stringify('\u009b\u202e'));
  await log.close();
  const bytes = Buffer.alloc(100);
  t.equal(bytes.toString('utf8', 0, readSync(reader, bytes)), '"\\u009b\\u202e"\n');
});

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
