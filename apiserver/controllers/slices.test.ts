/** What pausing the server's own work must not break. Its slices end after a few steps each. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { steppingClock } from '../../base/test-support/still-clock';
import { turnUntil } from '../../base/test-support/wait';
import { storeError } from '../../store';
import type { ApiServerOptions } from '../api-server';
import { widgetDefinition } from '../crd/schema/test-support/definitions';
import { ModelKv } from '../storage/test-support/model-kv';
import { EMPTY_WORKLOADS, YieldingClock } from '../test-support/controlled-api';
import { TestApi } from '../test-support/test-api';
import { CONTROLLER_NAMES } from './controllers';
import { CONFIG_MAPS, type ControllerFactory } from './framework';

const COUNT = 600;
const MAPS = '/api/v1/namespaces/default/configmaps';
const LEASE = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/keelson-controllers';
const LEADING = {
  run: (signal: AbortSignal, lead: (term: AbortSignal) => Promise<void>) => lead(signal),
};

function serverOn(t: Test, kv: ModelKv, options: Partial<ApiServerOptions> = {}): TestApi {
  const limits = { shutdownWatchSpreadMs: 0 };
  const api = new TestApi(
    { sliceClock: steppingClock(0.5), limits, ...options },
    new YieldingClock(),
    kv,
  );
  t.teardown(() => api.close());
  return api;
}

function running(factory: ControllerFactory): Partial<ApiServerOptions> {
  return { workloads: { ...EMPTY_WORKLOADS, controllers: () => new Map([['own', factory]]) } };
}

/** Writes two ConfigMaps in each revision. */
function writePairs(kv: ModelKv): void {
  const put = (name: string) => {
    const object = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, namespace: 'default' },
    };
    return {
      key: utf8(`/registry/configmaps/default/${name}`),
      value: utf8(JSON.stringify(object)),
    };
  };
  for (let pair = 0; pair < COUNT / 2; pair++) kv.commit([put(`${pair}-a`), put(`${pair}-b`)]);
}

/** How many ConfigMaps the cache serves, or the status of its rejection. */
async function cached(api: TestApi): Promise<number> {
  const { status, text } = await api.get(`${MAPS}?resourceVersion=0`);
  return status === 200 ? (JSON.parse(text) as { items: [] }).items.length : -status;
}

t.test('a burst is applied by whole revisions, and idle waits for it', async (t) => {
  const kv = new ModelKv();
  const seen: string[] = [];
  const observer: ControllerFactory = () => ({
    observes: {
      concerns: ({ resource }) => resource === 'configmaps',
      changed: (_, { metadata }) => metadata.namespace === 'default' && seen.push(metadata.name!),
    },
    reconcile: () => Promise.resolve(),
  });
  const api = serverOn(t, kv, { ...running(observer), leadership: LEADING, emptyNamespaces: true });
  await api.server.start();
  await api.server.idle();
  writePairs(kv);
  const idle = api.server.idle().then(() => [...seen]);
  const counts = [await cached(api)];
  while (counts.at(-1) !== COUNT) counts.push(await cached(api));
  t.ok(counts.length > 1, 'a request is served during the burst');
  t.same(
    counts.filter((count) => count % 2 !== 0),
    [],
  );
  const names = Array.from({ length: COUNT }, (_, n) => `${n >> 1}-${'ab'[n % 2]}`);
  t.same(await idle, names);
});

t.test('a cache that is being filled again serves nothing', async (t) => {
  const kv = new ModelKv();
  writePairs(kv);
  const api = serverOn(t, kv, { emptyNamespaces: true });
  await api.server.start();
  kv.breakWatches(storeError('STORE_COMPACTED', 'compacted'));
  await nextTurn();
  api.clock.advance(50);
  const counts = [await cached(api)];
  while (counts.at(-1) === -429) {
    await nextTurn();
    counts.push(await cached(api));
  }
  t.ok(counts.length > 2, 'the list was paused');
  t.equal(counts.at(-1), COUNT);
});

t.test(
  'a reconcile sees the whole list, and the Lease is renewed before the backlog',
  async (t) => {
    const kv = new ModelKv();
    writePairs(kv);
    const sizes: number[] = [];
    const counter: ControllerFactory = ({ lister, client }) => ({
      for: CONFIG_MAPS,
      workers: COUNT,
      async reconcile(key) {
        const { length } = lister(CONFIG_MAPS).inNamespace('default');
        await client.get(CONFIG_MAPS, key);
        sizes.push(length);
      },
    });
    const api = serverOn(t, kv, { ...running(counter), emptyNamespaces: true });
    await api.server.start();
    await turnUntil(() => sizes.length > 0);
    const { revision } = kv;
    api.clock.advance(10_000);
    await turnUntil(() => kv.revision !== revision);
    t.ok(sizes.length < COUNT / 4, `${sizes.length} reconciles came first`);
    t.equal((await api.get(LEASE)).json.metadata.resourceVersion, String(revision + 1));
    await api.server.idle();
    t.same([...new Set(sizes)], [COUNT]);
  },
);

t.test('a server starts only once it serves every stored CRD', async (t) => {
  const kv = new ModelKv();
  const first = serverOn(t, kv, { controllers: ['definition-names'], leadership: LEADING });
  await first.server.start();
  const crd = JSON.stringify(widgetDefinition([{}]));
  for (let n = 0; n < 30; n++) {
    const own = crd.replaceAll('example.com', `g${n}.example.com`);
    await first.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', own);
  }
  await first.server.idle();
  let groups = 0;
  const counter: ControllerFactory = ({ resources }) => {
    groups = resources.all().filter(({ custom }) => custom !== undefined).length;
    return { reconcile: () => Promise.resolve() };
  };
  await serverOn(t, kv, { ...running(counter), leadership: LEADING, bootstrap: [] }).server.start();
  t.equal(groups, 30);
});

t.test('in memory, a request sees the effects of the last one on any machine', async (t) => {
  const api = serverOn(t, new ModelKv(), {
    // Every budget has ended by its first check.
    sliceClock: steppingClock(3),
    isStoreInMemory: true,
    controllers: CONTROLLER_NAMES,
    leadership: LEADING,
  });
  await api.server.start();
  // A client's next request arrives through a socket.
  const statusOf = (path: string) => nextTurn().then(async () => (await api.get(path)).status);
  await api.server.idle();
  await api.post('/api/v1/namespaces', { metadata: { name: 'team' } });
  t.equal(await statusOf('/api/v1/namespaces/team/serviceaccounts/default'), 200);
  await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', widgetDefinition([{}]));
  t.equal(await statusOf('/apis/example.com/v1/widgets'), 200);
  const { uid } = (await api.post(MAPS, { metadata: { name: 'owner' } })).json.metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid }];
  await api.post(MAPS, { metadata: { name: 'dependent', ownerReferences } });
  await api.delete(`${MAPS}/owner`);
  t.equal(await statusOf(`${MAPS}/dependent`), 404);
  await api.post(MAPS, { metadata: { name: 'orphaning' } });
  await api.delete(`${MAPS}/orphaning`, { propagationPolicy: 'Orphan' });
  t.equal(await statusOf(`${MAPS}/orphaning`), 404);
  await api.delete('/api/v1/namespaces/team');
  t.equal(await statusOf('/api/v1/namespaces/team'), 404);
});
