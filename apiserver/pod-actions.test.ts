/** The subresources of pods (K46), through `handle`. */
import t from 'tap';
import {
  startTestApi,
  type TestAnswer,
  type TestApi,
  type TestBody,
} from './test-support/test-api';

const NAMESPACE = '/api/v1/namespaces/default';
const PODS = `${NAMESPACE}/pods`;
const BUDGETS = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';

const SPEC = { containers: [{ name: 'c', image: 'i' }] };

async function run(api: TestApi, name: string, isReady = true): Promise<void> {
  await api.post(PODS, { metadata: { name, labels: { app: 'a' } }, spec: SPEC });
  const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False' }];
  const status = { phase: 'Running', conditions };
  const { json } = await api.patch(`${PODS}/${name}/status`, 'merge', { status });
  t.match(json.status, { phase: 'Running' });
}

function evict(api: TestApi, name: string, more: TestBody = {}): Promise<TestAnswer> {
  const body = { kind: 'Eviction', apiVersion: 'policy/v1', metadata: { name }, ...more };
  return api.post(`${PODS}/${name}/eviction`, body);
}

t.test('an eviction checks the disruption budget before it deletes (K46)', async (t) => {
  const api = await startTestApi(t);
  for (const name of ['a', 'b', 'c']) await run(api, name);
  await run(api, 'unready', false);
  await api.post(PODS, { metadata: { name: 'pending', labels: { app: 'a' } }, spec: SPEC });
  const selector = { matchLabels: { app: 'a' } };
  await api.post(BUDGETS, { metadata: { name: 'one' }, spec: { minAvailable: 2, selector } });
  const refused = async (name: string, message: RegExp): Promise<void> => {
    t.match((await evict(api, name)).json, {
      code: 429,
      message: "Cannot evict pod as it would violate the pod's disruption budget.",
      details: { causes: [{ reason: 'DisruptionBudget', message }] },
    });
  };
  await refused('a', /one is still being processed by the server/);
  const answer = await evict(api, 'pending');
  t.equal(answer.status, 201);
  t.match(answer.json, { kind: 'Status', status: 'Success' });
  const status = { observedGeneration: 1, disruptionsAllowed: 1 };
  const healthy = { currentHealthy: 3, desiredHealthy: 2, expectedPods: 4 };
  await api.patch(`${BUDGETS}/one/status`, 'merge', { status: { ...status, ...healthy } });
  t.equal((await evict(api, 'a', { deleteOptions: { dryRun: ['All'] } })).status, 201);
  t.equal((await api.get(`${PODS}/a`)).status, 200, 'a dry run spends nothing');
  t.equal((await evict(api, 'a')).status, 201);
  t.equal((await api.get(`${PODS}/a`)).status, 404);
  t.match((await api.get(`${BUDGETS}/one`)).json.status, {
    disruptionsAllowed: 0,
    disruptedPods: { a: /Z$/ },
  });
  await refused('b', /one does not allow evicting pods currently$/);
  t.equal((await evict(api, 'unready')).status, 201, 'it counts for nobody');
  await api.post(BUDGETS, { metadata: { name: 'two' }, spec: { minAvailable: 2, selector } });
  t.match((await evict(api, 'b')).json, {
    code: 500,
    message: /more than one PodDisruptionBudget/,
  });
  t.equal((await evict(api, 'x')).status, 404);
  t.equal((await api.post(`${PODS}/b/eviction`, { metadata: { name: 'c' } })).status, 400);
  const elsewhere = { metadata: { name: 'b', namespace: 'other' } };
  t.equal((await evict(api, 'b', elsewhere)).status, 400);
  t.equal((await api.get(`${PODS}/b/eviction`)).status, 405);
});

t.test('a terminating namespace rejects evictions but allows deletions (K46)', async (t) => {
  const api = await startTestApi(t);
  const url = '/api/v1/namespaces/going';
  await api.post('/api/v1/namespaces', { metadata: { name: 'going' } });
  const metadata = { name: 'a', finalizers: ['example.com/wait'] };
  t.equal((await api.post(`${url}/pods`, { metadata, spec: SPEC })).status, 201);
  await api.delete(url);
  t.match((await api.post(`${url}/pods/a/eviction`, { metadata: { name: 'a' } })).json, {
    code: 403,
    // This cause tells `kubectl drain` that it only has to wait.
    details: { causes: [{ reason: 'NamespaceTerminating' }] },
  });
  t.equal((await api.delete(`${url}/pods/a`)).status, 200);
});

t.test('a binding puts a pod on a node, once (K46)', async (t) => {
  const api = await startTestApi(t);
  for (const name of ['a', 'b', 'c']) await api.post(PODS, { metadata: { name }, spec: SPEC });
  const target = { kind: 'Node', name: 'n' };
  const bind = (name: string, more: TestBody = {}): Promise<TestAnswer> =>
    api.post(`${PODS}/${name}/binding`, { metadata: { name, ...more }, target });
  t.match((await bind('a', { annotations: { x: 'y' } })).json, { status: 'Success' });
  t.match((await api.get(`${PODS}/a`)).json, {
    metadata: { annotations: { x: 'y' }, generation: 1 },
    spec: { nodeName: 'n' },
    status: { conditions: [{ type: 'PodScheduled', status: 'True' }] },
  });
  t.match((await bind('a')).json, {
    code: 409,
    message:
      'Operation cannot be fulfilled on pods/binding "a": pod a is already assigned to node "n"',
  });
  t.match((await bind('b', { uid: 'other' })).json, { code: 409 });
  t.equal(
    (await api.post(`${NAMESPACE}/bindings`, { metadata: { name: 'b' }, target })).status,
    201,
  );
  t.match((await api.get(`${PODS}/b`)).json.spec, { nodeName: 'n' });
  const nowhere = { metadata: { name: 'c' }, target: { kind: 'Pod' } };
  t.match((await api.post(`${PODS}/c/binding`, nowhere)).json, {
    code: 500,
    message: /target\.kind: Unsupported value: "Pod".*target\.name: Required value/,
  });
});

t.test('ephemeral containers are added and never change (K46)', async (t) => {
  const api = await startTestApi(t);
  const url = `${PODS}/a/ephemeralcontainers`;
  await api.post(PODS, { metadata: { name: 'a' }, spec: SPEC });
  const ephemeralContainers = [{ name: 'debug', image: 'busybox' }];
  const change = { spec: { ephemeralContainers, nodeName: 'ignored' } };
  const { status, json } = await api.patch(url, 'strategic', change);
  t.equal(status, 200);
  t.match(json, { kind: 'Pod', metadata: { generation: 2 }, spec: { ephemeralContainers } });
  const owned = JSON.stringify(json.metadata.managedFields?.at(-1));
  t.match(owned, /"f:ephemeralContainers".*"subresource":"ephemeralcontainers"/);
  t.notMatch(owned, /nodeName/, 'the writer does not own what is ignored');
  t.notOk('nodeName' in json.spec, 'it is not stored');
  const other = { spec: { ephemeralContainers: [{ name: 'debug', image: 'other' }] } };
  t.match((await api.patch(url, 'strategic', other)).json, {
    code: 422,
    message: /existing ephemeral containers "debug" may not be changed/,
  });
  t.match((await api.patch(url, 'merge', { spec: { ephemeralContainers: [] } })).json, {
    code: 422,
    message: /existing ephemeral containers "debug" may not be removed/,
  });
});

t.test('a resize changes CPU and memory of containers, and nothing else (K46)', async (t) => {
  const api = await startTestApi(t);
  const requests = { cpu: '1', memory: '1Gi', 'ephemeral-storage': '1Gi' };
  const containers = [{ name: 'c', image: 'i', resources: { requests } }];
  const initContainers = [{ name: 'first', image: 'i' }];
  await api.post(PODS, { metadata: { name: 'a' }, spec: { containers, initContainers } });
  const resize = (more: TestBody, list = 'containers', name = 'c'): Promise<TestAnswer> =>
    api.patch(`${PODS}/a/resize`, 'strategic', { spec: { [list]: [{ name, ...more }] } });
  const { status, json } = await resize({
    image: 'ignored',
    resources: { requests: { cpu: '500m' }, limits: { memory: '2Gi' } },
  });
  t.equal(status, 200);
  t.match(json, {
    metadata: { generation: 2 },
    spec: {
      containers: [
        {
          image: 'i',
          resources: { requests: { ...requests, cpu: '500m' }, limits: { memory: '2Gi' } },
        },
      ],
    },
  });
  t.equal((await api.get(`${PODS}/a/resize`)).json.kind, 'Pod');
  await api.patch(`${PODS}/a/status`, 'merge', { status: { qosClass: null } });
  t.equal((await resize({ resources: { requests: { cpu: '750m' } } })).status, 200);
  const exact = { cpu: '500m', memory: '1Gi' };
  const policy = [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }];
  const refused: readonly (readonly [answer: Promise<TestAnswer>, message: RegExp])[] = [
    [
      resize({ resources: { requests: { cpu: null } } }),
      /spec\.containers\[0\]\.resources\.requests: Forbidden: resource requests cannot be removed/,
    ],
    [
      resize({ resources: { requests: { 'ephemeral-storage': '2Gi' } } }),
      /spec: Forbidden: only cpu and memory resources are mutable/,
    ],
    [
      resize({ resizePolicy: policy }),
      /spec: Forbidden: only cpu and memory resources are mutable/,
    ],
    [
      resize({ image: 'i' }, 'containers', 'd'),
      /spec\.containers: Forbidden: containers may not be added or removed on resize/,
    ],
    [
      resize(
        { resources: { requests: { 'ephemeral-storage': '1Gi' } } },
        'initContainers',
        'first',
      ),
      /only cpu and memory resources for init or sidecar containers are mutable/,
    ],
  ];
  for (const [answer, message] of refused) t.match((await answer).json, { code: 422, message });
  await api.post(PODS, { metadata: { name: 'b' }, spec: SPEC });
  const resources = { limits: exact };
  const other = { spec: { containers: [{ name: 'c', resources }] } };
  t.match((await api.patch(`${PODS}/b/resize`, 'strategic', other)).json, {
    code: 422,
    message: /spec: Invalid value: "BestEffort": Pod QOS Class may not change as a result of/,
  });
});

t.test('an eviction marks the pod, and an empty selector covers it (K46)', async (t) => {
  const api = await startTestApi(t);
  await run(api, 'a');
  await api.patch(`${PODS}/a`, 'merge', { metadata: { finalizers: ['example.com/wait'] } });
  t.equal(
    (await evict(api, 'a', { deleteOptions: { preconditions: { uid: 'other' } } })).status,
    409,
  );
  await api.post(BUDGETS, { metadata: { name: 'all' }, spec: { selector: {} } });
  t.equal((await evict(api, 'a')).status, 429);
  t.equal((await api.get(`${PODS}/a`)).json.status.conditions?.length, 1, 'not marked yet');
  const status = { observedGeneration: 1, disruptionsAllowed: 1 };
  await api.patch(`${BUDGETS}/all/status`, 'merge', { status });
  t.equal((await evict(api, 'a', { apiVersion: 'policy/v1beta1' })).status, 201);
  t.match((await api.get(`${PODS}/a`)).json.status.conditions, [
    { type: 'Ready' },
    { type: 'DisruptionTarget', reason: 'EvictionByEvictionAPI' },
  ]);
  t.match((await api.get(`${BUDGETS}/all`)).json.status.conditions, [
    { type: 'DisruptionAllowed', status: 'False' },
  ]);
});

t.test(
  'the log of a pod is empty until it is bound, and then unsupported (K46, K91)',
  async (t) => {
    const api = await startTestApi(t);
    await run(api, 'a');
    for (const [path, status] of [
      ['a/log', 204],
      ['a/log?container=c&tailLines=0', 204],
      ['a/log?container=d', 400],
      ['a/log?tailLines=x', 400],
      ['a/log?limitBytes=0', 422],
      ['b/log', 404],
    ] as const) {
      t.equal((await api.get(`${PODS}/${path}`)).status, status, path);
    }
    await api.post(`${PODS}/a/binding`, { metadata: { name: 'a' }, target: { name: 'node' } });
    t.equal((await api.get(`${PODS}/a/log`)).status, 501);
  },
);
