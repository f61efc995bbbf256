/**
 * What was stored under laxer rules stays readable, updatable and deletable. Each object is put
 * straight into the store, and then goes through every verb and every controller that deletes.
 */
import t, { type Test } from 'tap';
import { allPlugins } from './test-support/guarded-api';
import {
  INVALID_DEFINITION,
  INVALID_OBJECTS,
  UNALLOCATED_SERVICE,
  UNFIT_WIDGET,
  WIDGET_DEFINITION,
  type InvalidObject,
} from './test-support/invalid-objects';
import {
  startTestApi,
  type TestAnswer,
  type TestApi,
  type TestBody,
} from './test-support/test-api';

const NAMESPACES = '/api/v1/namespaces';
const DEFINITIONS = INVALID_DEFINITION.collection;
const HOLD = { finalizers: ['example.com/hold'] };
const RELEASE = { metadata: { finalizers: null } };

const collectionOf = ({ collection }: InvalidObject) => collection.replace('$NS', 'old');
const isNamespaced = ({ key }: InvalidObject) => key.includes('$NS');

async function start(t: Test): Promise<TestApi> {
  const api = await startTestApi(t, {
    // From 1.36 on, a StorageClass may have empty parameters.
    kubernetesVersion: '1.35',
    admissionPlugins: allPlugins,
    controllers: [
      'definition-names',
      'definition-removal',
      'garbage-collection',
      'namespace-deletion',
    ],
  });
  await api.post(NAMESPACES, { metadata: { name: 'old' } });
  await api.post(DEFINITIONS, WIDGET_DEFINITION);
  await api.until(async () => (await api.get('/apis/example.com/v1/widgets')).status === 200);
  return api;
}

/** Writes the object to the store, with more metadata, and returns its URL. */
async function store(api: TestApi, object: InvalidObject, more: TestBody = {}): Promise<string> {
  const { key, manifest, stored, storedMetadata } = object;
  const { name } = manifest.metadata;
  const metadata = {
    ...manifest.metadata,
    ...(isNamespaced(object) && { namespace: 'old' }),
    uid: `stored-${await api.kv.currentRevision()}`,
    creationTimestamp: '2020-01-01T00:00:00Z',
    ...storedMetadata,
    ...more,
  };
  await api.kv.commit([
    {
      key: Buffer.from(`/registry/${key.replace('$NS', 'old')}/${name}`),
      value: Buffer.from(JSON.stringify({ ...manifest, ...stored, metadata })),
    },
  ]);
  const url = `${collectionOf(object)}/${name}`;
  await api.until(async () => (await api.get(`${url}?resourceVersion=0`)).status === 200);
  return url;
}

/** Stores the object as the dependent of a new ClusterRole, and returns both URLs. */
async function storeOwned(api: TestApi, object: InvalidObject) {
  const roles = '/apis/rbac.authorization.k8s.io/v1/clusterroles';
  const { json } = await api.post(roles, { metadata: { name: 'owner' } });
  const { apiVersion, kind, metadata } = json;
  const reference = { apiVersion, kind, name: 'owner', uid: metadata.uid };
  const ownerReferences = [{ ...reference, blockOwnerDeletion: true }];
  return { owner: `${roles}/owner`, url: await store(api, object, { ownerReferences }) };
}

async function assertReads(t: Test, api: TestApi, object: InvalidObject): Promise<void> {
  const collection = collectionOf(object);
  const { name } = object.manifest.metadata;
  const created = await api.post(`${collection}?dryRun=All`, object.manifest);
  t.equal(created.status < 400, object.isCreatable === true, `a create gets ${created.status}`);
  const url = await store(api, object);
  t.equal((await api.get(url)).json.metadata.name, name);
  const names = (await api.get(collection)).json.items.map(({ metadata }) => metadata.name);
  t.ok(names.includes(name), 'it is listed');
  const watch = await api.watch(`${collection}?watch=1&fieldSelector=metadata.name=${name}`);
  t.match(await watch.next(), { type: 'ADDED', object: { metadata: { name } } });
}

for (const object of INVALID_OBJECTS) {
  const { manifest, status } = object;

  t.test(`${object.name} can be read and written`, async (t) => {
    const api = await start(t);
    await assertReads(t, api, object);
    const labels = { ...(manifest.metadata['labels'] as object), a: 'b' };
    const labelled = { ...manifest, metadata: { ...manifest.metadata, labels } };
    const update = async (url: string, change: TestBody): Promise<TestAnswer> => {
      const { json } = await api.get(url);
      // A controller may write a CRD's status between the two requests.
      const result = await api.put(url, { ...json, ...change });
      return result.status === 409 ? update(url, change) : result;
    };
    const addition = [{ op: 'add', path: '/metadata/finalizers', value: HOLD.finalizers }];
    const writes = {
      label: (url: string) => api.patch(url, 'merge', { metadata: { labels } }),
      patch: (url: string) => api.patch(url, 'json', addition),
      update: (url: string) => update(url, {}),
      apply: (url: string) => api.apply(url, 'm', labelled),
      ...(status && {
        'status patch': (url: string) => api.patch(`${url}/status`, 'merge', { status }),
        'status update': (url: string) => update(`${url}/status`, { status }),
      }),
    };
    for (const [verb, write] of Object.entries(writes)) {
      // An earlier write could have repaired the object.
      const { status: code, json } = await write(await store(api, object));
      const isManagedElsewhere = object.storedMetadata?.['managedFields'] !== undefined;
      if (verb === 'apply' && isManagedElsewhere) t.equal(code, 500, 'as in Kubernetes');
      else t.strictSame([code, json.message], [200, undefined], verb);
    }
  });

  t.test(`${object.name} can be deleted`, async (t) => {
    const api = await start(t);
    const held = await store(api, object, HOLD);
    t.equal((await api.delete(held)).status, 200);
    const removal = [{ op: 'remove', path: '/metadata/finalizers/0' }];
    t.equal((await api.patch(held, 'json', removal)).status, 200, 'it loses its finalizer');
    await api.untilGone(held);

    await api.delete(await store(api, object), { propagationPolicy: 'Foreground' });
    await t.resolves(api.untilGone(held), 'the garbage collector removes its own finalizer');

    const orphaned = await storeOwned(api, object);
    await api.delete(orphaned.owner, { propagationPolicy: 'Orphan' });
    await api.untilGone(orphaned.owner);
    t.hasStrict((await api.get(orphaned.url)).json, { metadata: { ownerReferences: undefined } });
    t.equal((await api.get(orphaned.url)).status, 200, 'the garbage collector orphans it');

    const collected = await storeOwned(api, object);
    await api.delete(collected.owner, { propagationPolicy: 'Foreground' });
    await api.untilGone(collected.owner);
    t.equal((await api.get(collected.url)).status, 404, 'the garbage collector deletes it');

    if (object.manifest['kind'] === 'Widget') {
      await store(api, object);
      await api.delete(`${DEFINITIONS}/widgets.example.com`);
      await api.untilGone(`${DEFINITIONS}/widgets.example.com`);
      await api.post(DEFINITIONS, WIDGET_DEFINITION);
      await api.until(async () => (await api.get(collectionOf(object))).status === 200);
      t.equal((await api.get(held)).status, 404, 'it is deleted with its CRD');
    }

    if (!isNamespaced(object)) return;
    await store(api, object, HOLD);
    await api.delete(`${NAMESPACES}/old`);
    await api.until(async () => 'deletionTimestamp' in (await api.get(held)).json.metadata);
    await api.patch(held, 'merge', RELEASE);
    await t.resolves(api.untilGone(`${NAMESPACES}/old`), 'it is deleted with its namespace');
  });
}

t.test(`${UNFIT_WIDGET.name} keeps its managers`, async (t) => {
  const api = await start(t);
  const url = await store(api, UNFIT_WIDGET, HOLD);
  const { json, headers } = await api.patch(url, 'merge', { metadata: { labels: { a: 'b' } } });
  t.ok(json.metadata.managedFields?.some(({ manager }) => manager === 'old'));
  t.match(String(headers['warning']), /managedFields in example.com\/v2.* Kubernetes would drop/);
  await api.delete(url);
  await api.patch(url, 'merge', RELEASE);
  t.equal((await api.get(url)).status, 404, 'the operator has removed its finalizer');
});

t.test(`${UNALLOCATED_SERVICE.name} claims the one that it gets`, async (t) => {
  const api = await start(t);
  const url = await store(api, UNALLOCATED_SERVICE);
  const spec = { clusterIP: '10.96.0.9', ports: [{ port: 80 }] };
  const create = (name: string) =>
    api.post(collectionOf(UNALLOCATED_SERVICE), { metadata: { name }, spec });
  t.equal((await create('b')).status, 201);
  t.equal((await api.patch(url, 'merge', { spec })).status, 422, 'the address is taken');
  t.match((await api.patch(url, 'merge', {})).json.spec['clusterIP'], /^10\./);
});

t.test('an invalid CRD serves its objects, and takes them with it', async (t) => {
  const api = await start(t);
  const gadgets = '/apis/example.com/v1/namespaces/old/gadgets';
  const serve = async (): Promise<string> => {
    const url = await store(api, INVALID_DEFINITION);
    await api.until(async () => (await api.get(gadgets)).status === 200);
    return url;
  };
  const url = await serve();
  await api.post(gadgets, {
    apiVersion: 'example.com/v1',
    kind: 'Gadget',
    metadata: { name: 'a' },
    spec: {},
  });
  t.equal((await api.get(`${gadgets}?fieldSelector=spec.color=red`)).json.items.length, 1);
  await api.delete(url);
  await api.untilGone(url);
  await serve();
  t.strictSame((await api.get(gadgets)).json.items, []);
});

t.test('an update of an invalid Service may not add an error', async (t) => {
  const api = await start(t);
  const [service] = INVALID_OBJECTS;
  const url = await store(api, service!);
  const change = async (spec: TestBody) => (await api.patch(url, 'merge', { spec })).status;
  const ports = [80, 81].map((port) => ({ name: `p${port}`, port, nodePort: 30_001 }));
  t.equal(await change({ ipFamilyPolicy: 'Other' }), 422);
  t.equal(await change({ ports }), 500, 'as in Kubernetes');
});
