/** Served custom resources: their schemas and metrics. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { CONTROLLER_NAMES } from '../../controllers';
import { objectsAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { startTestApi, type TestApi } from '../../test-support/test-api';
import { versionWithSpec, widgetDefinition } from '../schema/test-support/definitions';

// Custom resources at the edges of their schemas. The expected results are kube-apiserver's.

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const CRD = `${CRDS}/widgets.example.com`;
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const OPEN = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
const EMBEDDED = { ...OPEN, 'x-kubernetes-embedded-resource': true };
const TEXT = { type: 'string' };

const widget = (spec: object, metadata = {}) => ({
  apiVersion: 'example.com/v1',
  kind: 'Widget',
  metadata: { name: 'a', ...metadata },
  spec,
});

async function start(t: Parameters<typeof startTestApi>[0], crd?: JsonObject) {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  if (crd === undefined) return api;
  const { status, text } = await api.post(CRDS, crd);
  if (status !== 201) throw new Error(text);
  await untilCondition(api, CRD, 'Established', 'InitialNamesAccepted');
  return api;
}

async function conditionOf(api: TestApi, url: string, type: string) {
  const crd = JSON.parse((await api.get(url)).text) as JsonObject;
  return objectsAt(crd, 'status', 'conditions').find((each) => each['type'] === type);
}

function untilCondition(api: TestApi, url: string, type: string, reason: string | undefined) {
  const hasReason = async () => (await conditionOf(api, url, type))?.['reason'] === reason;
  return api.until(hasReason, `${type} has the reason ${String(reason)}`);
}

async function store(api: TestApi, key: string, object: object) {
  await api.kv.commit([{ key: utf8(`/registry/${key}`), value: utf8(JSON.stringify(object)) }]);
}

const storeWidget = (api: TestApi, spec: object, metadata = {}) =>
  store(
    api,
    'example.com/widgets/default/a',
    widget(spec, { namespace: 'default', uid: 'u', ...metadata }),
  );

t.test('ratcheting compares map lists by their keys', async (t) => {
  const items = { type: 'object', required: ['id'], properties: { id: TEXT, note: TEXT } };
  const atomic = { type: 'array', maxItems: 1, items };
  const byId = { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['id'] };
  const rules = { 'x-kubernetes-validations': [{ rule: 'size(self) < 2' }] };
  const properties = {
    atomic,
    map: { ...atomic, ...byId },
    ruled: { ...atomic, ...byId, ...rules, maxItems: 9 },
    open: { ...OPEN, maxProperties: 0 },
  };
  const api = await start(t, widgetDefinition([versionWithSpec({ type: 'object', properties })]));
  const x = { id: 'x' };
  const y = { id: 'y' };
  const cases: [old: object, patch: object, status: number][] = [
    [{ map: [x, y] }, { map: [y, x] }, 200],
    [{ map: [x, y] }, { map: [y, { ...x, note: 'new' }] }, 422],
    [{ map: [x, y] }, { map: [y, { id: 'z' }] }, 422],
    [{ ruled: [x, y] }, { ruled: [y, x] }, 200],
    [{ atomic: [x, y] }, { atomic: [y, x] }, 422],
    [{ atomic: [x, y] }, { map: [x] }, 200],
    [{ open: { undeclared: 1 } }, { map: [x] }, 422],
  ];
  for (const [old, spec, status] of cases) {
    await storeWidget(api, old);
    const patched = await api.patch(`${WIDGETS}/a`, 'merge', { spec });
    t.equal(patched.status, status, JSON.stringify([old, spec]));
  }
});

t.test('a rule that fails on an unchanged value is a warning', async (t) => {
  const name = { ...TEXT, 'x-kubernetes-validations': [{ rule: "self != 'bad'" }] };
  const spec = { type: 'object', properties: { name, note: TEXT } };
  const api = await start(t, widgetDefinition([versionWithSpec(spec)]));
  await storeWidget(api, { name: 'bad' });
  const patched = await api.patch(`${WIDGETS}/a`, 'merge', { spec: { note: 'new' } });
  t.equal(patched.status, 200);
  t.match(
    String(patched.headers['warning']),
    /spec\.name: Invalid value: .*failed rule: self != 'bad'/,
  );
  const repaired = await api.patch(`${WIDGETS}/a`, 'merge', { spec: { name: 'good' } });
  t.equal(repaired.headers['warning'], undefined);
});

t.test('the kind, apiVersion and metadata of an embedded resource get defaults', async (t) => {
  const labels = { type: 'object', properties: { tier: { ...TEXT, default: 'web' } } };
  const metadata = {
    type: 'object',
    default: { annotations: { a: 'b' }, unknown: 1 },
    properties: { labels, later: { ...TEXT, default: 'pruned' } },
  };
  const properties = { kind: { ...TEXT, default: 'Pod' }, metadata };
  const api = await start(t, widgetDefinition([versionWithSpec({ ...EMBEDDED, properties })]));
  const create = (spec: object) =>
    api.post(`${WIDGETS}?dryRun=All&fieldValidation=Strict`, widget({ apiVersion: 'v1', ...spec }));
  t.same((await create({})).json.spec, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { annotations: { a: 'b' } },
  });
  t.same((await create({ metadata: { name: 'p', labels: { own: 'x' } } })).json.spec, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', labels: { own: 'x', tier: 'web' } },
  });
  t.match((await create({ metadata: { name: true } })).json, {
    code: 400,
    message: /spec\.metadata: Invalid value: .*cannot unmarshal bool/,
  });
});

t.test('a default must result in valid metadata', async (t) => {
  const api = await start(t);
  const inMetadata = (name: string, schema: JsonObject) => ({
    metadata: { type: 'object', properties: { [name]: schema } },
  });
  const cases = [
    { metadata: { type: 'object', default: { labels: { a: 'not valid' } } } },
    { metadata: { type: 'object', default: { name: 1 } } },
    { kind: { ...TEXT, default: '%' } },
    inMetadata('name', { ...TEXT, default: 'a/b' }),
    inMetadata('finalizers', { type: 'array', items: { type: 'integer', default: 1 } }),
  ];
  for (const properties of cases) {
    const crd = widgetDefinition([versionWithSpec({ ...EMBEDDED, properties })]);
    t.match((await api.post(CRDS, crd)).json.message, /default: .*must result in valid metadata/);
  }
});

t.test('stored metadata is repaired when it is read', async (t) => {
  const api = await start(t, widgetDefinition([versionWithSpec(EMBEDDED)]));
  const broken = { unknown: 1, annotations: { a: 1 }, labels: { a: 'b' } };
  const spec = { apiVersion: 'v1', kind: 'Pod' };
  await storeWidget(api, { ...spec, metadata: broken }, { ...broken, generation: null });
  const { json } = await api.get(`${WIDGETS}/a`);
  t.same(json.spec, { ...spec, metadata: { labels: { a: 'b' } } });
  const { resourceVersion } = json.metadata;
  const identity = { name: 'a', namespace: 'default', uid: 'u', resourceVersion };
  t.same(json.metadata, { ...identity, generation: 1, labels: { a: 'b' } });
  t.equal((await api.put(`${WIDGETS}/a?fieldValidation=Strict`, json)).status, 200);
});

t.test('a CRD in a group of Kubernetes has a condition about its approval', async (t) => {
  const api = await start(t);
  const approval = (value: string) => ({ annotations: { 'api-approved.kubernetes.io': value } });
  const metadata = { name: 'widgets.x.k8s.io', ...approval('unapproved, a test') };
  await api.post(CRDS, { ...widgetDefinition([{}], { group: 'x.k8s.io' }), metadata });
  const url = `${CRDS}/widgets.x.k8s.io`;
  const type = 'KubernetesAPIApprovalPolicyConformant';
  await untilCondition(api, url, type, 'UnapprovedAnnotation');
  t.match(await conditionOf(api, url, type), { status: 'False' });
  await api.patch(url, 'merge', { metadata: approval('https://example.com/1') });
  await untilCondition(api, url, type, 'ApprovedAnnotation');
  t.match(await conditionOf(api, url, type), {
    status: 'True',
    message: 'approved in https://example.com/1',
  });
});

t.test(
  'a CRD from v1beta1 keeps unknown fields, and is marked until it is structural',
  async (t) => {
    const api = await start(t);
    const crd = widgetDefinition([versionWithSpec({ properties: { known: TEXT } })]);
    await store(api, 'apiextensions.k8s.io/customresourcedefinitions/widgets.example.com', {
      kind: crd.kind,
      apiVersion: 'apiextensions.k8s.io/v1beta1',
      metadata: crd.metadata,
      spec: crd['spec'],
    });
    await untilCondition(api, CRD, 'NonStructuralSchema', 'Violations');
    t.match(await conditionOf(api, CRD, 'NonStructuralSchema'), {
      message: /preserveUnknownFields: .*must be false, .*properties\[spec\]\.type: Required/,
    });
    t.same((await api.post(WIDGETS, widget({ other: 1 }))).json.spec, { other: 1 });
    const pruning = { preserveUnknownFields: false };
    t.equal((await api.patch(CRD, 'merge', { spec: pruning })).status, 422, 'not structural yet');
    const { versions } = widgetDefinition([versionWithSpec(OPEN)])['spec'] as JsonObject;
    t.equal((await api.patch(CRD, 'merge', { spec: { ...pruning, versions } })).status, 200);
    await untilCondition(api, CRD, 'NonStructuralSchema', undefined);
  },
);

t.test(
  'a CRD is established once its caBundle is valid, and the bundle must then stay valid',
  async (t) => {
    const api = await start(t);
    const conversion = (caBundle: string | null) => ({
      strategy: 'Webhook',
      webhook: {
        conversionReviewVersions: ['v1'],
        clientConfig: { url: 'https://a.test', caBundle },
      },
    });
    const setBundle = (caBundle: string | null) =>
      api.patch(CRD, 'merge', { spec: { conversion: conversion(caBundle) } });
    await api.post(CRDS, widgetDefinition([{}], { conversion: conversion('Cg==') }));
    await untilCondition(api, CRD, 'Established', 'InvalidCABundle');
    t.equal((await api.get(WIDGETS)).status, 404);
    await setBundle(null);
    await untilCondition(api, CRD, 'Established', 'InitialNamesAccepted');
    t.match((await setBundle('Cg==')).json.message, /caBundle: .*unable to load root certificates/);
  },
);

t.test('each version has its own path of the replicas', async (t) => {
  const scaled = (field: string) =>
    versionWithSpec(OPEN, {
      subresources: {
        scale: { specReplicasPath: `.spec.${field}`, statusReplicasPath: '.status.n' },
      },
    });
  const api = await start(t, widgetDefinition([scaled('size'), scaled('count')]));
  t.match((await api.post(WIDGETS, widget({ size: null }))).json.message, /size accessor error/);
  await api.post(`${WIDGETS}?fieldManager=first`, widget({ size: 1, count: 1 }));
  const scale = `${WIDGETS.replace('v1', 'v2')}/a/scale?fieldManager=second`;
  await api.patch(scale, 'merge', { spec: { replicas: 4 } });
  const object = JSON.parse((await api.get(`${WIDGETS}/a`)).text) as JsonObject;
  const entries = objectsAt(object, 'metadata', 'managedFields');
  t.same(Object.fromEntries(entries.map(({ manager, fieldsV1 }) => [manager, fieldsV1])), {
    first: { 'f:spec': { '.': {}, 'f:count': {} } },
    second: { 'f:spec': { 'f:count': {} } },
  });
});

t.test('discovery can be YAML, and a wrong kind is named in its error', async (t) => {
  const api = await start(t, widgetDefinition([{}]));
  for (const path of ['/apis/example.com/v1', '/apis/example.com', '/apis', '/api/v1']) {
    t.match((await api.get(path, { accept: 'application/yaml' })).text, /^kind: API\w+$/m, path);
  }
  const { json } = await api.post(WIDGETS, { ...widget({}), kind: 'Other' });
  t.match(json, { code: 422, details: { group: 'example.com', kind: 'Other' } });
});

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const DEFINITION = `${DEFINITIONS}/widgets.example.com`;
const WIDGET = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'a' } };

async function define(api: TestApi) {
  const schema = { openAPIV3Schema: { type: 'object' } };
  await api.post(DEFINITIONS, {
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await api.until(async () => (await api.get(WIDGETS)).status === 200);
}

t.test('the metrics of a CRD are removed with it', async (t) => {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  await define(api);
  const scrape = async () => (await api.get('/metrics')).text;
  await api.post(WIDGETS, WIDGET);
  await api.delete(DEFINITION);
  await api.untilGone(DEFINITION);
  const left = (await scrape()).match(/^.*(widgets|example\.com).*$/gm) ?? [];
  t.same(
    left.filter((line) => !/^apiserver_longrunning_requests.* 0$/.test(line)),
    [],
  );
  t.match(await scrape(), /request_total{verb="POST".*"customresourcedefinitions".* 1\n/);
  await define(api);
  await api.post(WIDGETS, WIDGET);
  t.match(await scrape(), /request_total{verb="POST".*"widgets".* 1\n/, 'counted from zero');
});
