/** ResourceQuotas on a whole server: admission and the controller that counts (K74). */
import t from 'tap';
import { make, pod, refusal } from './test-support/admission';
import { allPlugins } from './test-support/guarded-api';
import { startTestApi, type TestApi } from './test-support/test-api';

const NS = '/api/v1/namespaces/default';
const PODS = `${NS}/pods`;
const CLAIMS = `${NS}/persistentvolumeclaims`;

/** Starts a server with one quota, whose usage has been counted. */
async function withQuota(
  test: Parameters<typeof startTestApi>[0],
  spec: object,
  kubernetesVersion = '1.36',
): Promise<TestApi> {
  const api = await startTestApi(test, {
    kubernetesVersion,
    admissionPlugins: allPlugins,
    controllers: ['quota-usage'],
  });
  await make(api, `${NS}/resourcequotas`, { metadata: { name: 'q' }, spec });
  await api.until(async () => {
    return (await api.get(`${NS}/resourcequotas/q?resourceVersion=0`)).text.includes('"used"');
  });
  return api;
}

function claim(name: string, spec: object = {}): object {
  const resources = { requests: { storage: '1Gi' } };
  return { metadata: { name }, spec: { accessModes: ['ReadWriteOnce'], resources, ...spec } };
}

t.test('K74: writes are charged to a quota, and rejected when it is exhausted', async (t) => {
  const api = await startTestApi(t, {
    admissionPlugins: allPlugins,
    controllers: ['quota-usage'],
  });
  const quotas = `${NS}/resourcequotas`;
  const used = async (name: string): Promise<unknown> => {
    const { status } = (await api.get(`${quotas}/${name}`)).json;
    return (status as { readonly used?: unknown }).used;
  };
  const untilUsed = (name: string, wanted: object): Promise<void> =>
    api.until(
      async () => JSON.stringify(await used(name)) === JSON.stringify(wanted),
      `${name} has used ${JSON.stringify(wanted)}`,
    );
  await make(api, PODS, pod('first', { resources: { requests: { cpu: '500m' } } }));
  const hard = { pods: '2', 'requests.cpu': '1', 'count/configmaps': '3' };
  await make(api, quotas, { metadata: { name: 'q' }, spec: { hard } });
  await untilUsed('q', { 'count/configmaps': '0', pods: '1', 'requests.cpu': '500m' });

  const silent = await api.post(PODS, pod('silent'));
  const unsaid = 'failed quota: q: must specify requests.cpu for: c';
  t.same(silent.json, refusal('pods', 'silent', unsaid));
  const large = pod('large', { resources: { requests: { cpu: '600m' } } });
  const why =
    'exceeded quota: q, requested: requests.cpu=600m, used: requests.cpu=500m, ' +
    'limited: requests.cpu=1';
  t.same((await api.post(PODS, large)).json, refusal('pods', 'large', why));
  const small = { resources: { requests: { cpu: '100m' } } };
  t.equal((await api.post(`${PODS}?dryRun=All`, pod('second', small))).status, 201);
  t.equal((await api.post(PODS, pod('second', small))).status, 201);
  t.match(await used('q'), { pods: '2', 'requests.cpu': '600m' }, 'charged at once');
  const third = 'exceeded quota: q, requested: pods=1, used: pods=2, limited: pods=2';
  t.same((await api.post(PODS, pod('third', small))).json, refusal('pods', 'third', third));

  await api.delete(`${PODS}/first`);
  await untilUsed('q', { 'count/configmaps': '0', pods: '1', 'requests.cpu': '100m' });
  t.equal((await api.post(PODS, pod('third', small))).status, 201, 'what went makes room');

  // Charged but never stored, because the name is taken.
  const map = { metadata: { name: 'm' } };
  await make(api, `${NS}/configmaps`, map);
  t.equal((await api.post(`${NS}/configmaps`, map)).status, 409);
  await untilUsed('q', { 'count/configmaps': '1', pods: '2', 'requests.cpu': '200m' });
});

t.test(
  'K74: a quota counts the claims that have or are getting its attributes class',
  async (t) => {
    const scope = { scopeName: 'VolumeAttributesClass', operator: 'In', values: ['fast'] };
    const api = await withQuota(t, {
      hard: { persistentvolumeclaims: '1' },
      scopeSelector: { matchExpressions: [scope] },
    });
    await make(api, CLAIMS, claim('plain'));
    await make(api, CLAIMS, claim('slow', { volumeAttributesClassName: 'slow' }));
    await make(api, CLAIMS, claim('fast', { volumeAttributesClassName: 'fast' }));
    const exceeded = {
      code: 403,
      message: /exceeded quota: q, requested: persistentvolumeclaims=1/,
    };
    const second = claim('second', { volumeAttributesClassName: 'fast' });
    t.match((await api.post(CLAIMS, second)).json, exceeded);
    const status = { currentVolumeAttributesClassName: 'fast' };
    t.equal((await api.patch(`${CLAIMS}/slow/status`, 'merge', { status })).status, 200);
    t.match((await api.get(`${NS}/resourcequotas/q`)).json, {
      status: { used: { persistentvolumeclaims: '2' } },
    });
  },
);

t.test('K74: a claim counts with the storage that was allocated to it', async (t) => {
  // Later versions charge a status beyond the limit.
  const api = await withQuota(t, { hard: { 'requests.storage': '2Gi' } }, '1.32');
  await make(api, CLAIMS, claim('a'));
  const status = { allocatedResources: { storage: '3Gi' } };
  t.match((await api.patch(`${CLAIMS}/a/status`, 'merge', { status })).json, {
    code: 403,
    message: /requested: requests.storage=2Gi, used: requests.storage=1Gi/,
  });
});

t.test('K74: a Pod that enters the scope of a quota is charged in full', async (t) => {
  const api = await withQuota(t, { hard: { pods: '0' }, scopes: ['Terminating'] });
  await make(api, PODS, pod('a'));
  t.match((await api.patch(`${PODS}/a`, 'merge', { spec: { activeDeadlineSeconds: 9 } })).json, {
    code: 403,
    message: /exceeded quota: q, requested: pods=1/,
  });
});

t.test('K74: a quota counts the devices that claims could be allocated', async (t) => {
  const api = await withQuota(t, { hard: { 'gpu.deviceclass.resource.k8s.io/devices': '4' } });
  const create = async (name: string, ...requests: readonly object[]): Promise<string> => {
    const devices = { requests: requests.map((each, i) => ({ name: `r${i}`, ...each })) };
    const url = '/apis/resource.k8s.io/v1/namespaces/default/resourceclaims';
    const { status, text } = await api.post(url, { metadata: { name }, spec: { devices } });
    return /requested: \S+=(\d+)/.exec(text)?.[1] ?? `status ${status}`;
  };
  const gpu = { deviceClassName: 'gpu' };
  t.equal(await create('all', { exactly: { ...gpu, allocationMode: 'All' } }), '32');
  const firstAvailable = [3, 2].map((count) => ({ ...gpu, name: `n${count}`, count }));
  t.equal(await create('five', { firstAvailable }, { exactly: { ...gpu, count: 2 } }), '5');
  t.equal(await create('four', { firstAvailable }, { exactly: gpu }), 'status 201');
  t.equal(await create('other', { exactly: { deviceClassName: 'nic' } }), 'status 201');
  t.equal(await create('one', { exactly: gpu }), '1');
});
