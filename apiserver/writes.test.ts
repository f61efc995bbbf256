/** Writes through `handle`, by rule: create, update, status. */
import t from 'tap';
import { configMap, deployment } from './test-support/bodies';
import {
  startTestApi,
  type TestAnswer,
  type TestBody,
  type TestDocument,
} from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';
const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';

t.test(
  "create sets server-owned fields and drops the client's values for them (K42)",
  async (t) => {
    const api = await startTestApi(t);
    const metadata = {
      name: 'a',
      uid: 'mine',
      creationTimestamp: null,
      deletionTimestamp: '2020-01-01T00:00:00Z',
      generation: 9,
      managedFields: [{}],
    };
    const { status, json } = await api.post(CM, { ...configMap('a'), metadata });
    t.equal(status, 201);
    t.match(json.metadata, { name: 'a', namespace: 'default', resourceVersion: /^\d+$/ });
    t.match(json.metadata.uid, /^[0-9a-f-]{36}$/);
    t.match(json.metadata.creationTimestamp, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/);
    t.same(
      Object.keys(json.metadata).sort(),
      [
        'creationTimestamp',
        'generation',
        'managedFields',
        'name',
        'namespace',
        'resourceVersion',
        'uid',
      ],
      'a kind that counts no generations keeps the one sent; no deletionTimestamp',
    );
    t.equal((await api.post(DEPLOYMENTS, deployment('d'))).json.metadata.generation, 1);
    t.same((await api.get(`${CM}/a`)).json, json, 'a read returns what the write returned');
  },
);

t.test('create rejects with the messages of Kubernetes (K39, K42)', async (t) => {
  const api = await startTestApi(t);
  await api.post(CM, configMap('a'));
  const cases: readonly [string, string, TestBody, TestBody][] = [
    [
      'again',
      CM,
      configMap('a'),
      {
        code: 409,
        reason: 'AlreadyExists',
        message: 'configmaps "a" already exists',
        details: { name: 'a', kind: 'configmaps' },
      },
    ],
    [
      'with resourceVersion',
      CM,
      configMap('b', { metadata: { resourceVersion: '1' } }),
      { code: 500, message: 'resourceVersion should not be set on objects to be created' },
    ],
    [
      'other namespace',
      CM,
      configMap('b', { metadata: { namespace: 'x' } }),
      {
        code: 400,
        message:
          'the namespace of the provided object does not match the namespace sent on the request',
      },
    ],
    [
      'no name',
      CM,
      { data: {} },
      {
        code: 422,
        reason: 'Invalid',
        message:
          'ConfigMap "" is invalid: metadata.name: Required value: name or generateName is required',
        details: { kind: 'ConfigMap' },
      },
    ],
    [
      'absent namespace',
      '/api/v1/namespaces/nope/configmaps',
      configMap('b'),
      { code: 404, message: 'namespaces "nope" not found' },
    ],
    [
      'other kind',
      CM,
      { ...configMap('b'), kind: 'Secret' },
      {
        code: 400,
        message:
          'Secret in version "v1" cannot be handled as a ConfigMap: converting (v1.Secret) to (v1.ConfigMap): unknown conversion',
      },
    ],
    [
      'other version',
      CM,
      { ...configMap('b'), apiVersion: 'v2' },
      {
        code: 400,
        message: 'the API version in the data (v2) does not match the expected API version (v1)',
      },
    ],
  ];
  for (const [name, url, body, expected] of cases) {
    const { status, json } = await api.post(url, body);
    t.equal(status, expected['code'], name);
    t.match(json, { kind: 'Status', apiVersion: 'v1', status: 'Failure' });
    t.strictSame(json.metadata, {});
    t.match(json, expected);
  }
  const withVersion = await api.post(CM, configMap('b', { metadata: { resourceVersion: '1' } }));
  t.notOk('reason' in withVersion.json, 'K42: that 500 has no reason');
  const withNone = await api.post(CM, configMap('b', { metadata: { resourceVersion: '0' } }));
  t.equal(withNone.status, 201, 'K42: version 0 is none');
});

t.test(
  'generateName yields a name, also in a dry run without a resourceVersion (K42, K51)',
  async (t) => {
    const api = await startTestApi(t);
    const generated = { ...configMap(''), metadata: { generateName: 'web-' } };
    const { json } = await api.post(CM, generated);
    t.match(json.metadata, { name: /^web-[a-z0-9]{5}$/, generateName: 'web-' });
    const dry = await api.post(`${CM}?dryRun=All`, generated);
    t.equal(dry.status, 201);
    t.match(dry.json.metadata, { name: /^web-/, uid: /./ });
    t.notOk('resourceVersion' in dry.json.metadata);
    t.equal((await api.get(CM)).json.items.length, 1);
    const wrong = await api.post(`${CM}?dryRun=yes`, generated);
    t.match(wrong.json, {
      code: 422,
      message: /dryRun: Unsupported value: \["yes"\]: supported values: "All"/,
    });
  },
);

t.test('update replaces the object and keeps its stored identity (K43)', async (t) => {
  const api = await startTestApi(t);
  const { json: first } = await api.post(CM, configMap('a'));
  const second = await api.put(`${CM}/a`, configMap('a', { data: { a: 'c' } }));
  t.equal(second.status, 200, 'without a resourceVersion the last write wins');
  t.match(second.json, {
    data: { a: 'c' },
    metadata: { uid: first.metadata.uid, creationTimestamp: first.metadata.creationTimestamp },
  });
  const cases: readonly [string, TestBody, TestBody][] = [
    [
      'stale',
      { ...first },
      {
        code: 409,
        reason: 'Conflict',
        message:
          'Operation cannot be fulfilled on configmaps "a": the object has been modified; please apply your changes to the latest version and try again',
        details: { name: 'a', kind: 'configmaps' },
      },
    ],
    [
      'other uid',
      configMap('a', { metadata: { uid: 'x' } }),
      { code: 409, message: /Precondition failed: UID in precondition: x, UID in object meta: / },
    ],
    [
      'other name',
      configMap('b'),
      { code: 400, message: 'the name of the object (b) does not match the name on the URL (a)' },
    ],
    [
      'other namespace',
      configMap('a', { metadata: { namespace: 'x' } }),
      {
        code: 400,
        message:
          'the namespace of the provided object does not match the namespace sent on the request',
      },
    ],
  ];
  for (const [name, body, expected] of cases)
    t.match((await api.put(`${CM}/a`, body)).json, expected, name);
  t.match((await api.put(`${CM}/zz`, configMap('zz'))).json, {
    code: 404,
    message: 'configmaps "zz" not found',
  });
  const leases = '/apis/coordination.k8s.io/v1/namespaces/default/leases';
  const lease = { metadata: { name: 'l' }, spec: { holderIdentity: 'x' } };
  t.equal((await api.put(`${leases}/l`, lease)).status, 201, 'leases are created by PUT');
  t.match((await api.put(`${leases}/l`, lease)).json, {
    code: 422,
    message:
      'leases.coordination.k8s.io "l" is invalid: metadata.resourceVersion: Invalid value: 0: must be specified for an update',
    details: { kind: 'leases' },
  });
});

t.test('a create-on-update fails if it has the uid of a deleted object (K43)', async (t) => {
  const api = await startTestApi(t);
  const url = '/api/v1/namespaces/default/limitranges/a';
  const named = (metadata: TestBody): TestBody => ({ metadata: { name: 'a', ...metadata } });
  const body = { apiVersion: 'v1', kind: 'LimitRange', ...named({ resourceVersion: '7' }) };
  const cases: readonly [string, () => Promise<TestAnswer>, number][] = [
    ['with a uid', () => api.put(url, named({ uid: 'u' })), 409],
    ['with both', () => api.put(url, named({ uid: 'u', resourceVersion: '7' })), 409],
    ['with a resourceVersion', () => api.put(url, body), 201],
    ['applied with a resourceVersion', () => api.apply(url, 'm', body), 201],
  ];
  for (const [name, write, status] of cases) {
    const { json, ...answer } = await write();
    t.equal(answer.status, status, name);
    const why = /Precondition failed: UID in precondition: u, UID in object meta: $/;
    if (status === 409) t.match(json, { reason: 'Conflict', message: why });
    await api.delete(url);
  }
});

t.test('no write changes the creationTimestamp (K43)', async (t) => {
  const api = await startTestApi(t);
  const { json } = await api.post(DEPLOYMENTS, deployment('d'));
  const { creationTimestamp } = json.metadata;
  const metadata = { name: 'd', creationTimestamp: '2020-01-01T00:00:00Z' };
  const body = { ...deployment('d'), metadata };
  const url = `${DEPLOYMENTS}/d`;
  for (const answer of [
    await api.put(url, body),
    await api.put(`${url}/status`, body),
    await api.patch(url, 'merge', { metadata }),
    await api.apply(url, 'm', { apiVersion: 'apps/v1', kind: 'Deployment', metadata }),
  ]) {
    t.match(answer, { status: 200, json: { metadata: { creationTimestamp } } });
  }
});

t.test('an update must name its object, so an empty body erases nothing (K43)', async (t) => {
  const api = await startTestApi(t);
  const created = await api.post(CM, configMap('a'));
  t.match((await api.put(`${CM}/a`, {})).json, {
    code: 400,
    message: 'the name of the object (a based on URL) was undeterminable: name must be provided',
  });
  t.same((await api.get(`${CM}/a`)).json, created.json);
});

t.test('identical content is not written: same resourceVersion, no event (K44, T11)', async (t) => {
  const api = await startTestApi(t);
  const { json } = await api.post(DEPLOYMENTS, deployment('d'));
  const { revision } = api.kv;
  t.equal(
    (await api.put(`${DEPLOYMENTS}/d`, deployment('d'))).json.metadata.resourceVersion,
    json.metadata.resourceVersion,
  );
  t.equal((await api.put(`${DEPLOYMENTS}/d`, json)).status, 200);
  t.equal((await api.patch(`${DEPLOYMENTS}/d`, 'merge', { spec: { replicas: 1 } })).status, 200);
  t.equal((await api.put(`${DEPLOYMENTS}/d/status`, json)).status, 200);
  t.equal(api.kv.revision, revision);
});

t.test(
  'status and spec are written separately, and status keeps the generation (K45, K46, T17)',
  async (t) => {
    const api = await startTestApi(t);
    await api.post(DEPLOYMENTS, { ...deployment('d'), status: { replicas: 9 } });
    const { json } = await api.get(`${DEPLOYMENTS}/d`);
    t.not(
      (json.status as TestDocument['status'] | undefined)?.replicas,
      9,
      'a new object has no status of the client',
    );
    const both = { ...json, spec: { ...json.spec, replicas: 5 }, status: { replicas: 3 } };
    const status = await api.put(`${DEPLOYMENTS}/d/status`, both);
    t.match(status.json, {
      spec: { replicas: 1 },
      status: { replicas: 3 },
      metadata: { generation: 1 },
    });
    const spec = await api.put(`${DEPLOYMENTS}/d`, {
      ...both,
      status: { replicas: 7 },
      metadata: { name: 'd' },
    });
    t.match(spec.json, {
      spec: { replicas: 5 },
      status: { replicas: 3 },
      metadata: { generation: 2 },
    });
    const patched = await api.patch(`${DEPLOYMENTS}/d/status`, 'merge', {
      status: { replicas: 4 },
      spec: { replicas: 1 },
    });
    t.match(patched.json, {
      spec: { replicas: 5 },
      status: { replicas: 4 },
      metadata: { generation: 2 },
    });
  },
);

t.test('a dry run accepts a new object that has a resourceVersion', async (t) => {
  const api = await startTestApi(t);
  const copy = configMap('copy', { metadata: { resourceVersion: '1' } });
  t.equal((await api.post(`${CM}?dryRun=All`, copy)).status, 201);
});
