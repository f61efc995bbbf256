/** Snapshots, resets and forks. Each check comes right after the call, without polling. */
import { EventEmitter, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import t from 'tap';
import { objectAt, textAt } from '../apiserver/machinery/fields';
import { startKeelson, type Keelson, type WebhookServing } from './index';
import {
  CONFIG_MAPS,
  CRDS,
  NAMESPACES,
  namesIn,
  RBAC,
  send,
  serveReviews,
  statusOf,
  validatingWebhook,
  watch,
  widget,
  widgetCrd,
  WIDGETS,
} from './test-support';

const WEBHOOKS = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
const finalizers = ['example.com/hold'];

let k: Keelson & { webhooks: WebhookServing };
t.before(async () => (k = await startKeelson({ webhooks: true })));
t.beforeEach(() => k.reset());
t.teardown(() => k.stop());

const create = (path: string, body: object) => send(k, 'POST', path, body);
const configMap = (name: string, metadata = {}) =>
  create(CONFIG_MAPS, { metadata: { name, ...metadata } });
const revision = async () => (await send(k, 'GET', NAMESPACES)).metadata.resourceVersion;
const localWebhook = () =>
  validatingWebhook('configmaps', { url: k.webhooks.url, caBundle: k.webhooks.caBundle });

t.test('a reset without changes writes nothing', async (t) => {
  const before = await revision();
  await k.reset();
  t.equal(await revision(), before);
});

t.test('a reset brings back the default FlowSchemas, and requests go by them', async (t) => {
  const schemas = '/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas';
  const classified = async () =>
    (await k.fetch(NAMESPACES, { headers: { 'impersonate-user': 'a' } })).headers.get(
      'x-kubernetes-pf-flowschema-uid',
    );
  const stored = async () =>
    (await send(k, 'GET', schemas)).items.map((each) => ({
      ...each,
      metadata: { ...each.metadata, resourceVersion: '' },
    }));
  const before = await stored();
  const { uid } = (await send(k, 'GET', `${schemas}/global-default`)).metadata;
  await send(k, 'DELETE', `${schemas}/global-default`);
  await send(k, 'PATCH', `${schemas}/probes`, { spec: { matchingPrecedence: 7 } });
  t.not(await classified(), uid);
  await k.reset();
  t.equal(await classified(), uid);
  t.strictSame(await stored(), before);
  const restored = await revision();
  await k.reset();
  t.equal(await revision(), restored, 'the controller has nothing to write');
});

t.test('a watch gets the difference, as events that a real cluster could send', async (t) => {
  for (const name of ['changed', 'deleted', 'recreated', 'same']) await configMap(name);
  await configMap('terminating', { finalizers });
  const saved = (await send(k, 'GET', CONFIG_MAPS)).items;
  const snapshot = await k.snapshot();
  await configMap('added', { finalizers });
  await send(k, 'PATCH', `${CONFIG_MAPS}/changed`, { data: { a: 'b' } });
  for (const name of ['deleted', 'recreated', 'terminating'])
    await send(k, 'DELETE', `${CONFIG_MAPS}/${name}`);
  const impostor = await configMap('recreated');
  const read = await watch(k, CONFIG_MAPS);
  await k.reset(snapshot);

  const content = (items: typeof saved) =>
    items.map((each) => ({ ...each, metadata: { ...each.metadata, resourceVersion: '' } }));
  const cached = await send(k, 'GET', `${CONFIG_MAPS}?resourceVersion=0`);
  t.strictSame(content(cached.items), content(saved));
  await configMap('later');
  const events = await read(8);
  t.strictSame(
    events.map(({ type, object }) => `${type} ${object.metadata.name!}`),
    [
      'DELETED added',
      'DELETED recreated',
      'DELETED terminating',
      'MODIFIED changed',
      'ADDED deleted',
      'ADDED recreated',
      'ADDED terminating',
      'ADDED later',
    ],
  );
  t.equal(events[1]?.object.metadata.uid, impostor.metadata.uid);
  const start = Number(impostor.metadata.resourceVersion);
  const revisions = events.map(({ object }) => Number(object.metadata.resourceVersion) - start);
  t.strictSame(revisions, [1, 2, 3, 4, 5, 6, 7, 8]);
});

t.test('a removed CRD reports its objects as deleted, and comes back with them', async (t) => {
  await create(CRDS, widgetCrd());
  await Promise.all(Array.from({ length: 30 }, (_, i) => create(WIDGETS, widget(`w${i}`))));
  const snapshot = await k.snapshot();
  const read = await watch(k, WIDGETS);
  await k.reset();
  const paths = [
    WIDGETS,
    '/apis/example.com/v1',
    '/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com',
  ];
  for (const path of paths) t.equal(await statusOf(k, path), 404, path);
  t.strictSame(
    (await read()).map(({ type }) => type),
    Array(30).fill('DELETED'),
  );

  await create(CRDS, widgetCrd('string'));
  await create(WIDGETS, widget('w0', 'large'));
  await k.reset(snapshot);
  for (const path of paths) t.equal(await statusOf(k, path), 200, path);
  t.equal((await namesIn(k, WIDGETS)).length, 30);
  await t.rejects(create(WIDGETS, widget('x', 'large')), /^422/);
});

t.test('an unavailable APIService in front of a CRD does not block a reset', async (t) => {
  await create(CRDS, widgetCrd());
  await create(WIDGETS, widget('a'));
  await send(k, 'PATCH', '/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com', {
    metadata: { labels: null },
    spec: { service: { namespace: 'default', name: 'absent' } },
  });
  t.equal(await statusOf(k, WIDGETS), 503);
  await k.reset();
  t.equal(await statusOf(k, WIDGETS), 404);
});

t.test('a generation that recurs with another spec is not taken for the same', async (t) => {
  await create(CRDS, widgetCrd());
  const base = await k.snapshot();
  const changeSchema = async (type: string) => {
    await k.reset(base);
    await send(k, 'PATCH', `${CRDS}/widgets.example.com`, widgetCrd(type));
    return objectAt(await send(k, 'GET', '/openapi/v3'), 'paths', 'apis/example.com/v1');
  };
  const withString = await changeSchema('string');
  const snapshot = await k.snapshot();
  t.notSame(await changeSchema('boolean'), withString, 'kubectl caches OpenAPI by this URL');
  const read = await watch(k, CRDS);
  await k.reset(snapshot);
  t.match(await read(2), [{ type: 'DELETED' }, { type: 'ADDED' }]);
  await t.resolves(create(WIDGETS, widget('x', 'large')));
});

t.test('permissions and service account tokens follow', async (t) => {
  const dev = await k.addUser({ name: 'dev', groups: ['team'] });
  await create(`${RBAC}/clusterrolebindings`, {
    metadata: { name: 'team' },
    roleRef: { kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'Group', name: 'team' }],
  });
  const accounts = `${NAMESPACES}/default/serviceaccounts`;
  await create(accounts, { metadata: { name: 'robot' } });
  const token = textAt(await create(`${accounts}/robot/token`, { spec: {} }), 'status', 'token');
  const access = async () => {
    const status = await statusOf(dev, CONFIG_MAPS);
    const review = await create('/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token } });
    return [status, objectAt(review, 'status')['authenticated'] === true];
  };
  t.strictSame(await access(), [200, true]);
  const snapshot = await k.snapshot();
  await k.reset();
  t.strictSame(await access(), [403, false]);
  await k.reset(snapshot);
  t.strictSame(await access(), [200, true]);
});

t.test('cluster IPs and node ports are released, and claimed again', async (t) => {
  const service = (name: string, clusterIP: string, nodePort: number) =>
    create(`${NAMESPACES}/default/services`, {
      metadata: { name },
      spec: { type: 'NodePort', clusterIP, ports: [{ port: 80, nodePort }] },
    });
  await service('a', '10.96.0.50', 30_050);
  const snapshot = await k.snapshot();
  await k.reset();
  await service('b', '10.96.0.50', 30_050);
  await k.reset(snapshot);
  await t.rejects(service('c', '10.96.0.50', 30_051), /already allocated/);
  await t.rejects(service('c', '10.96.0.51', 30_050), /already allocated/);
});

t.test('controllers leave restored objects alone, and keep working', async (t) => {
  const { uid } = (await configMap('owner', { finalizers })).metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid }];
  const secrets = `${NAMESPACES}/default/secrets`;
  await create(secrets, { metadata: { name: 'child', ownerReferences } });
  await create(NAMESPACES, { metadata: { name: 'team' } });
  await create(`${NAMESPACES}/team/configmaps`, { metadata: { name: 'held', finalizers } });
  const snapshot = await k.snapshot();
  await send(k, 'DELETE', `${CONFIG_MAPS}/owner`);
  await send(k, 'DELETE', `${NAMESPACES}/team`);
  await k.reset(snapshot);
  t.strictSame(await namesIn(k, secrets), ['child']);
  t.match(await send(k, 'GET', `${NAMESPACES}/team`), { status: { phase: 'Active' } });
  t.strictSame(await namesIn(k, `${NAMESPACES}/team/configmaps`), ['held', 'kube-root-ca.crt']);

  await send(k, 'PATCH', `${CONFIG_MAPS}/owner`, { metadata: { finalizers: null } });
  await send(k, 'DELETE', `${CONFIG_MAPS}/owner`);
  t.strictSame(await namesIn(k, secrets), []);
  await k.reset();
  t.strictSame(await namesIn(k, `${NAMESPACES}/team/serviceaccounts`), []);
  await create(NAMESPACES, { metadata: { name: 'team' } });
  t.strictSame(await namesIn(k, `${NAMESPACES}/team/serviceaccounts`), ['default']);
});

t.test('a dead webhook does not block a reset, and its configuration follows', async (t) => {
  await configMap('a');
  await create(WEBHOOKS, localWebhook());
  const snapshot = await k.snapshot();
  await k.reset();
  await t.resolves(configMap('a'));
  await k.reset(snapshot);
  await t.rejects(configMap('b'), /failed calling webhook/);
});

t.test('a write that waits for a webhook during a reset is rejected', async (t) => {
  t.teardown(await serveReviews(k.webhooks, () => k.reset().then(() => ({ allowed: true }))));
  await create(WEBHOOKS, localWebhook());
  await t.rejects(configMap('late'), /^409 .*the cluster was reset/);
  t.equal(await statusOf(k, `${CONFIG_MAPS}/late`), 404);
});

t.test('a write whose body arrives after a reset does not outlive its CRD', async (t) => {
  await create(CRDS, widgetCrd());
  const headers = { 'content-type': 'application/json', expect: '100-continue' };
  const outgoing = request(k.url + WIDGETS, { ...k.tls, method: 'POST', headers });
  await once(outgoing, 'continue');
  await k.reset();
  outgoing.end(JSON.stringify(widget('late')));
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
  t.equal(response.resume().statusCode, 409);
  await create(CRDS, widgetCrd());
  t.strictSame(await namesIn(k, WIDGETS), []);
});

t.test('a reset frees clients and controllers that wait for a hanging webhook', async (t) => {
  const calls = new EventEmitter();
  const hang = (name: string) => new Promise<object>(() => calls.emit(name));
  t.teardown(await serveReviews(k.webhooks, (request) => hang(textAt(request, 'name'))));
  await create(WEBHOOKS, localWebhook());
  const called = Promise.all([once(calls, 'late'), once(calls, 'kube-root-ca.crt')]);
  const late = configMap('late').catch(String);
  await create(NAMESPACES, { metadata: { name: 'team' } });
  await called;
  await k.reset();
  await create(NAMESPACES, { metadata: { name: 'team' } });
  t.strictSame(await namesIn(k, `${NAMESPACES}/team/configmaps`), ['kube-root-ca.crt']);
  t.match(await late, /409 .*the cluster was reset/);
});

t.test('a reset clears faults, and snapshots outlive compaction', async (t) => {
  await configMap('a');
  const snapshot = await k.snapshot();
  await send(k, 'DELETE', `${CONFIG_MAPS}/a`);
  await create('/keelson/v1/faults', { action: 'compact' });
  await create('/keelson/v1/faults', {
    match: { resource: 'configmaps' },
    action: 'error',
    code: 503,
  });
  t.equal(await statusOf(k, `${CONFIG_MAPS}/a`), 503);
  await Promise.all([k.reset(), k.reset(snapshot)]);
  t.equal(await statusOf(k, `${CONFIG_MAPS}/a`), 200);
});

t.test('the routes need an administrator, and reject bad input without a reset', async (t) => {
  const id = textAt(await create('/keelson/v1/snapshots', {}), 'id');
  t.match((await send(k, 'GET', '/keelson/v1/snapshots')).items.at(-1), { id });
  await configMap('a');
  const dev = await k.addUser({ name: 'dev' });
  await t.rejects(send(dev, 'POST', '/keelson/v1/reset'), /^403/);
  await t.rejects(create('/keelson/v1/reset', { snapshots: id }), /^4.*unknown field/);
  await t.rejects(create('/keelson/v1/reset', { snapshot: '' }), /^4.*snapshot/);
  await t.rejects(k.reset(k.snapshot() as never), /await snapshot\(\)/);
  t.equal(await statusOf(k, `${CONFIG_MAPS}/a`), 200);
  await create('/keelson/v1/reset', { snapshot: id });
  t.equal(await statusOf(k, `${CONFIG_MAPS}/a`), 404);
  await send(k, 'DELETE', `/keelson/v1/snapshots/${id}`);
  await t.rejects(create('/keelson/v1/reset', { snapshot: id }), /^404/);
});

t.test('a fork is an exact and independent copy', async (t) => {
  const empty = await k.snapshot();
  await create(CRDS, widgetCrd());
  await create(WIDGETS, widget('both'));
  await send(k, 'DELETE', `${RBAC}/clusterroles/system:node`);
  await using fork = await k.fork();
  t.not(fork.url, k.url);
  for (const path of [WIDGETS, `${RBAC}/clusterroles`]) {
    t.equal(await (await fork.fetch(path)).text(), await (await k.fetch(path)).text(), path);
  }
  await create(WIDGETS, widget('parent'));
  await send(fork, 'POST', WIDGETS, widget('fork'));
  t.strictSame(await namesIn(fork, WIDGETS), ['both', 'fork']);
  await t.rejects(k.reset(await fork.snapshot()), /another server/);

  await using grandchild = await fork.fork();
  await fork.reset();
  t.strictSame(await namesIn(fork, WIDGETS), ['both']);
  await fork.reset(empty);
  t.equal(await statusOf(fork, WIDGETS), 404);
  await fork.stop();
  t.strictSame(await namesIn(grandchild, WIDGETS), ['both', 'fork']);
  t.strictSame(await namesIn(k, WIDGETS), ['both', 'parent']);
});
