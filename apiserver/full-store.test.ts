/** An API server on a store that accepts only exempt puts (S59). */
import t, { type Test } from 'tap';
import { ManualClock } from '../base/test-support/manual-clock';
import { quotaExceeded } from '../store/command';
import { storeError } from '../store/errors';
import type { Kv, QuotaExemption } from '../store/index';
import { CONTROLLER_NAMES } from './controllers';
import { ModelKv } from './storage/test-support/model-kv';
import { TestApi, type TestBody } from './test-support/test-api';

const NAMESPACES = '/api/v1/namespaces';
const JUNK = `${NAMESPACES}/junk`;
const CM = `${JUNK}/configmaps`;
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/junk/leases';
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const ALARMS = [{ kind: 'noSpace', memberId: '0000000000000001' }] as const;

async function setUp(t: Test, { withoutCache = false } = {}) {
  const clock = new ManualClock();
  const kv = new ModelKv({ clock });
  const store = { accepts: undefined as readonly QuotaExemption[] | undefined };
  const put: Kv['optimisticPut'] = kv.optimisticPut.bind(kv);
  kv.optimisticPut = (...asked: Parameters<Kv['optimisticPut']>) =>
    (store.accepts?.some((each) => each === asked[3]?.quotaExemption) ?? true)
      ? put(...asked)
      : Promise.reject(quotaExceeded(ALARMS));
  const start = async () => {
    const api = new TestApi({ controllers: CONTROLLER_NAMES, withoutCache }, clock, kv);
    t.teardown(() => api.close());
    await api.server.start();
    return api;
  };
  const api = await start();
  await api.post(NAMESPACES, { metadata: { name: 'junk' } });
  const create = async (name: string, metadata: TestBody = {}, url = CM) =>
    (await api.post(url, { metadata: { name, ...metadata } })).json.metadata;
  return { api, kv, store, start, create };
}

const ownedBy = ({ name, uid }: { name: string; uid: string }): TestBody => ({
  ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid, blockOwnerDeletion: true }],
});

t.test('a namespace is emptied, with its Pods and finalizers (S59)', async (t) => {
  const { api, store, create } = await setUp(t);
  const spec = { containers: [{ name: 'c', image: 'i' }], nodeName: 'n' };
  await api.post(`${JUNK}/pods`, { metadata: { name: 'bound' }, spec });
  await create('held', { finalizers: ['a.io/one', 'a.io/two'] });
  store.accepts = ['deletion'];
  t.equal((await api.delete(JUNK)).status, 200);
  store.accepts = ['deletion', 'upkeep'];
  await api.until(async () => (await api.get(JUNK)).text.includes('a.io/two in 1 resource'));
  await api.untilGone(`${JUNK}/pods/bound`);
  for (const finalizers of [['a.io/two'], []]) {
    t.equal((await api.patch(`${CM}/held`, 'merge', { metadata: { finalizers } })).status, 200);
  }
  await api.untilGone(JUNK);
});

t.test('foreground and orphan deletions, and that of a CRD, complete (S59)', async (t) => {
  const { api, store, create } = await setUp(t);
  await create('first', ownedBy(await create('foreground')));
  await create('kept', ownedBy(await create('orphan')));
  const schema = { openAPIV3Schema: { type: 'object' } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const names = { plural: 'things', kind: 'Thing' };
  const spec = { group: 'a.io', scope: 'Cluster', names, versions };
  await api.post(CRDS, { metadata: { name: 'things.a.io' }, spec });
  const thing = { apiVersion: 'a.io/v1', kind: 'Thing', metadata: { name: 'a' } };
  await api.until(async () => (await api.post('/apis/a.io/v1/things', thing)).status === 201);
  store.accepts = ['deletion'];
  await api.delete(`${CM}/foreground`, { propagationPolicy: 'Foreground' });
  await api.delete(`${CM}/orphan`, { propagationPolicy: 'Orphan' });
  await api.delete(`${CRDS}/things.a.io`);
  for (const name of ['first', 'foreground', 'orphan']) await api.untilGone(`${CM}/${name}`);
  await api.untilGone(`${CRDS}/things.a.io`);
  t.equal((await api.get(`${CM}/kept`)).status, 200);
});

t.test('neither a terminating object nor a Lease gets around the quota (S59)', async (t) => {
  const { api, store, create } = await setUp(t);
  await create('held', { finalizers: ['a.io/one', 'a.io/two'] });
  await create('operator', {}, LEASES);
  store.accepts = ['deletion', 'upkeep'];
  const patch = async (url: string, body: TestBody) => (await api.patch(url, 'merge', body)).status;
  const note = (bytes: number) => ({ metadata: { annotations: { a: 'x'.repeat(bytes) } } });
  t.equal(await patch(`${CM}/held`, note(1)), 500, 'a live object');
  await api.delete(`${CM}/held`);
  t.equal(await patch(`${CM}/held`, { data: { a: 'x' } }), 500, 'its content');
  t.equal(await patch(`${CM}/held`, note(5_000)), 500, 'in one large step');
  const bulky = { metadata: { finalizers: ['a.io/two'] }, data: { a: 'x'.repeat(5_000) } };
  t.equal(await patch(`${CM}/held`, bulky), 500, 'beside a real step');
  for (const url of [`${CM}/held`, `${LEASES}/operator`]) {
    const statuses: number[] = [];
    for (let step = 1; step <= 6; step++) statuses.push(await patch(url, note(step * 3_000)));
    t.strictSame(statuses, [200, 200, 200, 200, 200, 500], 'in small steps');
  }
  store.accepts = ['deletion'];
  t.equal(await patch(`${LEASES}/operator`, note(1)), 500, 'a Lease is no deletion');
});

t.test('removing an owner or a finalizer adds no content (S59)', async (t) => {
  const { api, store, create } = await setUp(t);
  await create('held', { finalizers: ['a.io/one'], ...ownedBy(await create('owner')) });
  const annotations = { a: 'x'.repeat(15_000) };
  await create('operator', { finalizers: ['a.io/one'], annotations }, LEASES);
  store.accepts = ['deletion', 'upkeep'];
  await api.delete(`${CM}/held`);
  const withData = { metadata: { ownerReferences: [] }, data: { a: 'x'.repeat(3_000) } };
  t.equal((await api.patch(`${CM}/held`, 'merge', withData)).status, 500);
  const metadata = { finalizers: [], annotations: { b: 'x'.repeat(3_000) } };
  t.equal((await api.patch(`${LEASES}/operator`, 'merge', { metadata })).status, 500);
});

t.test('only a write that advances a deletion may move the format (S59)', async (t) => {
  const { api, store, create } = await setUp(t);
  const owned = ownedBy(await create('owner'));
  await create('live', { finalizers: ['a.io/one'], ...owned });
  await create('held', { finalizers: ['a.io/one'] });
  await api.delete(`${CM}/held`);
  const spec = { containers: [{ name: 'c', image: 'i' }] };
  await api.post(`${JUNK}/pods`, { metadata: { name: 'unbound' }, spec });
  const changes = [
    ['held', { labels: { a: 'b' } }],
    ['live', { finalizers: [] }],
    ['live', { ownerReferences: [] }],
  ] as const;
  for (const [name, metadata] of changes) {
    store.accepts = ['deletion'];
    t.equal((await api.patch(`${CM}/${name}?deletionStep`, 'merge', { metadata })).status, 500);
    store.accepts = ['upkeep'];
    t.equal((await api.patch(`${CM}/${name}`, 'merge', { metadata })).status, 200);
  }
  store.accepts = ['deletion'];
  const { status, text } = await api.delete(`${JUNK}/pods/unbound`);
  t.strictSame([status, text.includes('deletionTimestamp')], [200, false], 'without a mark');
});

t.test('a marked object is removed without any upkeep (S59)', async (t) => {
  const { api, store, create } = await setUp(t);
  const ownerReferences = [];
  for (const name of ['foreground', 'other']) {
    const { uid } = await create(name);
    const reference = { apiVersion: 'v1', kind: 'ConfigMap', name, uid };
    ownerReferences.push({ ...reference, blockOwnerDeletion: true });
  }
  await create('shared', { ownerReferences });
  await create('kept', ownedBy(await create('orphan')));
  const pod = `${JUNK}/pods/held`;
  const spec = { containers: [{ name: 'c', image: 'i' }], nodeName: 'n' };
  await api.post(`${JUNK}/pods`, { metadata: { name: 'held', finalizers: ['a.io/b'] }, spec });
  await api.delete(pod);
  store.accepts = ['deletion'];
  await api.delete(`${CM}/foreground`, { propagationPolicy: 'Foreground' });
  await api.delete(`${CM}/orphan`, { propagationPolicy: 'Orphan' });
  t.equal((await api.delete(pod, { gracePeriodSeconds: 0 })).status, 200);
  await api.patch(pod, 'merge', { metadata: { finalizers: [] } });
  for (const url of [`${CM}/foreground`, `${CM}/orphan`, pod]) await api.untilGone(url);
});

t.test('a server starts on a full store, and its controllers run (S59)', async (t) => {
  const { api: first, store, start, create } = await setUp(t);
  const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/view';
  await create('dependent', ownedBy(await create('owner')));
  store.accepts = [];
  await first.delete(role);
  await first.close();
  const api = await start();
  await api.delete(`${CM}/owner`);
  await api.untilGone(`${CM}/dependent`);
  t.match((await api.delete(JUNK)).json.message, /needs a write\. Delete its/);
  store.accepts = undefined;
  await api.until(async () => (await api.get(role)).status === 200);
});

t.test('a bootstrap that waits for room outlasts an unexpected error', async (t) => {
  const { api: first, kv, store, start } = await setUp(t);
  const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/view';
  store.accepts = [];
  await first.delete(role);
  await first.close();
  const api = await start();
  const put = kv.optimisticPut.bind(kv);
  kv.optimisticPut = (...asked: Parameters<Kv['optimisticPut']>) => {
    if (!Buffer.from(asked[0]).includes('/clusterroles/view')) return put(...asked);
    kv.optimisticPut = put;
    store.accepts = undefined;
    return Promise.reject(storeError('STORE_CORRUPT', 'unexpected'));
  };
  await api.until(async () => (await api.get(role)).status === 200);
});

t.test('a namespace is read in pages, which outlast compaction (S27)', async (t) => {
  const { api, kv, create } = await setUp(t, { withoutCache: true });
  for (let i = 0; i < 150; i++) await create(`held-${i}`, { finalizers: ['a.io/b'] });
  const list = kv.list.bind(kv);
  let largest = 0;
  kv.list = async (range, options) => {
    if (options?.revision !== undefined) throw storeError('STORE_COMPACTED', 'compacted');
    const page = await list(range, options);
    const isJunk = Buffer.from(range.start).includes('/configmaps/junk/');
    if (isJunk) largest = Math.max(largest, page.keyValues.length);
    return page;
  };
  await api.delete(JUNK);
  await api.until(async () => (await api.get(JUNK)).text.includes('a.io/b in 150 resource'));
  t.equal(largest, 64);
});
