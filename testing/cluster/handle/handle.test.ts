/** The options of `startCluster`, and what its handle offers with and without API servers. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import t from 'tap';
import { pollUntil } from '../../../base/test-support/wait';
import { NO_ID } from '../../../runtime/store-entry';
import { startCluster } from '../../index';

t.test('a store without API servers', async (t) => {
  const lines: string[] = [];
  await using cluster = await startCluster({
    apiservers: 0,
    replicas: 1,
    profile: 'fast',
    quotaBytes: 1024 ** 2,
    log: (line) => lines.push(line),
  });
  const store = cluster.connect();
  const { processes } = JSON.parse(readFileSync(join(cluster.dataDir, 'up.json'), 'utf8')) as {
    processes: { name: string; pid: number }[];
  };
  t.strictSame(
    processes.map(({ name }) => name),
    ['replica-1'],
  );
  // @ts-expect-error -- the type has no Kubernetes API either
  t.equal(cluster.fetch, undefined);

  await t.test('has the history of a key', async (t) => {
    const history = async (key: string | Buffer = 'k') => {
      const { items, compactRevision } = await cluster.history({ key });
      return [
        compactRevision,
        ...items.map((it) => `${it.revision} ${it.kind} ${String(it.value)}`),
      ];
    };
    t.strictSame(await history(), [0]);
    const { leaseId } = await store.grantLease(600);
    await store.put('k', 'a');
    const { revision: beside } = await store.put('k2', 'beside');
    const { revision: leased } = await store.put('k', 'b', { leaseId });
    const { revision: deleted } = await store.revokeLease(leaseId);
    const { revision: last } = await store.put('k2', 'beside');
    const whole = ['2 put a', '4 put b', '5 delete '];
    t.strictSame(await history(Buffer.from('k')), [0, ...whole]);
    t.has((await cluster.history({ key: 'k' })).items, [
      { leaseId: NO_ID, version: 1 },
      { leaseId, version: 2 },
      { leaseId: NO_ID, version: 0 },
    ]);
    for (const [dropped, revision] of [beside, leased, deleted, last].entries()) {
      await store.compact(revision);
      t.strictSame(await history(), [revision, ...whole.slice(dropped)]);
    }
    await t.rejects(cluster.history({ resource: 'pods' } as never), /unknown option "resource"/);
  });

  await t.test('has its quota, and logs warnings and crashes', async (t) => {
    const fill = async () => {
      for (let i = 0; i < 1_000; i++)
        await store.put(`large/${i}`, crypto.getRandomValues(Buffer.alloc(65_536)));
    };
    await t.rejects(fill(), { code: 'STORE_NO_SPACE' });
    await pollUntil(() =>
      lines.some((line) => /^replica-1: \S+ (WARN|ERROR) .*(space|quota)/i.test(line)),
    );
    process.kill(processes[0]!.pid, 'SIGKILL');
    await pollUntil(() => lines.some((line) => /^replica-1 .*killed by SIGKILL/.test(line)));
    t.notMatch(lines.join('\n'), / INFO /);
    await cluster.heal();
  });

  const link = await cluster.link();
  await cluster.stop();
  await t.rejects(store.get('k'), { code: 'STORE_STOPPED' });
  await t.rejects(link.cut(), /after stop\(\)/);
  await t.resolves(link.close());
  t.throws(() => cluster.connect(), /after stop\(\)/);
});

t.test('a cluster has its manifests, faults by default, and links to the API', async (t) => {
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'app' } };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', namespace: 'app' },
    spec: { containers: [{ name: 'c', image: 'c' }] },
  };
  const namespace = 'apiVersion: v1\nkind: Namespace\nmetadata: { name: app }\n';
  await using cluster = await startCluster({ replicas: 1, manifests: [pod, object, namespace] });
  t.equal((await cluster.history({ resource: 'cm', ...object.metadata })).items.length, 1);
  t.equal((await cluster.history({ key: '/registry/pods/app/p' })).items[0]?.kind, 'put');
  t.notOk('clock' in cluster);

  const link = await cluster.link({ name: 'operator' });
  t.equal(link.env['KUBECONFIG'], link.kubeconfigPath);
  const config = new KubeConfig();
  config.loadFromFile(link.kubeconfigPath);
  const api = config.makeApiClient(CoreV1Api);
  const fault = await cluster.faults.add({
    match: { user: link.name },
    action: 'error',
    code: 503,
  });
  await t.rejects(api.readNamespacedConfigMap(object.metadata), { code: 503 });
  await fault.remove();

  await link.cut();
  let isDeleted = false;
  const deleting = api.deleteNamespacedConfigMap(object.metadata).then(() => (isDeleted = true));
  for (let i = 0; i < 20; i++) await cluster.apply({ ...object, data: { i: String(i) } });
  t.notOk(isDeleted);
  await cluster.heal();
  await deleting;
  await t.rejects(cluster.get(object), /not found/);
});
