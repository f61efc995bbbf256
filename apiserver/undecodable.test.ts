/** An undecodable value harms only the reads that cover it, and an administrator deletes it (K81). */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { CONTROLLER_NAMES } from './controllers';
import { builtinResources } from './registry';
import { builtTypes } from './schema/test-support/built-types';
import { as, grant, make, RBAC, startGuarded } from './test-support/guarded-api';
import { MASTER, startTestApi, type TestApi } from './test-support/test-api';

const CONFIG_MAPS = '/api/v1/namespaces/default/configmaps';
const READ_CONFIG_MAPS = { verbs: ['list'], apiGroups: [''], resources: ['configmaps'] };
/** What may deny any write, or have objects in any namespace. */
const WAITED_FOR = [
  'admissionregistration.k8s.io',
  'apiregistration.k8s.io',
  'apiextensions.k8s.io',
];

async function spoil(api: TestApi, key: string, value = 'no object'): Promise<void> {
  await api.kv.commit([{ key: utf8(`/registry/${key}`), value: utf8(value) }]);
}

async function statusOf(api: TestApi, method: string, url: string, user = MASTER): Promise<number> {
  return (await as(api, user, [method, url])).status;
}

function untilStatus(api: TestApi, url: string, status: number, user = MASTER): Promise<void> {
  return api.until(async () => (await statusOf(api, 'GET', url, user)) === status, url);
}

/** A key and its URL for each stored resource, in a namespace that the test does not use. */
const PLACES = builtinResources(builtTypes)
  .filter(({ verbs, storageGroup }) => verbs.includes('delete') && storageGroup === undefined)
  .filter((each, i, all) => all.findIndex((one) => one.keySegment === each.keySegment) === i)
  .map(({ group, version, resource, keySegment, isNamespaced }) => {
    const root = group === '' ? '/api/v1' : `/apis/${group}/${version}`;
    return {
      group,
      key: `${keySegment}/${isNamespaced ? 'kube-public/' : ''}bad`,
      url: `${root}/${isNamespaced ? 'namespaces/kube-public/' : ''}${resource}/bad`,
    };
  });

async function useCluster(api: TestApi): Promise<void> {
  await grant(api, 'alice', { rules: [READ_CONFIG_MAPS], namespace: 'default' });
  await make(api, '/api/v1/namespaces', { metadata: { name: 'shop' } });
  await untilStatus(api, '/api/v1/namespaces/shop/serviceaccounts/default', 200);
  const containers = [{ name: 'c', image: 'i' }];
  await make(api, '/api/v1/namespaces/shop/pods', {
    metadata: { name: 'p' },
    spec: { containers },
  });
  const spec = { type: 'NodePort', ports: [{ port: 80 }] };
  await make(api, '/api/v1/namespaces/shop/services', { metadata: { name: 's' }, spec });
  const schema = { openAPIV3Schema: { type: 'object' } };
  await make(api, '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'notes.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'notes', kind: 'Note' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await untilStatus(api, '/apis/example.com/v1/notes', 200);
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Secret', name: 'gone', uid: 'gone' }];
  await make(api, CONFIG_MAPS, { metadata: { name: 'garbage', ownerReferences } });
  await untilStatus(api, `${CONFIG_MAPS}/garbage`, 404);
  await as(api, MASTER, ['DELETE', '/api/v1/namespaces/shop']);
  await untilStatus(api, '/api/v1/namespaces/shop', 404);
}

for (const withoutCache of [false, true]) {
  const mode = withoutCache ? 'without a cache' : 'with a cache';

  t.test(`a cluster starts and works with a bad value in every resource, ${mode}`, async (t) => {
    const first = await startGuarded(t);
    for (const { key } of PLACES) await spoil(first, key);
    const { kv, clock } = first;
    await first.close();
    const api = await startGuarded(t, { kv, clock, withoutCache, controllers: CONTROLLER_NAMES });
    t.equal(await statusOf(api, 'GET', '/readyz'), 200);
    const write = await as(api, MASTER, ['POST', CONFIG_MAPS], {
      body: { metadata: { name: 'a' } },
    });
    t.match(write, { status: 500, text: /\/bad/ }, 'a policy that cannot be read is not skipped');
    for (const { url } of PLACES.filter(({ group }) => WAITED_FOR.includes(group))) {
      t.equal(await statusOf(api, 'DELETE', url), 200, url);
    }
    await useCluster(api);
    t.equal(await statusOf(api, 'GET', CONFIG_MAPS, 'alice'), 200);
    t.equal(await statusOf(api, 'GET', `${RBAC}/roles?decodable=true`), 500);
    for (const { url } of PLACES.filter(({ group }) => !WAITED_FOR.includes(group))) {
      const statuses = [];
      for (const method of ['GET', 'DELETE', 'GET'])
        statuses.push(await statusOf(api, method, url));
      t.same(statuses, [500, 200, 404], url);
    }
    await untilStatus(api, `${RBAC}/roles`, 200);
  });

  t.test(`a binding that becomes undecodable grants nothing, ${mode}`, async (t) => {
    const api = await startGuarded(t, { withoutCache });
    for (const user of ['alice', 'bob']) {
      await grant(api, user, { rules: [READ_CONFIG_MAPS], namespace: 'default' });
    }
    await spoil(api, 'rolebindings/default/for-alice');
    await untilStatus(api, CONFIG_MAPS, 403, 'alice');
    t.equal(await statusOf(api, 'GET', CONFIG_MAPS, 'bob'), 200);
    await as(api, MASTER, ['DELETE', `${RBAC}/namespaces/default/rolebindings/for-bob`]);
    await untilStatus(api, CONFIG_MAPS, 403, 'bob');
  });

  t.test(`an undecodable owner keeps its dependents until it is deleted, ${mode}`, async (t) => {
    const api = await startTestApi(t, { withoutCache, controllers: ['garbage-collection'] });
    const secrets = '/api/v1/namespaces/default/secrets';
    const ownedBy = (name: string, owner: string, uid: string) => ({
      metadata: { name, ownerReferences: [{ apiVersion: 'v1', kind: 'Secret', name: owner, uid }] },
    });
    const collect = async (path: string): Promise<void> => {
      await api.post(path, ownedBy('marker', 'absent', 'absent'));
      await api.untilGone(`${path}/marker`);
    };
    // The collector remembers only objects that have an owner.
    const root = (await api.post(secrets, { metadata: { name: 'root' } })).json.metadata;
    const { uid } = (await api.post(secrets, ownedBy('owner', 'root', root.uid))).json.metadata;
    await api.post(CONFIG_MAPS, ownedBy('dependent', 'owner', uid));
    // For an owner that has changed since, a missed deletion is taken as proof without a read.
    await api.patch(`${secrets}/owner`, 'merge', { metadata: { labels: { a: 'b' } } });
    for (const path of [secrets, CONFIG_MAPS]) await collect(path);
    await spoil(api, 'secrets/default/owner');
    for (const path of [secrets, CONFIG_MAPS]) await collect(path);
    t.equal((await api.get(`${CONFIG_MAPS}/dependent`)).status, 200);
    t.equal((await api.delete(`${secrets}/owner`)).status, 200);
    await api.untilGone(`${CONFIG_MAPS}/dependent`);
  });
}

t.test('only a deliberate DELETE with the further right removes an unread value', async (t) => {
  const api = await startGuarded(t);
  const rule = { verbs: ['delete'], apiGroups: [''], resources: ['configmaps'] };
  await grant(api, 'user', { rules: [rule] });
  await grant(api, 'admin', {
    rules: [{ ...rule, verbs: ['delete', 'unsafe-delete-ignore-read-errors'] }],
  });
  await spoil(api, 'configmaps/default/bad');
  await spoil(api, 'configmaps/default/sealed', 'k8s:enc:aescbc:v1:other:');
  const remove = async (user: string, path: string, body?: object) =>
    (await as(api, user, ['DELETE', `${CONFIG_MAPS}/${path}`], { body })).status;
  t.equal(await remove('user', 'bad'), 500);
  t.equal(await remove('admin', 'bad', { preconditions: { uid: 'a' } }), 500);
  t.equal(await remove('admin', 'bad', { preconditions: { resourceVersion: '1' } }), 500);
  t.equal(await remove('admin', 'bad', { propagationPolicy: 'Orphan' }), 500);
  t.equal(await remove('admin', 'bad', { orphanDependents: true }), 500);
  t.equal(await remove('admin', 'bad?dryRun=All'), 200);
  t.equal(await remove('admin', 'sealed'), 500, 'another key may read it');
  t.equal(await remove('admin', 'bad'), 200);
  t.equal(await remove('admin', 'bad'), 404);

  await make(api, CONFIG_MAPS, { metadata: { name: 'sound' } });
  await spoil(api, 'validatingadmissionpolicies/bad');
  await api.until(async () => (await remove('admin', 'sound?dryRun=All')) === 500);
  t.equal(await remove('admin', 'sound'), 500, "another object's failure skips no admission");
  t.equal(await statusOf(api, 'GET', `${CONFIG_MAPS}/sound`), 200);
});

t.test('a namespace waits for its undecodable value, or a CRD, and names it', async (t) => {
  const api = await startTestApi(t, { controllers: ['namespace-deletion'] });
  const shop = '/api/v1/namespaces/shop';
  await api.post('/api/v1/namespaces', { metadata: { name: 'shop' } });
  await api.post(`${shop}/configmaps`, { metadata: { name: 'other' } });
  await spoil(api, 'secrets/shop/bad');
  await api.delete(shop);
  await api.until(async () => (await api.get(shop)).text.includes('/registry/secrets/shop/bad'));
  t.equal((await api.get(`${shop}/configmaps/other`)).status, 404);
  const definition = 'apiextensions.k8s.io/customresourcedefinitions/notes.example.com';
  await spoil(api, definition);
  t.equal((await api.delete(`${shop}/secrets/bad`)).status, 200);
  await api.until(async () => {
    const { status, text } = await api.get(shop);
    return status === 200 && text.includes(definition) && !text.includes('secrets/shop/bad');
  });
  await api.kv.commit([{ key: utf8(`/registry/${definition}`), value: undefined }]);
  await api.untilGone(shop);
});

t.test('an undecodable Service keeps its address until it is deleted', async (t) => {
  const services = '/api/v1/namespaces/default/services';
  const service = (name: string, clusterIP?: string) => ({
    metadata: { name },
    spec: { clusterIP, ports: [{ port: 80 }] },
  });
  const first = await startTestApi(t);
  const address = (await first.post(services, service('bad'))).json.spec['clusterIP'] as string;
  await first.close();
  await spoil(first, 'services/specs/default/bad');
  const api = await startTestApi(t, { kv: first.kv, clock: first.clock });
  t.equal((await api.post(services, service('other'))).status, 201);
  t.not((await api.post(services, service('same', address))).status, 201);
  t.equal((await api.delete(`${services}/bad`)).status, 200);
  await api.until(async () => {
    api.clock.advance(60_000);
    return (await api.post(services, service('same', address))).status === 201;
  });
});

t.test('a time beyond the years 0000 to 9999, as 0.1.0 stored it, counts as not set', async (t) => {
  const api = await startTestApi(t);
  const read = async (renewTime: string, deletionTimestamp?: string) => {
    const metadata = { name: 'a', namespace: 'default', deletionTimestamp };
    const spec = { holderIdentity: 'me', renewTime };
    const lease = { kind: 'Lease', apiVersion: 'coordination.k8s.io/v1', metadata, spec };
    await spoil(api, 'leases/default/a', JSON.stringify(lease));
    return api.get('/apis/coordination.k8s.io/v1/namespaces/default/leases/a');
  };
  for (const time of [
    '10000-01-01T04:59:59',
    '00-1-12-31T23:00:00',
    '292277026596-12-04T15:30:07',
  ]) {
    t.same((await read(`${time}.000000Z`, `${time}Z`)).json.spec, { holderIdentity: 'me' }, time);
  }
  t.equal((await read('tomorrow')).status, 500);
});

t.test('a text that 0.1.0 took for a quantity does not hide its object', async (t) => {
  const api = await startTestApi(t);
  const claims = [{ resourceClaimName: 'c', resources: { cpu: 'plenty' } }];
  const mappings = { cpu: { allocationMultiplier: 'twice' } };
  const pod = {
    kind: 'Pod',
    apiVersion: 'v1',
    metadata: { name: 'a', namespace: 'default' },
    status: { nodeAllocatableResourceClaimStatuses: claims },
  };
  const slice = {
    kind: 'ResourceSlice',
    apiVersion: 'resource.k8s.io/v1',
    metadata: { name: 'a' },
    spec: { devices: [{ name: 'd', nodeAllocatableResourceMappings: mappings }] },
  };
  await spoil(api, 'pods/default/a', JSON.stringify(pod));
  await spoil(api, 'resourceslices/a', JSON.stringify(slice));
  for (const url of ['/api/v1/pods', '/apis/resource.k8s.io/v1/resourceslices']) {
    t.equal((await api.get(url)).json.items.length, 1, url);
  }
});
