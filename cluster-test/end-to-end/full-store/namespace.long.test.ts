/**
 * Goal: a full store is emptied by deleting a namespace, within the memory cap, without an election
 * and without a failed read (S27, S59).
 */
import { once } from 'node:events';
import t from 'tap';
import { FullCluster, noise, skip, STEP_MS } from './full-cluster';

t.setTimeout(2 * STEP_MS);

t.test('a full store is emptied by kubectl delete namespace', { skip }, async (t) => {
  const full = await FullCluster.start(t);
  const { processes: cluster, store } = full;
  const kubectl = cluster.kubectl();
  await kubectl.ok(['create', 'namespace', 'big']);
  const create = async (i: number): Promise<boolean> => {
    const data = { noise: noise(700_000).toString('base64') };
    const response = await cluster.request({
      method: 'POST',
      path: '/api/v1/namespaces/big/configmaps',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ metadata: { name: `c${i}` }, data }),
    });
    await once(response.resume(), 'end');
    return response.statusCode === 201;
  };
  let objects = 0;
  await full.capped('fill', async () => {
    while (await create(objects)) objects += 1;
  });
  t.match((await store.status()).alarms[0], { kind: 'noSpace' }, `full with ${objects} objects`);
  await full.undisturbed(async () => {
    await full.capped('delete', async () => {
      const deletion = kubectl.start(['delete', 'namespace', 'big']);
      t.strictSame(await once(deletion, 'exit'), [0, null]);
    });
    await full.capped('until writes resume', () => full.writable());
  });
  t.equal((await store.count({ prefix: '/registry/configmaps/big/' })).count, 0);
});
