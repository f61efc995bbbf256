import t from 'tap';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { KeyRange, WatchOptions } from '../../../store';
import { startTestApi, TestApi } from '../../test-support/test-api';
import type { ResourceDefinition } from '../../registry';
import { GarbageCollector } from './garbage-collector';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const ROLES = '/apis/rbac.authorization.k8s.io/v1/clusterroles';

t.test('an Event explains an owner in another namespace, and only that (K87)', async (t) => {
  const api = await startTestApi(t, { controllers: ['garbage-collection'] });
  const parent = { metadata: { name: 'parent' } };
  const { uid } = (await api.post('/api/v1/namespaces/kube-system/configmaps', parent)).json
    .metadata;
  const owned = (name: string, uid: string) => ({
    metadata: {
      name,
      ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'parent', uid }],
    },
  });
  for (const [name, ownerUid] of [
    ['ownerless', 'gone'],
    ['child', uid],
  ] as const) {
    await api.post(CONFIG_MAPS, owned(name, ownerUid));
    await api.untilGone(`${CONFIG_MAPS}/${name}`);
  }
  await Promise.all(['role-a', 'role-b'].map((name) => api.post(ROLES, owned(name, uid))));
  const events = async () => (await api.get('/api/v1/namespaces/default/events')).json.items;
  await api.until(async () => (await events()).length >= 3);
  const reason = 'OwnerRefInvalidNamespace';
  t.match(await events(), [
    {
      type: 'Warning',
      reason,
      involvedObject: { kind: 'ConfigMap', namespace: 'default', name: 'child' },
      message: `ownerRef [v1/ConfigMap, namespace: default, name: parent, uid: ${uid}] does not exist in namespace "default"`,
    },
    { reason, involvedObject: { kind: 'ClusterRole', name: 'role-a' } },
    { reason, involvedObject: { kind: 'ClusterRole', name: 'role-b' } },
  ]);
  t.equal((await api.get(`${ROLES}/role-a`)).status, 200, 'a cluster-scoped dependent stays');
});

const ownedByAbsent = (name: string, finalizers: string[] = [], uid = 'gone') => ({
  metadata: {
    name,
    finalizers,
    ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'absent', uid }],
  },
});

t.test('a dependent is collected while an earlier one of its owner terminates', async (t) => {
  const api = await startTestApi(t, { controllers: ['garbage-collection'] });
  await api.post(CONFIG_MAPS, ownedByAbsent('slow', ['example.com/hold']));
  const slow = async () => (await api.get(`${CONFIG_MAPS}/slow`)).json.metadata;
  await api.until(async () => 'deletionTimestamp' in (await slow()));
  // Once this one is gone, the collector has seen the deletion above.
  await api.post(CONFIG_MAPS, ownedByAbsent('marker', [], 'other'));
  await api.untilGone(`${CONFIG_MAPS}/marker`);
  await api.post(CONFIG_MAPS, ownedByAbsent('late'));
  await t.resolves(api.untilGone(`${CONFIG_MAPS}/late`));
});

t.test('if the first dependent goes before it is checked, the others are checked', (t) => {
  const { metadata } = ownedByAbsent('a');
  const first = { ...metadata, uid: 'first' };
  const resource = {} as ResourceDefinition;
  const endings: Record<string, (collector: GarbageCollector) => void> = {
    deleted: (collector) => collector.deleted(resource, { metadata: first }),
    terminating: (collector) =>
      collector.changed(resource, { metadata: { ...first, deletionTimestamp: 'now' } }),
    released: (collector) =>
      collector.changed(resource, { metadata: { ...first, ownerReferences: [] } }),
  };
  for (const [name, end] of Object.entries(endings)) {
    const queue = new Set<string>();
    const { signal } = new AbortController();
    const context = { queue, signal, resources: { onChange: () => () => undefined } };
    const collector = new GarbageCollector(context as never);
    collector.changed(resource, { metadata: first });
    collector.changed(resource, { metadata: { ...metadata, uid: 'second' } });
    t.same([...queue], ['first'], 'one check serves both');
    end(collector);
    t.ok(queue.has('second'), name);
  }
  t.end();
});

t.test('a dependent that appears during a foreground deletion is collected too', async (t) => {
  const api = await startTestApi(t, { controllers: ['garbage-collection'] });
  const { uid } = (await api.post(CONFIG_MAPS, { metadata: { name: 'owner' } })).json.metadata;
  const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid };
  const ownerReferences = [{ ...owner, blockOwnerDeletion: true }];
  const create = (name: string, finalizers: string[] = []) =>
    api.post(CONFIG_MAPS, { metadata: { name, finalizers, ownerReferences } });
  await create('slow', ['example.com/hold']);
  await create('first');
  await api.delete(`${CONFIG_MAPS}/owner`, { propagationPolicy: 'Foreground' });
  await api.untilGone(`${CONFIG_MAPS}/first`);
  await create('late');
  await t.resolves(api.untilGone(`${CONFIG_MAPS}/late`));
});

t.test('an orphaned dependent stays although its watch lags and the leader changes', async (t) => {
  const secrets = '/api/v1/namespaces/default/secrets';
  for (const withoutCache of [false, true]) {
    const api = await startTestApi(t);
    const { kv, clock } = api;
    const watch = kv.watch.bind(kv);
    const lagging = t.capture(kv, 'watch', (range: KeyRange, options: WatchOptions) => {
      const inner = watch(range, options);
      if (fromUtf8(range.start) !== '/registry/secrets/') return inner;
      const batches = inner[Symbol.asyncIterator]();
      // Nothing arrives, until the watch is closed.
      const next = async (): Promise<unknown> => {
        const result = await batches.next();
        return result.done === true ? result : next();
      };
      return Object.assign(inner, { [Symbol.asyncIterator]: () => ({ next }) });
    });
    const lead = async (name: string): Promise<TestApi> => {
      const options = { name, withoutCache, limits: { shutdownWatchSpreadMs: 0 } };
      const leader = new TestApi({ ...options, controllers: ['garbage-collection'] }, clock, kv);
      await leader.server.start();
      await api.post(CONFIG_MAPS, ownedByAbsent(name));
      await api.untilGone(`${CONFIG_MAPS}/${name}`);
      return leader;
    };
    const first = await lead('first');
    const { uid } = (await api.post(CONFIG_MAPS, { metadata: { name: 'owner' } })).json.metadata;
    const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid }];
    await api.post(secrets, { metadata: { name: 'dependent', ownerReferences } });
    await api.delete(`${CONFIG_MAPS}/owner`, { propagationPolicy: 'Orphan' });
    // Once this one is gone, the collector has seen the deletion above.
    await api.post(CONFIG_MAPS, ownedByAbsent('marker'));
    await api.untilGone(`${CONFIG_MAPS}/marker`);
    await first.close();
    lagging.restore();
    const second = await lead('second');
    await api.untilGone(`${CONFIG_MAPS}/owner`);
    const { status, json } = await api.get(`${secrets}/dependent`);
    t.same([status, 'ownerReferences' in json.metadata], [200, false]);
    await second.close();
  }
});

t.test('an undecodable value delays orphaning only in its own namespace (K81)', async (t) => {
  const secrets = '/api/v1/namespaces/default/secrets';
  const others = '/api/v1/namespaces/kube-system/configmaps';
  const key = utf8('/registry/secrets/kube-system/corrupt');
  const orphan = { propagationPolicy: 'Orphan' };
  for (const withoutCache of [false, true]) {
    const api = await startTestApi(t, { withoutCache, controllers: ['garbage-collection'] });
    const collect = async (path: string): Promise<void> => {
      await api.post(path, ownedByAbsent('marker'));
      await api.untilGone(`${path}/marker`);
    };
    const { uid } = (await api.post(CONFIG_MAPS, { metadata: { name: 'owner' } })).json.metadata;
    const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid }];
    await api.post(secrets, { metadata: { name: 'changed', ownerReferences } });
    await collect(secrets);
    await api.kv.commit([{ key, value: utf8('no object') }]);
    await api.patch(`${secrets}/changed`, 'merge', { metadata: { labels: { a: 'b' } } });
    await api.post(secrets, { metadata: { name: 'unseen', ownerReferences } });
    // More owners wait than the collector has workers.
    for (let n = 0; n < 21; n++) {
      await api.post(others, { metadata: { name: `waits-${n}` } });
      await api.delete(`${others}/waits-${n}`, orphan);
    }
    await api.delete(`${CONFIG_MAPS}/owner`, orphan);
    await api.untilGone(`${CONFIG_MAPS}/owner`);
    t.equal((await api.get(`${others}/waits-0`)).status, 200, 'the value may be its dependent');
    await api.kv.commit([{ key, value: undefined }]);
    await api.untilGone(`${others}/waits-0`);
    await collect(secrets);
    t.same(
      (await api.get(secrets)).json.items.map(({ metadata }) => [
        metadata.name,
        'ownerReferences' in metadata,
      ]),
      [
        ['changed', false],
        ['unseen', false],
      ],
    );
  }
});

t.test('a restored dependent stays although it is seen before its restored owner', async (t) => {
  const resource = { group: '', version: 'v1', isNamespaced: true } as ResourceDefinition;
  const owner = { metadata: { uid: 'gone', namespace: 'shop', resourceVersion: '5' } };
  for (const isDeletionLate of [false, true]) {
    const find = t.captureFn((): unknown => owner);
    const send = t.captureFn(() => undefined);
    const queue = { add: () => undefined, moveToLane: () => undefined };
    const context = { queue, client: { find, send }, resources: { ofKind: () => resource } };
    const collector = new GarbageCollector(context as never);
    const see = (uid: string, resourceVersion: string): void =>
      collector.changed(resource, {
        metadata: { ...ownedByAbsent(uid).metadata, namespace: 'shop', uid, resourceVersion },
      });
    see('lingering', '4');
    if (!isDeletionLate) collector.deleted(resource, owner);
    see('restored', '10');
    if (isDeletionLate) collector.deleted(resource, owner);
    await collector.reconcile('restored');
    t.equal(send.calls.length, 0);
    await collector.reconcile('lingering');
    t.same([find.calls.length, send.calls.length], [1, 1], 'an earlier dependent needs no read');
  }
});

t.test("a later dependent of an unserved kind stays only if the owner's CRD is back", async (t) => {
  const resource = {
    group: '',
    kind: 'ConfigMap',
    resource: 'maps',
    custom: {},
  } as ResourceDefinition;
  for (const definition of [{}, undefined]) {
    const send = t.captureFn(() => undefined);
    const collector = new GarbageCollector({
      queue: { add: () => undefined, moveToLane: () => undefined },
      flow: { each: () => undefined },
      client: { send, get: () => definition },
      resources: { ofKind: () => undefined },
    } as never);
    await collector.listed(
      resource,
      { uids: new Set(), omitted: new Set() },
      new AbortController().signal,
    );
    const { metadata } = ownedByAbsent('late');
    collector.changed(resource, { metadata: { ...metadata, uid: 'late', resourceVersion: '10' } });
    collector.deleted(resource, { metadata: { uid: 'gone', resourceVersion: '5' } });
    await collector.reconcile('late');
    t.equal(send.calls.length, definition ? 0 : 1);
  }
});

t.test('the deletion of a CRD deletes the dependents of all its objects', async (t) => {
  const api = await startTestApi(t, {
    controllers: ['garbage-collection', 'definition-names', 'definition-removal'],
  });
  const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  const sites = '/apis/example.com/v1/namespaces/default/sites';
  const schema = { openAPIV3Schema: { type: 'object' } };
  const type = { apiVersion: 'example.com/v1', kind: 'Site' };
  for (const [owners, dependents] of [
    [1, 1],
    [1, 150],
    [150, 1],
  ] as const) {
    await api.post(definitions, {
      metadata: { name: 'sites.example.com' },
      spec: {
        group: 'example.com',
        scope: 'Namespaced',
        names: { plural: 'sites', kind: 'Site' },
        versions: [{ name: 'v1', served: true, storage: true, schema }],
      },
    });
    await api.until(async () => (await api.get(sites)).status === 200);
    for (let i = 0; i < owners; i++) {
      const site = await api.post(sites, { ...type, metadata: { name: `site-${i}` } });
      const { name, uid } = site.json.metadata;
      const metadata = { generateName: 'page-', ownerReferences: [{ ...type, name, uid }] };
      for (let j = 0; j < dependents; j++) await api.post(CONFIG_MAPS, { metadata });
    }
    const count = async () => (await api.get(CONFIG_MAPS)).json.items.length;
    t.equal(await count(), owners * dependents);
    await api.delete(`${definitions}/sites.example.com`);
    await api.untilGone(`${definitions}/sites.example.com`);
    await t.resolves(api.until(async () => (await count()) === 0));
  }
});
