/** Error texts that programs match on, or that depend on the version served. */
import t from 'tap';
import { storeError } from '../store/index';
import { configMap } from './test-support/bodies';
import { startTestApi } from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';

for (const [kubernetesVersion, unit, key] of [
  ['1.34', 'characters', 'a qualified name'],
  ['1.35', 'bytes', 'a valid label key'],
] as const) {
  t.test(`errors about labels are worded as in ${kubernetesVersion}`, async (t) => {
    const api = await startTestApi(t, { kubernetesVersion });
    const metadata = { labels: { a: 'a'.repeat(64), 'a/b/c': '' } };
    const created = await api.post(CM, configMap('a', { metadata }));
    await api.post(CM, configMap('a'));
    const patched = await api.patch(`${CM}/a`, 'merge', { metadata });
    for (const { json } of [created, patched]) {
      t.match(json.message, `must be no more than 63 ${unit}`);
      t.match(json.message, `${key} must consist of`);
    }
  });
}

t.test('1.32 names the range of cluster IPs of the same family', async (t) => {
  const serviceClusterIpRange = '10.0.0.0/24,fd00::/108';
  const api = await startTestApi(t, { kubernetesVersion: '1.32', serviceClusterIpRange });
  for (const [clusterIP, range] of [
    ['192.0.2.1', '10.0.0.0/24'],
    ['2001:db8::1', 'fd00::/108'],
  ]) {
    const service = { metadata: { name: 'a' }, spec: { clusterIP, ports: [{ port: 80 }] } };
    const { json } = await api.post('/api/v1/namespaces/default/services', service);
    t.equal(json.message.split('The range of valid IPs is ')[1], range);
  }
});

t.test('1.32 gives no advice about a removed version that is still stored', async (t) => {
  const api = await startTestApi(t, { kubernetesVersion: '1.32' });
  const path = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  const name = 'things.example.com';
  const schema = { openAPIV3Schema: { type: 'object' } };
  const specOf = (version: string): object => ({
    group: 'example.com',
    scope: 'Cluster',
    names: { plural: 'things', kind: 'Thing' },
    versions: [{ name: version, served: true, storage: true, schema }],
  });
  await api.post(path, { metadata: { name }, spec: specOf('v1') });
  const { json } = await api.patch(`${path}/${name}`, 'merge', { spec: specOf('v2') });
  t.match(json.message, /Invalid value: "v1": must appear in spec\.versions$/);
});

t.test("a 405 has Kubernetes' message (K28)", async (t) => {
  const api = await startTestApi(t);
  const { json } = await api.put(CM, configMap('a'));
  t.equal(json.message, 'the server does not allow this method on the requested resource');
});

t.test("an object that is too large to store fails with etcd's error", async (t) => {
  const expected = { code: 500, message: 'etcdserver: request is too large' };
  const api = await startTestApi(t);
  api.kv.optimisticPut = () => Promise.reject(storeError('STORE_TOO_LARGE', 'Request too large'));
  t.has((await api.post(CM, configMap('a'))).json, expected);
  const event = { metadata: { name: 'a' }, involvedObject: { namespace: 'default' } };
  const leased = await api.post('/api/v1/namespaces/default/events', event);
  t.has(leased.json, expected, 'with a lease too');
});

t.test('K54: only an apply fails if the object fits without its managedFields', async (t) => {
  const api = await startTestApi(t);
  const data = Object.fromEntries(
    Array.from({ length: 10 }, (_, i) => [`${'k'.repeat(200)}${i}`, '']),
  );
  const put = api.kv.optimisticPut.bind(api.kv);
  api.kv.optimisticPut = (key, value, ...rest) =>
    value.length > 3000
      ? Promise.reject(storeError('STORE_TOO_LARGE', 'Request too large'))
      : put(key, value, ...rest);
  for (const name of ['b', 'c', 'd', 'e']) await api.post(CM, configMap(name));
  const metadata = { name: 'a', finalizers: Object.keys(data).map((key) => `${key}/f`) };
  const lease = '/apis/coordination.k8s.io/v1/namespaces/default/leases/a';
  for (const { json } of [
    await api.post(CM, configMap('a', { data })),
    await api.put(`${CM}/b`, configMap('b', { data })),
    await api.patch(`${CM}/c`, 'merge', { data }),
    await api.put(lease, { metadata }),
  ]) {
    t.match(json.metadata, { uid: String, managedFields: undefined });
  }
  const expected = { code: 500, message: 'etcdserver: request is too large' };
  const applied = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'd' }, data };
  t.has((await api.apply(`${CM}/d`, 'm', applied)).json, expected);
  t.has((await api.patch(`${CM}/e`, 'merge', { data: { a: 'a'.repeat(3000) } })).json, expected);
});
