/**
 * A cluster of real processes migrates from keelson's replicas to etcd and back. All objects
 * survive each move, and no resourceVersion decreases.
 */
import t from 'tap';
import { whyUnusable } from '../../differential/etcd/etcd-oracle';
import { startEtcd } from '../../launch/etcd-process';
import { keelson, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(300_000);

const configMap = (name: string): string =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata: {key: ${name}}`;

/** The resourceVersions of these ConfigMaps, which must exist. */
async function versions(cluster: ProcessCluster, ...names: readonly string[]): Promise<number[]> {
  const path = 'jsonpath={.metadata.resourceVersion}';
  const found = names.map((name) => cluster.kubectl().ok(['get', 'configmap', name, '-o', path]));
  return (await Promise.all(found)).map(Number);
}

t.test('a cluster migrates to etcd and back', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const etcd = await startEtcd('etcd');
  t.teardown(() => etcd.close());
  const inEtcd = ['--storage', 'etcd', '--etcd-servers', etcd.url];
  const cluster = await ProcessCluster.start(['--replicas', '1']);
  t.teardown(() => cluster.destroy());
  await cluster.kubectl().ok(['create', '-f', '-'], configMap('old'));
  const [first = 0] = await versions(cluster, 'old');
  const move = ['migrate', '--from', `keelson:${cluster.dataDir}`, '--to', etcd.url];
  t.match(
    (await keelson(move)).stderr,
    /is running apiserver-1\. To migrate, start it with .*--apiservers 0/,
  );
  await cluster.stop();

  await cluster.up(['--apiservers', '0']);
  const there = await keelson(move);
  t.match(there.stdout, /^Copied and verified \d+ keys/, there.stderr);
  t.match((await keelson(move)).stderr, /target has \d+ keys under \/registry/);
  await cluster.stop();

  await cluster.up(inEtcd);
  t.same(cluster.upFile().storage, { etcdServers: [etcd.url] });
  t.same(
    cluster.upFile().processes.map(({ role }) => role),
    ['apiserver'],
  );
  t.match(await cluster.status(), [{ role: 'leader', address: etcd.url }]);
  const [second = 0] = await versions(cluster, 'old');
  t.ok(second > first, `${second} after ${first}`);
  await cluster.kubectl().ok(['create', '-f', '-'], configMap('new'));
  await cluster.stop();
  const forgotten = await keelson(['up', '--data-dir', cluster.dataDir, '--port', '0']);
  t.match(forgotten.stderr, /uses an external etcd\. Pass --storage=etcd/);

  const back = await ProcessCluster.start(['--replicas', '1', '--apiservers', '0']);
  t.teardown(() => back.destroy());
  const return_ = ['migrate', '--from', etcd.url, '--to', `keelson:${back.dataDir}`];
  const home = await keelson(return_);
  t.match(home.stdout, /^Copied and verified \d+ keys/, home.stderr);
  await back.stop();
  await back.up();
  const [third = 0, fresh = 0] = await versions(back, 'old', 'new');
  t.ok(third > second && fresh > second, `${third} and ${fresh} after ${second}`);
});
