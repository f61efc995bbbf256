/** Where the machines are reached: their names, users' kubeconfigs, and the port for metrics. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { get1 } from '../../apiserver/test-support/tls-client';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { freePorts, reserveAddress } from '../../base/test-support/free-ports';
import { changeNames } from '../../admin/names';
import { rotateAuthorities } from '../../admin/rotation';
import { issueUserKubeconfig } from '../../admin/user-kubeconfig';
import { startReplica } from '../../runtime/replica/start-replica';
import { dataPaths, updateClusterFile } from '../../setup/data-dir/data-directory';
import { bundleDirectory } from '../../setup/machines/admin-directory';
import { initCluster } from '../../setup/machines/init';
import { withName, withoutName } from '../../setup/machines/names';
import { checkMember, planCluster, scrapeTargetsOf } from '../../setup/machines/plan';
import { pkiPaths, readPem } from '../../setup/pki/pki';
import { ROTATION_STEPS } from '../../setup/pki/rotation-state';

/** A subtest's own would be deleted before its replica stops. */
const directory = t.testdir();
const TWO = [
  { name: 'a', address: 'one:2379' },
  { name: 'b', address: 'two:2379' },
];

t.test('a name comes and goes, in the certificates and the kubeconfigs', async (t) => {
  const { root: dataDir, cluster, kubeconfig } = dataPaths(join(t.testdir(), 'prod'));
  await initCluster({ dataDir, members: TWO });
  const add = (name: string, isDefault = true) =>
    changeNames(dataDir, (machines) => withName(machines, name, { isDefault }), Date.now());
  const remove = (name: string) =>
    changeNames(dataDir, (machines) => withoutName(machines, name), Date.now());
  const serving = () => readPem(join(bundleDirectory(dataDir, 'b'), 'pki/apiserver.crt'));
  const certified = () =>
    ['lb', 'api', 'extra'].filter((name) => new X509Certificate(serving()).checkHost(name));
  const request = { dataDir, user: 'al', groups: [], validMs: 60_000, nowMs: Date.now() };
  const servers = async (server?: string) =>
    (await issueUserKubeconfig({ ...request, server })).contexts.map(
      (each) => `${each.name} ${each.server}`,
    );
  const eachMachine = ['al@a https://one:6443', 'al@b https://two:6443'];
  t.strictSame(await servers(), eachMachine);
  t.strictSame(await servers('https://two:1'), ['al@keelson https://two:1']);
  await t.rejects(servers('https://lb:443'), /keelson certs add-name lb/);

  await add('lb:443');
  await add('extra', false);
  t.strictSame(await servers(), ['al@keelson https://lb:443']);
  await add('api');
  t.strictSame(await servers(), ['al@keelson https://api:6443']);
  t.match(readPem(kubeconfig), /current-context: "keelson"\n.*?server: "https:..api:6443"/s);
  t.strictSame(certified(), ['lb', 'api', 'extra']);
  const before = serving();
  await add('api');
  t.equal(serving(), before, 'a repeat issues nothing');

  cpSync(cluster, `${cluster}.before`);
  await remove('LB:443');
  cpSync(`${cluster}.before`, cluster);
  await t.resolves(remove('lb'), 'again after a crash before its last write');
  t.strictSame(certified(), ['api', 'extra']);
  t.strictSame(await servers(), ['al@keelson https://api:6443']);
  await remove('api');
  t.strictSame([certified(), await servers()], [['extra'], eachMachine]);
  t.notMatch(readPem(kubeconfig), 'https://api');

  await t.rejects(remove('two'), /two is not an added name of the cluster, which has extra/);
  for (const name of ['', 'https://api', 'api:0', '0.0.0.0', 'a b', '*.example.com']) {
    await t.rejects(add(name), /Invalid address/, name);
  }
  t.match(await add('fd00::1'), { machines: { loadBalancer: '[fd00::1]:6443' } });
  t.strictSame((await remove('fd00::1')).machines, { apiPort: 6443, tlsSan: ['extra'] });
  const inBundle = changeNames(bundleDirectory(dataDir, 'a'), (same) => same, Date.now());
  await t.rejects(inBundle, /has no CA keys/);
});

t.test('the replicas get the added names, except those that identify a machine', async (t) => {
  const dataDir = join(t.testdir(), 'prod');
  const { clusterId } = await initCluster({ dataDir, members: TWO, tlsSan: ['first.example'] });
  const names = () => {
    const file = join(bundleDirectory(dataDir, 'b'), 'pki/member-b.crt');
    return new Set(new X509Certificate(readPem(file)).subjectAltName?.split(', '));
  };
  const before = names();
  t.ok(before.has('DNS:first.example'));
  const identifying = ['a', 'later', `client.${clusterId}`, 'PEER.0123456789abcdef'];
  identifying.push('a.', 'peer.0123456789abcdef.');
  for (const name of [...identifying, 'member.0123456789abcdef', 'peer.example', '10.0.0.9']) {
    await changeNames(dataDir, (old) => withName(old, name, { isDefault: false }), Date.now());
  }
  t.strictSame([...names().difference(before)], ['DNS:peer.example', 'IP Address:10.0.0.9']);
  await changeNames(dataDir, (old) => withoutName(old, 'first.example'), Date.now());
  t.strictSame([...before.difference(names())], ['DNS:first.example']);
});

t.test("a name is removed although another repeats a machine's in a second spelling", async (t) => {
  const dataDir = join(t.testdir(), 'prod');
  const members = [
    { name: 'a', address: 'Node.example:2379' },
    { name: 'b', address: '[fd00::1]:2379' },
  ];
  await initCluster({ dataDir, members });
  const add = (name: string) =>
    changeNames(dataDir, (old) => withName(old, name, { isDefault: false }), Date.now());
  const certificates = () =>
    members.flatMap(({ name }) =>
      ['apiserver', `member-${name}`].map((file) =>
        readPem(join(bundleDirectory(dataDir, name), `pki/${file}.crt`)),
      ),
    );
  for (const spelling of ['node.example', 'fd00:0::1']) {
    await add('x.example');
    await add(spelling);
    await changeNames(dataDir, (old) => withoutName(old, 'x.example'), Date.now());
    const kept = certificates().filter((pem) => new X509Certificate(pem).checkHost('x.example'));
    t.equal(kept.length, 0, spelling);
  }
  const before = certificates();
  await add('node.example');
  t.strictSame(certificates(), before, 'a repeat issues nothing');
});

t.test('a port for metrics has no other use, and a bundle of 0.10.0 keeps its target', (t) => {
  const members = [2379, 2382, 65_534].map((port) => ({ name: `m${port}`, address: `h:${port}` }));
  const cluster = planCluster('0123456789abcdef', { members });
  t.strictSame(
    cluster.members.map(({ metricsPort }) => metricsPort),
    [2383, 2385, undefined],
  );
  const add = (address: string) => () => checkMember(cluster, { name: 'new', address });
  t.throws(add('h:2383'), /new cannot use h:2383: that is the metrics port of m2379/);
  t.doesNotThrow(add('h:2386'));
  const close = [2379, 2380].map((port) => ({ name: `m${port}`, address: `h:${port}` }));
  t.strictSame(
    planCluster(cluster.clusterId, { members: close }).members.map((each) => each.metricsPort),
    [2383, 2384],
    'the ports for --metrics-listen stay free',
  );
  const old = { name: 'a', memberId: '', address: 'h:2379', hasStarted: true };
  t.match(scrapeTargetsOf(old)[0], { address: 'h:2381', hasTls: false });
  t.end();
});

async function machineWithMetrics(t: Test) {
  const admin = dataPaths(mkdtempSync(join(directory, 'prod-')));
  const members = [{ name: 'a', address: await reserveAddress() }];
  await initCluster({ dataDir: admin.root, members });
  const [port] = (await freePorts(1)) as [number];
  const bundle = dataPaths(bundleDirectory(admin.root, 'a'));
  updateClusterFile(bundle, (cluster) => ({
    ...cluster,
    members: cluster.members.map((member) => ({ ...member, metricsPort: port })),
  }));
  const errors: string[] = [];
  const logger = { ...nullLogger, error: (message: string) => errors.push(message) };
  const start = async () => {
    const context = { clock: new RealClock(), random: systemRandom().random, logger };
    const running = await startReplica({ dataDir: bundle.root, name: 'a', profile: 'up' }, context);
    t.teardown(() => running.close());
    return running;
  };
  return { admin, port, errors, start };
}

t.test("the metrics need the folder's certificate, and follow a rotation", async (t) => {
  const { admin, port, start } = await machineWithMetrics(t);
  const running = await start();
  const read = (name: string) => readPem(join(admin.monitoring, name));
  const ofFolder = () => ({ certificate: read('client.pem'), key: read('client.pem') });
  const scrape = (pair?: ReturnType<typeof ofFolder>) =>
    get1({ port, authority: read('ca.crt') }, { path: '/metrics', ...(pair && { pair }) });
  const old = ofFolder();
  t.match((await scrape(old)).text, /^etcd_server_has_leader /m);
  await t.rejects(scrape());
  const { certificate, key } = pkiPaths(admin.pki).storeClient;
  await t.rejects(scrape({ certificate: readPem(certificate), key: readPem(key) }));
  for (const step of ROTATION_STEPS) {
    await rotateAuthorities(step, { dataDir: admin.root, force: true }, Date.now());
  }
  await running.renewCertificates();
  t.match((await scrape(ofFolder())).text, /^etcd_server_has_leader /m);
  await t.rejects(scrape(old));
});

t.test('a replica serves although its port for metrics is taken', async (t) => {
  const { port, errors, start } = await machineWithMetrics(t);
  const other = createServer().listen(port, '127.0.0.1');
  t.teardown(() => void other.close());
  await once(other, 'listening');
  await t.resolves((await start()).replica.kv.currentRevision());
  t.strictSame(errors, ['cannot serve metrics']);
});
