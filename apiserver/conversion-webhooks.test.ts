/** Conversion webhooks through the whole API. `diff:kubernetes` compares them with upstream. */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { objectAt, objectsAt, textAt } from './machinery/fields';
import { BROKEN_CONVERTERS, withObjects } from './test-support/broken-converters';
import {
  convertedWidgetCrd,
  convertWidgets,
  type WidgetOptions,
} from './test-support/converted-widgets';
import { startTestApi, TestApi, type TestAnswer } from './test-support/test-api';
import {
  confinedHttpsClient,
  WebhookServer,
  type WebhookHandler,
} from './test-support/webhook-server';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const MAPS = '/api/v1/namespaces/default/configmaps';
const working: WebhookHandler = ({ json }) => convertWidgets(json);
const names = ({ json }: TestAnswer) => json.items.map(({ metadata }) => metadata.name);
const https = confinedHttpsClient();

let api: TestApi;
let server: WebhookServer;
let groups = 0;

t.before(async () => {
  server = await WebhookServer.start();
  t.teardown(() => server.close().then(() => https.close()));
  api = await startTestApi(t, { https, controllers: ['definition-names'] });
});

/** Installs widgets in a group of their own. */
async function install(options: Partial<WidgetOptions> = {}) {
  const group = `g${groups++}.example.com`;
  const respond = (handler: WebhookHandler) => server.handle(`/${group}`, handler);
  await api.post(CRDS, convertedWidgetCrd({ group, clientConfig: respond(working), ...options }));
  const [v1, v2] = ['v1', 'v2'].map((v) => `/apis/${group}/${v}/namespaces/default/widgets`);
  await api.until(async () => (await api.get(v2!)).status === 200);
  const widget = (version: string, name: string, spec: object = {}, metadata: object = {}) => ({
    kind: 'Widget',
    apiVersion: `${group}/${version}`,
    metadata: { name, namespace: 'default', ...metadata },
    spec,
  });
  /** Writes straight to the store, as an earlier release or storage version did. */
  const store = (objects: ReturnType<typeof widget>[]) =>
    api.kv.commit(
      objects.map((each) => ({
        key: utf8(`/registry/${group}/widgets/${each.metadata.namespace}/${each.metadata.name}`),
        value: utf8(JSON.stringify(each)),
      })),
    );
  server.takeRequests();
  return { group, v1: v1!, v2: v2!, widget, respond, store };
}

/** The number of objects in each review since the last call. */
function batches() {
  return server.takeRequests().map(({ json }) => objectsAt(json, 'request', 'objects').length);
}

t.test('K6: a watch misses no write that follows its 200, whatever serves it', async (t) => {
  const { v2, widget } = await install();
  const metadata = { name: 'watched' };
  const event = { metadata, involvedObject: { namespace: 'default' } };
  const collections = [
    [MAPS, { metadata }],
    ['/api/v1/namespaces/default/events', event],
    [v2, widget('v2', 'watched')],
  ] as const;
  const match = 'resourceVersionMatch=NotOlderThan';
  const forms = [
    ['', 'ADDED,DELETED'],
    ['resourceVersion=0', 'ADDED,DELETED'],
    [`${match}&sendInitialEvents=true&allowWatchBookmarks=true`, 'ADDED,BOOKMARK,DELETED'],
    [`${match}&sendInitialEvents=false`, 'DELETED'],
    [`${match}&sendInitialEvents=false&resourceVersion=0`, 'DELETED'],
  ] as const;
  for (const [url, object] of collections) {
    for (const [query, types] of forms) {
      await api.post(url, object);
      // A consistent read brings the cache up to date for `resourceVersion=0`.
      await api.get(url);
      const watch = await api.watch(`${url}?watch=1&fieldSelector=metadata.name=watched&${query}`);
      await api.delete(`${url}/watched`);
      await api.get(url);
      const seen: string[] = [];
      while (seen.length < types.split(',').length) seen.push((await watch.next()).type);
      t.equal(seen.join(), types, `${url}?${query}`);
      await watch.close();
    }
  }
});

t.test('K71: a watch gives up its seat while its first conversion hangs', async (t) => {
  const { v1, v2, widget, respond } = await install();
  await api.post(v1, widget('v1', 'a'));
  const released: PromiseWithResolvers<void> = Promise.withResolvers();
  respond(({ json }) => released.promise.then(() => convertWidgets(json)));
  const watch = await api.watch(`${v2}?watch=1`, {
    headers: { 'x-user': 'system:node:a,system:nodes' },
  });
  const event = watch.next();
  const holds = async (seats: number) =>
    (await api.get('/metrics')).text.includes(
      `current_executing_seats{priority_level="system",flow_schema="system-nodes"} ${seats}\n`,
    );
  t.ok(await holds(1));
  await api.until(() => holds(0));
  released.resolve();
  t.equal((await event).type, 'ADDED');
  await watch.close();
});

t.test('every write is validated in its own version and stored converted', async (t) => {
  const { v1, v2, widget } = await install();
  const invalid = await api.post(v2, widget('v2', 'a', { replicas: 1001 }));
  t.match(invalid.json.message, 'spec.replicas: Invalid value');
  const { json } = await api.post(v2, widget('v2', 'a', { replicas: 1, paint: 'red' }));
  t.same(json.spec, { replicas: 1, paint: 'red' }, 'a converted object is not defaulted');
  t.same(batches(), [1, 1]);
  t.same((await api.get(`${v1}/a`)).json.spec, { size: 1, color: 'red', v1: true });
  const dryRun = await api.patch(`${v2}/a?dryRun=All`, 'merge', { spec: { replicas: 9 } });
  t.has(dryRun.json.spec, { replicas: 9 });
  t.same((await api.get(`${v2}/a`)).json, json, 'the dry run is not cached');
  await api.put(`${v2}/a`, { ...json, spec: { paint: 'blue', replicas: 1 } });
  await api.patch(`${v2}/a/status`, 'merge', { status: { replicas: 2 } });
  await api.patch(`${v2}/a/scale`, 'merge', { spec: { replicas: 3 } });
  t.has((await api.get(`${v1}/a`)).json, { spec: { size: 3, color: 'blue' }, status: { size: 2 } });
  t.has((await api.delete(v2)).json.items, [{ spec: { replicas: 3 } }]);
  t.same(names(await api.get(v1)), []);
});

t.test(
  'the result is pruned, and only labels and annotations of its metadata may change',
  async (t) => {
    const { v1, v2, widget, respond } = await install({ reviewVersions: ['v9', 'v1beta1'] });
    const { json } = await api.post(v1, widget('v1', 'a'));
    const annotations = { a: 'b' };
    respond(
      withObjects((each) => ({
        ...each,
        metadata: {
          ...objectAt(each, 'metadata'),
          annotations,
          finalizers: ['a/b'],
          generation: 7,
        },
        spec: { unknown: 1, paint: null, replicas: 1 },
      })),
    );
    const { spec, metadata } = (await api.get(`${v2}/a`)).json;
    t.strictSame(spec, { replicas: 1 });
    t.same(metadata, { ...json.metadata, annotations, labels: { converted: 'yes' } });
    t.equal(textAt(server.requests[0]?.json, 'apiVersion'), 'apiextensions.k8s.io/v1beta1');
  },
);

t.test('managers of different versions own the same fields', async (t) => {
  const { v1, v2, widget, respond } = await install();
  await api.apply(`${v1}/a`, 'one', widget('v1', 'a', { size: 1, color: 'red' }));
  const conflict = await api.apply(`${v2}/a`, 'two', widget('v2', 'a', { replicas: 2 }));
  t.match(conflict.json.message, 'conflict with "one": .spec.size');
  const shared = await api.apply(`${v2}/a`, 'two', widget('v2', 'a', { replicas: 1 }));
  t.equal(shared.json.metadata.generation, 1, 'a default of v2 is no change');
  const nameless = { ...widget('v1', 'a'), metadata: null };
  t.equal((await api.apply(`${v1}/a`, 'one', nameless)).status, 200);
  const dropped = await api.apply(`${v1}/a`, 'one', widget('v1', 'a'));
  t.same(dropped.json.spec, { size: 1, v1: true }, 'what the other manager owns stays');

  respond(BROKEN_CONVERTERS['failure']![0]);
  t.equal((await api.apply(`${v1}/a`, 'one', widget('v1', 'a', { size: 5 }))).status, 500);
  const patched = await api.patch(`${v1}/a`, 'merge', { spec: { size: 5 } });
  t.equal(patched.status, 200);
  t.strictSame(patched.json.metadata.managedFields, dropped.json.metadata.managedFields);
});

t.test('a list converts each revision once, in batches, and selects afterwards', async (t) => {
  const { group, v1, v2, widget, store } = await install();
  const color = (i: number) => (i % 260 === 0 ? 'red' : 'x'.repeat(500));
  await store(
    Array.from({ length: 600 }, (_, i) => widget('v1', `w${i + 100}`, { color: color(i) })),
  );
  t.equal(names(await api.get(v1)).length, 600);
  t.same(batches(), []);
  t.equal(names(await api.get(v2)).length, 600);
  t.equal(names(await api.get(`${v2}?labelSelector=converted`)).length, 600);
  const sizes = batches();
  t.same([sizes.length, sizes.reduce((sum, size) => sum + size)], [6, 600]);

  const red = `${v2}?fieldSelector=spec.paint=red&limit=2`;
  const first = await api.get(red);
  const second = await api.get(`${red}&continue=${first.json.metadata.continue}`);
  t.same([names(first), names(second)], [['w100', 'w360'], ['w620']]);
  t.equal(second.json.metadata.continue, '');
  t.same(names(await api.get(`${v2}?fieldSelector=spec.paint=red&limit=3`)).at(-1), 'w620');
  await api.patch(`${v1}/w100`, 'merge', { spec: { color: 'blue' } });
  t.same(names(await api.get(red)), ['w360', 'w620']);
  t.same(batches(), [1]);

  const clientConfig = server.handle(
    '/new',
    withObjects((each) => ({ ...each, spec: {} })),
  );
  const spec = { conversion: { webhook: { clientConfig } } };
  await api.patch(`${CRDS}/widgets.${group}`, 'merge', { spec });
  const isReconverted = async () => !('paint' in (await api.get(`${v2}/w100`)).json.spec);
  await t.resolves(api.until(isReconverted), 'a change of the CRD empties the cache');
});

t.test('a get and an update see what a corrected webhook returns', async (t) => {
  const { v1, v2, widget, store, respond } = await install();
  await store(['a', 'b'].map((name) => widget('v1', name, { color: 'red' })));
  respond(withObjects((each) => ({ ...each, spec: {} })));
  const paints = async () => (await api.get(v2)).json.items.map(({ spec }) => spec['paint']);
  t.strictSame(await paints(), [undefined, undefined]);
  respond(working);
  t.equal((await api.get(`${v2}/a`)).json.spec['paint'], 'red');
  t.strictSame(await paints(), ['red', undefined], 'a list is cached, as in Kubernetes');
  await api.patch(`${v2}/b`, 'merge', { spec: { replicas: 1 } });
  t.has((await api.get(`${v1}/b`)).json.spec, { color: 'red', size: 1 });
});

t.test('a webhook that cannot handle batches gets one object at a time', async (t) => {
  const { v2, widget, store, respond } = await install();
  await store([widget('v1', 'a'), widget('v2', 'b'), widget('v1', 'c', { size: 3 })]);
  respond(({ json }) => {
    const objects = objectsAt(json, 'request', 'objects').slice(0, 1);
    return convertWidgets({ ...json, request: { ...objectAt(json, 'request'), objects } });
  });
  const specs = (await api.get(v2)).json.items.map(({ spec }) => spec);
  t.same(specs, [{}, { v2: true }, { replicas: 3 }]);
  t.same(batches(), [2, 1, 1], 'an object that is stored in the version is not sent');
});

t.test('watchers share conversions, and see objects enter and leave a selection', async (t) => {
  const { v1, v2, widget, store, respond } = await install();
  await store(Array.from({ length: 20 }, (_, i) => widget('v1', `w${i + 10}`)));
  const initial = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=1';
  const all = await api.watch(`${v2}?watch=1&${initial}`);
  for (let i = 10; i < 30; i++) t.equal((await all.next()).object.metadata.name, `w${i}`);
  const bookmark = await all.next();
  t.equal(bookmark.type, 'BOOKMARK');
  t.ok(batches().length <= 2, 'initial events are batched');
  const from = `resourceVersion=${bookmark.object.metadata.resourceVersion}`;
  const red = await api.watch(`${v2}?watch=1&${from}&fieldSelector=spec.paint=red`);
  for (const [color, size, type, replicas] of [
    ['red', 1, 'ADDED', 1],
    ['red', 2, 'MODIFIED', 2],
    ['blue', 3, 'DELETED', 2],
  ] as const) {
    const events = Promise.all([all.next(), red.next()]);
    const { json } = await api.patch(`${v1}/w10`, 'merge', { spec: { color, size } });
    const metadata = { resourceVersion: json.metadata.resourceVersion };
    t.has(await events, [
      { type: 'MODIFIED', object: { metadata, spec: { replicas: size } } },
      { type, object: { metadata, spec: { replicas } } },
    ]);
    t.same(batches(), [1]);
  }
  await red.close();
  await api.delete(`${v1}/w10`);
  t.has(await all.next(), { type: 'DELETED', object: { spec: { paint: 'blue' } } });
  respond(BROKEN_CONVERTERS['failure']![0]);
  await api.post(v1, widget('v1', 'last'));
  t.match(await all.next(), { type: 'ERROR', object: { code: 500, message: /failed: no$/ } });
  t.ok(await all.ended());
});

t.test('a misbehaving webhook fails the write, and nothing is stored', async (t) => {
  const { v1, v2, widget, respond } = await install();
  const cases: typeof BROKEN_CONVERTERS = {
    ...BROKEN_CONVERTERS,
    oversized: [() => ({ padding: 'x'.repeat(4 * 2 ** 20) }), 'bytes'],
    hanging: [() => api.clock.advance(30_000), 'context deadline exceeded'],
  };
  for (const [name, [handler, message]] of Object.entries(cases)) {
    respond(handler);
    t.match((await api.post(v2, widget('v2', 'bad'))).json, { code: 500, message }, name);
  }
  t.same(names(await api.get(v1)), []);
  t.match((await api.get('/metrics')).text, 'conversion_webhook_partial_response_failure');
});

t.test('calls are timed per CRD, for as long as it is served', async (t) => {
  const { group, v2, widget } = await install();
  await api.post(v2, widget('v2', 'a'));
  const labels = `crd_name="widgets.${group}",from_version="v2",to_version="v1",succeeded="true"`;
  const series = `apiserver_crd_conversion_webhook_duration_seconds_count{${labels}} 1`;
  await install();
  t.match((await api.get('/metrics')).text, series);
  await api.delete(`${CRDS}/widgets.${group}`);
  await api.patch(`${CRDS}/widgets.${group}`, 'merge', { metadata: { finalizers: null } });
  await api.untilGone(v2);
  t.notMatch((await api.get('/metrics')).text, series);
});

t.test('a CRD whose webhook is unreachable is established', async (t) => {
  for (const [clientConfig, message] of [
    [{ url: server.clientConfig('/').url }, 'certificate signed by unknown authority'],
    [{ service: { namespace: 'a', name: 'b' } }, '--service-address a/b=HOST:PORT'],
  ] as const) {
    const { v1, v2, widget } = await install({ clientConfig });
    t.equal((await api.post(v1, widget('v1', 'a'))).status, 201);
    t.match((await api.get(v2)).json, { code: 500, message });
    t.equal((await api.get(`${v2}?unconverted=true`)).status, 500, 'only for its own controllers');
  }
});

t.test('a hanging webhook delays neither startup nor the deletion of other kinds', async (t) => {
  const { group, widget, store, respond } = await install({ storageVersion: 'v2' });
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'gone', uid: 'gone' }];
  // More of each than the controllers have workers.
  const orphans = Array.from({ length: 25 }, (_, i) => `o${i}`);
  const held = Array.from({ length: 11 }, (_, i) => `held${i}`);
  for (const name of [...held, 'other'])
    await api.post('/api/v1/namespaces', { metadata: { name } });
  await store(orphans.map((uid) => widget('v1', uid, {}, { uid, ownerReferences })));
  await store(held.map((namespace) => widget('v1', 'w', {}, { uid: namespace, namespace })));
  let recover = () => undefined as unknown;
  const recovered = new Promise<void>((resolve) => (recover = resolve));
  respond(({ json }) => recovered.then(() => convertWidgets(json)));
  await api.close();

  const controllers = ['garbage-collection', 'namespace-deletion'] as const;
  const next = new TestApi({ https, controllers }, api.clock, api.kv);
  t.teardown(() => next.close());
  const startMs = api.clock.monotonicMs();
  await next.server.start();
  for (const name of held) await next.delete(`/api/v1/namespaces/${name}`);
  await next.until(() => Promise.resolve(server.requests.length >= 30));
  t.equal((await next.get('/readyz')).status, 200);
  await next.post(MAPS, { metadata: { name: 'orphan', ownerReferences } });
  await next.untilGone(`${MAPS}/orphan`);
  await next.delete('/api/v1/namespaces/other');
  await next.untilGone('/api/v1/namespaces/other');
  t.ok(api.clock.monotonicMs() - startMs < 30_000, 'before any call timed out');
  const left = async () => names(await next.get(`/apis/${group}/v1/widgets`)).length;
  t.equal(await left(), 36);

  recover();
  await next.until(async () => (await left()) === 0);
  for (const name of held) await next.untilGone(`/api/v1/namespaces/${name}`);
});
