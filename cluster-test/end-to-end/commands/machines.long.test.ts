/** Follows the manual for several machines, on hosts at 127.0.0.x. `day-two` restores. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import t, { type Test } from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { isLongRun } from '../../../base/test-support/run-size';
import { dataPaths, requireClusterFile } from '../../../setup/data-dir/data-directory';
import { ManualHosts } from './manual-hosts';
import { eventually } from '../../launch/process-cluster';

const A = '10.0.0.1';
const B = '10.0.0.2';
const C = '10.0.0.3';
const D = '10.0.0.4';
const SERVE = 'keelson serve --data-dir keelson';
const READY = /ready .*process=serve/;
const KUBECTL = 'kubectl --kubeconfig prod/kubeconfig';
const onLinux = { skip: process.platform !== 'linux' && 'needs 127.0.0.0/8', timeout: 600_000 };

async function setUp(t: Test) {
  const [replica, api] = (await freePorts(2)) as [number, number];
  const root = mkdtempSync(join(tmpdir(), 'keelson-machines-'));
  const hosts = new ManualHosts(root, { replica, api });
  t.teardown(async () => {
    await hosts.close();
    rmSync(root, { recursive: true });
  });
  const read = (file: string) => readFileSync(join(hosts.home('admin'), 'prod', file));
  /** The serial numbers that `a` presents to peers, to etcd clients and to Kubernetes clients. */
  const served = () =>
    Promise.all(
      [replica, replica, api].map(async (port, index) => {
        const socket = connect({
          host: '127.0.0.2',
          port,
          ALPNProtocols: [index === 0 ? 'http/1.1' : 'h2'],
          ca: [read('pki/store-ca.crt'), read('pki/api-ca.crt')],
          cert: read('pki/store-client.crt'),
          key: read('pki/store-client.key'),
        });
        await once(socket, 'secureConnect');
        const { serialNumber } = socket.getPeerCertificate();
        socket.destroy();
        return serialNumber;
      }),
    );
  const issued = () =>
    ['member-a', 'member-a', 'apiserver'].map(
      (name) => new X509Certificate(read(`bundles/a/pki/${name}.crt`)).serialNumber,
    );
  return { hosts, served, issued };
}

const printedCommand = (output: string) => /^Start it with: (.+)$/m.exec(output)![1]!;

t.test('start, renew, lose a host and replace it', onLinux, async (t) => {
  const { hosts, served, issued } = await setUp(t);
  t.match(await hosts.follow('On several machines'), /^[abc] +leader .*configmap\/hello created/ms);
  await hosts.logged(A, /leader changed .*leader=[abc]/);

  await hosts.powerOff(C);
  const before = issued();
  const leaves = ['member-a', 'apiserver', 'store-client'];
  for (const name of leaves) truncateSync(join(hosts.home(A), `keelson/pki/${name}.crt`), 200);
  for (const name of leaves) await hosts.logged(A, RegExp(`failed to reload .*${name}.crt`));
  t.same(await served(), before, 'half-written certificates change nothing');
  t.match(await hosts.follow('Renewing certificates'), /member-a.crt .* 364/);
  for (const name of leaves) await hosts.logged(A, RegExp(`reloaded certificates .*${name}.crt`));
  // The replica's metrics port has this certificate too.
  await hosts.logged(A, /reloaded certificates .*apiserver.crt[^]*reloaded .*apiserver.crt/);
  t.notSame(issued(), before);
  t.same(await served(), issued(), 'renewed ones are served');
  t.notMatch(hosts.server(A).log, /exited/, 'without a restart');

  await hosts.logged(A, /peer is unreachable .*peer=c .*ECONNREFUSED/);
  await hosts.run('admin', `${KUBECTL} create configmap without-c`);
  t.match(await hosts.follow('Replacing a lost machine'), /voter \(3 in total\).*^hello /ms);
  const bundle = dataPaths(join(hosts.home(B), 'keelson'));
  const names = () => requireClusterFile(bundle).members.map(({ name }) => name);
  await eventually('b has recorded the new members', () => names().join() === 'a,b,d');
});

t.test(
  'serve passes on a version and gates, and status finds a missed Secret',
  onLinux,
  async (t) => {
    const { hosts } = await setUp(t);
    await hosts.run('admin', `keelson init --data-dir prod --members a=${A}:2379 --api-port 6443`);
    const flags = '--kubernetes-version 1.32 --feature-gates InPlacePodVerticalScaling=true';
    const useKey = (name: string): void => {
      const keys = [{ name, secret: Buffer.alloc(32, name).toString('base64') }];
      const resources = [{ resources: ['secrets'], providers: [{ secretbox: { keys } }] }];
      const type = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' };
      writeFileSync(join(hosts.home(A), 'keys.json'), JSON.stringify({ ...type, resources }));
    };
    useKey('old');
    const serve = 'keelson serve --data-dir ../admin/prod/bundles/a';
    hosts.start(A, `${serve} ${flags} --encryption-provider-config keys.json`);
    await hosts.logged(A, READY);
    t.match(await hosts.run('admin', `${KUBECTL} get --raw /version`), 'v1.32.0');
    t.match(await hosts.run('admin', `${KUBECTL} get --raw /api/v1`), 'pods/resize');

    const status = () => hosts.run('admin', 'keelson status --data-dir prod');
    await hosts.run('admin', `${KUBECTL} create secret generic missed`);
    t.notMatch(await status(), 'WARNING');
    useKey('new');
    await hosts.logged(A, /missed needs an encryption key/);
    t.match(
      await status(),
      /^WARNING: \/registry\/secrets\/default\/missed needs an encryption key/m,
    );
  },
);

if (isLongRun) {
  t.test('lost quorum, lost data, a reused name, a move and a removal', onLinux, async (t) => {
    const { hosts } = await setUp(t);
    const member = (args: string) => hosts.run('admin', `keelson member ${args} --data-dir prod`);
    await hosts.follow('On several machines');
    await Promise.all([hosts.powerOff(B), hosts.powerOff(C)]);
    hosts.server(A).log = '';
    await hosts.logged(A, /no leader: cannot reach a quorum .*unreachable=.?(b,c|c,b)/);
    hosts.start(B, SERVE);
    await hosts.logged(A, /quorum is restored/);

    t.match(await hosts.run(C, 'keelson verify keelson'), /^c: ok[^\n]*\n$/);
    await t.rejects(hosts.run(C, `rm -r keelson/c && ${SERVE}`), /The data of c .* is missing/);
    const freshCopy = hosts.run(C, 'keelson serve --data-dir ../admin/prod/bundles/c');
    await t.rejects(freshCopy, /has already started once.* keelson member remove c/s);
    await member('remove c');

    hosts.start('admin', printedCommand(await member(`add c --address ${C}:2379`)));
    await hosts.logged('admin', READY);
    t.match(await member('promote c --wait'), /3 in total/);

    await member(`move b --address ${D}:2379`);
    const moved = dataPaths(join(hosts.home(B), 'keelson')).cluster;
    await eventually('b knows its address', () => readFileSync(moved).includes('127.0.0.5'));
    await hosts.powerOff(B);
    await t.rejects(hosts.run(B, SERVE), /apiserver.crt is not valid for 127.0.0.5/);
    await hosts.run('admin', `scp -rp prod/bundles/b/pki ${B}:keelson`);
    hosts.start(B, SERVE);
    await hosts.logged(B, READY);
    t.match(await hosts.run('admin', `${KUBECTL} --context keelson@b get configmaps`), /hello/);

    await member('remove b');
    await hosts.server(B).closed;
    t.equal(hosts.server(B).child.exitCode, 10);
  });
}

t.test('a replica joins with the command that member add prints', onLinux, async (t) => {
  const { hosts } = await setUp(t);
  // Only as a source of certificates.
  await hosts.run(A, `keelson init --members a=${A}:2379,b=${B}:2379`);
  const { clusterId } = requireClusterFile(dataPaths(join(hosts.home(A), '.keelson')));
  await hosts.run(A, 'cp .keelson/bundles/a/pki/* .');
  await hosts.run(B, `cp ../${A}/.keelson/bundles/b/pki/* .`);
  await hosts.run(B, 'mv member-b.crt b.crt && mv member-b.key b.key');
  const tls = (name: string) => `--ca store-ca.crt --cert ${name}.crt --key ${name}.key`;
  const identity = `--name a --members a=${A}:2379 --cluster-id ${clusterId} --member-dir a`;
  hosts.start(A, `keelson replica ${identity} ${tls('member-a')}`);
  await hosts.logged(A, /leader changed/);
  const store = `--endpoints ${A}:2379 --peer-name peer.${clusterId} ${tls('store-client')}`;
  const output = await hosts.run(A, `keelson member add b --address ${B}:2379 ${store}`);
  hosts.start(B, printedCommand(output));
  await t.resolves(hosts.logged(B, /installed a snapshot/));
});

t.test('serve runs the store alone, with its backups and retention', onLinux, async (t) => {
  const { hosts } = await setUp(t);
  const keelson = (line: string) => hosts.run(A, `keelson ${line} --data-dir prod`);
  await keelson(`init --members a=${A}:2379`);
  const serve = 'keelson serve --data-dir prod/bundles/a --apiservers 0';
  await t.rejects(hosts.run(A, `${serve} --auto-compaction-retention soon`), /number of hours/);
  hosts.start(A, `${serve} --backup-dir backups --auto-compaction-retention 1s`);
  await hosts.logged(A, READY);
  t.notMatch(hosts.server(A).log, /(?<!--)apiserver/);
  await eventually('a backup', async () =>
    /\.snapshot$/m.test(await hosts.run(A, 'ls backups || true')),
  );
  for (const value of ['1', '2']) await keelson(`kv put key ${value}`);
  const readOld = () => keelson('kv get key --revision 2').catch(String);
  await eventually('compaction', async () => /compacted/.test(await readOld()), 30_000);
  t.match(await keelson('certs check'), /apiserver-a .*stopped/, 'which allows a rotation');
});
