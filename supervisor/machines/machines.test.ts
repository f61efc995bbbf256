/** The files of a multi-machine cluster. cluster-test/end-to-end/commands/machines.long.test.ts runs them. */
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { reserveAddress } from '../../base/test-support/free-ports';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../base/node';
import { builtPath } from '../../base/node/package-info';
import { nullLogger } from '../../base/ports/logger';
import { verifyMember } from '../../backup/state/verify';
import { renewCertificates } from '../../admin/certificates';
import { addMember, listMembers, moveMember, promoteMember } from '../../admin/members';
import { withStoppedMember } from '../../backup/offline/open-member';
import { restoreCluster } from '../../backup/restore/restore';
import { saveSnapshot } from '../../backup/save/snapshot';
import { openStoreAccess } from '../../setup/connect/store-access';
import { resolveAdvertised } from '../../runtime/apiserver/advertised';
import { loadServing } from '../../runtime/apiserver/serving-certificates';
import { dataPaths } from '../../setup/data-dir/data-directory';
import { openEtcd } from '../../setup/connect/etcd-client';
import { CertificateReloader, loadOnce } from '../../setup/pki/certificate-reloader';
import { pkiPaths, readPem } from '../../setup/pki/pki';
import { startReplica } from '../../runtime/replica/start-replica';
import { bundleDirectory } from '../../setup/machines/admin-directory';
import { checkBundle } from '../../setup/machines/check-bundle';
import { initCluster } from '../../setup/machines/init';
import { machineApiServer, machineContext, machineReplica } from './machine-processes';
import { apiAddressOf, planCluster } from '../../setup/machines/plan';

const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };

const membersOf = (text: string) =>
  text.split(',').map((each) => ({ name: each.split('=')[0]!, address: each.split('=')[1]! }));
const plan = (text: string) => planCluster('0123456789abcdef', { members: membersOf(text) });

async function init(t: Test, flags = {}) {
  const dataDir = join(t.testdir(), 'prod');
  const address = await reserveAddress();
  const options = { dataDir, members: [{ name: 'a', address }], ...flags };
  await initCluster(options);
  const bundle = dataPaths(bundleDirectory(dataDir, 'a'));
  return { options, dataDir, admin: dataPaths(dataDir), bundle };
}

t.test('members that could not work are rejected', (t) => {
  const cases = [
    ['a=0.0.0.0:2379', /Invalid address 0.0.0.0:2379 for a/],
    ['a=[::]:2379', /Invalid address/],
    ['a=10.0.0.1:0', /Invalid address/],
    ['a=10.0.1:2379', /Invalid address/],
    ['a=10.0.0.256:2379', /Invalid address/],
    ['a=root@one:2379', /Invalid address/],
    ['a=one:6443', /port of the API server/],
    ['a=one:2379,b=one:2379', /a and b cannot both use one:2379/],
    ['a=One:2379,b=one:2379', /cannot both use/],
    ['a=[fd00::1]:2379,b=[FD00:0::1]:2379', /cannot both use/],
    ['a=[::ffff:10.0.0.1]:2379', /write it as plain IPv4/],
    ['a=[0:0:0:0:0:FFFF:a00:1]:2379', /write it as plain IPv4/],
    ['a=localhost:2379,b=two:2379', /loopback addresses for all members or for none/],
    ['pki=one:2379', /reserved/],
    [`${'a'.repeat(54)}=one:2379`, /longer than 53/],
    [Array.from({ length: 10 }, (_, i) => `m${i}=h${i}:1`).join(), /at most 9/],
  ] as const;
  for (const [members, message] of cases) t.throws(() => plan(members), message);
  t.throws(() => planCluster('', { members: [], tlsSan: ['::1', 'lb:443'] }), /--tls-san lb:443/);
  t.same(plan('a=One:2379,b=one:2380').members.map(apiAddressOf), ['One:6443', 'one:6444']);
  t.end();
});

t.test('init warns if the API ports of one host run out', (t) => {
  const flags = ['--members=a=127.0.0.1:1,b=127.0.0.1:2', '--api-port=65535'];
  const args = [builtPath('bin/keelson.ts'), 'init', ...flags];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: t.testdir() });
  t.equal(status, 0);
  t.match(String(stderr), 'port 65536 of b is out of range');
  t.end();
});

t.test('listen addresses follow from the advertised ones, unless they are given', async (t) => {
  const { members } = plan('a=one:1,b=one:2,c=[fd00::3]:1');
  t.same(members.map(apiAddressOf), ['one:6443', 'one:6444', '[fd00::3]:6443']);
  const args = (index: number, flags = {}) => {
    const machine = machineContext({ dataDir: '.', ...flags } as never, []);
    const member = members[index]!;
    const specs = [machineReplica(machine, member, () => false), machineApiServer(machine, member)];
    return specs
      .flatMap((spec) => spec.args())
      .join(' ')
      .match(/(?<=--(listen|advertise).)\S+/g);
  };
  t.same(args(0), ['0.0.0.0:1', '0.0.0.0:6443', 'one:6443']);
  t.same(args(2), ['[fd00::3]:1', '[fd00::3]:6443', '[fd00::3]:6443']);
  t.same(args(0, { listen: 'in:7', apiListen: 'in:8' }), ['in:7', 'in:8', 'one:6443']);
  t.same(await resolveAdvertised('0.0.0.0:1', '10.0.0.1:2'), { host: '10.0.0.1', port: 2 });
  t.same(await resolveAdvertised('10.0.0.1:1', 'localhost:2'), { host: '10.0.0.1', port: 1 });
});

t.test("a machine's API server expects others on its store", (t) => {
  const machine = machineContext({ dataDir: '.' } as never, []);
  const spec = machineApiServer(machine, plan('a=one:1').members[0]!);
  t.match(spec.args().join(' '), '--apiserver-count=2');
  t.end();
});

t.test('a bundle has only its own keys, all is private, and nothing is overwritten', async (t) => {
  const flags = { members: membersOf('a=one:1,b=two:1'), loadBalancer: 'lb:443', tlsSan: ['api'] };
  const { options, dataDir, admin, bundle } = await init(t, flags);
  const files = (root: string) => readdirSync(root, { recursive: true, encoding: 'utf8' }).sort();
  const hasKey = (file: string) =>
    file !== 'pki' && readPem(join(bundle.root, file)).includes('PRIVATE KEY');
  t.same(files(bundle.root).filter(hasKey), [
    'pki/apiserver.key',
    'pki/front-proxy-client.key',
    'pki/member-a.key',
    'pki/service-account.key',
    'pki/store-client.key',
  ]);
  const isShared = (file: string) => (statSync(join(dataDir, file)).mode & 0o077) !== 0;
  t.same(['.', ...files(dataDir)].filter(isShared), []);
  const serving = new X509Certificate(readPem(pkiPaths(bundle.pki).apiServer.certificate));
  t.same(
    ['one', 'two', 'lb', 'api'].filter((name) => serving.checkHost(name)),
    ['one', 'lb', 'api'],
  );
  const kubeconfig = readPem(admin.kubeconfig);
  t.same(kubeconfig.match(/(?<=https:\/\/)[\w:]+/g), ['lb:443', 'one:6443', 'two:6443']);
  await t.rejects(initCluster(options), /not empty; nothing was changed/);
  t.equal(readPem(admin.kubeconfig), kubeconfig);
});

t.test('commands that issue certificates need the CA keys, and never replace them', async (t) => {
  const { dataDir, admin, bundle } = await init(t);
  const address = await reserveAddress();
  await t.rejects(renewCertificates(bundle.root, Date.now()), /bundle of a and has no CA keys/);
  await t.rejects(addMember('b', { dataDir: bundle.root, address }), /has no CA keys/);
  await t.rejects(addMember('b', { dataDir }), /requires --address/);
  const { certificate, key } = pkiPaths(admin.pki).storeAuthority;
  for (const file of [certificate, key]) rmSync(file);
  await t.rejects(renewCertificates(dataDir, Date.now()), /store-ca.key is missing/);
  t.notOk(existsSync(key));
});

t.test('an expired bundle does not start until it is renewed', async (t) => {
  const { dataDir, admin, bundle } = await init(t);
  const laterMs = Date.now() + 400 * 86_400_000;
  t.throws(() => checkBundle(admin, Date.now()), /is not a machine's bundle/);
  t.throws(() => checkBundle(bundle, laterMs), /member-a.crt expired on .* keelson certs renew/);
  await renewCertificates(dataDir, laterMs);
  t.equal(checkBundle(bundle, laterMs).name, 'a');
});

t.test('--root-ca-file names the CA of a supplied serving certificate', async (t) => {
  const { bundle } = await init(t);
  const { apiServer, apiAuthority } = pkiPaths(bundle.pki);
  const flags = { dataDir: bundle.root, tlsCert: apiServer.certificate, tlsKey: apiServer.key };
  const rootCaFile = apiAuthority.certificate;
  t.equal(loadServing(flags, loadOnce).initial.servingCa, undefined);
  t.equal(loadServing({ ...flags, rootCaFile }, loadOnce).initial.servingCa, readPem(rootCaFile));
});

t.test('an etcd client reaches a --listen address with its last good certificate', async (t) => {
  const { options, admin, bundle } = await init(t);
  const replica = await startReplica(
    { dataDir: bundle.root, name: 'a', profile: 'up', listen: '127.0.0.1:0' },
    context,
  );
  t.not(replica.addresses[0], options.members[0]!.address);
  // It starts with a certificate that the store rejects.
  const { admin: files, storeAuthority, storeClient } = pkiPaths(admin.pki);
  const servers = {
    etcdServers: [`https://${replica.addresses[0]}`],
    etcdCafile: storeAuthority.certificate,
    etcdCertfile: files.certificate,
    etcdKeyfile: files.key,
  };
  const reloader = new CertificateReloader(context);
  const kv = openEtcd(servers, context, reloader);
  cpSync(storeClient.certificate, files.certificate);
  cpSync(storeClient.key, files.key);
  await reloader.check();
  writeFileSync(files.key, 'half');
  await reloader.check();
  await t.resolves(kv.get(utf8('key')));
  kv.close();
  reloader.close();
  await replica.close();
});

t.test('the bundles of a moved and of a restored member', async (t) => {
  const { options, dataDir, bundle } = await init(t);
  const start = (root: string, existing = false) =>
    startReplica(
      { dataDir: root, name: 'a', profile: 'fast', existing },
      { ...context, random: systemRandom().random },
    );
  const replica = await start(bundle.root);
  const backup = join(dataDir, 'backup');
  await saveSnapshot(backup, (use) => use(openStoreAccess({ dataDir })), {});
  const typo = await reserveAddress();
  const address = await reserveAddress();
  await addMember('b', { dataDir, address: typo });
  await moveMember('b', { dataDir, address });
  const giveUp = (reason: string) => {
    throw new Error(`waiting: ${reason}`);
  };
  await t.rejects(promoteMember('b', { dataDir, wait: true }, giveUp), /waiting: .*has 0 of/);
  await replica.close();
  const moved = checkBundle(dataPaths(bundleDirectory(dataDir, 'b')), Date.now());
  t.match(moved, { address, joins: true }, 'a move corrects a bundle that was not copied yet');

  const flags = { ...options, dataDir: join(dataDir, 'restored'), replicas: 1, bumpRevision: 1 };
  const { root } = await restoreCluster(backup, flags);
  const unstarted = join(bundleDirectory(root, 'a'), 'a');
  await t.resolves(withStoppedMember(unstarted, 'verify', (member) => verifyMember(member)));
  const logIds = new Set<string>();
  for (const copy of [join(root, 'first'), join(root, 'second')]) {
    cpSync(bundleDirectory(root, 'a'), copy, { recursive: true });
    const restored = await start(copy, true);
    let logId;
    while (logId === undefined) logId = (await listMembers({ dataDir: root })).members[0]!.logId;
    logIds.add(logId);
    await restored.close();
    rmSync(join(copy, 'a', 'wal'), { recursive: true });
    await t.rejects(start(copy, true), /WAL .* is missing/, 'only the first start creates a log');
  }
  t.equal(logIds.size, 2, 'peers can tell two copies of a restored bundle apart (R66)');
});

const verified = spawnSync(
  'systemd-analyze',
  ['verify', builtPath('setup/machines/keelson.service')],
  { encoding: 'utf8' },
);
t.test(
  'systemd accepts the unit',
  { skip: verified.error !== undefined && 'needs systemd-analyze' },
  (t) => {
    t.equal(verified.status, 0);
    t.notMatch(verified.stderr, /keelson/);
    t.end();
  },
);
