/** PATCH and scale through `handle`, by rule. */
import t from 'tap';
import { CONTROLLER_NAMES } from './controllers';
import { configMap, deployment } from './test-support/bodies';
import { startTestApi, type TestBody } from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';
const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';

t.test('merge and JSON patches, their errors, and rejected patches (K52)', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, configMap('a'));
  const merged = await api.patch(`${CM}/a`, 'merge', {
    data: { a: null, n: '1' },
    metadata: { labels: { x: 'y' } },
  });
  t.match(merged.json, { data: { n: '1' }, metadata: { labels: { x: 'y' } } });
  t.notOk('a' in merged.json.data);
  const added = await api.patch(`${CM}/a`, 'json', [{ op: 'add', path: '/data/z', value: '2' }]);
  t.match(added.json.data, { n: '1', z: '2' });
  const failed = await api.patch(`${CM}/a`, 'json', [{ op: 'test', path: '/data/z', value: '3' }]);
  t.match(failed.json, {
    code: 422,
    reason: 'Invalid',
    message: 'the server rejected our request due to an error in our request',
  });
  t.strictSame((failed.json as { details?: object }).details, {});
  const many = Array.from({ length: 10_001 }, () => ({ op: 'remove', path: '/x' }));
  t.match((await api.patch(`${CM}/a`, 'json', many)).json, { code: 413 });
  t.match((await api.patch(`${CM}/zz`, 'merge', {})).json, { code: 404 });
  t.match((await api.patch(`${CM}/a`, 'merge', { metadata: { resourceVersion: '1' } })).json, {
    code: 409,
  });
  const headers = { 'content-type': 'application/json' };
  t.match((await api.call('PATCH', `${CM}/a`, { body: '{}', headers })).json, {
    code: 415,
    message: /accepted media types include: application\/json-patch\+json, /,
  });
  t.equal(
    (await api.patch(`${CM}/a`, 'merge', { data: { s: 5 } })).status,
    422,
    'the result is typed',
  );
});

t.test('copies in a JSON patch cannot grow an object without bound (K52)', async (t) => {
  const api = await startTestApi(t);
  const path = '/apis/apps/v1/namespaces/default/controllerrevisions';
  await api.post(path, { metadata: { name: 'r' }, revision: 1, data: { a: 'x' } });
  const copies = (count: number): unknown[] =>
    Array.from({ length: count }, (_, i) => ({ op: 'copy', from: '/data', path: `/data/b${i}` }));
  t.match((await api.patch(`${path}/r`, 'json', copies(60))).json, {
    code: 422,
    message: 'the server rejected our request due to an error in our request',
  });
  // A few copies are allowed; the result is rejected because revisions are immutable.
  t.match((await api.patch(`${path}/r`, 'json', copies(5))).json, {
    message: /^ControllerRevision.apps "r" is invalid: data: .*: field is immutable$/,
  });
});

t.test('the longest patches do not block the server (K52)', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, configMap('a'));
  const each = <T>(make: (i: number) => T): T[] =>
    Array.from({ length: 10_000 }, (_, i) => make(i));
  const operations = each((i) => ({ op: 'add', path: `/data/k${String(i)}`, value: 'v' }));
  const first = { ...operations[0], path: '/data', value: {} };
  const filled = await api.patch(`${CM}/a`, 'json', [first, ...operations.slice(1)]);
  t.equal(Object.keys(filled.json.data).length, 9_999);
  const finalizers = each((i) => `a.b/${String(i)}`);
  // A quadratic search for each item would take a minute.
  for (const metadata of [{ finalizers }, { '$deleteFromPrimitiveList/finalizers': finalizers }]) {
    const { status, json } = await api.patch(`${CM}/a`, 'strategic', { metadata });
    t.equal(status, 200);
    const isFull = 'finalizers' in metadata;
    t.equal(json.metadata.finalizers?.length, isFull ? 10_000 : undefined);
  }
});

t.test('a patch cannot change the kind, and force is only for apply', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, configMap('a'));
  t.match((await api.patch(`${CM}/a`, 'merge', { kind: 'Pod' })).json, {
    code: 422,
    message: /patch: Invalid value.*Pod in version "v1" cannot be handled as a ConfigMap/,
  });
  t.match((await api.patch(`${CM}/a?force=true`, 'merge', {})).json, {
    code: 422,
    message: /force: Forbidden: may not be specified for non-apply patch/,
  });
});

t.test('a patch that changes the name or namespace is 400 (K43)', async (t) => {
  const api = await startTestApi(t);
  await api.post(DEPLOYMENTS, deployment('d'));
  const cases: readonly [TestBody, string][] = [
    [{ name: 'e' }, 'the name of the object (e) does not match the name on the URL (d)'],
    [
      { name: null },
      'the name of the object (d based on URL) was undeterminable: name must be provided',
    ],
    [
      { namespace: 'x' },
      'the namespace of the provided object does not match the namespace sent on the request',
    ],
  ];
  for (const [metadata, message] of cases) {
    for (const url of [`${DEPLOYMENTS}/d`, `${DEPLOYMENTS}/d/status`, `${DEPLOYMENTS}/d/scale`]) {
      t.match((await api.patch(url, 'merge', { metadata })).json, { code: 400, message }, url);
    }
  }
  const same = { metadata: { name: 'd', namespace: null } };
  t.equal((await api.patch(`${DEPLOYMENTS}/d`, 'merge', same)).status, 200);
});

t.test('a strategic merge patch merges lists by their key (K53)', async (t) => {
  const api = await startTestApi(t);
  await api.post(DEPLOYMENTS, deployment('d'));
  const containers = [{ name: 'side', image: 'j' }];
  const change = { spec: { template: { spec: { containers } } } };
  const { json } = await api.patch(`${DEPLOYMENTS}/d`, 'strategic', change);
  t.match(json, {
    spec: { template: { spec: { containers: [{ name: 'side' }, { name: 'c' }] } } },
  });
  const gone = {
    spec: { template: { spec: { containers: [{ $patch: 'delete', name: 'side' }] } } },
  };
  const { json: after } = await api.patch(`${DEPLOYMENTS}/d`, 'strategic', gone);
  t.match(after, { spec: { template: { spec: { containers: [{ name: 'c' }] } } } });
});

t.test('a patch conflicts with other writers only if it has a resourceVersion (K52)', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, configMap('a', { data: {} }));
  const patches = Array.from({ length: 12 }, (_, i) =>
    api.patch(`${CM}/a`, 'merge', { data: { [`k${i}`]: 'v' } }),
  );
  for (const { status } of await Promise.all(patches)) t.equal(status, 200);
  t.equal(Object.keys((await api.get(`${CM}/a`)).json.data).length, 12);
});

t.test('scale reads and writes the replicas of its parent (K46)', async (t) => {
  const api = await startTestApi(t);
  await api.post(DEPLOYMENTS, deployment('d'));
  const { json } = await api.get(`${DEPLOYMENTS}/d/scale`);
  t.match(json, {
    kind: 'Scale',
    apiVersion: 'autoscaling/v1',
    spec: { replicas: 1 },
    status: { selector: 'app=d' },
  });
  const patched = await api.patch(`${DEPLOYMENTS}/d/scale`, 'merge', { spec: { replicas: 4 } });
  t.match(patched.json, { kind: 'Scale', spec: { replicas: 4 } });
  t.match(
    (await api.put(`${DEPLOYMENTS}/d/scale`, json)).json,
    { code: 409 },
    'the parent has moved on',
  );
  t.match((await api.get(`${DEPLOYMENTS}/d`)).json, {
    spec: { replicas: 4 },
    metadata: { generation: 2 },
  });
  t.match((await api.patch(`${DEPLOYMENTS}/d/scale`, 'merge', { spec: { replicas: -1 } })).json, {
    code: 422,
    message: /spec\.replicas/,
  });
});

t.test('no patch nests an object beyond the depth limit', async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  });
  const widgets = '/apis/example.com/v1/widgets';
  await api.until(async () => (await api.get(widgets)).status === 200);
  const widget = (name: string, spec: object) => ({
    apiVersion: 'example.com/v1',
    kind: 'Widget',
    metadata: { name },
    spec,
  });
  const nested = (levels: number, name = 'a'): object =>
    levels === 1 ? {} : { [name]: nested(levels - 1, name) };
  const path = `${widgets}/deep`;
  // The object and its spec are two levels, so the innermost one is at 992.
  t.equal((await api.post(widgets, widget('deep', { open: nested(990) }))).status, 201);
  const inner = (levels: number) => `/spec/open${'/a'.repeat(levels)}`;
  const add = (at: number, levels: number) => ({
    op: 'add',
    path: inner(at),
    value: nested(levels),
  });
  const json = async (...operations: object[]) => (await api.patch(path, 'json', operations)).json;
  const tooDeep = { code: 422, message: 'exceeds the max depth of 1000' };
  t.match(await json(add(990, 900)), tooDeep);
  t.match(await json(add(990, 9)), tooDeep);
  t.match(await json({ op: 'copy', from: inner(1), path: inner(990) }), tooDeep);
  const aside = { op: 'add', path: '/spec/open/b', value: nested(20) };
  t.match(await json(aside, { op: 'move', from: aside.path, path: inner(990) }), tooDeep);
  const tower = Array.from({ length: 30 }, (_, i) => add(990 + i * 900, 900));
  t.match(await json(...tower), tooDeep);
  t.match(await json(...tower, { op: 'copy', from: inner(1), path: aside.path }), { code: 422 });
  t.equal((await json(add(990, 8))).kind, 'Widget', 'exactly at the limit');
  const label = { op: 'add', path: '/metadata/labels', value: { a: 'b' } };
  t.equal((await json(label)).kind, 'Widget', 'although its managedFields are deeper');

  // The other patches cannot be deeper than both the object and their own body.
  const apply = (target: string, body: object, type: string) =>
    api.call('PATCH', `${target}?fieldManager=m`, {
      body: JSON.stringify(body),
      headers: { 'content-type': `application/${type}` },
    });
  for (const [type, name] of [
    ['merge-patch+json', 'm'],
    ['apply-patch+yaml', 'y'],
  ] as const) {
    const body = (levels: number) => widget('deep', { open: nested(levels, name) });
    t.equal((await apply(path, body(998), type)).status, 200, type);
    t.match((await apply(path, body(999), type)).json, { code: 400, message: 'max depth' }, type);
  }
  const revisions = '/apis/apps/v1/namespaces/default/controllerrevisions';
  await api.post(revisions, { metadata: { name: 'r' }, revision: 1, data: nested(999) });
  const strategic = async (levels: number) =>
    (await api.patch(`${revisions}/r`, 'strategic', { data: nested(levels) })).status;
  t.same([await strategic(999), await strategic(1000)], [200, 400]);
});
