/**
 * Built-in objects behave as Go's types do, whichever way they arrive: in a body, through a patch,
 * or from the store. The expected values are those of kube-apiserver.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../base/encoding/bytes';
import { valueAt } from './machinery/fields';
import type { JsonObject } from './machinery/object';
import { stringifyYaml } from './machinery/yaml';
import { encodeProtobuf, PROTOBUF_TYPE } from './schema';
import { builtTypes } from './schema/test-support/built-types';
import { startTestApi, type TestAnswer } from './test-support/test-api';

const started = startTestApi(t);

function resourceOf(kind: string) {
  const [resource] = builtTypes.resources
    .filter((each) => each.kind === kind)
    .sort((a, b) => b.version.localeCompare(a.version));
  const { group = '', version = '', resource: plural = '', isNamespaced } = resource ?? {};
  const apiVersion = group === '' ? version : `${group}/${version}`;
  const scope = isNamespaced === true ? 'namespaces/default/' : '';
  return { apiVersion, url: `/${group === '' ? 'api' : 'apis'}/${apiVersion}/${scope}${plural}` };
}

function at({ text }: TestAnswer, path: string): unknown {
  return path
    .split('.')
    .reduce<unknown>((value, step) => (value as JsonObject | undefined)?.[step], JSON.parse(text));
}

const labels = { a: 'b' };

function podSpec(container: JsonObject = {}, spec: JsonObject = {}) {
  return { containers: [{ name: 'c', image: 'i:1', ...container }], ...spec };
}

function deploymentSpec(spec = podSpec()) {
  return { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } };
}

const cpuLimit = (more = {}) => ({
  name: 'B',
  valueFrom: { resourceFieldRef: { resource: 'limits.cpu', ...more } },
});

t.test('JSON, YAML, protobuf and apply give the same form (K32)', async (t) => {
  const api = await started;
  const pod = (container: JsonObject, spec?: JsonObject) => ({ spec: podSpec(container, spec) });
  const event = { involvedObject: { namespace: 'default' }, lastTimestamp: '0001-01-01T00:00:00Z' };
  const cases: [kind: string, fields: JsonObject, path: string, expected: unknown][] = [
    ['Pod', pod({}, { hostNetwork: false }), 'spec.hostNetwork', undefined],
    ['Pod', pod({}, { enableServiceLinks: false }), 'spec.enableServiceLinks', false],
    ['Pod', pod({}, { imagePullSecrets: [{}] }), 'spec.imagePullSecrets', [{}]],
    ['Pod', pod({ env: [{ name: 'A', value: '' }] }), 'spec.containers.0.env', [{ name: 'A' }]],
    ['Pod', pod({ env: [cpuLimit()] }), 'spec.containers.0.env.0', cpuLimit({ divisor: '0' })],
    ['Pod', pod({ args: ['a', null] }), 'spec.containers.0.args', ['a', '']],
    ['ConfigMap', { data: { PROXY: null } }, 'data', { PROXY: '' }],
    ['ConfigMap', { data: {} }, 'data', undefined],
    ['ResourceQuota', { spec: null }, 'spec', {}],
    ['ResourceQuota', { spec: { hard: { cpu: null } } }, 'spec.hard', { cpu: '0' }],
    ['Role', { rules: [] }, 'rules', null],
    ['CSINode', {}, 'spec', { drivers: null }],
    ['Node', {}, 'status.daemonEndpoints', { kubeletEndpoint: { Port: 0 } }],
    ['PriorityClass', {}, 'value', 0],
    ['Event', event, 'lastTimestamp', null],
    ['Event', event, 'reportingComponent', ''],
  ];
  for (const [kind, fields, path, expected] of cases) {
    const { url, apiVersion } = resourceOf(kind);
    const object = { kind, apiVersion, metadata: { name: 'x' }, ...fields };
    const post = (type: string, body: unknown) =>
      api.call('POST', `${url}?dryRun=All`, { body, headers: { 'content-type': type } });
    const responses = [
      await post('application/json', object),
      await post('application/yaml', stringifyYaml(object)),
      await post(PROTOBUF_TYPE, encodeProtobuf(builtTypes, object)),
      await api.apply(`${url}/x`, 'm&dryRun=All', object),
    ];
    const found = responses.map((response) => [response.status, at(response, path)]);
    t.strictSame(found, Array(4).fill([201, expected]), `${kind} ${path}`);
  }
});

t.test('another spelling of the same value is no change (K32, K44)', async (t) => {
  const api = await started;
  const memory = (amount: string) => ({ resources: { limits: { memory: amount } } });
  const cases: [name: string, before: JsonObject, after: JsonObject][] = [
    ['false', { stdin: false }, {}],
    ['empty', { env: [{ name: 'A' }] }, { env: [{ name: 'A', value: '' }] }],
    ['divisor', { env: [cpuLimit()] }, { env: [cpuLimit({ divisor: '0' })] }],
    ['quantity', memory('1Gi'), memory('1073741824')],
  ];
  const pods = resourceOf('Pod').url;
  const deployments = resourceOf('Deployment').url;
  for (const [name, before, after] of cases) {
    await api.post(pods, { metadata: { name }, spec: podSpec(before) });
    const pod = await api.put(`${pods}/${name}`, { metadata: { name }, spec: podSpec(after) });
    t.equal(pod.status, 200, `${name}: the immutable spec of a pod`);
    await api.post(deployments, { metadata: { name }, spec: deploymentSpec(podSpec(before)) });
    const url = `${deployments}/${name}?dryRun=All`;
    const spec = deploymentSpec(podSpec(after));
    const responses = [
      await api.patch(url, 'merge', { spec }),
      await api.patch(url, 'strategic', { spec }),
      await api.patch(url, 'json', [{ op: 'replace', path: '/spec', value: spec }]),
      await api.patch(url, 'merge', { spec: deploymentSpec(podSpec(memory('2Gi'))) }),
    ];
    const generations = responses.map(({ json }) => json.metadata.generation);
    t.strictSame(generations, [1, 1, 1, 2], `${name}: the generation of a deployment`);
  }
});

t.test('a value that does not fit its type is 400 in a body, 422 in a patch (K30)', async (t) => {
  const api = await started;
  const { url } = resourceOf('Lease');
  await api.post(url, { metadata: { name: 'x' } });
  const cases: [spec: string, body: number, merge: number, strategic: number][] = [
    ['{"leaseTransitions":"2"}', 400, 422, 422],
    ['{"leaseTransitions":2.0}', 400, 422, 200],
    ['{"leaseTransitions":2e0}', 400, 422, 200],
    ['{"leaseTransitions":2147483647}', 201, 200, 200],
    ['{"renewTime":"2015-03-04T05:06:07.123Z"}', 400, 422, 422],
    ['{"renewTime":"2015-03-04T05:06:07Z"}', 400, 422, 422],
    ['{"renewTime":"2015-03-04T05:06:07.123456+02:00"}', 201, 200, 200],
    ['{"unknown":1}', 400, 422, 422],
  ];
  const query = '?dryRun=All&fieldValidation=Strict';
  for (const [spec, ...expected] of cases) {
    const responses = [
      await api.post(url + query, `{"metadata":{"name":"y"},"spec":${spec}}`),
      await api.patch(`${url}/x${query}`, 'merge', `{"spec":${spec}}`),
      await api.patch(`${url}/x${query}`, 'strategic', `{"spec":${spec}}`),
    ];
    const codes = responses.map(({ status }) => status);
    t.strictSame(codes, expected, spec);
  }
  const wrong = await api.patch(`${url}/x`, 'merge', { spec: 1 });
  t.equal(at(wrong, 'details.causes.0.field'), 'patch');
  t.equal((await api.patch(`${url}/x`, 'json', [{ op: 'swap', path: '/a' }])).status, 422);
  t.equal((await api.patch(`${url}/x`, 'json', [{ op: 1, path: '/a' }])).status, 400);
  const twice = '{"metadata":{"name":"y"},"spec":{"leaseTransitions":1},"spec":{}}';
  t.equal(at(await api.post(url, twice), 'spec.leaseTransitions'), 1, 'duplicates are merged');
});

t.test('managers own what differs from the zero value (K54)', async (t) => {
  const api = await started;
  const secrets = { '.': {}, 'k:{"name":""}': {} };
  const review = { user: 'u', nonResourceAttributes: { path: '/', verb: 'get' } };
  const cases: [kind: string, fields: JsonObject, path: string, expected: unknown][] = [
    ['PriorityClass', { value: 0 }, 'f:value', undefined],
    ['PriorityClass', { value: 1 }, 'f:value', {}],
    ['Pod', { spec: podSpec({}, { hostPID: false }) }, 'f:spec.f:hostPID', undefined],
    [
      'Pod',
      { spec: podSpec({}, { imagePullSecrets: [{}] }) },
      'f:spec.f:imagePullSecrets',
      secrets,
    ],
    ['Role', { rules: [] }, 'f:rules', {}],
    ['ControllerRevision', { data: labels }, 'f:data', {}],
    ['ServiceAccount', { secrets: [{}] }, 'f:secrets', undefined],
    ['SubjectAccessReview', { metadata: {}, spec: review }, 'f:spec.f:user', {}],
  ];
  for (const [kind, fields, path, expected] of cases) {
    const object = { metadata: { name: 'x' }, ...fields };
    const created = await api.post(`${resourceOf(kind).url}?dryRun=All`, object);
    const owned = at(created, `metadata.managedFields.0.fieldsV1.${path}`);
    t.strictSame([created.status, owned], [201, expected], `${kind} ${path}`);
  }
  const templates = resourceOf('PodTemplate').url;
  const withEnv = (...env: JsonObject[]) => ({ template: { spec: podSpec({ env }) } });
  const variable = { name: 'A', value: '1' };
  await api.post(templates, { metadata: { name: 'twice' }, ...withEnv(variable) });
  const twice = await api.patch(`${templates}/twice`, 'merge', withEnv(variable, variable));
  t.match(twice.text, String.raw`"k:{\"name\":\"A\"}":{}`, 'duplicates are owned as one value');
  const url = `${resourceOf('ConfigMap').url}/x`;
  const object = { kind: 'ConfigMap', apiVersion: 'v1', metadata: { name: 'x' }, data: labels };
  await api.apply(url, 'one', object);
  const { managedFields = [] } = (await api.apply(url, 'two', object)).json.metadata;
  const hasTime = managedFields.map((entry) => [entry['manager'], 'time' in entry] as const);
  t.strictSame(Object.fromEntries(hasTime), { one: true, two: false }, 'no change, no time');
});

t.test('a Scale omits zero replicas, and no manager owns them (K46, K54)', async (t) => {
  const api = await started;
  const { url } = resourceOf('ReplicaSet');
  await api.post(url, { metadata: { name: 'x' }, spec: deploymentSpec() });
  const scale = await api.patch(`${url}/x/scale`, 'merge', { spec: { replicas: 0 } });
  t.strictSame(scale.json.spec, {});
  const scaled = await api.get(`${url}/x`);
  t.equal(at(scaled, 'spec.replicas'), 0);
  t.notMatch(scaled.text, 'f:replicas');
});

t.test('a strategic patch merges only into a list that exists (K53)', async (t) => {
  const api = await started;
  const { url } = resourceOf('PodTemplate');
  await api.post(url, { metadata: { name: 'x' }, template: { spec: podSpec() } });
  const patch = (spec: JsonObject) => api.patch(`${url}/x`, 'strategic', { template: { spec } });
  const ports = ['TCP', 'UDP'].map((protocol) => ({ containerPort: 53, protocol }));
  t.strictSame(at(await patch(podSpec({ ports })), 'template.spec.containers.0.ports'), ports);
  t.equal((await patch({ imagePullSecrets: [{}] })).status, 200, 'a new list needs no keys');
  t.equal((await patch({ containers: [{}] })).status, 500, 'a missing key, as in Kubernetes');
  t.equal((await patch({ $retainKeys: ['containers'], hostPID: true })).status, 400);
});

t.test('a null for a custom resource is dropped, unless it is applied (K89)', async (t) => {
  const api = await startTestApi(t, { controllers: ['definition-names'] });
  const openAPIV3Schema = { type: 'object', properties: { a: { type: 'string' } } };
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }];
  await api.post(resourceOf('CustomResourceDefinition').url, {
    metadata: { name: 'ws.example.com' },
    spec: { group: 'example.com', scope: 'Cluster', names: { plural: 'ws', kind: 'W' }, versions },
  });
  const url = '/apis/example.com/v1/ws';
  await api.until(async () => (await api.get(url)).status === 200);
  const object = { kind: 'W', apiVersion: 'example.com/v1', metadata: { name: 'x' }, a: null };
  t.equal(at(await api.apply(`${url}/x`, 'm', object), 'details.causes.0.field'), 'a');
  t.equal((await api.post(url, object)).status, 201);
});

t.test('the data of a ControllerRevision keeps the bytes that Go sent', async (t) => {
  const api = await started;
  const { url } = resourceOf('ControllerRevision');
  const data = String.raw`"data":{"command":"a \u0026\u0026 b \u003e c"}`;
  await api.post(url, `{"metadata":{"name":"x"},"revision":1,${data}}`);
  t.match((await api.get(url)).text, data);
});

t.test('what 0.1.0 stored is listed, watched, labelled and deleted (K78)', async (t) => {
  const api = await started;
  const upgraded: Record<string, [path: string, expected: unknown]> = {
    Pod: ['spec.hostNetwork', undefined],
    PersistentVolumeClaim: ['spec.resources', {}],
    Deployment: ['spec.paused', undefined],
    StatefulSet: ['status.availableReplicas', 0],
    Job: ['spec.template.spec.containers.0.env.1', cpuLimit({ divisor: '0' })],
    Lease: ['spec.renewTime', '2015-03-04T05:06:07.123000Z'],
    NetworkPolicy: ['spec.podSelector', {}],
    HorizontalPodAutoscaler: ['spec.behavior.scaleUp.tolerance', undefined],
  };
  // Each line is a key and the value that keelson 0.1.0 wrote there.
  const dump = readFileSync(join(__dirname, 'test-support', 'stored-by-0.1.0.txt'), 'utf8');
  for (const line of dump.trim().split('\n')) {
    const [key = '', value = ''] = line.split(' ');
    const stored = JSON.parse(value) as JsonObject & { kind: string };
    const { kind } = stored;
    const { url } = resourceOf(kind);
    const selected = `${url}?fieldSelector=metadata.name=old`;
    const watch = await api.watch(`${selected}&watch=1`);
    await api.kv.commit([{ key: utf8(key), value: utf8(value) }]);
    const read = await api.get(`${url}/old`);
    const [path = 'kind', expected] = upgraded[kind] ?? [];
    t.strictSame(at(read, path), expected, `${kind} ${path}`);
    t.strictSame((await watch.next()).object, read.json, `${kind} is watched`);
    t.strictSame(at(await api.get(selected), 'items.0.spec'), read.json.spec, `${kind} is listed`);
    const writes = [
      // As a Go client writes back what it has read.
      await api.call('PUT', `${url}/old?dryRun=All`, {
        body: encodeProtobuf(builtTypes, JSON.parse(read.text) as JsonObject),
        headers: { 'content-type': PROTOBUF_TYPE },
      }),
      await api.patch(`${url}/old`, 'merge', { metadata: { labels } }),
    ];
    const outcomes = writes.map(({ json }) => [json.message, json.metadata.generation]);
    const unchanged = [undefined, valueAt(stored, 'metadata', 'generation')];
    t.strictSame(outcomes, [unchanged, unchanged], `${kind} keeps its generation`);
    t.equal((await api.delete(`${url}/old`)).status, 200, `${kind} is deleted`);
  }
});

t.test('a stored object with a mistyped field is not served without it (K81)', async (t) => {
  const api = await startTestApi(t);
  const rule = { verbs: ['get'], apiGroups: [''], resources: ['secrets'] };
  const store = async (kind: string, fields: JsonObject, metadata = {}) => {
    const { url, apiVersion } = resourceOf(kind);
    const object = {
      kind,
      apiVersion,
      metadata: { name: 'a', namespace: 'default', ...metadata },
      ...fields,
    };
    const key = utf8(`/registry/${kind.toLowerCase()}s/default/a`);
    await api.kv.commit([{ key, value: utf8(JSON.stringify(object)) }]);
    return api.get(`${url}/a`);
  };
  const undecodable = { status: 500, json: { message: /unable to decode the stored value/ } };
  t.match(await store('Role', { rules: [{ ...rule, resourceNames: 'only' }] }), undecodable);
  t.match(await store('ResourceQuota', { spec: { hard: { memory: '10GB' } } }), undecodable);
  const harmless = { creationTimestamp: '0001-01-01T00:00:00Z', later: 1 };
  t.equal((await store('Role', { rules: [rule] }, harmless)).status, 200);
});

t.test('the v1 annotations that 0.1.0 stored in a v2 autoscaler are converted', async (t) => {
  const api = await started;
  const kind = 'HorizontalPodAutoscaler';
  const { url, apiVersion } = resourceOf(kind);
  const spec = {
    metrics: [{ type: 'Pods', pods: { metricName: 'qps', targetAverageValue: '1k' } }],
    behavior: { ScaleUp: { SelectPolicy: 'Min' } },
  };
  const value = utf8(JSON.stringify({ kind, apiVersion, metadata: { name: 'v1' }, spec }));
  await api.kv.commit([{ key: utf8('/registry/horizontalpodautoscalers/default/v1'), value }]);
  t.match((await api.get(`${url}/v1`)).json.spec, {
    metrics: [{ pods: { metric: { name: 'qps' }, target: { averageValue: '1k' } } }],
    behavior: { scaleUp: { selectPolicy: 'Min' } },
  });
});

t.test('a null inside a field that a strategic patch replaces is a zero value', async (t) => {
  const api = await started;
  const { url } = resourceOf('PodDisruptionBudget');
  const selecting = (matchLabels: JsonObject) => ({ spec: { selector: { matchLabels } } });
  await api.post(url, { metadata: { name: 'replaced' }, ...selecting({ a: 'b', c: 'd' }) });
  const patched = await api.patch(`${url}/replaced`, 'strategic', selecting({ a: null }));
  t.strictSame(at(patched, 'spec.selector'), { matchLabels: { a: '' } });
});
