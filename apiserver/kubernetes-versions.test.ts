/** The fields and resources of older Kubernetes versions, also beside a newer server on one store. */
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import type { Revision } from '../store';
import { versionKey } from './cluster-version';
import { valueAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import { encodeProtobuf, PROTOBUF_TYPE } from './schema';
import { builtTypes } from './schema/test-support/built-types';
import { startTestApi, TestApi, type TestAnswer } from './test-support/test-api';

const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';
const HPAS = 'namespaces/default/horizontalpodautoscalers';

const started = (async () => {
  const newer = await startTestApi(t);
  const options = { kubernetesVersion: '1.32', controllers: ['garbage-collection'] } as const;
  const older = new TestApi(options, newer.clock, newer.kv);
  await older.server.start();
  t.teardown(() => older.close());
  return { newer, older };
})();

const restartPolicyRules = [{ action: 'Restart', exitCodes: { operator: 'In', values: [1] } }];
const plain = { name: 'plain', image: 'i:1' };
const labels = { a: 'b' };

function deployment(name: string, spec: JsonObject = { containers: [plain] }) {
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

const withNewField = (name: string) =>
  deployment(name, { containers: [plain], hostnameOverride: 'host' });

function at({ text }: TestAnswer, path: string): unknown {
  return valueAt(JSON.parse(text) as JsonObject, ...path.split('.'));
}

/** The managers that own a field of this name. */
function ownersOf({ json }: TestAnswer, field: string): readonly unknown[] {
  return (json.metadata.managedFields ?? [])
    .filter((entry) => JSON.stringify(entry['fieldsV1']).includes(`"f:${field}"`))
    .map((entry) => entry['manager']);
}

t.test('a field that the version lacks is unknown', async (t) => {
  const { older, newer } = await started;
  const unknown = /unknown field \\?"spec.template.spec.hostnameOverride/;
  const warned = await older.post(DEPLOYMENTS, withNewField('warned'));
  t.match(String(warned.headers['warning']), unknown);
  const strict = await older.post(`${DEPLOYMENTS}?fieldValidation=Strict`, withNewField('strict'));
  t.match(strict.json, { code: 400, message: unknown });
  const applied = await older.apply(`${DEPLOYMENTS}/applied`, 'a', withNewField('applied'));
  t.match(applied.json.message, 'hostnameOverride: field not declared in schema');
  const body = encodeProtobuf(builtTypes, withNewField('binary'));
  await older.call('POST', DEPLOYMENTS, { body, headers: { 'content-type': PROTOBUF_TYPE } });
  for (const name of ['warned', 'binary']) {
    const { status, text } = await newer.get(`${DEPLOYMENTS}/${name}`);
    t.same([status, text.includes('hostnameOverride')], [200, false], name);
  }
});

t.test('a field that a later version removed is known until then', async (t) => {
  const api = await startTestApi(t, { kubernetesVersion: '1.35' });
  const { newer } = await started;
  const workloadRef = { name: 'w', podGroup: 'g' };
  const body = deployment('removed', { containers: [plain], workloadRef });
  const url = `${DEPLOYMENTS}?fieldValidation=Strict`;
  const { status, text } = await api.post(url, body);
  t.same([status, text.includes('"workloadRef"')], [201, false], 'its gate is off');
  t.equal((await newer.post(url, body)).status, 400);
});

t.test('resources, discovery and OpenAPI follow the version', async (t) => {
  const { older } = await started;
  const slices = await older.get('/apis/resource.k8s.io/v1/resourceslices');
  t.same([slices.status, slices.text], [404, '404 page not found\n']);
  t.match((await older.get('/apis/networking.k8s.io/v1/ipaddresses')).json, { code: 404 });
  const protobuf = { accept: 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf' };
  for (const [path, present, absent, headers] of [
    ['/apis', 'storage.k8s.io', 'resource.k8s.io'],
    ['/api/v1', 'pods/status', 'pods/resize'],
    ['/openapi/v3', 'storage.k8s.io', 'resource.k8s.io'],
    ['/openapi/v3/apis/apps/v1', 'hostUsers', 'hostnameOverride'],
    ['/openapi/v2', 'hostUsers', 'hostnameOverride'],
    ['/openapi/v2', 'hostUsers', 'hostnameOverride', protobuf],
  ] as const) {
    const { text } = await older.get(path, headers);
    t.same([text.includes(present), text.includes(absent)], [true, false], path);
  }
  const service = { metadata: { name: 's' }, spec: { ports: [{ port: 80 }] } };
  const created = await older.post('/api/v1/namespaces/default/services', service);
  t.match(created.json.spec['clusterIP'], /^10\./, 'allocation needs no served IPAddress');
  const featureGates = { InPlacePodVerticalScaling: true };
  const gated = await startTestApi(t, { kubernetesVersion: '1.32', featureGates });
  t.match((await gated.get('/api/v1')).text, 'pods/resize');
});

t.test('every version stores the same bytes, and serves its own form', async (t) => {
  const { older, newer } = await started;
  const url = `${DEPLOYMENTS}/form`;
  const created = await older.post(DEPLOYMENTS, deployment('form'));
  const { keyValue } = await older.kv.get(utf8('/registry/deployments/default/form'));
  t.match(Buffer.from(keyValue!.value).toString(), '"template":{"metadata":{"labels"');
  t.same(at(created, 'spec.template.metadata'), { creationTimestamp: null, labels });
  t.same(at(await newer.get(url), 'spec.template.metadata'), { labels });
  for (const api of [newer, older]) {
    const same = await api.put(url, (await api.get(url)).json);
    t.equal(same.json.metadata.resourceVersion, created.json.metadata.resourceVersion);
  }
});

t.test('writes through an older server keep newer fields and their owners', async (t) => {
  const { older, newer } = await started;
  const url = `${DEPLOYMENTS}/kept`;
  await newer.apply(url, 'first', withNewField('kept'));
  await newer.patch(`${url}/status?fieldManager=s`, 'merge', {
    status: { terminatingReplicas: 2 },
  });
  const shown = await older.get(url);
  t.notOk(at(shown, 'spec.template.spec.hostnameOverride'), 'it does not show them');
  const reapplied = await older.apply(url, 'first', deployment('kept'));
  t.equal(reapplied.json.metadata.resourceVersion, shown.json.metadata.resourceVersion, 'a no-op');
  const containers = [{ ...plain, image: 'i:2' }];
  const finalizers = ['example.com/hold'];
  const writes = {
    update: () =>
      older.put(`${url}?fieldValidation=Strict`, {
        ...shown.json,
        spec: { ...shown.json.spec, paused: true },
      }),
    replace: () => older.put(url, deployment('kept')),
    json: () => older.patch(url, 'json', [{ op: 'add', path: '/spec/replicas', value: 2 }]),
    strategic: () =>
      older.patch(url, 'strategic', { spec: { template: { spec: { containers } } } }),
    apply: () => older.apply(url, 'first&force=true', deployment('kept')),
    scale: () => older.patch(`${url}/scale`, 'merge', { spec: { replicas: 3 } }),
    status: () => older.put(`${url}/status`, { ...deployment('kept'), status: { replicas: 1 } }),
    merge: () => older.patch(url, 'merge', { metadata: { finalizers } }),
    delete: () => older.delete(url, { propagationPolicy: 'Orphan' }),
  };
  const check = async (name: string): Promise<void> => {
    const now = await newer.get(url);
    const fields = ['spec.template.spec.hostnameOverride', 'status.terminatingReplicas'];
    t.same(
      fields.map((path) => at(now, path)),
      ['host', 2],
      name,
    );
    t.same(
      [ownersOf(now, 'hostnameOverride'), ownersOf(now, 'terminatingReplicas')],
      [['first'], ['s']],
      name,
    );
  };
  for (const [name, write] of Object.entries(writes)) {
    t.equal((await write()).status, 200, name);
    await check(name);
  }
  await older.until(async () => !(await older.get(url)).text.includes('"orphan"'));
  await check('the garbage collector');
});

t.test('a newer field stays with its list item, and goes with it', async (t) => {
  const { older, newer } = await started;
  const url = `${DEPLOYMENTS}/items`;
  const sidecar = { ...plain, name: 'c', restartPolicy: 'Always' };
  const init = (...initContainers: JsonObject[]) =>
    deployment('items', { containers: [plain], initContainers });
  const other = { ...sidecar, name: 'other' };
  t.equal(
    (await newer.apply(url, 'first', init({ ...sidecar, restartPolicyRules }, other))).status,
    201,
  );
  await older.put(url, init(other, { ...sidecar, image: 'i:2' }));
  const items = at(await newer.get(url), 'spec.template.spec.initContainers') as JsonObject[];
  t.same(
    items.map((each) => each['restartPolicyRules']),
    [undefined, restartPolicyRules],
  );
  await older.put(url, init(other));
  t.notMatch((await newer.get(url)).text, 'restartPolicyRules', 'nor is it owned any longer');
});

t.test('a known source of a variable replaces a newer one', async (t) => {
  const { older, newer } = await started;
  const url = `${DEPLOYMENTS}/source`;
  const volumes = [{ name: 'v', emptyDir: {} }];
  const withEnv = (source: JsonObject) =>
    deployment('source', { volumes, containers: [{ ...plain, env: [{ name: 'A', ...source }] }] });
  const fileKeyRef = { volumeName: 'v', path: 'p', key: 'K' };
  for (const source of [{ value: 'x' }, { valueFrom: { secretKeyRef: { name: 's', key: 'k' } } }]) {
    t.ok((await newer.apply(url, 'first', withEnv({ valueFrom: { fileKeyRef } }))).status < 300);
    t.equal((await older.put(url, withEnv(source))).status, 200);
    t.notMatch((await newer.get(url)).text, 'fileKeyRef');
    await newer.delete(url);
  }
});

t.test('a variable with a newer source does not block writes', async (t) => {
  const { older, newer } = await started;
  const url = `${DEPLOYMENTS}/file`;
  const volumes = [{ name: 'v', emptyDir: {} }];
  const withEnv = (...env: JsonObject[]) =>
    deployment('file', { volumes, containers: [{ ...plain, env }] });
  const valueFrom = { fileKeyRef: { volumeName: 'v', path: 'p', key: 'K' } };
  await newer.apply(url, 'first', withEnv({ name: 'A', valueFrom }));
  const writes = {
    merge: () => older.patch(url, 'merge', { metadata: { labels } }),
    scale: () => older.patch(`${url}/scale`, 'merge', { spec: { replicas: 3 } }),
    update: async () => older.put(url, (await older.get(url)).json),
    apply: () => older.apply(url, 'first', withEnv({ name: 'B', value: 'x' }, { name: 'A' })),
  };
  for (const [name, write] of Object.entries(writes)) {
    t.equal((await write()).status, 200, name);
    const now = await newer.get(url);
    const [{ env }] = at(now, 'spec.template.spec.containers') as [{ env: JsonObject[] }];
    t.match(env.at(-1), { name: 'A', valueFrom }, name);
    t.same(ownersOf(now, 'fileKeyRef'), ['first'], name);
  }
  t.equal((await older.delete(url, { propagationPolicy: 'Orphan' })).status, 200);
  await older.until(async () => (await older.get(url)).status === 404);
});

t.test('a newer field survives a write in another API version', async (t) => {
  const { older, newer } = await started;
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' };
  const spec = { scaleTargetRef, maxReplicas: 2, behavior: { scaleUp: { tolerance: '50m' } } };
  await newer.post(`/apis/autoscaling/v2/${HPAS}`, { metadata: { name: 'h' }, spec });
  const patch = { spec: { maxReplicas: 3 } };
  const patched = await older.patch(`/apis/autoscaling/v1/${HPAS}/h`, 'merge', patch);
  t.notMatch(patched.text, '50m');
  const { json } = await newer.get(`/apis/autoscaling/v2/${HPAS}/h`);
  t.match(json.spec, { ...spec, maxReplicas: 3 });
});

t.test(
  'once the cluster has moved up, an older server yields the controllers and drops nothing',
  async (t) => {
    const controllers = ['namespace-deletion'] as const;
    const older = await startTestApi(t, { kubernetesVersion: '1.32', name: 'older', controllers });
    const lease = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/keelson-controllers';
    const leads = (name: string) =>
      older.until(async () =>
        String(at(await older.get(lease), 'spec.holderIdentity')).startsWith(name),
      );
    const pods = '/api/v1/namespaces/default/pods';
    const userAfterUpdate = async (writer: TestApi, name: string) => {
      await writer.post(pods, { metadata: { name }, spec: { containers: [plain] } });
      const containerStatuses = [{ ...plain, user: { linux: { uid: 1, gid: 1 } } }];
      const written = await writer.patch(`${pods}/${name}/status`, 'merge', {
        status: { containerStatuses },
      });
      const updated = await older.patch(`${pods}/${name}`, 'merge', { metadata: { labels } });
      return [written, updated].map(
        ({ status, text }) => status === 200 && text.includes('"user"'),
      );
    };
    await leads('older');
    t.same(await userAfterUpdate(older, 'alone'), [true, false], 'as kube-apiserver 1.32 does');
    t.equal((await older.get('/readyz/kubernetes-version')).status, 200);

    await older.kv.optimisticPut(versionKey(), utf8('1.36'), 0 as Revision);
    await older.until(async () => (await older.get('/readyz/kubernetes-version')).status === 500);
    t.match(await older.get('/readyz?verbose'), { status: 200, text: '[!]kubernetes-version' });
    const warned = [
      await older.post('/api/v1/namespaces', { metadata: { name: 'stuck' } }),
      await older.delete('/api/v1/namespaces/stuck'),
      await older.get('/api/v1/namespaces/stuck'),
    ].map(({ headers }) => /moved past .* 1\.32.*: restart/.test(String(headers['warning'])));
    t.same(warned, [true, true, false], 'a request that may wait for a controller says so');

    const newer = new TestApi({ name: 'newer', controllers }, older.clock, older.kv);
    await newer.server.start();
    t.teardown(() => newer.close());
    t.same(await userAfterUpdate(newer, 'beside'), [true, true]);
    await leads('newer');
    await older.untilGone('/api/v1/namespaces/stuck');

    const claims = '/apis/resource.k8s.io/v1/namespaces/gone/resourceclaims';
    await newer.post('/api/v1/namespaces', { metadata: { name: 'gone' } });
    const requests = [{ name: 'r', exactly: { deviceClassName: 'c' } }];
    const claim = await newer.post(claims, {
      metadata: { name: 'c' },
      spec: { devices: { requests } },
    });
    await older.delete('/api/v1/namespaces/gone');
    await older.untilGone('/api/v1/namespaces/gone');
    t.same([claim.status, (await newer.get(claims)).json.items], [201, []]);
  },
);
