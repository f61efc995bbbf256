/** The folder that `keelson up` and an admin directory keep for Prometheus. */
import { X509Certificate } from 'node:crypto';
import { chmodSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { get1 } from '../../../apiserver/test-support/tls-client';
import type { MemberList } from '../../../store';
import { renewCertificates } from '../../../admin/certificates';
import { rotateAuthorities } from '../../../admin/rotation';
import { initCluster } from '../../../setup/machines/init';
import { recordChange } from '../../../setup/machines/membership';
import { LOCAL_DEFAULTS } from '../../../setup/settings/cluster-options';
import { startCluster } from '../../../supervisor/start-cluster';
import {
  dataPaths,
  requireClusterFile,
  type DataPaths,
} from '../../../setup/data-dir/data-directory';
import { ROTATION_STEPS } from '../../../setup/pki/rotation-state';

const read = ({ monitoring }: DataPaths, name: string) =>
  readFileSync(join(monitoring, name), 'utf8');

function targetsOf(paths: DataPaths): string[] {
  const groups = JSON.parse(read(paths, 'targets.json')) as {
    targets: string[];
    labels: Record<string, string>;
  }[];
  return groups.map(
    ({ targets, labels }) => `${labels['instance']} ${labels['__scheme__']}://${targets.join()}`,
  );
}

t.test("the folder's credentials read the API's metrics, and no object", async (t) => {
  const paths = dataPaths(t.testdir());
  const cluster = await startCluster({ ...LOCAL_DEFAULTS, dataDir: paths.root, replicas: 1 });
  try {
    const [replica, api] = cluster.processes;
    t.strictSame(targetsOf(paths), [
      `replica-1 http://${replica!.metrics}`,
      `apiserver-1 ${cluster.api!.url}`,
    ]);
    const target = {
      port: Number(api!.addresses[0]!.split(':')[1]),
      authority: read(paths, 'ca.crt'),
    };
    const pair = { certificate: read(paths, 'client.pem'), key: read(paths, 'client.pem') };
    const { text } = await get1(target, { path: '/metrics', pair });
    t.match(
      text,
      /^keelson_certificate_expiration_timestamp_seconds{file="pki\/apiserver.crt"} \d{10}$/m,
    );
    for (const path of ['/api/v1/secrets', '/api/v1/namespaces', '/keelson/v1/certificates']) {
      t.equal((await get1(target, { path, pair })).status, 403, path);
    }
    await renewCertificates(paths.root, Date.now());
    t.not(read(paths, 'client.pem'), pair.key, 'a renewal replaces them');
  } finally {
    await cluster.close();
  }
});

t.test('a folder that cannot be written does not prevent a start', async (t) => {
  const dataDir = t.testdir({ 'keelson-monitoring': 'a file in the way' });
  const lines: string[] = [];
  const options = { ...LOCAL_DEFAULTS, dataDir, replicas: 1, apiservers: 0 };
  await (await startCluster(options, { log: (line) => lines.push(line) })).close();
  t.equal(lines.filter((line) => /failed to update .*keelson-monitoring/.test(line)).length, 1);
});

t.test('an admin directory follows its members and its CAs', async (t) => {
  const paths = dataPaths(join(t.testdir(), 'prod'));
  const members = [{ name: 'a', address: 'a.test:2379' }];
  await initCluster({ dataDir: paths.root, members, apiPort: 6443 });
  const first = ['a https://a.test:2382', 'apiserver-a https://a.test:6443'];
  t.strictSame(targetsOf(paths), first);
  const modes = () =>
    new Set(
      readdirSync(paths.monitoring).map(
        (name) => statSync(join(paths.monitoring, name)).mode & 0o777,
      ),
    );
  t.strictSame(modes(), new Set([0o600]));

  const before = requireClusterFile(paths).members;
  const change = (kind: 'add' | 'remove', members: readonly object[]) =>
    recordChange(paths, { kind, name: 'b', list: { members } as MemberList }, Date.now());
  await change('add', [
    ...before,
    { name: 'b', memberId: '000000000000000b', address: '[::1]:3000' },
  ]);
  t.strictSame(targetsOf(paths), [
    ...first,
    'b https://[::1]:3003',
    'apiserver-b https://[::1]:6443',
  ]);
  await change('remove', before);
  t.strictSame(targetsOf(paths), first);

  const old = read(paths, 'ca.crt');
  for (const step of ROTATION_STEPS) {
    await rotateAuthorities(step, { dataDir: paths.root, force: true }, Date.now());
  }
  t.not(read(paths, 'ca.crt'), old);
  const client = new X509Certificate(read(paths, 'client.pem'));
  const ca = new X509Certificate(read(paths, 'ca.crt'));
  t.ok(client.verify(ca.publicKey), 'the new CA has issued the certificate');

  for (const name of readdirSync(paths.monitoring)) rmSync(join(paths.monitoring, name));
  writeFileSync(join(paths.monitoring, 'alerts.yaml'), 'the rules of an earlier release');
  chmodSync(paths.monitoring, 0o750);
  await renewCertificates(paths.root, Date.now());
  t.match(read(paths, 'alerts.yaml'), 'KeelsonNoQuorum');
  t.strictSame(modes(), new Set([0o640]), 'a group that may read the folder may read new files');
});
