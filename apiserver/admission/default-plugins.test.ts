/** The default admission plugins, together with the controllers that complete their work. */
import t from 'tap';
import { isCertificate, requestedOrganizations } from '../../base/node';
import { mastersAuthorizer, rbacAuthorizer, unionAuthorizer } from '../auth';
import { selectControllers } from '../controllers';
import { numberAt, objectsAt, textAt, valueAt } from '../machinery/fields';
import type { JsonObject } from '../machinery/object';
import { as, grant } from '../test-support/guarded-api';
import { MASTER, startTestApi, type TestApi } from '../test-support/test-api';
import { selectPlugins, standardPlugins } from '.';

const NS = '/api/v1/namespaces/default';
const PODS = `${NS}/pods`;
const NODES = '/api/v1/nodes';
const READY = { conditions: [{ type: 'Ready', status: 'True' }] };

let api: TestApi;
t.before(async () => {
  api = await startTestApi(t, {
    controllers: ['node-taints', 'storage-protection', 'disruption-budgets'],
    authorizer: (parts) => unionAuthorizer(mastersAuthorizer, rbacAuthorizer(parts)),
    admissionPlugins: (parts) =>
      standardPlugins(
        { ...parts, certificates: { isCertificate, requestedOrganizations } },
        { enableAdmissionPlugins: ['OwnerReferencesPermissionEnforcement'] },
      ),
  });
});

async function send(method: string, url: string, body?: object, user = MASTER) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
  const { json } = await as(api, user, [method, url], { body, headers: { 'content-type': type } });
  return json as unknown as JsonObject;
}

const until = (url: string, isDone: (object: JsonObject) => boolean) =>
  api.until(async () => isDone(await send('GET', url)), `${url}: ${String(isDone)}`);
const untilGone = (url: string) => until(url, ({ code }) => code === 404);

const pod = (name: string, spec = {}, metadata = {}) => ({
  metadata: { name, ...metadata },
  spec: { containers: [{ name: 'c', image: 'i' }], ...spec },
});

t.test('plugins and controllers are selected by name', (t) => {
  const selected = selectPlugins({ disableAdmissionPlugins: ['ServiceAccount', 'AlwaysDeny'] });
  t.same(selected.slice(0, 3), ['NamespaceLifecycle', 'LimitRanger', 'TaintNodesByCondition']);
  t.notOk(selected.includes('OwnerReferencesPermissionEnforcement'));
  t.same(selectControllers(['node-taints', '-api-services']), [
    'definition-names',
    'definition-removal',
    'node-taints',
    'flow-control',
  ]);
  t.equal(selectControllers(['*', '-node-taints']).length, selectControllers(['*']).length - 1);
  t.end();
});

t.test('a missing namespace is reported before anything else', async (t) => {
  const status = await send('POST', '/api/v1/namespaces/missing/pods', { metadata: { name: '!' } });
  t.match(status, { code: 404, message: 'namespaces "missing" not found' });
});

t.test('a new Node has the not-ready taint until it is Ready', async (t) => {
  const own = { key: 'own', effect: 'NoSchedule' };
  const node = await send('POST', NODES, { metadata: { name: 'new' }, spec: { taints: [own] } });
  t.same(node['spec'], { taints: [own, { ...own, key: 'node.kubernetes.io/not-ready' }] });
  await send('PATCH', `${NODES}/new/status`, { status: READY });
  await until(`${NODES}/new`, (found) => objectsAt(found, 'spec', 'taints').length < 2);
  t.same((await send('GET', `${NODES}/new`))['spec'], { taints: [own] });
});

t.test('a pod mounts its token, unless it or its account opts out', async (t) => {
  const created = await send('POST', PODS, pod('token'));
  const name = textAt(objectsAt(created, 'spec', 'volumes')[0], 'name');
  t.match(name, /^kube-api-access-\w{5}$/);
  t.same(objectsAt(created, 'spec', 'containers')[0]?.['volumeMounts'], [
    { name, readOnly: true, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' },
  ]);
  const cleared = { spec: { priority: null, tolerations: null } };
  t.same((await send('PATCH', `${PODS}/token`, cleared))['spec'], created['spec']);

  await send('POST', `${NS}/serviceaccounts`, {
    metadata: {
      name: 'strict',
      annotations: { 'kubernetes.io/enforce-mountable-secrets': 'true' },
    },
    automountServiceAccountToken: false,
  });
  const create = (spec: object) =>
    send('POST', `${PODS}?dryRun=All`, pod('p', { serviceAccountName: 'strict', ...spec }));
  t.match(await create({}), { kind: 'Pod', spec: { volumes: undefined } });
  t.ok(valueAt(await create({ automountServiceAccountToken: true }), 'spec', 'volumes'));
  const volumes = [{ name: 'v', secret: { secretName: 's' } }];
  const projected = [{ name: 'v', projected: { sources: [{ secret: { name: 's' } }] } }];
  for (const each of [volumes, projected])
    t.match(await create({ volumes: each }), {
      code: 403,
      message: /secrets \["s"\] which are not/,
    });
  const mirror = pod('m', { volumes }, { annotations: { 'kubernetes.io/config.mirror': 'x' } });
  t.match(await send('POST', PODS, mirror), { message: /mirror pod may not reference secrets$/ });
});

t.test('a bound pod gets the zone of its Node, and cannot outgrow it', async (t) => {
  const labels = { 'topology.kubernetes.io/zone': 'a' };
  await send('POST', NODES, {
    metadata: { name: 'zoned', labels: { ...labels, other: 'x' } },
    status: { allocatable: { cpu: '2' } },
  });
  const sized = (cpu: string) => ({
    automountServiceAccountToken: false,
    containers: [{ name: 'c', image: 'i', resources: { requests: { cpu } } }],
  });
  await send('POST', PODS, pod('bound', sized('1')));
  const binding = { metadata: { name: 'bound' }, target: { kind: 'Node', name: 'zoned' } };
  await send('POST', `${PODS}/bound/binding`, binding);
  t.same(valueAt(await send('GET', `${PODS}/bound`), 'metadata', 'labels'), labels);
  t.match(await send('PATCH', `${PODS}/bound/resize`, { spec: sized('2') }), { kind: 'Pod' });
  t.match(await send('PATCH', `${PODS}/bound/resize`, { spec: sized('3') }), {
    code: 403,
    message: /cpu, requested: 3000, allocatable: 2000$/,
  });
});

t.test('resizing an init container needs a Node that declares the feature', async (t) => {
  const feature = 'InPlacePodVerticalScalingInitContainers';
  const init = (cpu: string) => ({
    automountServiceAccountToken: false,
    initContainers: [{ name: 'i', image: 'i', resources: { requests: { cpu } } }],
  });
  const resize = async (name: string, declaredFeatures: string[]) => {
    const status = { allocatable: { cpu: '2' }, declaredFeatures };
    await send('POST', NODES, { metadata: { name }, status });
    await send('POST', PODS, pod(name, { nodeName: name, ...init('1') }));
    return send('PATCH', `${PODS}/${name}/resize`, { spec: init('2') });
  };
  t.match(await resize('plain', []), { code: 403, message: `requires features ${feature} ` });
  t.match(await resize('declaring', [feature]), { kind: 'Pod' });
});

t.test('deleted storage objects stay while they are in use', async (t) => {
  const claims = `${NS}/persistentvolumeclaims`;
  const volumes = '/api/v1/persistentvolumes';
  const classes = '/apis/storage.k8s.io/v1/volumeattributesclasses';
  const metadata = { name: 'used' };
  const size = { storage: '1Gi' };
  const common = { accessModes: ['ReadWriteOnce'], volumeAttributesClassName: 'used' };
  const spec = { ...common, resources: { requests: size } };
  await send('POST', classes, { metadata, driverName: 'd', parameters: { a: 'b' } });
  const uid = textAt(await send('POST', claims, { metadata, spec }), 'metadata', 'uid');
  const claimRef = { namespace: 'default', name: 'used', uid };
  const csi = { driver: 'd', volumeHandle: 'h' };
  await send('POST', volumes, { metadata, spec: { ...common, capacity: size, csi, claimRef } });
  await send('PATCH', `${volumes}/used/status`, { status: { phase: 'Bound' } });
  const mount = (claimName: string) => [{ name: 'v', persistentVolumeClaim: { claimName } }];
  await send('POST', PODS, pod('user', { nodeName: 'n', volumes: mount('used') }));
  const urls = { pvc: `${claims}/used`, pv: `${volumes}/used`, vac: `${classes}/used` };
  for (const url of Object.values(urls)) await send('DELETE', url);

  // Once this later claim is gone, the controller has processed the others too.
  await send('POST', claims, { metadata: { name: 'unused' }, spec });
  await send('POST', PODS, pod('unscheduled', { volumes: mount('unused') }));
  await send('DELETE', `${claims}/unused`);
  await untilGone(`${claims}/unused`);
  for (const [kind, url] of Object.entries(urls)) {
    const finalizers = valueAt(await send('GET', url), 'metadata', 'finalizers');
    t.same(finalizers, [`kubernetes.io/${kind}-protection`]);
  }
  await send('DELETE', `${PODS}/user?gracePeriodSeconds=0`);
  await t.resolves(Promise.all(Object.values(urls).map(untilGone)));
});

t.test('a PodDisruptionBudget follows its pods and their workload', async (t) => {
  const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets';
  const apps = '/apis/apps/v1/namespaces/default';
  const labels = { app: 'web' };
  const selector = { matchLabels: labels };
  let ownerReferences: object[] = [];
  for (const [kind, replicas] of [
    ['Deployment', 3],
    ['ReplicaSet', 1],
  ] as const) {
    const created = await send('POST', `${apps}/${kind.toLowerCase()}s`, {
      metadata: { name: 'web', ownerReferences },
      spec: { replicas, selector, template: pod('web', {}, { labels }) },
    });
    const uid = textAt(created, 'metadata', 'uid');
    ownerReferences = [{ apiVersion: 'apps/v1', kind, name: 'web', uid, controller: true }];
  }
  const url = `${budgets}/web`;
  await send('POST', budgets, {
    metadata: { name: 'web' },
    spec: { selector, minAvailable: '50%' },
  });
  for (const name of ['a', 'b', 'c']) {
    await send('POST', PODS, pod(name, {}, { labels, ownerReferences }));
    await send('PATCH', `${PODS}/${name}/status`, { status: { phase: 'Running', ...READY } });
  }
  const statusWhen = async (field: string, value: number) => {
    await until(url, (budget) => numberAt(budget, 'status', field) === value);
    return (await send('GET', url))['status'];
  };
  t.has(await statusWhen('currentHealthy', 3), {
    observedGeneration: 1,
    expectedPods: 3,
    desiredHealthy: 2,
    disruptionsAllowed: 1,
    conditions: [{ type: 'DisruptionAllowed', status: 'True', reason: 'SufficientPods' }],
  });
  const evict = (name: string) => send('POST', `${PODS}/${name}/eviction`, { metadata: { name } });
  t.match(await evict('a'), { code: 201 });
  t.match(await evict('b'), { code: 429 });
  t.has(await statusWhen('currentHealthy', 2), { disruptionsAllowed: 0 });
  await send('PATCH', `${apps}/deployments/web`, { spec: { replicas: 2 } });
  t.has(await statusWhen('expectedPods', 2), { disruptionsAllowed: 1 });
  await send('PATCH', url, { spec: { minAvailable: null, maxUnavailable: 5 } });
  t.has(await statusWhen('observedGeneration', 2), { desiredHealthy: 0, disruptionsAllowed: 2 });
  await send('DELETE', `${apps}/replicasets/web`);
  t.has(await statusWhen('disruptionsAllowed', 0), { conditions: [{ reason: 'SyncFailed' }] });
});

t.test('owner references need the permissions that they stand in for', async (t) => {
  const url = `${NS}/configmaps`;
  const rule = { apiGroups: [''], resources: ['configmaps'], verbs: ['create', 'patch'] };
  const finalizers = { ...rule, resources: ['configmaps/finalizers'], verbs: ['update'] };
  await grant(api, 'operator', { rules: [rule], namespace: 'default' });
  await grant(api, 'trusted', { rules: [rule, finalizers], namespace: 'default' });
  const child = (name: string, blockOwnerDeletion: boolean, kind = 'ConfigMap') => ({
    metadata: {
      name,
      ownerReferences: [{ apiVersion: 'v1', kind, name: 'owner', uid: '1', blockOwnerDeletion }],
    },
  });
  const created = { kind: 'ConfigMap' };
  const cases = [
    ['operator', child('a', true), { code: 403, message: /blockOwnerDeletion if an ownerRef/ }],
    ['operator', child('a', false), created],
    ['trusted', child('b', true), created],
    ['trusted', child('c', true, 'Unknown'), { code: 403, message: /cannot find RESTMapping/ }],
    [MASTER, child('c', true, 'Unknown'), created],
  ] as const;
  for (const [user, body, expected] of cases)
    t.match(await send('POST', url, body, user), expected);
  t.match(await send('PATCH', `${url}/b`, { data: { a: 'b' } }, 'operator'), created);
  t.match(await send('PATCH', `${url}/b`, child('b', false), 'operator'), {
    code: 403,
    message: /cannot set an ownerRef on a resource you can't delete/,
  });
});

t.test('a quota without usage rejects a write, which no other quota is charged for', async (t) => {
  const quotas = `${NS}/resourcequotas`;
  const hard = { secrets: '1' };
  for (const [name, used] of Object.entries({ a: { secrets: '0' }, b: {} })) {
    await send('POST', quotas, { metadata: { name }, spec: { hard } });
    await send('PATCH', `${quotas}/${name}/status`, { status: { hard, used } });
  }
  t.match(await send('POST', `${NS}/secrets`, { metadata: { name: 's' } }), {
    code: 403,
    message: /status unknown for quota: b, resources: secrets$/,
  });
  t.has(await send('GET', `${quotas}/a`), { status: { used: { secrets: '0' } } });
});
