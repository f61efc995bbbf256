/** Deletion through `handle`: preconditions, finalizers, grace periods, collections, namespaces. */
import t from 'tap';
import { storeError } from '../store/errors';
import { CONTROLLER_NAMES } from './controllers';
import { startTestApi, type TestBody } from './test-support/test-api';
import { named, verdicts } from './test-support/verdicts';

const CM = '/api/v1/namespaces/default/configmaps';
const PODS = '/api/v1/namespaces/default/pods';

const configMap = (name: string, metadata: TestBody = {}): TestBody => ({
  metadata: { name, ...metadata },
});

t.test(
  'an object without finalizers is removed at once, and the Status has its uid (K47)',
  async (t) => {
    const api = await startTestApi(t);
    const { json } = await api.post(CM, configMap('a'));
    const deleted = await api.delete(`${CM}/a`, { propagationPolicy: 'Background' });
    t.equal(deleted.status, 200);
    t.same(deleted.json, {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: { resourceVersion: String(await api.kv.currentRevision()) },
      status: 'Success',
      details: { name: 'a', kind: 'configmaps', uid: json.metadata.uid },
    });
    t.equal((await api.delete(`${CM}/a`)).status, 404);
    const pod = { metadata: { name: 'p' }, spec: { containers: [{ name: 'c', image: 'i' }] } };
    await api.post(PODS, pod);
    t.match((await api.delete(`${PODS}/p`)).json, { kind: 'Pod', metadata: { name: 'p' } });
  },
);

t.test('preconditions are enforced and options are validated (K39, K47)', async (t) => {
  const api = await startTestApi(t);
  const { json } = await api.post(CM, configMap('a'));
  const { uid, resourceVersion } = json.metadata;
  const refused = async (body: TestBody, expected: TestBody): Promise<void> => {
    t.match((await api.delete(`${CM}/a`, body)).json, expected);
  };
  await refused(
    { preconditions: { uid: 'x' } },
    {
      code: 409,
      reason: 'Conflict',
      message: `Operation cannot be fulfilled on ConfigMap "a": the UID in the precondition (x) does not match the UID in record (${uid}). The object might have been deleted and then recreated`,
      details: { name: 'a', kind: 'ConfigMap' },
    },
  );
  await refused(
    { preconditions: { resourceVersion: '1' } },
    { code: 409, message: /the ResourceVersion in the precondition \(1\) does not match/ },
  );
  await refused(
    { propagationPolicy: 'Nope' },
    {
      code: 422,
      message:
        'DeleteOptions.meta.k8s.io "" is invalid: propagationPolicy: Unsupported value: "Nope": supported values: "Foreground", "Background", "Orphan", "nil"',
    },
  );
  await refused({ propagationPolicy: 'Orphan', orphanDependents: true }, { code: 422 });
  await refused({ dryRun: ['x'] }, { code: 422, message: /dryRun: Unsupported value/ });
  t.equal((await api.delete(`${CM}/a`, { dryRun: ['All'] })).status, 200);
  t.equal((await api.delete(`${CM}/a?dryRun=All`)).status, 200);
  t.equal((await api.get(`${CM}/a`)).status, 200, 'nothing was deleted so far');
  t.equal((await api.delete(`${CM}/a`, { preconditions: { uid, resourceVersion } })).status, 200);
});

t.test('a body that is not DeleteOptions deletes nothing (K47)', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, configMap('a'));
  const pod = { kind: 'Pod', apiVersion: 'v1', metadata: { name: 'a' } };
  t.match((await api.delete(`${CM}/a`, pod)).json, {
    code: 400,
    message: /must be of type DeleteOptions/,
  });
  // A pattern that backtracks at every digit would take hours on this.
  const apiVersion = `v${'1'.repeat(1_000_000)}!`;
  t.match((await api.delete(`${CM}/a`, { apiVersion })).json, { code: 400 });
  t.match((await api.delete(`${CM}/a?gracePeriodSeconds=abc`)).json, {
    code: 400,
    message: 'strconv.ParseInt: parsing "abc": invalid syntax',
  });
  const options = { kind: 'DeleteOptions', apiVersion: 'meta.k8s.io/v1' };
  t.equal((await api.delete(`${CM}/a`, options)).status, 200);
});

t.test('the finalizer round trip ends in one DELETED (K48, T15)', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, configMap('a', { finalizers: ['a.b/c'] }));
  const { next, close } = await api.watch(`${CM}?watch=1&resourceVersion=0`);
  t.match(await next(), { type: 'ADDED' });
  const marked = await api.delete(`${CM}/a`);
  t.equal(marked.status, 200);
  t.match(marked.json, {
    kind: 'ConfigMap',
    metadata: { deletionTimestamp: /Z$/, deletionGracePeriodSeconds: 0, finalizers: ['a.b/c'] },
  });
  t.match(await next(), { type: 'MODIFIED' });
  const { revision } = api.kv;
  t.equal((await api.delete(`${CM}/a`, { orphanDependents: false })).status, 202);
  t.equal(api.kv.revision, revision, 'a second delete changes nothing');
  const more = await api.patch(`${CM}/a`, 'merge', {
    metadata: { finalizers: ['a.b/c', 'd.e/f'] },
  });
  t.match(more.json, {
    code: 422,
    message:
      'ConfigMap "a" is invalid: metadata.finalizers: Forbidden: no new finalizers can be added if the object is being deleted, found new finalizers []string{"d.e/f"}',
  });
  const revived = await api.patch(`${CM}/a`, 'merge', { metadata: { deletionTimestamp: null } });
  t.match(revived.json.metadata, { deletionTimestamp: /Z$/ }, 'there is no way back');
  const last = await api.patch(`${CM}/a`, 'merge', { metadata: { finalizers: null } });
  t.equal(last.status, 200);
  const deleted = await next();
  t.match(deleted, { type: 'DELETED', object: { metadata: { name: 'a' } } });
  t.equal(deleted.object.metadata.resourceVersion, last.json.metadata.resourceVersion);
  t.ok(Number(last.json.metadata.resourceVersion) > Number(marked.json.metadata.resourceVersion));
  t.equal((await api.get(`${CM}/a`)).status, 404);
  await close();
});

t.test('marking counts as a new generation, where generations are counted (K45)', async (t) => {
  const api = await startTestApi(t);
  const url = '/apis/apps/v1/namespaces/default/deployments';
  const template = {
    metadata: { labels: { a: 'b' } },
    spec: { containers: [{ name: 'c', image: 'i' }] },
  };
  const spec = { selector: { matchLabels: { a: 'b' } }, template };
  await api.post(url, { metadata: { name: 'd', finalizers: ['a.b/c'] }, spec });
  t.match((await api.delete(`${url}/d`)).json.metadata, { generation: 2 });
});

t.test(
  'a scheduled pod gets a grace period, and only a period of 0 removes it (K48)',
  async (t) => {
    const api = await startTestApi(t);
    const spec = { nodeName: 'n', containers: [{ name: 'c', image: 'i' }] };
    await api.post(PODS, { metadata: { name: 'p' }, spec });
    const marked = await api.delete(`${PODS}/p`);
    t.match(marked.json.metadata, { deletionGracePeriodSeconds: 30, generation: 2 });
    const shorter = await api.delete(`${PODS}/p`, { gracePeriodSeconds: 5 });
    t.match(shorter.json.metadata, { deletionGracePeriodSeconds: 5 });
    t.equal((await api.delete(`${PODS}/p?gracePeriodSeconds=0`)).status, 200);
    t.equal((await api.get(`${PODS}/p`)).status, 404);
  },
);

t.test('deletecollection deletes what is selected and lists it (K49)', async (t) => {
  const api = await startTestApi(t, { limits: { deleteCollectionPageSize: 2 } });
  for (const name of ['a', 'b', 'c', 'd', 'e']) {
    await api.post(CM, configMap(name, { labels: { x: name === 'e' ? '2' : '1' } }));
  }
  const { status, json } = await api.delete(`${CM}?labelSelector=x%3D1`);
  t.equal(status, 200);
  t.equal(json.kind, 'ConfigMapList');
  t.same(
    json.items.map((item) => item.metadata.name),
    ['a', 'b', 'c', 'd'],
    'over several pages',
  );
  const left = await api.get(CM);
  t.same(
    left.json.items.map((item) => item.metadata.name),
    ['e'],
  );
});

t.test('deletecollection with a limit returns a continue token (K49)', async (t) => {
  const api = await startTestApi(t);
  for (const name of ['a', 'b', 'c']) await api.post(CM, configMap(name));
  const { metadata, items } = (await api.delete(`${CM}?limit=2`)).json;
  t.equal(items.length, 2);
  t.match(metadata, { continue: /./, remainingItemCount: 1 });
  const last = await api.delete(`${CM}?limit=2&continue=${metadata.continue}`);
  t.match(last.json.items, [{ metadata: { name: 'c' } }]);
  t.notOk('continue' in last.json.metadata);
});

t.test('a new namespace gets its label, finalizer and phase (K87)', async (t) => {
  const api = await startTestApi(t);
  const { json } = await api.post('/api/v1/namespaces', { metadata: { name: 'n' } });
  t.match(json, {
    metadata: { labels: { 'kubernetes.io/metadata.name': 'n' } },
    spec: { finalizers: ['kubernetes'] },
    status: { phase: 'Active' },
  });
  const bare = await api.put('/api/v1/namespaces/n', { metadata: { name: 'n' }, spec: {} });
  t.match(bare.json, { spec: { finalizers: ['kubernetes'] }, status: { phase: 'Active' } });
  const names = (await api.get('/api/v1/namespaces')).json.items.map((item) => item.metadata.name);
  t.same(names, ['default', 'kube-node-lease', 'kube-public', 'kube-system', 'n'], 'K73');
  t.match((await api.delete('/api/v1/namespaces/default')).json, {
    code: 403,
    message: 'namespaces "default" is forbidden: this namespace may not be deleted',
  });
});

t.test('deleting a namespace deletes its content and then the namespace (K87, T15)', async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  await api.post('/api/v1/namespaces', { metadata: { name: 'n' } });
  for (const [path, body] of [
    ['/api/v1/namespaces/n/configmaps', configMap('a')],
    ['/api/v1/namespaces/n/secrets', configMap('s')],
    [
      '/api/v1/namespaces/n/pods',
      { metadata: { name: 'p' }, spec: { nodeName: 'x', containers: [{ name: 'c', image: 'i' }] } },
    ],
  ] as const) {
    t.equal((await api.post(path, body)).status, 201);
  }
  await api.post(CM, configMap('elsewhere'));
  const deleted = await api.delete('/api/v1/namespaces/n');
  t.match(deleted.json, { kind: 'Namespace', status: { phase: 'Terminating' } });
  await api.untilGone('/api/v1/namespaces/n');
  for (const resource of ['configmaps', 'secrets', 'pods']) {
    t.same((await api.get(`/api/v1/namespaces/n/${resource}`)).json.items, [], resource);
  }
  t.equal((await api.get(`${CM}/elsewhere`)).status, 200);
});

t.test("a namespace reports and waits for its content's finalizers, then is removed", async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  await api.post('/api/v1/namespaces', { metadata: { name: 'n' } });
  const url = '/api/v1/namespaces/n/configmaps';
  await api.post(url, configMap('a', { finalizers: ['a.b/c'] }));
  const { next, close } = await api.watch('/api/v1/namespaces?watch=1&resourceVersion=0');
  await api.delete('/api/v1/namespaces/n');
  t.match((await api.post(url, configMap('late'))).json, {
    code: 403,
    message: /unable to create new content in namespace n because it is being terminated/,
  });
  for (;;) {
    const { conditions } = (await next()).object.status;
    if (conditions === undefined) continue;
    const held = { status: 'True', lastTransitionTime: /Z$/ };
    t.match(conditions, [
      { type: 'NamespaceDeletionDiscoveryFailure', status: 'False' },
      { type: 'NamespaceDeletionGroupVersionParsingFailure', status: 'False' },
      { type: 'NamespaceDeletionContentFailure', status: 'False' },
      { ...held, type: 'NamespaceContentRemaining', message: /configmaps\. has 1 resource/ },
      { ...held, type: 'NamespaceFinalizersRemaining', message: /a\.b\/c in 1 resource/ },
    ]);
    break;
  }
  await close();
  await api.patch(`${url}/a`, 'merge', { metadata: { finalizers: null } });
  await api.untilGone('/api/v1/namespaces/n');
});

t.test('the other content of a namespace stays for as long as a Pod does (K87)', async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  const url = '/api/v1/namespaces/n';
  await api.post('/api/v1/namespaces', { metadata: { name: 'n' } });
  await api.post(`${url}/configmaps`, configMap('a'));
  await api.post(`${url}/pods`, {
    metadata: { name: 'p', finalizers: ['a.b/c'] },
    spec: { containers: [{ name: 'c', image: 'i' }] },
  });
  await api.delete(url);
  await api.until(async () => (await api.get(url)).text.includes('pods. has 1 resource'));
  t.equal((await api.get(`${url}/configmaps/a`)).status, 200);
  await api.patch(`${url}/pods/p`, 'merge', { metadata: { finalizers: null } });
  await api.untilGone(url);
  t.equal((await api.get(`${url}/configmaps/a`)).status, 404);
});

t.test('a new server finishes a namespace deletion that another one began', async (t) => {
  const first = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  await first.post('/api/v1/namespaces', { metadata: { name: 'n' } });
  const url = '/api/v1/namespaces/n/configmaps';
  await first.post(url, configMap('a', { finalizers: ['a.b/c'] }));
  await first.delete('/api/v1/namespaces/n');
  await first.until(async () => 'deletionTimestamp' in (await first.get(`${url}/a`)).json.metadata);
  const again = await first.delete('/api/v1/namespaces/n?orphanDependents=false');
  t.notMatch(again.text, 'foregroundDeletion', 'a repeated delete sets no policy');
  await first.close();

  const second = await startTestApi(t, { kv: first.kv, controllers: CONTROLLER_NAMES });
  t.match((await second.get('/api/v1/namespaces/n')).json.status, { phase: 'Terminating' });
  await second.patch(`${url}/a`, 'merge', { metadata: { finalizers: null } });
  await t.resolves(second.untilGone('/api/v1/namespaces/n'));
});

t.test(
  'an Event expires after an hour, and watchers see its deletion (K18, K80, T4)',
  async (t) => {
    const api = await startTestApi(t);
    const url = '/api/v1/namespaces/default/events';
    const involvedObject = { kind: 'Pod', namespace: 'default', name: 'p' };
    await api.post(url, { metadata: { name: 'e' }, involvedObject, reason: 'Started' });
    const { next } = await api.watch(`${url}?watch=1&resourceVersion=0&timeoutSeconds=9999`);
    const added = await next();
    for (let minute = 1; minute < 60; minute++) {
      api.clock.advance(60_000);
      // Each cache has requested the store's progress, and a real store responds in real time.
      await api.kv.currentRevision();
    }
    api.clock.advance(59_000);
    t.equal((await api.get(`${url}/e`)).status, 200);
    api.clock.advance(200_000);
    const deleted = await next();
    t.match(deleted, { type: 'DELETED', object: { reason: 'Started', involvedObject } });
    const versions = [deleted, added].map(({ object }) => Number(object.metadata.resourceVersion));
    t.ok((versions[0] ?? 0) > (versions[1] ?? 0), 'with the revision of its end');
    t.equal((await api.get(`${url}/e`)).status, 404);
  },
);

t.test('in a full store a deletion succeeds, or its error gives the remedy (S27)', async (t) => {
  const api = await startTestApi(t);
  const containers = [{ name: 'c', image: 'i' }];
  await api.post(PODS, { metadata: { name: 'pending' }, spec: { containers } });
  await api.post(PODS, { metadata: { name: 'bound' }, spec: { containers, nodeName: 'n' } });
  await api.post(CM, configMap('held', { finalizers: ['a.io/b'] }));
  await api.post('/api/v1/namespaces', { metadata: { name: 'junk' } });
  api.kv.optimisticPut = () => Promise.reject(storeError('STORE_NO_SPACE', 'full'));
  t.equal((await api.delete(`${PODS}/pending`)).status, 200);
  t.match((await api.delete(`${PODS}/bound`)).json, { code: 500, message: /--grace-period=0/ });
  t.equal((await api.delete(`${PODS}/bound`, { gracePeriodSeconds: 0 })).status, 200);
  t.same((await api.get(PODS)).json.items, []);
  t.match((await api.delete(`${CM}/held`)).json.message, /has finalizers \(a\.io\/b\)/);
  t.equal((await api.get(`${CM}/held`)).status, 200);
  const { message } = (await api.delete('/api/v1/namespaces/junk')).json;
  t.match(message, /NOSPACE.*kubectl delete configmaps,\S+ --all --force --namespace junk/);
});

const MARKED = { deletionTimestamp: '2015-01-01T00:00:00Z' };

verdicts(
  'the status of a namespace that was created with a deletionTimestamp',
  { kubernetes: [422, 200], keelson: [200, 422] },
  async (api) => {
    const path = '/api/v1/namespaces/a';
    await api.apply(path, 'm', named(MARKED, { apiVersion: 'v1', kind: 'Namespace' }));
    const write = async (phase: string) =>
      (await api.patch(`${path}/status`, 'merge', { status: { phase } })).status;
    return [await write(''), await write('Terminating')];
  },
);

verdicts(
  "a deletionTimestamp in a write to an APIService's status",
  { kubernetes: 422 },
  async (api) => {
    const path = '/apis/apiregistration.k8s.io/v1/apiservices';
    const spec = { group: 'a.io', version: 'v1', groupPriorityMinimum: 1, versionPriority: 1 };
    await api.post(path, named({ name: 'v1.a.io' }, { spec }));
    return (await api.patch(`${path}/v1.a.io/status`, 'merge', { metadata: MARKED })).status;
  },
);
