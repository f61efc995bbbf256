/** How the API server's controllers and control routes treat APIServices. */
import t from 'tap';
import { CONTROLLER_NAMES } from '../controllers';
import { widgetDefinition } from '../crd/schema/test-support/definitions';
import { startTestApi, type TestApi } from '../test-support/test-api';
import { confinedHttpsClient, WebhookServer } from '../test-support/webhook-server';

const API_SERVICES = '/apis/apiregistration.k8s.io/v1/apiservices';
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const NAMESPACES = '/api/v1/namespaces';
const ROOT = '/apis/birds.io/v1';
const RESOURCES = {
  resources: [
    { name: 'owls', namespaced: true, verbs: ['list', 'delete', 'deletecollection'] },
    { name: 'owls/nest', namespaced: true, verbs: ['delete', 'deletecollection'] },
    { name: 'hawks', namespaced: true, verbs: ['list', 'delete'] },
    { name: 'counts', namespaced: true, verbs: ['list'] },
    { name: 'skies', verbs: ['list', 'delete', 'deletecollection'] },
  ],
};

let api: TestApi;
let backend: WebhookServer;

/** Returns an object's first event that contains `text`. The clock does not advance. */
async function eventWith(collection: string, name: string, text: string) {
  const query = `watch&resourceVersion=0&fieldSelector=metadata.name=${name}`;
  const watch = await api.watch(`${collection}?${query}`);
  let event = '';
  while (!event.includes(text)) event = JSON.stringify(await watch.next());
  await watch.close();
  return event;
}

/** Deletes a new namespace. A finalizer keeps it readable after it was emptied. */
async function terminate(name: string) {
  await api.post(NAMESPACES, { metadata: { name }, spec: { finalizers: ['a.io/test'] } });
  await api.delete(`${NAMESPACES}/${name}`);
}

const emptied = (name: string) => eventWith(NAMESPACES, name, '"finalizers":["a.io/test"]');

t.before(async () => {
  backend = await WebhookServer.start({ dnsNames: ['birds.default.svc'] });
  backend.handle(ROOT, () => RESOURCES);
  t.teardown(() => backend.close());
  api = await startTestApi(t, {
    https: confinedHttpsClient(),
    control: { faults: true },
    controllers: CONTROLLER_NAMES,
    serviceAddress: [`default/birds=127.0.0.1:${backend.port}`],
  });
});

t.test(
  'an APIService without an address holds namespaces, but not the CRD behind it',
  async (t) => {
    const widgets = (namespace: string) => `/apis/example.com/v1/namespaces/${namespace}/widgets`;
    const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'w' } };
    await api.post(CRDS, widgetDefinition([{}]));
    await api.post(NAMESPACES, { metadata: { name: 'shadowed' } });
    for (const namespace of ['default', 'shadowed']) {
      await api.until(async () => (await api.post(widgets(namespace), widget)).status === 201);
    }
    await eventWith(API_SERVICES, 'v1.example.com', 'Local');
    await api.patch(`${API_SERVICES}/v1.example.com`, 'merge', {
      metadata: { labels: null },
      spec: { service: { namespace: 'default', name: 'absent' } },
    });
    await eventWith(API_SERVICES, 'v1.example.com', 'ServiceNotFound');
    t.equal((await api.get(widgets('default'))).status, 503);
    await api.delete(`${NAMESPACES}/shadowed`);
    t.match(await eventWith(NAMESPACES, 'shadowed', 'DiscoveryFailed'), /1 failing: .*example.com/);
    await api.delete(`${CRDS}/widgets.example.com`);
    await api.untilGone(`${CRDS}/widgets.example.com`);
    await api.delete(`${API_SERVICES}/v1.example.com`);
    api.clock.advance(2_000);
    await t.resolves(api.untilGone(`${NAMESPACES}/shadowed`));
  },
);

t.test('a namespace waits until its aggregated objects are deleted', async (t) => {
  await api.post(API_SERVICES, {
    metadata: { name: 'v1.birds.io' },
    spec: {
      group: 'birds.io',
      version: 'v1',
      groupPriorityMinimum: 1,
      versionPriority: 1,
      service: { namespace: 'default', name: 'birds' },
      caBundle: backend.caBundle,
    },
  });
  await eventWith(API_SERVICES, 'v1.birds.io', 'Passed');
  const base = `${ROOT}/namespaces/wood`;
  const items = [{ metadata: { name: 'a', finalizers: ['birds.io/nest'] } }];
  for (const path of ['owls', 'hawks', 'counts']) {
    backend.handle(`${base}/${path}`, () => ({ items }));
  }
  await terminate('wood');
  const event = await eventWith(NAMESPACES, 'wood', 'SomeResourcesRemain');
  t.match(event, 'remaining: hawks.birds.io has 1 resource instances, owls.birds.io has 1');
  t.match(event, /has finalizers remaining: birds.io\/nest in 2.*SomeFinalizersRemain/);
  const deleted = backend.requests.filter(({ method }) => method === 'DELETE');
  t.same([...new Set(deleted.map(({ url }) => url))], [`${base}/owls`, `${base}/hawks/a`]);
  items.pop();
  api.clock.advance(2_000);
  await emptied('wood');
});

t.test('a namespace waits for a backend that has an address and fails', async (t) => {
  backend.handle(ROOT, (_, out) => out.writeHead(500).end());
  await terminate('field');
  t.match(await eventWith(NAMESPACES, 'field', 'DiscoveryFailed'), /1 failing: .*birds.io\/v1/);
  backend.handle(ROOT, () => RESOURCES);
  api.clock.advance(2_000);
  await emptied('field');
});

t.test("a backend's events are followed however they are chunked", async (t) => {
  const events = [1, 200_000, 2].map((size) => ({ type: 'ADDED', object: 'x'.repeat(size) }));
  backend.handle(`${ROOT}/owls`, ({ url }, out) => {
    if (!url.includes('watch')) out.end('{"items":[]}');
    else out.write(events.map((event) => `${JSON.stringify(event)}\n`).join(''));
  });
  const follow = await api.watch('/keelson/v1/follow?resource=owls.birds.io');
  t.equal((await follow.next()).type, 'SYNC');
  for (const event of events) t.same(await follow.next(), event);
  await follow.close();
});
