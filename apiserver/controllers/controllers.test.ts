/** The controllers, tested through the API with a manual clock (K72, K73, K87). */
import t from 'tap';
import type { Authorizer } from '../auth';
import { DEFINITION_FINALIZER } from '../registry';
import { ManualClock } from '../../base/test-support/manual-clock';
import { ModelKv } from '../storage/test-support/model-kv';
import { startTestApi, type TestApi, type TestBody } from '../test-support/test-api';
import { CONTROLLER_NAMES } from './controllers';
import { ResourceTable } from './resource-table';
import { builtins, separateControllers } from './test-support';

const CM = '/api/v1/namespaces/default/configmaps';
const PODS = '/api/v1/namespaces/default/pods';
const NAMESPACES = '/api/v1/namespaces';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const ROLES = '/apis/rbac.authorization.k8s.io/v1/clusterroles';

/** A server with all controllers. */
function startControllers(
  t: Parameters<typeof startTestApi>[0],
  options: Parameters<typeof startTestApi>[1] = {},
): Promise<TestApi> {
  return startTestApi(t, { controllers: CONTROLLER_NAMES, ...options });
}

function ownedBy(owner: { name: string; uid: string }, more: TestBody = {}): TestBody {
  return { apiVersion: 'v1', kind: 'ConfigMap', name: owner.name, uid: owner.uid, ...more };
}

/** Creates a ConfigMap and returns its metadata. */
async function create(
  api: TestApi,
  name: string,
  metadata: TestBody = {},
): Promise<{ name: string; uid: string }> {
  const { status, json } = await api.post(CM, { metadata: { name, ...metadata } });
  t.equal(status, 201, name);
  return json.metadata;
}

const BLOCKING = { blockOwnerDeletion: true };

t.test('dependents are deleted after their owner, at any depth (K87)', async (t) => {
  const api = await startControllers(t);
  const a = await create(api, 'a');
  const b = await create(api, 'b', { ownerReferences: [ownedBy(a)] });
  await create(api, 'c', { ownerReferences: [ownedBy(b)] });
  const other = await create(api, 'other');
  const both = await create(api, 'both', { ownerReferences: [ownedBy(a), ownedBy(other)] });
  await api.delete(`${CM}/a`, { propagationPolicy: 'Background' });
  await api.untilGone(`${CM}/c`);
  t.equal((await api.get(`${CM}/b`)).status, 404);
  const left = (): Promise<boolean> =>
    api.get(`${CM}/${both.name}`).then(({ json }) => !JSON.stringify(json).includes(a.uid));
  await api.until(left);
  t.match((await api.get(`${CM}/both`)).json.metadata, { ownerReferences: [{ name: 'other' }] });
});

t.test('orphaned dependents stay and lose their owner reference (K47, K87)', async (t) => {
  const api = await startControllers(t);
  const a = await create(api, 'a');
  await create(api, 'b', { ownerReferences: [ownedBy(a)] });
  const { json } = await api.delete(`${CM}/a`, { propagationPolicy: 'Orphan' });
  t.match(json.metadata, { finalizers: ['orphan'] });
  await api.untilGone(`${CM}/a`);
  const left = await api.get(`${CM}/b`);
  t.equal(left.status, 200);
  t.notOk('ownerReferences' in left.json.metadata);
});

t.test(
  'foreground deletion deletes all dependents, and waits for blocking ones (K87)',
  async (t) => {
    const api = await startControllers(t);
    const a = await create(api, 'a');
    await create(api, 'free', { ownerReferences: [ownedBy(a)], finalizers: ['a.b/c'] });
    await create(api, 'held', { ownerReferences: [ownedBy(a, BLOCKING)], finalizers: ['a.b/c'] });
    const { json } = await api.delete(`${CM}/a`, { propagationPolicy: 'Foreground' });
    t.match(json.metadata, { finalizers: ['foregroundDeletion'] });
    const untilMarked = (name: string): Promise<void> =>
      api.until(async () => (await api.get(`${CM}/${name}`)).text.includes('deletionTimestamp'));
    await untilMarked('held');
    await untilMarked('free');
    await create(api, 'late', { ownerReferences: [ownedBy(a)] });
    await api.untilGone(`${CM}/late`);
    t.equal((await api.get(`${CM}/a`)).status, 200, 'the owner is still there');
    await api.patch(`${CM}/held`, 'merge', { metadata: { finalizers: null } });
    await api.untilGone(`${CM}/a`);
    t.equal((await api.get(`${CM}/held`)).status, 404);
    t.equal((await api.get(`${CM}/free`)).status, 200, 'it was not waited for');
  },
);

t.test('objects deleted while no watch is running are not waited for (K87, K89)', async (t) => {
  let isUnwatched = false;
  const lists: (() => void)[] = [];
  const authorize: Authorizer['authorize'] = async ({ verb, target }) => {
    const isInformer = target.kind === 'resource' && target.namespace === '' && verb === 'list';
    if (isUnwatched && isInformer) await new Promise<void>((resolve) => lists.push(resolve));
    return { isAllowed: true, reason: '' };
  };
  const api = await startControllers(t, { authorizer: () => ({ authorize }) });
  // Named like the built-in Events, which the controllers ignore.
  const names = { plural: 'events', kind: 'Event' };
  const schema = { openAPIV3Schema: { type: 'object' } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const metadata = { name: 'events.example.com' };
  const spec = { group: 'example.com', scope: 'Namespaced', names, versions };
  await api.post(DEFINITIONS, { metadata, spec });
  const place = `${NAMESPACES}/n`;
  const events = '/apis/example.com/v1/namespaces/n/events';
  await api.until(async () => (await api.get(events)).status === 200);
  await api.post(NAMESPACES, { metadata: { name: 'n' } });
  const quota = `${place}/resourcequotas/q`;
  const hard = { 'count/events.example.com': '9' };
  await api.post(`${place}/resourcequotas`, { metadata: { name: 'q' }, spec: { hard } });
  const has = (url: string, text: string): Promise<void> =>
    api.until(async () => (await api.get(url)).text.includes(text));
  const post = async (more: TestBody): Promise<void> => {
    const body = { apiVersion: 'example.com/v1', kind: 'Event', metadata: { name: 'w', ...more } };
    t.equal((await api.post(events, body)).status, 201);
  };
  const create = async (more: TestBody): Promise<void> => {
    await post(more);
    await has(quota, '"used":{"count/events.example.com":"1"}');
  };
  /** Updating the CRD restarts its informer, which begins with a list. */
  const unwatched = async (change: () => Promise<unknown>): Promise<void> => {
    // First let the controllers finish their pending work.
    const restMs = api.clock.monotonicMs() + 2_000;
    await api.until(() => Promise.resolve(api.clock.monotonicMs() >= restMs));
    isUnwatched = true;
    const annotations = { at: String(restMs) };
    await api.patch(`${DEFINITIONS}/${metadata.name}`, 'merge', { metadata: { annotations } });
    await api.until(() => Promise.resolve(lists.length > 0));
    await change();
    isUnwatched = false;
    for (const goOn of lists.splice(0)) goOn();
  };
  const owner = (await api.post(`${place}/configmaps`, { metadata: { name: 'owner' } })).json;
  await create({ ownerReferences: [ownedBy(owner.metadata, BLOCKING)] });
  await unwatched(() => api.delete(`${events}/w`));
  await has(quota, '"used":{"count/events.example.com":"0"}');
  await api.delete(`${place}/configmaps/owner`, { propagationPolicy: 'Foreground' });
  await api.untilGone(`${place}/configmaps/owner`);
  await post({ ownerReferences: [ownedBy(owner.metadata)] });
  await api.untilGone(`${events}/w`);
  await post({});
  const { json } = await api.delete(`${events}/w`, { propagationPolicy: 'Foreground' });
  t.same(json.metadata, { ...json.metadata, finalizers: ['foregroundDeletion'] });
  await api.untilGone(`${events}/w`);

  await create({ finalizers: ['a.b/c'] });
  await api.delete(place);
  await has(place, 'events.example.com has 1 resource instances');
  const free = { metadata: { finalizers: null } };
  await unwatched(() => api.patch(`${events}/w`, 'merge', free));
  await api.untilGone(place);
});

t.test('ownership cycles do not block deletion (K87)', async (t) => {
  const api = await startControllers(t);
  const a = await create(api, 'a');
  const b = await create(api, 'b', { ownerReferences: [ownedBy(a, BLOCKING)] });
  const ownerReferences = [ownedBy(b, BLOCKING), ownedBy(a, BLOCKING)];
  await api.patch(`${CM}/a`, 'merge', { metadata: { ownerReferences } });
  await api.delete(`${CM}/a`, { propagationPolicy: 'Foreground' });
  await api.untilGone(`${CM}/a`);
  await api.untilGone(`${CM}/b`);
});

t.test("an owner outside its dependent's scope counts as absent (K87)", async (t) => {
  const api = await startControllers(t);
  await api.post(NAMESPACES, { metadata: { name: 'n' } });
  const url = `${NAMESPACES}/n/configmaps`;
  const elsewhere = (await api.post(url, { metadata: { name: 'o' } })).json.metadata;
  const here = await create(api, 'here');
  await create(api, 'unknown', {
    ownerReferences: [{ apiVersion: 'x.io/v1', kind: 'Foo', name: 'f', uid: 'u' }],
  });
  const absent = { 'other-namespace': elsewhere, 'wrong-uid': { name: 'here', uid: 'x' } };
  for (const [name, owner] of Object.entries(absent)) {
    await create(api, name, { ownerReferences: [ownedBy(owner)] });
    await api.untilGone(`${CM}/${name}`);
  }
  const role = { name: 'of-here', ownerReferences: [ownedBy(here)] };
  await api.post(ROLES, { metadata: role });
  await api.delete(`${CM}/here`);
  // The owner's deletion was observed before this dependent is created.
  await create(api, 'late', { ownerReferences: [ownedBy(here)] });
  await api.untilGone(`${CM}/late`);
  // The owner is deleted before the collector has observed all of its many dependents.
  const owner = (await api.post('/api/v1/nodes', { metadata: { name: 'n' } })).json.metadata;
  const ownerReferences = [{ ...ownedBy(owner), kind: 'Node' }];
  const many = Array.from({ length: 30 }, (_, i) => `many-${i}`);
  await Promise.all(many.map((name) => create(api, name, { ownerReferences })));
  await api.delete('/api/v1/nodes/n');
  for (const name of many) await api.untilGone(`${CM}/${name}`);
  t.equal((await api.get(`${CM}/unknown`)).status, 200, 'of an unknown kind nobody can say it');
  t.equal((await api.get(`${ROLES}/of-here`)).status, 200, 'outside of its namespace neither');
});

t.test('resources that are added later are garbage collected too (K87)', async (t) => {
  const api = await startTestApi(t);
  const all = builtins();
  const resources = new ResourceTable(all.filter(({ resource }) => resource !== 'configmaps'));
  const controllers = separateControllers(api, {
    name: 'late',
    names: ['garbage-collection'],
    resources,
  });
  const running = controllers.run();
  const owner = { name: 'absent', uid: 'x' };
  await create(api, 'a', { ownerReferences: [ownedBy(owner)] });
  const secrets = `${NAMESPACES}/default/secrets`;
  await api.post(secrets, { metadata: { name: 's', ownerReferences: [ownedBy(owner)] } });
  const pod = { name: 'p', ownerReferences: [{ ...ownedBy(owner), kind: 'Node' }] };
  await api.post(secrets, { metadata: pod });
  await api.untilGone(`${secrets}/p`);
  t.equal((await api.get(`${secrets}/s`)).status, 200, 'nothing is known of its owner yet');
  resources.replace(
    'late',
    all.filter(({ resource }) => resource === 'configmaps'),
  );
  await api.untilGone(`${CM}/a`);
  await api.untilGone(`${secrets}/s`);
  await controllers.stop();
  await running;
});

t.test('each namespace has its default ServiceAccount and CA bundle (K73, T23)', async (t) => {
  const authorities = { serving: 'PEM 1', clients: 'PEM 2' };
  const api = await startControllers(t, { authorities });
  const has = async (url: string, expected: TestBody): Promise<void> => {
    await api.until(async () => (await api.get(url)).status === 200);
    t.match((await api.get(url)).json, expected, url);
  };
  const root = { data: { 'ca.crt': 'PEM 1' } };
  t.match((await api.get(`${CM}/kube-root-ca.crt`)).json, root, 'as soon as the server is ready');
  await api.post(NAMESPACES, { metadata: { name: 'n' } });
  await has(`${NAMESPACES}/n/serviceaccounts/default`, { kind: 'ServiceAccount' });
  await has(`${NAMESPACES}/n/configmaps/kube-root-ca.crt`, root);
  await api.delete(`${NAMESPACES}/n/serviceaccounts/default`);
  await has(`${NAMESPACES}/n/serviceaccounts/default`, { kind: 'ServiceAccount' });
  await api.patch(`${CM}/kube-root-ca.crt`, 'merge', { data: { 'ca.crt': 'wrong' } });
  await api.until(async () => (await api.get(`${CM}/kube-root-ca.crt`)).text.includes('PEM 1'));
  await has(`${NAMESPACES}/kube-system/configmaps/extension-apiserver-authentication`, {
    data: { 'client-ca-file': 'PEM 2' },
  });
  const { items } = (await api.get('/apis/scheduling.k8s.io/v1/priorityclasses')).json;
  const names = items.map(({ metadata }) => metadata.name);
  t.same(names, ['system-cluster-critical', 'system-node-critical']);
});

t.test('the kubernetes Service points to a running server (K73)', async (t) => {
  const api = await startControllers(t, { address: { host: '10.0.0.7', port: 6443 } });
  const kubernetes = `${NAMESPACES}/default/services/kubernetes`;
  t.match((await api.get(kubernetes)).json, { spec: { ports: [{ port: 443 }] } });
  const slice = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes';
  await api.until(async () => (await api.get(slice)).status === 200);
  t.match((await api.get(slice)).json, { endpoints: [{ addresses: ['10.0.0.7'] }] });
  const endpoints = `${NAMESPACES}/default/endpoints/kubernetes`;
  await api.until(async () => (await api.get(endpoints)).status === 200);
  t.match((await api.get(endpoints)).json, { subsets: [{ addresses: [{ ip: '10.0.0.7' }] }] });
});

t.test('the default ServiceCIDR is ready, and returns when it is deleted (K73)', async (t) => {
  const api = await startControllers(t);
  const path = '/apis/networking.k8s.io/v1/servicecidrs/kubernetes';
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  t.match((await api.get(path)).json, { spec: { cidrs: ['10.96.0.0/12'] }, status });
  for (const when of ['before the controllers start', 'while they run']) {
    t.equal((await api.delete(path)).status, 200, when);
    await api.until(async () => JSON.stringify((await api.get(path)).json).includes('Ready'));
  }
});

t.test('servers that bootstrap a cluster concurrently agree on its objects (K73)', async (t) => {
  const kv = new ModelKv({ clock: new ManualClock() });
  const servers = await Promise.all(['a', 'b', 'c'].map((name) => startTestApi(t, { kv, name })));
  for (const api of servers) {
    const { json } = await api.get('/api/v1/namespaces/default/services/kubernetes');
    t.equal(json.spec['clusterIP'], '10.96.0.1');
  }
});

t.test('aggregated roles get the rules of the roles they select (K72)', async (t) => {
  const api = await startControllers(t);
  const rule = (resource: string): TestBody => ({
    apiGroups: [''],
    resources: [resource],
    verbs: ['get'],
  });
  const labels = { 'to-view': 'true' };
  const clusterRoleSelectors = [{ matchLabels: labels }];
  await api.post(ROLES, { metadata: { name: 'sum' }, aggregationRule: { clusterRoleSelectors } });
  await api.post(ROLES, { metadata: { name: 'b', labels }, rules: [rule('pods')] });
  await api.post(ROLES, { metadata: { name: 'a', labels }, rules: [rule('nodes'), rule('pods')] });
  await api.post(ROLES, { metadata: { name: 'c' }, rules: [rule('secrets')] });
  const rulesAre = (...expected: string[]): Promise<void> =>
    api.until(async () => {
      const { rules } = (await api.get(`${ROLES}/sum`)).json as { rules?: unknown };
      return JSON.stringify(rules ?? []) === JSON.stringify(expected.map(rule));
    });
  await rulesAre('nodes', 'pods');
  await api.delete(`${ROLES}/a`);
  await rulesAre('pods');
  await api.patch(`${ROLES}/b`, 'merge', { metadata: { labels: null } });
  await rulesAre();
  await api.patch(`${ROLES}/sum`, 'merge', { aggregationRule: { clusterRoleSelectors: [{}] } });
  await api.until(async () => (await api.get(`${ROLES}/sum`)).text.includes('secrets'));
});

t.test('a terminating pod without a kubelet is removed (K48)', async (t) => {
  const api = await startControllers(t);
  const create = async (name: string, nodeName: string): Promise<void> => {
    const spec = { nodeName, containers: [{ name: 'c', image: 'i' }] };
    t.equal((await api.post(PODS, { metadata: { name }, spec })).status, 201);
    t.match((await api.delete(`${PODS}/${name}`)).json.metadata, {
      deletionGracePeriodSeconds: 30,
    });
  };
  await create('no-node', 'absent');
  await api.untilGone(`${PODS}/no-node`);
  for (const name of ['idle', 'busy']) await api.post('/api/v1/nodes', { metadata: { name } });
  const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
  await api.post(leases, { metadata: { name: 'busy' }, spec: { holderIdentity: 'busy' } });
  await create('with-kubelet', 'busy');
  await create('without-kubelet', 'idle');
  const startMs = api.clock.monotonicMs();
  await api.untilGone(`${PODS}/without-kubelet`);
  t.ok(api.clock.monotonicMs() - startMs >= 30_000 - 100, 'when its grace is over');
  t.equal((await api.get(`${PODS}/with-kubelet`)).status, 200, 'its kubelet will do it');
  await api.delete('/api/v1/nodes/busy');
  await api.untilGone(`${PODS}/with-kubelet`);
});

t.test('one API server runs the controllers; another takes over (K87)', async (t) => {
  const lease = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/keelson-controllers';
  const isHeld = async (api: TestApi, by: string): Promise<boolean> =>
    (await api.get(lease)).text.includes(`"holderIdentity":"${by}_`);
  const isLed = (api: TestApi, by: string): Promise<void> => api.until(() => isHeld(api, by));
  const first = await startControllers(t, { name: 'first' });
  await isLed(first, 'first');
  const second = await startControllers(t, { name: 'second', kv: first.kv });
  second.clock.advance(1_000);
  t.ok(await isHeld(second, 'first'));
  // The first server's clock is not advanced, so it stops renewing the Lease as if it had died.
  await isLed(second, 'second');
  await second.post(NAMESPACES, { metadata: { name: 'n' } });
  await second.delete(`${NAMESPACES}/n`);
  await second.untilGone(`${NAMESPACES}/n`);
  await second.server.close();
  const startMs = first.clock.monotonicMs();
  await isLed(first, 'first');
  t.ok(first.clock.monotonicMs() - startMs < 2_000, 'who stops gives the Lease back');
  const { resourceVersion } = (await first.get(lease)).json.metadata;
  const again = await startControllers(t, { name: 'first', kv: first.kv });
  const againMs = again.clock.monotonicMs();
  await again.until(async () => {
    const { json } = await again.get(lease);
    return json.metadata.resourceVersion !== resourceVersion;
  });
  t.ok(again.clock.monotonicMs() - againMs < 1_000, 'who starts again need not wait for itself');
});

t.test('a CRD keeps its finalizer while its objects are unreachable (K89)', async (t) => {
  const api = await startControllers(t, { controllers: ['definition-names'] });
  const schema = { openAPIV3Schema: { type: 'object' } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  const [established, never] = ['as', 'bs'].map((plural) => `${DEFINITIONS}/${plural}.b.example`);
  // The second has the kind of the first, so it is never established.
  for (const plural of ['as', 'bs']) {
    const spec = { group: 'b.example', scope: 'Cluster', names: { plural, kind: 'A' }, versions };
    await api.post(DEFINITIONS, { metadata: { name: `${plural}.b.example` }, spec });
    await api.until(async () => (await api.get('/apis/b.example/v1/as')).status === 200);
  }
  await api.delete(established!);
  await api.delete(never!);
  const controllers = separateControllers(api, {
    name: 'blind',
    names: ['definition-removal'],
    resources: new ResourceTable(builtins()),
    leadership: { run: (signal, lead) => lead(signal) },
  });
  controllers.run();
  await api.untilGone(never!);
  t.match((await api.get(established!)).json.metadata, { finalizers: [DEFINITION_FINALIZER] });
  await controllers.stop();
});
