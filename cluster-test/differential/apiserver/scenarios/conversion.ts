/**
 * Conversion webhooks. kube-apiserver converts the same revision for each request and again for its
 * watch cache, where keelson does it once, so reviews are compared as sets.
 */
import { objectsAt, textAt } from '../../../../apiserver/machinery/fields';
import { canonicalJson } from '../../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { BROKEN_CONVERTERS } from '../../../../apiserver/test-support/broken-converters';
import {
  convertedWidgetCrd,
  convertWidgets,
  type WidgetOptions,
} from '../../../../apiserver/test-support/converted-widgets';
import type { WebhookHandler } from '../../../../apiserver/test-support/webhook-server';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import { casesOf, distinct, patch, post } from './steps';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const GROUP = '$NS.example.com';
const V1 = `/apis/${GROUP}/v1/namespaces/$NS/widgets`;
const V2 = `/apis/${GROUP}/v2/namespaces/$NS/widgets`;

function widget(version: string, name: string, spec: JsonObject, metadata = {}): JsonObject {
  return {
    apiVersion: `${GROUP}/${version}`,
    kind: 'Widget',
    metadata: { name, ...metadata },
    spec,
  };
}

const get = (path: string): Step => ({ method: 'GET', path });
const remove = (path: string): Step => ({ method: 'DELETE', path });
const uncompared = (step: Step): Step => ({ ...step, ignoreCalls: true });

function apply(path: string, query: string, body: JsonObject): Step {
  return { ...patch(`${path}?fieldManager=${query}`, body), headers: PATCH_HEADERS.apply };
}

function getAs(path: string, kind: string): Step {
  return { ...get(path), headers: { accept: `application/json;as=${kind};g=meta.k8s.io;v=v1` } };
}

/** A consistent list also waits until kube-apiserver's watch cache has made its calls. */
const SETTLE = uncompared(get(V2));

/** Misbehaves in the way that an object's label `fault` names. */
const converter: WebhookHandler = (request, response) => {
  const [object] = objectsAt(request.json, 'request', 'objects');
  const broken = BROKEN_CONVERTERS[textAt(object, 'metadata', 'labels', 'fault')];
  return broken === undefined ? convertWidgets(request.json) : broken[0](request, response);
};

/** The review whose result is stored. Before it, kube-apiserver converts the old object back. */
function lastToStorage(calls: Json): Json {
  return objectsAt(calls)
    .filter((call) => textAt(call['body'], 'request', 'desiredAPIVersion').endsWith('/v1'))
    .slice(-1);
}

/** The distinct objects of all reviews, however they were batched, by target, name and spec. */
function objectSet(calls: Json): Json {
  const entries = objectsAt(calls).flatMap(({ body }) =>
    objectsAt(body, 'request', 'objects').map((object) => {
      const version = textAt(body, 'request', 'desiredAPIVersion').replace(/.*\//, '');
      const name = textAt(object, 'metadata', 'name');
      return [`(${name} ${canonicalJson(object['spec'] ?? null)} to ${version})`, object] as const;
    }),
  );
  return Object.fromEntries(entries);
}

function suite(
  name: string,
  cases: Readonly<Record<string, readonly Step[]>>,
  options: Partial<WidgetOptions> = {},
): Suite {
  const clientConfig = { url: '$WEBHOOK/convert', caBundle: '$CA_BUNDLE' };
  return {
    name,
    webhooks: { '/convert': converter },
    normaliseCalls: distinct,
    exactWording: true,
    setup: [
      post(CRDS, convertedWidgetCrd({ group: GROUP, clientConfig, ...options })),
      { ...get(V1), until: '^200' },
      { ...get(V2), until: '^200' },
    ],
    cases: casesOf(name, cases),
  };
}

const CREATE_AND_GET = [
  post(V2, widget('v2', 'a', { replicas: 1, paint: 'red' })),
  SETTLE,
  get(`${V1}/a`),
  uncompared(post(V1, widget('v1', 'b', { size: 2, color: 'blue' }))),
  get(`${V2}/b`),
  SETTLE,
];

const reads = suite('conversion reads', {
  'create and get': CREATE_AND_GET,
  selectors: [
    get(`${V2}?fieldSelector=spec.paint=blue`),
    get(`${V2}?fieldSelector=spec.color=blue`),
    get(`${V1}?fieldSelector=spec.color!=blue`),
    get(`${V2}?labelSelector=converted&limit=1`),
    get(`${V1}?labelSelector=converted`),
  ].map(uncompared),
  forms: [getAs(V2, 'Table'), getAs(V2, 'PartialObjectMetadataList'), get(`${V2}/b/scale`)].map(
    uncompared,
  ),
  watch: [
    get(V2),
    patch(`${V1}/b`, { spec: { color: 'red' } }),
    patch(`${V1}/b`, { spec: { size: 3 } }),
    patch(`${V1}/b`, { spec: { color: 'green' } }),
    remove(`${V1}/b`),
    ...['', 'spec.paint=red'].map((selector) => ({
      ...get(
        `${V2}?watch=1&fieldSelector=${selector}&resourceVersion=\${3.metadata.resourceVersion}`,
      ),
      until: 'DELETED.*\\n',
    })),
  ].map(uncompared),
});

const writes = suite('conversion writes', {
  updates: [
    post(V2, widget('v2', 'a', { replicas: 1 })),
    {
      method: 'PUT',
      path: `${V2}/a`,
      body: widget(
        'v2',
        'a',
        { replicas: 2 },
        { resourceVersion: '${3.metadata.resourceVersion}' },
      ),
    },
    patch(`${V2}/a`, { spec: { paint: 'red' } }),
    uncompared(patch(`${V2}/a`, { spec: { replicas: 1001 } })),
    patch(`${V2}/a/status`, { status: { replicas: 1 } }),
    patch(`${V2}/a/scale`, { spec: { replicas: 3 } }),
    get(`${V1}/a`),
  ].flatMap((step) => [step, SETTLE]),
  'dry run': [
    post(`${V2}?dryRun=All`, widget('v2', 'dry', { replicas: 1 })),
    patch(`${V2}/a?dryRun=All`, { spec: { paint: 'dry' } }),
    remove(`${V2}/a?dryRun=All`),
  ].map(uncompared),
  deletion: [
    post(V2, widget('v2', 'held', {}, { finalizers: ['example.com/hold'] })),
    remove(`${V2}/held`),
    uncompared(patch(`${V2}/held`, { metadata: { finalizers: null } })),
    uncompared(remove(V2)),
  ].flatMap((step) => [step, SETTLE]),
  managers: [
    apply(`${V1}/m`, 'one', widget('v1', 'm', { size: 1, color: 'red' })),
    apply(`${V2}/m`, 'two', widget('v2', 'm', { replicas: 2 })),
    apply(`${V2}/m`, 'two', widget('v2', 'm', { replicas: 1 })),
    apply(`${V2}/m`, 'two&force=true', widget('v2', 'm', { replicas: 2 })),
    apply(`${V2}/m`, 'one', widget('v2', 'm', { replicas: 2 })),
    patch(`${V1}/m`, { spec: { size: 3 } }),
    patch(`${V2}/m/scale`, { spec: { replicas: 4 } }),
    get(`${V1}/m`),
  ].map(uncompared),
});

const received = suite('conversion received', {
  watch: [
    get(V2),
    post(V1, widget('v1', 'w', { size: 1 })),
    patch(`${V1}/w`, { spec: { size: 2 } }),
    remove(`${V1}/w`),
    {
      ...get(`${V2}?watch=1&resourceVersion=\${3.metadata.resourceVersion}`),
      until: 'DELETED.*\\n',
    },
  ],
  list: [
    post(V1, widget('v1', 'a', { size: 1 })),
    post(V1, widget('v1', 'b', { color: 'red' }, { labels: { a: 'b' } })),
    get(V2),
  ],
  apply: [
    apply(`${V1}/m`, 'one', widget('v1', 'm', { size: 1, color: 'red' })),
    apply(`${V2}/m`, 'two&force=true', widget('v2', 'm', { replicas: 2 })),
    get(`${V2}/m`),
  ],
});

const failures = suite('conversion failures', {
  ...Object.fromEntries(
    Object.keys(BROKEN_CONVERTERS).map((fault) => [
      fault,
      [uncompared(post(V2, widget('v2', 'bad', {}, { labels: { fault } }))), get(`${V1}/bad`)],
    ]),
  ),
  'stored object': [
    post(V2, widget('v2', 'a', { replicas: 1 })),
    apply(`${V1}/a`, 'one', widget('v1', 'a', {}, { labels: { fault: 'failure' } })),
    patch(`${V1}/a`, { metadata: { labels: { fault: 'failure' } } }),
    get(`${V2}/a`),
    remove(`${V2}/a`),
    remove(`${V1}/a`),
  ].map(uncompared),
});

const versionChange = (...operations: readonly (readonly [string, boolean])[]): Step => ({
  ...patch(
    `${CRDS}/widgets.${GROUP}`,
    operations.map(([path, value]) => ({ op: 'replace', path: `/spec/versions/${path}`, value })),
  ),
  headers: PATCH_HEADERS.json,
  setup: true,
});

const upgrade = suite('conversion upgrade', {
  'the old version is no longer stored or served': [
    post(V1, widget('v1', 'a', { size: 1, color: 'red' })),
    versionChange(['0/storage', false], ['0/served', false], ['1/storage', true]),
    { ...get(V1), until: '^404', setup: true },
    { ...get(V2), until: '^200' },
    apply(`${V2}/a`, 'new', widget('v2', 'a', { replicas: 2 })),
    patch(`${V2}/a`, { spec: { replicas: 2 } }),
  ].map(uncompared),
});

/** The conversion scenarios. */
export const CONVERSION_SUITES: readonly Suite[] = [
  reads,
  { ...writes, normaliseCalls: lastToStorage },
  { ...received, normaliseCalls: objectSet, poolCalls: true },
  failures,
  upgrade,
  suite(
    'conversion v1beta1',
    { 'create and get': CREATE_AND_GET },
    { reviewVersions: ['v1beta1', 'v1'] },
  ),
  suite(
    'conversion untrusted',
    { create: [post(V2, widget('v2', 'a', {}))] },
    { clientConfig: { url: '$WEBHOOK/convert' } },
  ),
];
