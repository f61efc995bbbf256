/** managedFields and server-side apply through `handle` (K54, K55). */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { startTestApi, type TestBody } from './test-support/test-api';

const CM = '/api/v1/namespaces/default/configmaps';
const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';
const SCALERS = 'namespaces/default/horizontalpodautoscalers';

const configMap = (data: TestBody, more: TestBody = {}): TestBody => ({
  kind: 'ConfigMap',
  apiVersion: 'v1',
  metadata: { name: 'a', ...more },
  data,
});

const deployment = (spec: TestBody, container: TestBody): TestBody => ({
  kind: 'Deployment',
  apiVersion: 'apps/v1',
  metadata: { name: 'd' },
  spec: {
    selector: { matchLabels: { app: 'd' } },
    template: {
      metadata: { labels: { app: 'd' } },
      spec: { containers: [{ name: 'c', image: 'i', ...container }] },
    },
    ...spec,
  },
});

t.test(
  'plain writes are owned by their fieldManager, or else their user agent (K54)',
  async (t) => {
    const api = await startTestApi(t);
    const headers = { 'user-agent': 'kubectl/v1.36.0 (linux/amd64)' };
    const body = deployment({ replicas: 2 }, { ports: [{ containerPort: 80 }] });
    const created = await api.call('POST', DEPLOYMENTS, { body, headers });
    const [entry = {}] = created.json.metadata.managedFields ?? [];
    t.match(entry, { manager: 'kubectl', operation: 'Update', apiVersion: 'apps/v1' });
    t.match(entry, { fieldsType: 'FieldsV1', time: /Z$/ });
    t.match(entry['fieldsV1'], {
      'f:spec': {
        'f:replicas': Object,
        'f:strategy': {
          'f:rollingUpdate': { '.': Object, 'f:maxSurge': Object },
          'f:type': Object,
        },
        'f:template': {
          'f:spec': {
            'f:containers': {
              'k:{"name":"c"}': {
                '.': Object,
                'f:ports': {
                  '.': Object,
                  'k:{"containerPort":80,"protocol":"TCP"}': { '.': Object },
                },
              },
            },
          },
        },
      },
    });
    const scale = { spec: { replicas: 5 } };
    await api.patch(`${DEPLOYMENTS}/d/scale?fieldManager=hpa`, 'merge', scale);
    await api.patch(`${DEPLOYMENTS}/d/status?fieldManager=ctl`, 'merge', {
      spec: { paused: true },
      status: { replicas: 5 },
    });
    const { json } = await api.get(`${DEPLOYMENTS}/d`);
    t.match(json.metadata.managedFields, [
      { manager: 'hpa', subresource: 'scale', fieldsV1: { 'f:spec': { 'f:replicas': Object } } },
      { manager: 'ctl', subresource: 'status', fieldsV1: { 'f:status': { 'f:replicas': Object } } },
      { manager: 'kubectl' },
    ]);
    t.equal(json.metadata.managedFields?.[0]?.['time'], undefined);
    t.notMatch(json.metadata.managedFields?.[1]?.['fieldsV1'], { 'f:spec': Object });
    t.notMatch(json.metadata.managedFields?.[2], {
      fieldsV1: { 'f:spec': { 'f:replicas': Object } },
    });
  },
);

t.test(
  'apply creates, skips no-op writes, and reports conflicts with causes (K44, K55)',
  async (t) => {
    const api = await startTestApi(t);
    const body = deployment({ replicas: 1 }, { ports: [{ containerPort: 80 }] });
    const created = await api.apply(`${DEPLOYMENTS}/d`, 'one', body);
    t.equal(created.status, 201);
    api.clock.advance(5000);
    const again = await api.apply(`${DEPLOYMENTS}/d`, 'one', body);
    t.same([again.status, again.json], [200, created.json], 'not even a time changes');
    const other = { ...deployment({ replicas: 2 }, { image: 'j' }) };
    const refused = await api.apply(`${DEPLOYMENTS}/d`, 'two', other);
    t.match(refused.json, {
      code: 409,
      reason: 'Conflict',
      message:
        'Apply failed with 2 conflicts: conflicts with "one":\n' +
        '- .spec.replicas\n- .spec.template.spec.containers[name="c"].image',
      details: {
        causes: [
          {
            reason: 'FieldManagerConflict',
            message: 'conflict with "one"',
            field: '.spec.replicas',
          },
          Object,
        ],
      },
    });
    const forced = await api.apply(`${DEPLOYMENTS}/d`, 'two&force=true', other);
    t.match(forced.json, { spec: { replicas: 2 }, metadata: { generation: 2 } });
    const yaml = 'kind: ConfigMap\napiVersion: v1\nmetadata: {name: a}\ndata: {k: v}\n';
    t.equal((await api.apply(`${CM}/a`, 'y&dryRun=All', yaml)).status, 201);
    t.equal((await api.get(`${CM}/a`)).status, 404);
    const scale = { kind: 'Scale', apiVersion: 'autoscaling/v1', metadata: { name: 'd' } };
    const scaled = { ...scale, spec: { replicas: 7 } };
    t.match((await api.apply(`${DEPLOYMENTS}/d/scale`, 'hpa', scaled)).json, {
      message: 'Apply failed with 1 conflict: conflict with "two": .spec.replicas',
    });
    t.match((await api.apply(`${DEPLOYMENTS}/d/scale`, 'hpa&force=1', scaled)).json, scaled);
  },
);

t.test('/scale sees only the replicas and their managers (K46, K55)', async (t) => {
  const api = await startTestApi(t);
  const url = `${DEPLOYMENTS}/d`;
  await api.apply(url, 'one', deployment({}, {}));
  await api.patch(`${url}/scale?fieldManager=hpa`, 'merge', { spec: { replicas: 3 } });
  const claimed = await api.apply(url, 'one&dryRun=All', deployment({ replicas: 2 }, {}));
  t.equal(claimed.status, 200, 'an update of unowned replicas leaves them unowned');

  const metadata = { name: 'd', labels: { of: 'scale' } };
  const scale = { kind: 'Scale', apiVersion: 'autoscaling/v1', metadata };
  const steps = [
    { manager: 'a', spec: { replicas: 4 }, status: 409, replicas: 3 },
    { manager: 'a&force=true', spec: {}, status: 200, replicas: 3 },
    { manager: 'a&force=true', spec: { replicas: 4 }, status: 200, replicas: 4 },
    { manager: 'a', spec: { replica: 5 }, status: 500, replicas: 4 },
    { manager: 'a', spec: {}, status: 200, replicas: 4 },
    // As in Kubernetes, `a` keeps the replicas while it owns any field of the Scale.
    { manager: 'b', spec: { replicas: 2 }, status: 409, replicas: 4 },
    { manager: 'b&force=true', spec: { replicas: 2 }, status: 200, replicas: 2 },
  ];
  for (const { manager, spec, status, replicas } of steps) {
    t.equal((await api.apply(`${url}/scale`, manager, { ...scale, spec })).status, status);
    t.has((await api.get(url)).json, { spec: { replicas } });
  }
  t.notOk('labels' in (await api.get(url)).json.metadata);
});

t.test('an apply with empty fields takes none from other managers (K55)', async (t) => {
  const api = await startTestApi(t);
  const theirs = { annotations: { by: 'them' }, finalizers: ['example.com/theirs'] };
  await api.call('POST', CM, { body: configMap({ k: 'v' }, theirs) });
  const body = { ...configMap({}, { annotations: null, finalizers: null }), data: null };
  const applied = await api.apply(`${CM}/a`, 'm', body);
  t.match(applied, { status: 200, json: { metadata: theirs, data: { k: 'v' } } });
  await api.call('POST', DEPLOYMENTS, { body: deployment({ replicas: 5 }, {}) });
  const scaled = await api.apply(`${DEPLOYMENTS}/d`, 'm', deployment({ replicas: null }, {}));
  t.match(scaled, { status: 409, json: { details: { causes: [{ field: '.spec.replicas' }] } } });
});

t.test('a configuration that cannot be applied is rejected as in Kubernetes (K55)', async (t) => {
  const api = await startTestApi(t);
  const good = configMap({ k: 'v' });
  const cases: readonly [query: string, body: unknown, code: number, message: RegExp][] = [
    ['', good, 422, /^PatchOptions.*fieldManager: Required value: is required for apply patch$/],
    ['m', '{', 400, /^error decoding patch: /],
    ['m', { ...good, kind: 'Pod' }, 400, /^invalid object type: \/v1, Kind=Pod$/],
    ['m', {}, 400, /^invalid object type: \/, Kind=$/],
    ['m', configMap({}, { managedFields: [] }), 400, /^metadata.managedFields must be nil$/],
    ['m', configMap({}, { name: 'b' }), 400, /name of the object \(b\) does not match the name on/],
    ['m', configMap({}, { uid: 'x' }), 409, /uid mismatch: .* uid x, and no existing object was/],
    [
      'm',
      { ...good, zz: 1 },
      500,
      /^failed to create typed patch object \(\/a; \/v1, Kind=ConfigMap\): \.zz: field not/,
    ],
  ];
  for (const [query, body, code, message] of cases) {
    t.match((await api.apply(`${CM}/a`, query, body)).json, { code, message }, String(message));
  }
  t.equal((await api.get(`${CM}/a`)).status, 404, 'nothing was written');
});

t.test('a kind that is served in two versions has field ownership in both (K55)', async (t) => {
  const api = await startTestApi(t);
  const spec = {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' },
    maxReplicas: 5,
  };
  const scaler = { kind: 'HorizontalPodAutoscaler', metadata: { name: 'h' } };
  const v1 = { ...scaler, apiVersion: 'autoscaling/v1' };
  const v2 = { ...scaler, apiVersion: 'autoscaling/v2' };
  const cpu = { targetCPUUtilizationPercentage: 50 };
  await api.apply(`/apis/autoscaling/v1/${SCALERS}/h`, 'one', { ...v1, spec: { ...spec, ...cpu } });
  const metrics = [
    {
      type: 'Resource',
      resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 60 } },
    },
  ];
  const url = `/apis/autoscaling/v2/${SCALERS}/h`;
  t.match((await api.apply(url, 'two', { ...v2, spec: { ...spec, metrics } })).json, {
    message: /conflict with "one": \.spec\.targetCPUUtilizationPercentage$/,
  });
  await api.apply(url, 'two', { ...v2, spec });
  await api.apply(`/apis/autoscaling/v1/${SCALERS}/h`, 'one', { ...v1, spec });
  const fallback = { resource: { target: { averageUtilization: 80 } } };
  t.match((await api.get(url)).json.spec, { metrics: [fallback] }, 'gone with its one owner');
});

t.test('PUT and apply cannot create an object without the create permission (K72)', async (t) => {
  const api = await startTestApi(t, {
    authorizer: () => ({
      authorize: ({ verb, user }) =>
        Promise.resolve({ isAllowed: user.name !== 'editor' || verb !== 'create', reason: '' }),
    }),
  });
  const headers = { 'content-type': 'application/apply-patch+yaml', 'x-user': 'editor' };
  const body = configMap({ k: 'v' });
  const applied = await api.call('PATCH', `${CM}/a?fieldManager=m`, { body, headers });
  t.match(applied.json, {
    code: 403,
    message: /User "editor" cannot create resource "configmaps"/,
  });
  const role = { metadata: { name: 'r' } };
  const put = await api.call('PUT', '/apis/rbac.authorization.k8s.io/v1/clusterroles/r', {
    body: role,
    headers: { 'x-user': 'editor' },
  });
  t.equal(put.json.code, 403);
});

t.test('an apply to a subresource of a missing object fails (K46, K55)', async (t) => {
  const api = await startTestApi(t);
  const path = '/apis/apps/v1/namespaces/default/deployments/a';
  const status = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'a' } };
  const scale = { ...status, apiVersion: 'autoscaling/v1', kind: 'Scale', spec: { replicas: 1 } };
  for (const [part, body] of Object.entries({ status, scale })) {
    const { json } = await api.apply(`${path}/${part}`, 'm', body);
    t.match(json, { code: 404, message: 'deployments.apps "a" not found' }, part);
  }
});

t.test('unreadable managedFields block only an apply (K54, K55)', async (t) => {
  const api = await startTestApi(t);
  const bad = { operation: 'Update', apiVersion: 'v1', fieldsType: 'FieldsV1' };
  const lists = [[{ ...bad, fieldsV1: { 'f:a': 1 } }], [{ ...bad, operation: 'x' }]];
  for (const [i, managedFields] of lists.entries()) {
    const name = `corrupt-${String(i)}`;
    const metadata = { name, namespace: 'default', uid: name, managedFields };
    const value = utf8(JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata }));
    await api.kv.commit([{ key: utf8(`/registry/configmaps/default/${name}`), value }]);
    const url = `/api/v1/namespaces/default/configmaps/${name}`;
    const configuration = { apiVersion: 'v1', kind: 'ConfigMap', data: { a: '1' } };
    const refused = await api.apply(url, 'm', configuration);
    t.match(refused.json, { code: 500, message: /^failed to decode managed fields: / });
    const written = await api.patch(url, 'merge', { data: { b: '2' } });
    t.equal(written.status, 200, written.text);
    t.match((await api.apply(url, 'm', configuration)).json, { data: { a: '1', b: '2' } });
  }
});

t.test('a duplicate ownerReference is dropped with a warning (K38, K54)', async (t) => {
  const api = await startTestApi(t);
  const owner = { apiVersion: 'v1', kind: 'Pod', name: 'p', uid: 'u' };
  const other = { ...owner, name: 'q', uid: 'v' };
  const twice = configMap({}, { ownerReferences: [owner, other, owner] });
  const metadata = { ownerReferences: [owner, other, owner, other] };
  for (const [write, uids] of [
    [() => api.post(CM, twice), 'u'],
    [() => api.put(`${CM}/a`, twice), 'u'],
    [() => api.patch(`${CM}/a`, 'merge', { metadata }), 'u, v'],
  ] as const) {
    const { json, headers } = await write();
    t.same(json.metadata, { ...json.metadata, ownerReferences: [owner, other] });
    t.match(headers['warning'], [new RegExp(`duplicate UID\\(s\\) observed: ${uids}"$`)]);
    t.equal(json.metadata.managedFields?.length, 1);
  }
});

t.test('an applied field conflicts even if conversion would undo its change (K55)', async (t) => {
  const api = await startTestApi(t);
  const url = '/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers/a';
  const head = {
    apiVersion: 'autoscaling/v1',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'a' },
  };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' };
  await api.apply(url, 'first', { ...head, spec: { scaleTargetRef, maxReplicas: 2 } });
  await api.patch(`${url}/status`, 'merge', { status: { currentCPUUtilizationPercentage: 40 } });
  const changed = { ...head, status: { currentCPUUtilizationPercentage: 41 } };
  t.equal((await api.apply(`${url}/status`, 'second', changed)).status, 409);
});

t.test('the last-applied annotation is written as Go writes JSON (K55)', async (t) => {
  const api = await startTestApi(t);
  const key = 'kubectl.kubernetes.io/last-applied-configuration';
  await api.post(CM, { metadata: { name: 'a', annotations: { [key]: '{}' } } });
  const { json } = await api.apply(`${CM}/a`, 'kubectl', {
    kind: 'ConfigMap',
    apiVersion: 'v1',
    metadata: { name: 'a', annotations: null },
    data: { b: '<&>' },
  });
  t.same((json.metadata as { annotations?: object }).annotations, {
    [key]:
      '{"apiVersion":"v1","data":{"b":"\\u003c\\u0026\\u003e"},"kind":"ConfigMap","metadata":{"name":"a"}}\n',
  });
});

t.test('the last-applied annotation is kept for as long as it fits (K55)', async (t) => {
  const api = await startTestApi(t);
  const key = 'kubectl.kubernetes.io/last-applied-configuration';
  const first = configMap({ filler: 'x'.repeat(150_000) });
  await api.post(CM, {
    ...first,
    metadata: { name: 'a', annotations: { [key]: JSON.stringify(first) } },
  });
  const isKeptWith = async (filler: string) => {
    const { text, status } = await api.apply(
      `${CM}/a`,
      'kubectl&force=true',
      configMap({ filler }),
    );
    t.equal(status, 200);
    return text.includes(`"${key}":`);
  };
  t.equal(await isKeptWith('y'.repeat(150_000)), true);
  t.equal(await isKeptWith('é'.repeat(150_000)), false, 'the limit is in bytes');
});

t.test('the default for an empty allocatable has no manager (K54)', async (t) => {
  const api = await startTestApi(t);
  const node = (cpu: string) => ({
    metadata: { name: 'n' },
    status: { capacity: { cpu }, allocatable: {} },
  });
  await api.post('/api/v1/nodes', node('1'));
  const { json, text } = await api.put('/api/v1/nodes/n/status', node('2'));
  t.match(json.status, { allocatable: { cpu: '2' } });
  t.notMatch(text, 'f:allocatable');
});
