/** Token files, audit policies, encryption configurations and flags, as users write them. */
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { FeatureSettings } from '../apiserver/features';
import { Encryption, parseEncryptionConfig } from '../apiserver/storage';
import { ciphers, RealClock } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { ManualClock } from '../base/test-support/manual-clock';
import type { ClusterOptions } from '../setup/settings/cluster-options';
import { prepareCluster } from './start-cluster';
import { dataPaths, writeClusterFile } from '../setup/data-dir/data-directory';
import { checkApiFiles, loadTokens } from '../runtime/apiserver/check-options';
import { lastVersionOf } from '../runtime/apiserver/last-version';
import { VersionedApi } from '../runtime/apiserver/versioned-api';

const directory = t.testdir();
let count = 0;

function file(content: string | Buffer): string {
  const path = join(directory, `file-${count++}`);
  writeFileSync(path, content);
  return path;
}

const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le');
const secret = Buffer.alloc(32, 1).toString('base64');
const KEY = `{aesgcm: {keys: [{name: k, secret: "${secret}\\n"}]}}`;

function encryption(...rules: [names: string, provider?: string][]): string {
  const entries = rules.map(
    ([names, key = KEY]) => `- {resources: [${names}], providers: [${key}]}`,
  );
  const type = 'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration';
  return `${type}\nresources:\n${entries.join('\n')}`;
}

const policy = (rule: string) =>
  `apiVersion: audit.k8s.io/v1\rkind: Policy\rrules: [{level: Metadata, ${rule}}]`;

t.test('a token file is CSV', (t) => {
  const texts = [
    '"a#1","alice","1","dev,ops"\nb,"Stone, Bob",2',
    '\ufeffToken,User,UID,Groups\r\na#1,alice,1,"dev,ops",\r\n,,,,\r\nb,"Stone, Bob",2,,\r\n',
    ' # it\'s "new\r\r a#1 , alice, 1, "dev, ops" \rb,"Stone, Bob",2\r',
    utf16('a#1,alice,1,"dev,ops"\n,no-token,3\nb,"Stone, Bob",2\n'),
  ];
  for (const text of texts) {
    t.strictSame(loadTokens(file(text)), [
      { token: 'a#1', user: { name: 'alice', uid: '1', groups: ['dev', 'ops'], extra: {} } },
      { token: 'b', user: { name: 'Stone, Bob', uid: '2', groups: [], extra: {} } },
    ]);
  }
  for (const line of ['hush;a;1', 'hush"x,a,1', 'hush,,1']) {
    t.throws(() => loadTokens(file(`a,b,c\n${line}\n`)), { message: /file-\d+: line 2(?!.*hush)/ });
  }
  t.end();
});

t.test('every accepted spelling of Secrets encrypts them', (t) => {
  const transformer = (text: string) =>
    new Encryption(ciphers, parseEncryptionConfig(text)).transformerOf({
      group: '',
      resource: 'secrets',
    });
  const key = Buffer.from('key');
  const value = Buffer.from('{}');
  const texts = [
    encryption(['secrets.']),
    encryption(['"*."']),
    encryption(['events', '{identity: {}}'], ['"*.*"']),
    encryption(['secrets']).replace(/.*\n.*/, 'apiVersion: v1\nkind: EncryptionConfig'),
  ];
  for (const text of texts) {
    const stored = transformer(text).toStore(key, value);
    t.match(Buffer.from(stored).toString('latin1'), /^k8s:enc:aesgcm:v1:k:/);
  }
  const plain = transformer(encryption(['secrets'], ['pods'])).fromStore.bind(null, key, value);
  t.throws(plain, 'plain text needs the identity provider');
  t.match(
    transformer(encryption(['secrets.'])).fromStore(key, value),
    { isStale: true },
    'except where 0.1.0 stored it by mistake',
  );
  t.end();
});

t.test('empty YAML documents do not count, and a second one is named', (t) => {
  const type = (kind: string) => `apiVersion: apiserver.config.k8s.io/v1\nkind: ${kind}`;
  const security =
    '{apiVersion: pod-security.admission.config.k8s.io/v1, kind: PodSecurityConfiguration}';
  const admission = (source: string) =>
    `${type('AdmissionConfiguration')}\nplugins: [{name: PodSecurity, ${source}}]`;
  const webhook =
    'clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]\n' +
    'contexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c';
  const warningsOf = (name: string, text: string): string[] => {
    const warnings: string[] = [];
    const options = { auditLogMaxsize: 1, auditLogMaxbackup: 0, [name]: file(text) };
    checkApiFiles(options, (message) => warnings.push(message));
    return warnings;
  };
  const second = /file-\d+: line \d: a second YAML document has no effect/;
  for (const [name, text] of Object.entries({
    admissionControlConfigFile: admission(`configuration: ${security}`),
    auditPolicyFile: policy('verbs: [get]'),
    encryptionProviderConfig: encryption(['secrets']),
    authenticationConfig: type('AuthenticationConfiguration'),
    authenticationTokenWebhookConfigFile: webhook,
  })) {
    t.strictSame(warningsOf(name, `---\n# hdr\n---\n${text}\n--- # end\n\n...\n`), [], name);
    for (const rest of [`---\n${text}`, '--- {a: [', '...\na: 1', '---\r\n---\r\na: 1']) {
      const check = (): string[] => warningsOf(name, `${text}\n${rest}`);
      // More rules or clusters would take back nothing that the first document allows.
      if (/audit|Webhook/.test(name)) t.match(check(), [second], name);
      else t.throws(check, second, name);
    }
  }
  const outer = admission(`path: ${file(`${security}\n---\n${security}`)}`);
  t.throws(() => warningsOf('admissionControlConfigFile', outer), /line 3: a second YAML/);
  t.throws(() => warningsOf('auditPolicyFile', '---\n---\na: b: c'), /yaml: line 3/);
  t.end();
});

t.test('an audit policy may be UTF-16', (t) => {
  const auditPolicyFile = file(utf16(policy('resources: [{group: "*"}]')));
  const log = { auditLogPath: 'unused', auditLogMaxsize: 1, auditLogMaxbackup: 0 };
  t.doesNotThrow(() => checkApiFiles({ ...log, auditPolicyFile }));
  t.end();
});

t.test('a cluster with an invalid file or flag fails before it creates anything', async (t) => {
  const encrypt = (...rules: Parameters<typeof encryption>) => ({
    encryptionProviderConfig: file(encryption(...rules)),
  });
  const audit = (rule: string) => ({ auditLogPath: 'unused', auditPolicyFile: file(policy(rule)) });
  const cases: [Partial<ClusterOptions>, RegExp][] = [
    [encrypt(['"*"']), /resources\[0\].resources\[0\]: .* use '\*\.'/],
    [encrypt(['secret']), /Did you mean "secrets"\? .*identity/],
    [encrypt(['Secrets']), /lower case/],
    [encrypt(['"secrets, configmaps"']), /one plural name/],
    [encrypt(['secrets.*']), /across groups/],
    [encrypt(['events.events.k8s.io']), /stored as 'events'/],
    [encrypt(['"*.*"', '{identity: {}}'], ['secrets']), /masked by earlier rule/],
    [audit('resources: [{group: apps/v1}]'), /without a version/],
    [audit('resources: [{resourceNames: [a]}]'), /at least one resource/],
    [audit('level: RequestResponse'), /duplicate field "rules\[0\].level".* missing "- "/],
    [audit('nonResourceURLs: [healthz]'), /must start with/],
    [{ tokenFile: file(Buffer.from('a,jörg,1', 'latin1')) }, /invalid UTF-8/],
    [{ tokenFile: join(directory, 'missing') }, /ENOENT/],
    [{ disableAdmissionPlugins: ['priority'] }, /"priority" is unknown. Available: Namespace/],
    [{ enableAdmissionPlugins: ['NodeRestriction'] }, /does not implement/],
    [{ serviceAddress: ['hook=127.0.0.1:1'] }, /Use NAMESPACE\/NAME=HOST:PORT/],
    [{ enableAdmissionPlugins: ['Priority'], disableAdmissionPlugins: ['Priority'] }, /both/],
    [{ kubernetesVersion: '1.31' }, /the known ones are 1.32, 1.33, 1.34, 1.35, 1.36, 1.37, 1.38$/],
    [{ featureGates: { Warp: true } }, /feature gate Warp is not one that keelson can set/],
    [{ controllers: ['*', '-gc'] }, /"gc" is unknown/],
    [{ serviceNodePortRange: '90-80' }, /not a range of ports/],
    [{ serviceNodePortRange: '65535+1' }, /not a range of ports/],
    [{ serviceClusterIpRange: '10.0.0.0' }, /is not a CIDR/],
    [{ serviceClusterIpRange: '10.0.0.0/30' }, /fewer than 8/],
    [{ serviceClusterIpRange: '10.0.0.0/24,10.1.0.0/24' }, /more than one/],
  ];
  const dataDir = join(directory, 'data');
  for (const [options, message] of cases) {
    const preparing = prepareCluster({ dataDir, ...options } as ClusterOptions);
    await t.rejects(preparing, { name: 'CommandError', message });
  }
  t.notOk(existsSync(dataDir));
});

/** A store in which every key holds this version. */
function storeAt(version: string): never {
  const keyValue = { value: Buffer.from(version), modRevision: 1 };
  return { get: () => Promise.resolve({ keyValue }) } as never;
}

t.test('/version waits for the stored version, and is 503 while the store is down', async (t) => {
  const { signal } = new AbortController();
  for (const [isDown, expected] of [
    [false, '1.33'],
    [true, { status: 503 }],
  ] as const) {
    const clock = new ManualClock();
    const create = ({ kubernetesVersion = 'default' }: FeatureSettings) =>
      ({
        handle: () => Promise.resolve(kubernetesVersion),
        close: () => Promise.resolve(),
      }) as never;
    const api = new VersionedApi(
      create,
      {},
      { kv: storeAt('1.33'), signal, clock, logger: nullLogger },
    );
    const response = api.handle({ path: '/version', signal } as never);
    clock.advance(isDown ? 3_000 : 2_999);
    if (!isDown) await api.settle();
    t.match(await response, expected);
  }
});

t.test('while the store is down, /version is what the data directory last saw', async (t) => {
  const dataDir = t.testdir();
  writeClusterFile(dataPaths(dataDir), { clusterId: 'a'.repeat(16), members: [], storage: 'etcd' });
  const { signal } = new AbortController();
  const create = ({ kubernetesVersion = '1.38' }: FeatureSettings) =>
    ({ handle: () => Promise.resolve(kubernetesVersion), close: () => Promise.resolve() }) as never;
  /** The answers before and after the store responds. */
  const start = async (stored: string, options: object = {}) => {
    const clock = new ManualClock();
    const last = lastVersionOf({ dataDir, storage: 'etcd', ...options }, nullLogger);
    const store = { kv: storeAt(stored), signal, clock, logger: nullLogger };
    const api = new VersionedApi(create, {}, store, last);
    const ask = () => api.handle({ path: '/version', signal } as never);
    const early = ask();
    clock.advance(3_000);
    const whileDown = await early;
    await api.settle();
    return [typeof whileDown === 'string' ? whileDown : whileDown.status, await ask()];
  };
  t.same(await start('1.36'), [503, '1.36'], 'nothing is known at first');
  t.same(await start('1.32'), ['1.36', '1.32']);
  t.same(await start('1.32'), ['1.32', '1.32']);
  for (const other of [{ storage: undefined }, { endpoints: ['a:1'] }, { dataDir: directory }]) {
    t.same(await start('1.33', other), [503, '1.33'], 'the directory is of another store');
  }
  t.same(await start('1.36'), ['1.32', '1.36'], 'the store decides');
  t.same(await start('1.36'), ['1.36', '1.36']);
  t.same(await start('1.37'), ['1.36', '1.37'], 'also a later one');
  writeFileSync(dataPaths(dataDir).cluster, '{');
  t.same(await start('1.34'), [503, '1.34'], 'an unusable file does not stop the server');
});

t.test('the last version follows other writers, and is saved only by the owner', (t) => {
  const paths = dataPaths(t.testdir());
  writeClusterFile(paths, { clusterId: 'a'.repeat(16), members: [], storage: 'etcd' });
  const open = () => lastVersionOf({ dataDir: paths.root, storage: 'etcd' }, nullLogger);
  const older = open();
  const later = open();
  older?.save('1.32');
  later?.save('1.36');
  t.equal(open()?.version, '1.36');
  t.intercept(process, 'geteuid', { value: () => statSync(paths.cluster).uid + 1 });
  open()?.save('1.33');
  t.equal(open()?.version, '1.36');
  t.end();
});

t.test('a server is built again only for gates or a stored version', async (t) => {
  const kv = storeAt('1.38');
  const { signal } = new AbortController();
  const store = { kv, signal, clock: new RealClock(), logger: nullLogger };
  for (const [featureGates, expected] of [
    [undefined, 1],
    [{}, 1],
    [{ ComponentFlagz: false }, 2],
  ] as const) {
    let builds = 0;
    const create = () => {
      builds += 1;
      return { close: () => Promise.resolve() } as never;
    };
    await new VersionedApi(create, { featureGates }, store).settle();
    t.equal(builds, expected);
  }
});
