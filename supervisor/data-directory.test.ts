/** The files of a data directory: members, certificates, kubeconfig, up.json. */
import { X509Certificate } from 'node:crypto';
import fs, { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import promises from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { homedir, tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import t, { type Test } from 'tap';
import { parse, stringify } from 'yaml';
import { certificateFault, parseAddress, publicKeyOf, type HostPort } from '../base/node';
import { tryLockFile } from '../base/node/disk/file-lock';
import { SeededRandom } from '../base/ports/random';
import { ManualClock } from '../base/test-support/manual-clock';
import { addMember } from '../admin/members';
import { readUpFile, UpFileWriter } from '../setup/connect/up-file';
import { UpMembers } from './up-members';
import {
  checkKubeconfigPath,
  renewKubeconfig,
  writeKubeconfig,
} from '../setup/data-dir/kubeconfig';
import { clientNameOf, ensureCertificates, peerNameOf, pkiPaths } from '../setup/pki/pki';
import { ensureSigningKey } from '../setup/pki/service-account-keys';
import { openStoreAccess } from '../setup/connect/store-access';
import {
  dataPaths,
  makePrivateDirectory,
  memberIdOf,
  newCluster,
  probePort,
  readClusterFile,
  requireClusterFile,
  updateClusterFile,
  writeClusterFile,
  type ClusterFile,
  type ClusterMember,
  type DataPaths,
} from '../setup/data-dir/data-directory';

function temporaryPaths(t: Test): DataPaths {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bin-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return dataPaths(directory);
}

const cluster = (): Promise<ClusterFile> => newCluster(3, '127.0.0.1', new SeededRandom('bin'));

t.test('a cluster is written once and read back; members keep their ports', async (t) => {
  const paths = temporaryPaths(t);
  t.equal(readClusterFile(paths), undefined);
  t.throws(() => requireClusterFile(paths), /no cluster.json.*Run `keelson up` first/);
  const ofLibrary = temporaryPaths(t);
  writeFileSync(join(ofLibrary.root, 'member.json'), '{}');
  t.throws(() => requireClusterFile(ofLibrary), /directory of one member.*snapshot restore/);
  const made = await cluster();
  writeClusterFile(paths, made);
  updateClusterFile(paths, (current) => {
    t.equal(tryLockFile(`${paths.cluster}.lock`), undefined, 'an update excludes other writers');
    return current;
  });
  t.same(requireClusterFile(paths), made);
  t.same(
    made.members.map((member) => member.name),
    ['replica-1', 'replica-2', 'replica-3'],
  );
  t.equal(new Set(made.members.map((member) => member.memberId)).size, 3);
  for (const { name, memberId, address } of made.members) {
    t.equal(memberId, memberIdOf(made.clusterId, name));
    const { port } = parseAddress(address) as HostPort;
    t.ok(port >= 20_000 && port < 32_000, 'out of the way of outgoing connections');
  }
  for (const text of [
    '',
    '{',
    '{}',
    '{"clusterId":"x","members":[]}',
    JSON.stringify({ ...made, members: [{}] }),
  ]) {
    writeFileSync(paths.cluster, text);
    t.throws(() => readClusterFile(paths), /is corrupt \(.+\).*--data-dir/, text);
  }
});

/** Calls `see` before each call of a function of `owner`, until the test ends. */
function spy(
  t: Test,
  [owner, name]: readonly [object, string],
  see: (self: unknown, ...args: never[]) => void,
): void {
  const real = Reflect.get(owner, name) as (...args: never[]) => unknown;
  t.teardown(() => Reflect.set(owner, name, real));
  Reflect.set(owner, name, function (this: unknown, ...args: never[]) {
    see(this, ...args);
    return real.apply(this, args);
  });
}

t.test('no file gets its name before it is on the disk (power cut)', async (t) => {
  const paths = temporaryPaths(t);
  const synced = new Set<number>();
  const named = new Map<string, boolean>();
  const onRename = (_: unknown, from: fs.PathLike, to: fs.PathLike): void => {
    named.set(basename(String(to)), synced.has(statSync(from).ino));
  };
  for (const name of ['fsync', 'fsyncSync']) {
    spy(t, [fs, name], (_, fd: number) => synced.add(fs.fstatSync(fd).ino));
  }
  spy(t, [fs, 'renameSync'], onRename);
  spy(t, [promises, 'rename'], onRename);
  const made = await newCluster(1, '127.0.0.1', new SeededRandom('power'));
  writeClusterFile(paths, made);
  const options = { directory: paths.pki, cluster: made, apiNames: [], nowMs: Date.now() };
  await ensureCertificates(options);
  ensureSigningKey(pkiPaths(paths.pki).serviceAccounts);
  t.equal(named.size, 1 + 2 * 9 + 2);
  t.same(
    [...named].filter(([, isSynced]) => !isSynced),
    [],
  );
  for (const path of [paths.root, paths.pki]) t.ok(synced.has(statSync(path).ino), 'its names too');
});

t.test('a port that is taken is found before anything starts', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  t.equal(await probePort('127.0.0.1', port), 'EADDRINUSE');
  t.equal(await probePort('127.0.0.1', 0), 'free');
  await new Promise((resolve) => server.close(resolve));
  t.equal(await probePort('127.0.0.1', port), 'free');
});

t.test('certificates are made once, kept while good, made again when not', async (t) => {
  const paths = temporaryPaths(t);
  const made = await cluster();
  const nowMs = Date.now();
  const dayMs = 24 * 60 * 60 * 1000;
  const ensure = (apiNames: readonly string[], atMs = nowMs): Promise<readonly string[]> =>
    ensureCertificates({ directory: paths.pki, cluster: made, apiNames, nowMs: atMs });
  t.equal((await ensure([])).length, 3 + 3 + 5);
  t.same(await ensure([]), [], 'a second run makes nothing');
  const pki = pkiPaths(paths.pki);
  for (const pair of [pki.storeAuthority, pki.apiAuthority, pki.admin, pki.member('replica-1')]) {
    t.equal(statSync(pair.key).mode & 0o777, 0o600, 'keys are for their owner alone');
    t.ok(statSync(pair.certificate).mode);
  }
  t.same(await ensure(['example.com', '10.1.2.3']), [pki.apiServer.certificate], '--tls-san');
  t.same(await ensure([]), [], 'a name more does no harm');
  const certificate = new X509Certificate(readFileSync(pki.apiServer.certificate));
  for (const name of ['localhost', 'kubernetes.default.svc', 'example.com'])
    t.ok(certificate.checkHost(name), name);
  for (const ip of ['127.0.0.1', '::1', '10.1.2.3']) t.ok(certificate.checkIP(ip), ip);
  t.equal((await ensure(['example.com'], nowMs + 200 * dayMs)).length, 0);
  t.equal(
    (await ensure(['example.com'], nowMs + 300 * dayMs)).length,
    8,
    'renewed before they end',
  );
  const before = new X509Certificate(readFileSync(pki.storeAuthority.certificate));
  t.equal((await ensure(['example.com'], nowMs + 3400 * dayMs)).length, 11, 'authorities too');
  const after = new X509Certificate(readFileSync(pki.storeAuthority.certificate));
  t.ok(before.publicKey.equals(after.publicKey), 'an authority keeps its key');
  writeFileSync(pki.admin.key, 'damaged');
  t.same(await ensure(['example.com'], nowMs + 3400 * dayMs), [pki.admin.certificate]);
});

t.test('the authorities of API and store do not vouch for each other', async (t) => {
  const paths = temporaryPaths(t);
  const made = await cluster();
  await ensureCertificates({
    directory: paths.pki,
    cluster: made,
    apiNames: [],
    nowMs: Date.now(),
  });
  const pki = pkiPaths(paths.pki);
  const read = (path: string): string => readFileSync(path, 'utf8');
  const names = (path: string): string => new X509Certificate(read(path)).subjectAltName ?? '';
  const demand = { dnsNames: [], ipAddresses: [], validUntilMs: 0 };
  const admin = { certificate: read(pki.admin.certificate), key: read(pki.admin.key) };
  t.match(
    certificateFault(admin, { ...demand, authority: read(pki.storeAuthority.certificate) }),
    /different CA/,
  );
  t.equal(
    certificateFault(admin, { ...demand, authority: read(pki.apiAuthority.certificate) }),
    undefined,
  );
  t.equal(new X509Certificate(admin.certificate).subject, 'O=system:masters\nCN=kubernetes-admin');
  t.match(
    names(pki.member('replica-2').certificate),
    `DNS:replica-2, DNS:${peerNameOf(made.clusterId)}`,
  );
  t.equal(names(pki.storeClient.certificate), `DNS:${clientNameOf(made.clusterId)}`);
});

t.test('a signing key that is deleted is replaced, and its tokens stay good (K68)', (t) => {
  const paths = temporaryPaths(t);
  makePrivateDirectory(paths.pki);
  const { serviceAccounts } = pkiPaths(paths.pki);
  const read = (path: string): string => readFileSync(path, 'utf8');
  ensureSigningKey(serviceAccounts);
  const first = read(serviceAccounts.signingKey);
  ensureSigningKey(serviceAccounts);
  t.equal(read(serviceAccounts.signingKey), first);
  rmSync(serviceAccounts.signingKey);
  ensureSigningKey(serviceAccounts);
  const second = read(serviceAccounts.signingKey);
  t.not(second, first);
  t.equal(read(serviceAccounts.publicKeys), publicKeyOf(second) + publicKeyOf(first));
  t.end();
});

t.test('a kubeconfig is what clients read, and never goes over another file', (t) => {
  const paths = temporaryPaths(t);
  const options = {
    authority: 'CA',
    certificate: 'CERT',
    key: 'KEY',
    contexts: [
      { name: 'keelson', server: 'https://127.0.0.1:6445' },
      { name: 'keelson-apiserver-1', server: 'https://127.0.0.1:6443' },
    ],
  };
  writeKubeconfig(paths.kubeconfig, options);
  writeKubeconfig(paths.kubeconfig, options);
  t.equal(statSync(paths.kubeconfig).mode & 0o777, 0o600);
  const config = parse(readFileSync(paths.kubeconfig, 'utf8')) as {
    readonly 'current-context': string;
    readonly clusters: readonly {
      readonly name: string;
      readonly cluster: Record<string, string>;
    }[];
    readonly contexts: readonly {
      readonly name: string;
      readonly context: Record<string, string>;
    }[];
    readonly users: readonly { readonly name: string; readonly user: Record<string, string> }[];
  };
  t.equal(config['current-context'], 'keelson');
  t.same(
    config.contexts.map((context) => context.name),
    ['keelson', 'keelson-apiserver-1'],
  );
  t.equal(config.clusters[1]?.cluster['server'], 'https://127.0.0.1:6443');
  t.equal(config.clusters[0]?.cluster['certificate-authority-data'], 'Q0E=');
  t.same(config.users[0]?.user, {
    'client-certificate-data': 'Q0VSVA==',
    'client-key-data': 'S0VZ',
  });
  checkKubeconfigPath(paths.kubeconfig);
  const other = join(paths.root, 'mine');
  writeFileSync(other, 'apiVersion: v1\n');
  t.throws(() => checkKubeconfigPath(other), /did not write.*--kubeconfig/);
  t.throws(
    () => checkKubeconfigPath(join(homedir(), '.kube', 'config')),
    /your default kubeconfig/,
  );
  t.end();
});

t.test('what kubectl has changed in the kubeconfig stays, and the rest is renewed', async (t) => {
  const { kubeconfig } = temporaryPaths(t);
  const write = (port: number): Promise<void> | void =>
    (port === 3 ? renewKubeconfig : writeKubeconfig)(kubeconfig, {
      authority: 'CA',
      certificate: 'CERT',
      key: String(port),
      contexts: [{ name: 'keelson', server: `https://127.0.0.1:${port}` }],
    });
  const read = (): string => readFileSync(kubeconfig, 'utf8');
  await write(1);
  // As `kubectl config set-context --current --namespace=dev` leaves it, and another context.
  const config = parse(read()) as { contexts: object[] };
  const own = { cluster: 'keelson', user: 'keelson-admin', namespace: 'dev' };
  const mine = { name: 'mine', context: { cluster: 'elsewhere', user: 'me' } };
  config.contexts = [{ name: 'keelson', context: own }, mine];
  writeFileSync(kubeconfig, stringify({ ...config, 'current-context': 'mine' }));
  t.throws(() => checkKubeconfigPath(kubeconfig), /keelson did not write/, 'kubectl asks others');
  for (const port of [2, 3]) {
    await write(port);
    const now = parse(read()) as { clusters: object[]; users: object[] };
    t.match(now, { 'current-context': 'mine', contexts: [{ context: own }, mine] });
    t.match(now.clusters, [{ cluster: { server: `https://127.0.0.1:${port}` } }]);
    t.match(now.users, [{ user: { 'client-key-data': btoa(String(port)) } }]);
    t.same([now.clusters.length, now.users.length], [1, 1]);
  }
  writeFileSync(kubeconfig, `${read()}preferences: {\n`);
  await write(3);
  t.match(parse(read()), { contexts: [{ context: own }, mine] }, 'despite an invalid line');
  const former = { clusters: null, users: null, contexts: [{ name: 'keelson-apiserver-2' }] };
  const old = stringify({ ...former, 'current-context': 'keelson-apiserver-2' });
  for (const damage of ['', '{', 'apiVersion: v1', 'contexts: null', old]) {
    writeFileSync(kubeconfig, damage);
    await write(4);
    const now = parse(read()) as { contexts: object[] };
    t.match(now, { 'current-context': 'keelson', clusters: [{ name: 'keelson' }] }, damage);
    t.equal(now.contexts.length, 1, 'what was ours before does not stay');
  }
});

t.test('up.json is replaced whole and removed at the end', (t) => {
  const paths = temporaryPaths(t);
  const file = new UpFileWriter(paths.up);
  const etcd = { endpoints: 'a:1', ca: '/a', cert: '/b', key: '/c' };
  file.write({ pid: 6, kubeconfig: '/k', processes: [], etcd });
  const process = { name: 'replica-1', role: 'replica', pid: 7, addresses: ['a:1'] } as const;
  file.write({ pid: 6, kubeconfig: '/k', processes: [process], etcd });
  const written = { pid: 6, kubeconfig: '/k', processes: [process], etcd };
  t.same(JSON.parse(readFileSync(paths.up, 'utf8')), written);
  file.remove();
  t.throws(() => readFileSync(paths.up));
  file.remove();
  t.equal(readUpFile(paths.up), undefined);
  writeFileSync(paths.up, '');
  t.equal(readUpFile(paths.up), undefined, 'as a power cut may leave it');
  t.end();
});

t.test('a member that has the name of one that hangs begins when that one has ended', async (t) => {
  const paths = temporaryPaths(t);
  const made = await cluster();
  writeClusterFile(paths, made);
  const events: string[] = [];
  const clock = new ManualClock();
  let endOld: () => void = () => undefined;
  const members = new UpMembers({
    paths,
    clock,
    cluster: made,
    start: ({ memberId }) => Promise.resolve(void events.push(`start ${memberId}`)),
    stop: ({ memberId }) => {
      events.push(`stop ${memberId}`);
      return new Promise((resolve) => (endOld = resolve));
    },
    say: (line) => events.push(line),
  });
  members.watch();
  const [old, ...others] = made.members;
  makePrivateDirectory(paths.member(old!.name));
  const look = async (now: readonly ClusterMember[]): Promise<void> => {
    writeClusterFile(paths, { ...made, members: now });
    clock.advance(1_000);
    await new Promise((resolve) => setImmediate(resolve));
  };
  const next = { ...old!, memberId: '00000000000000aa', joins: true };
  await look(others);
  await look([...others, next]);
  t.same(events, [`stop ${old!.memberId}`]);
  endOld();
  await new Promise((resolve) => setImmediate(resolve));
  t.match(events[1], /^replica-1 was removed from the cluster; its data is kept/);
  t.same(events.slice(2), ['start 00000000000000aa']);
  members.stop();
});

t.test('no member is added under a name that keelson up uses itself', async (t) => {
  const { root } = temporaryPaths(t);
  for (const name of ['pki', 'logs', 'kubeconfig', 'lock', 'apiserver-1']) {
    const added = addMember(name, { dataDir: root });
    await t.rejects(added, /is reserved: choose another/, name);
  }
  await t.rejects(addMember('replica-4', { dataDir: root }), /no cluster.json/);
});

t.test('the store is found by directory, or by endpoints with certificates', async (t) => {
  const paths = temporaryPaths(t);
  const made = await cluster();
  writeClusterFile(paths, made);
  const flags = { dataDir: paths.root };
  t.throws(() => openStoreAccess(flags), /Cannot read the certificate file .*store-client.crt/);
  await ensureCertificates({
    directory: paths.pki,
    cluster: made,
    apiNames: [],
    nowMs: Date.now(),
  });
  t.same(
    openStoreAccess(flags).endpoints,
    made.members.map((member) => member.address),
  );
  const endpoints = ['127.0.0.1:1'];
  t.throws(
    () => openStoreAccess({ ...flags, endpoints }),
    /--endpoints requires --ca, and --cert and --key together/,
  );
  t.same(openStoreAccess({ ...flags, endpoints, insecurePlaintext: true }).endpoints, endpoints);
  const pki = pkiPaths(paths.pki);
  const identity = {
    ca: pki.storeAuthority.certificate,
    cert: pki.storeClient.certificate,
    key: pki.storeClient.key,
    peerName: peerNameOf(made.clusterId),
  };
  t.same(openStoreAccess({ ...flags, endpoints, ...identity }).endpoints, endpoints);
});
