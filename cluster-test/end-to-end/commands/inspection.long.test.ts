/** Inspection on durable clusters: replicas that fail, an external etcd, and a long history. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { connectStore } from '../../../runtime/library/store/connect-store';
import { startCluster } from '../../../testing';
import { pageClient } from '../../../testing/control/test-support';
import { CONFIG_MAPS, send } from '../../../testing/test-support';
import { whyUnusable } from '../../differential/etcd/etcd-oracle';
import { startEtcd } from '../../launch/etcd-process';
import { eventually, keelson, KEELSON, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(300_000);

async function openUi(t: Test, dataDir: string) {
  const args = [KEELSON, 'ui', '--data-dir', dataDir, '--port', '0'];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  t.teardown(() => child.kill());
  const [link] = (await once(createInterface(child.stdout), 'line')) as [string];
  return { child, page: pageClient(link) };
}

t.test('members are reported through an election and the loss of quorum', async (t) => {
  const cluster = await startCluster({ apiservers: 2 });
  t.teardown(() => cluster.stop());
  const page = pageClient(await cluster.ui());
  t.same((await page.get('session')).servers, ['apiserver-1', 'apiserver-2']);
  const { page: other } = await openUi(t, cluster.dataDir);
  t.match(await other.get('cluster', { server: 'keelson-apiserver-2' }), { storage: 'keelson' });
  const stream = page.batches({ resource: 'cm', namespace: 'default', recent: 0 });
  await stream.next();

  await page.get('cluster');
  const killed = await cluster.leader();
  await cluster.kill(killed);
  const leader = await cluster.leader();
  const report = await eventually('the election shows', async () => {
    const polled = await page.get('cluster');
    return polled.elections.at(-1)?.leader === leader ? polled : undefined;
  });
  t.match(Object.fromEntries(report.members.map((each) => [each.name, each])), {
    [killed]: { reachable: false },
    [leader]: { role: 'leader', commitIndex: Number, appliedIndex: Number },
  });
  await send(cluster, 'POST', CONFIG_MAPS, { metadata: { name: 'after' } });
  for await (const { lines } of stream) if (JSON.stringify(lines).includes('"after"')) break;

  await cluster.pause(leader);
  await t.rejects(send(cluster, 'POST', CONFIG_MAPS, { metadata: { name: 'lost' } }), /^50[34]/);
  const { members } = await page.get('cluster');
  t.equal(members.filter(({ reachable }) => reachable).length, 1);
  t.match(JSON.stringify(members), 'no response within 800 ms');
  t.ok((await page.get('tree')).count > 0, 'the tree needs no quorum');
  await t.rejects(page.get('history', { resource: 'cm', name: 'after' }), /^50[34]/);
});

t.test('a flood is accounted for, and does not hide an old deletion', async (t) => {
  const cluster = await startCluster({ replicas: 1, controllers: false });
  const store = connectStore({ dataDir: cluster.dataDir });
  t.teardown(async () => {
    store.close();
    await cluster.stop();
  });
  const page = pageClient(await cluster.ui());
  const create = () => send(cluster, 'POST', CONFIG_MAPS, { metadata: { name: 'old' } });
  const types = async () =>
    (await cluster.history({ resource: 'cm', name: 'old' })).items.map(({ type }) => type);
  await create();
  await send(cluster, 'DELETE', `${CONFIG_MAPS}/old`);
  const stream = page.batches({ namespace: 'flood' });
  await stream.next();
  const total = 12_000;
  const put = (name: string) => {
    const object = { kind: 'ConfigMap', apiVersion: 'v1', metadata: { name, namespace: 'flood' } };
    const key = utf8(`/registry/configmaps/flood/${name}`);
    return store.optimisticPut(key, utf8(JSON.stringify(object)), 0);
  };
  for (let first = 0; first < total; first += 500) {
    await Promise.all(Array.from({ length: 500 }, (_, i) => put(`m${first + i}`)));
    // Keeps pace with the API server: a stream that falls behind the store cannot count.
    await send(cluster, 'GET', CONFIG_MAPS);
  }
  const last = await store.currentRevision();
  let accounted = 0;
  for await (const { lines, revision } of stream) {
    for (const line of lines) accounted += line.type === 'SKIPPED' ? line.count! : 1;
    if (revision >= last) break;
  }
  t.equal(accounted, total, 'each change is sent or counted as skipped');
  t.match(await page.get('tree', { resource: 'cm', namespace: 'flood' }), { count: total });
  t.same(await types(), ['ADDED', 'DELETED']);
  await create();
  t.same(await types(), ['ADDED', 'DELETED', 'ADDED']);
});

t.test('on etcd, across a restart', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const etcd = await startEtcd('etcd');
  t.teardown(() => etcd.close());
  const flags = ['--storage', 'etcd', '--etcd-servers', etcd.url];
  const cluster = await ProcessCluster.start(flags);
  t.teardown(() => cluster.destroy());
  const { child, page } = await openUi(t, cluster.dataDir);
  const kubectl = (line: string) => cluster.kubectl().ok(line.split(' '));
  await kubectl('create cm a --from-literal=k=v');
  await kubectl('label cm a x=1');
  const revision = Number(await kubectl('get cm a -o=jsonpath={.metadata.resourceVersion}'));
  await kubectl('delete cm a');
  await kubectl('create cm a --from-literal=k=w');
  const history = async () =>
    (await keelson(['history', 'cm/a', '--data-dir', cluster.dataDir])).stdout;
  t.match(await history(), /^revision \d+: created.*modified by kubectl-label.*deleted.*created/s);

  await cluster.stop();
  await t.rejects(page.get('cluster'), /^502/);
  const body = JSON.stringify({ revision });
  await fetch(`${etcd.url}/v3/kv/compaction`, { method: 'POST', body });
  await cluster.up(flags);
  const report = await eventually('it reconnects', () =>
    page.get('cluster').catch(() => undefined),
  );
  t.match(report, { storage: 'etcd', members: [{ role: 'leader', address: etcd.url }] });
  t.match(await history(), new RegExp(`${revision} was compacted.*oldest.*deleted.*created`, 's'));
  const { lines } = await page.firstBatch({ resource: 'cm', namespace: 'default' });
  t.match(lines, [{ type: 'DELETED', previous: { data: { k: 'v' } } }, { type: 'ADDED' }]);
  child.kill();
  t.same(await once(child, 'exit'), [0, null]);
});
