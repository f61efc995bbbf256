/** When the registry calls admission and with what. The order and counts are kube-apiserver's. */
import t from 'tap';
import type { AdmissionAttributes, AdmissionPlugin } from '../admission';
import { versionWithSpec, widgetDefinition } from '../crd/schema/test-support/definitions';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { badRequest } from '../machinery/status';
import { startTestApi, type TestApi } from '../test-support/test-api';

const CORE = '/api/v1/namespaces/default';
const MAPS = `${CORE}/configmaps`;
const podSpec = { containers: [{ name: 'c', image: 'i' }] };

type Mutation = (object: KubernetesObject) => KubernetesObject | Promise<KubernetesObject>;

let api: TestApi;
let calls: (AdmissionAttributes & { phase: string })[] = [];
let validated: AdmissionAttributes[] = [];
let mutation: Mutation | undefined;

const recorder: AdmissionPlugin = {
  name: 'Recorder',
  async mutate(attributes) {
    const { object, user } = attributes;
    if (user.name !== 'admin') return object;
    calls.push({ ...attributes, phase: 'mutate' });
    return object && mutation ? mutation(object) : object;
  },
  validate(attributes) {
    validated.push(attributes);
    if (attributes.user.name === 'admin') calls.push({ ...attributes, phase: 'validate' });
    return Promise.resolve();
  },
};

/** A request's response, and the calls of admission that it caused. */
async function admitted<T>(request: () => Promise<T>, mutate?: Mutation) {
  calls = [];
  mutation = mutate;
  const response = await request();
  mutation = undefined;
  return { ...response, calls, phases: calls.map(({ phase }) => phase).join() };
}

const setting =
  (metadata: JsonObject): Mutation =>
  (object) => ({ ...object, metadata: { ...object.metadata, ...metadata } });

t.before(async () => {
  api = await startTestApi(t, {
    admissionPlugins: () => [recorder],
    controllers: ['definition-names', 'definition-removal'],
  });
});

t.test('a create is mutated after field management, and before name and uid are set', async (t) => {
  const body = { metadata: { generateName: 'g-', uid: 'sent' } };
  const { json, calls } = await admitted(() => api.post(`${MAPS}?fieldManager=m`, body));
  const options = { kind: 'CreateOptions', apiVersion: 'meta.k8s.io/v1', fieldManager: 'm' };
  t.same(Object.keys(calls[0]!.object!.metadata).sort(), [
    'generateName',
    'managedFields',
    'namespace',
  ]);
  const { name, uid } = json.metadata;
  t.has(calls, [
    { name: '', options },
    { name, object: { metadata: { uid } } },
  ]);
  const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'applied' } };
  const applied = await admitted(() => api.apply(`${MAPS}/applied`, 'm&force=true', map));
  t.equal(applied.calls[0]?.object?.metadata.namespace, 'default');
  t.same(
    applied.calls.map((call) => call.options),
    [options, options],
  );
});

t.test('an update is admitted once for each attempt', async (t) => {
  const { json } = await api.post(MAPS, { metadata: { name: 'u' } });
  const patch = (a: string) => () => api.patch(`${MAPS}/u`, 'merge', { data: { a } });
  await api.get(MAPS);
  const denied = await admitted(patch('1'), () => Promise.reject(badRequest('no')));
  t.has(denied, { status: 400, phases: 'mutate' });
  const raced = await admitted(patch('2'), async (object) => {
    mutation = undefined;
    const body = { ...json, data: { b: '1' } };
    await api.call('PUT', `${MAPS}/u`, { body, headers: { 'x-user': 'other' } });
    return object;
  });
  t.has(raced, { phases: 'mutate,validate,mutate,validate', json: { data: { a: '2', b: '1' } } });
  t.equal(raced.calls[1]?.object?.metadata.resourceVersion, json.metadata.resourceVersion);
  await api.get(MAPS);
  t.has(await admitted(() => api.put(`${MAPS}/u`, json)), { status: 409, phases: 'mutate' });
});

t.test('a mutation cannot move an object or corrupt its managedFields', async (t) => {
  const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data: { a: '1' } };
  const create = () => api.post(MAPS, map);
  const update = () => api.patch(`${MAPS}/b`, 'merge', {});
  const { json, calls } = await admitted(create, setting({ name: 'b' }));
  t.same([json.metadata.name, calls[1]?.name], ['b', 'a']);
  for (const [request, metadata, code, message] of [
    [create, { namespace: 'kube-system' }, 400, 'does not match the namespace'],
    [update, { namespace: 'kube-system' }, 400, 'does not match the namespace'],
    [update, { name: 'c' }, 422, '"c" is invalid: metadata.name: Invalid value: "c": field is'],
    [update, { resourceVersion: '1' }, 409, 'the object has been modified'],
    [() => api.apply(`${MAPS}/a`, 'm', map), { name: 'c' }, 400, 'does not match the name'],
  ] as const) {
    t.match((await admitted(request, setting(metadata))).json, { code, message });
  }
  const corrupted = await admitted(update, setting({ managedFields: [{ manager: 'x' }] }));
  t.same(corrupted.json, json);
  t.match(String(corrupted.headers['warning']), 'invalid state after admission');
});

t.test('a deletion is admitted once for each write that it makes', async (t) => {
  await api.post(MAPS, { metadata: { name: 'held', finalizers: ['a/b'], labels: { held: '' } } });
  await api.post(`${CORE}/pods`, { metadata: { name: 'unbound' }, spec: podSpec });
  await api.post(`${CORE}/pods`, {
    metadata: { name: 'bound' },
    spec: { ...podSpec, nodeName: 'n' },
  });
  for (const [path, count, first] of [
    ['configmaps/held?dryRun=All', 2, { options: { kind: 'DeleteOptions', dryRun: ['All'] } }],
    ['configmaps?labelSelector=held', 2, { name: '', oldObject: { metadata: { name: 'held' } } }],
    ['configmaps/held', 2, { name: 'held' }],
    ['pods/unbound', 4, { options: { gracePeriodSeconds: 0 } }],
    ['pods/bound', 2, { options: { gracePeriodSeconds: 30 } }],
    ['pods/bound', 0, {}],
  ] as const) {
    await api.get(`${CORE}/${path}`);
    const { calls } = await admitted(() => api.delete(`${CORE}/${path}`));
    t.has([calls.length, calls[0] ?? {}], [count, first], path);
  }
});

t.test(
  'a POST that is not stored is admitted once, and its side effect is not admitted',
  async (t) => {
    const metadata = { name: 'p' };
    await api.post(`${CORE}/pods`, { metadata, spec: podSpec });
    await api.post(`${CORE}/serviceaccounts`, { metadata });
    for (const [url, kind, fields] of [
      [`${CORE}/pods/p/binding`, 'Binding', { target: { name: 'n' } }],
      [`${CORE}/pods/p/eviction`, 'Eviction', {}],
      [`${CORE}/serviceaccounts/p/token`, 'TokenRequest', {}],
      ['/apis/authentication.k8s.io/v1/tokenreviews', 'TokenReview', { spec: { token: 't' } }],
    ] as const) {
      const response = await admitted(() => api.post(url, { metadata, ...fields }));
      t.has(response, { status: 201, phases: 'mutate,validate', calls: [{ object: { kind } }] });
    }
  },
);

t.test('admission of /scale sees and mutates a Scale', async (t) => {
  const url = `${CORE}/replicationcontrollers`;
  const template = { metadata: { labels: { a: 'b' } }, spec: podSpec };
  await api.post(url, { metadata: { name: 'r' }, spec: { template } });
  const { calls } = await admitted(
    () => api.patch(`${url}/r/scale`, 'merge', { spec: { replicas: -1 } }),
    (scale) => ({ ...scale, spec: { replicas: 4 } }),
  );
  const scale = (replicas: number) => ({ kind: 'Scale', spec: { replicas } });
  t.has(calls, [
    { kind: { group: 'autoscaling', kind: 'Scale' }, object: scale(-1), oldObject: scale(1) },
    { object: scale(4), oldObject: scale(1) },
  ]);
  t.has((await api.get(`${url}/r`)).json.spec, { replicas: 4 });
});

t.test("a built-in kind is admitted in the request's version", async (t) => {
  const url = '/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers';
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' };
  const spec = { scaleTargetRef, maxReplicas: 2, targetCPUUtilizationPercentage: 50 };
  const { calls } = await admitted(
    () => api.post(url, { metadata: { name: 'h' }, spec }),
    (object) => ({
      ...object,
      spec: { ...spec, minReplicas: 1, targetCPUUtilizationPercentage: 60 },
    }),
  );
  const { object, versions, kind } = calls[0]!;
  const v2 = (averageUtilization: number) => ({
    apiVersion: 'autoscaling/v2',
    spec: { metrics: [{ resource: { target: { averageUtilization } } }] },
  });
  t.has(object, { apiVersion: 'autoscaling/v1', spec });
  t.has(await versions!.convert(object!, versions!.equivalents[0]!.kind), v2(50));
  t.has((await api.get(`${url.replace('v1', 'v2')}/h`)).json, v2(60));
  t.same(versions!.decode({ spec: { ...spec, x: 1 } }, kind)['spec'], { ...spec, minReplicas: 1 });
  t.throws(() => versions!.decode({ spec: 1 }, kind), /Internal error occurred: json: cannot/);
});

t.test("a custom resource is admitted in the request's version", async (t) => {
  const version = (name: string, more = {}) =>
    versionWithSpec(
      { type: 'object', properties: { [name]: { type: 'integer', default: 1 } } },
      more,
    );
  const crd = widgetDefinition([version('a', { served: false }), version('b')]);
  await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', crd);
  const url = '/apis/example.com/v2/namespaces/default/widgets';
  await api.until(async () => (await api.get(url)).status === 200);
  const widget = { apiVersion: 'example.com/v2', kind: 'Widget', metadata: { name: 'w' } };
  const body = { ...widget, spec: {} };
  const { object, versions } = (await admitted(() => api.post(url, body))).calls[1]!;
  t.has(object, { ...widget, spec: { b: 1 } });
  const v1 = versions!.decode(object!, versions!.equivalents[0]!.kind);
  t.same([v1.apiVersion, v1['spec']], ['example.com/v1', { a: 1 }]);
});

/** The users whose writes of a resource were validated since the last call. */
function writersOf(resource: string) {
  const writes = validated.splice(0).filter((each) => each.resource.resource === resource);
  return writes.map(({ user }) => user.name);
}

t.test(
  "an eviction's budget update is admitted as the server, unless it is a dry run",
  async (t) => {
    const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
    const metadata = { name: 'e' };
    const conditions = [{ type: 'Ready', status: 'True' }];
    await api.post(`${CORE}/pods`, { metadata, spec: podSpec });
    await api.patch(`${CORE}/pods/e/status`, 'merge', { status: { phase: 'Running', conditions } });
    await api.post(budgets, { metadata, spec: { selector: {} } });
    const status = { observedGeneration: 1, disruptionsAllowed: 1 };
    await api.patch(`${budgets}/e/status`, 'merge', { status });
    validated = [];
    for (const query of ['?dryRun=All', '']) {
      t.equal((await api.post(`${CORE}/pods/e/eviction${query}`, { metadata })).status, 201);
    }
    t.same(writersOf('poddisruptionbudgets'), ['system:apiserver']);
  },
);

t.test('the objects of a deleted CRD are deleted without admission', async (t) => {
  const crds = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  const url = '/apis/doomed.io/v1/namespaces/default/widgets';
  const metadata = { name: 'widgets.doomed.io' };
  await api.post(crds, { ...widgetDefinition([{}], { group: 'doomed.io' }), metadata });
  const widget = { apiVersion: 'doomed.io/v1', kind: 'Widget', metadata };
  await api.until(async () => (await api.post(url, widget)).status === 201);
  validated = [];
  await api.delete(`${url}?dryRun=All&unadmitted=true`);
  t.same(writersOf('widgets'), ['admin'], 'a client cannot skip admission');
  await api.delete(`${crds}/${metadata.name}`);
  await api.untilGone(`${crds}/${metadata.name}`);
  t.same(writersOf('widgets'), []);
});
