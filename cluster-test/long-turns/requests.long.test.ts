/**
 * No request may hold the server's thread. The server runs in this process, with 50,000 Pods, as
 * many custom resources and 200 CRDs. Another process sends each kind of request in each encoding,
 * while `TurnMonitor` measures the turns of the event loop. The paths come from the server's own
 * indexes, so a new resource or route is covered without a change here.
 */
import { deepEqual } from 'node:assert/strict';
import { ApiHttpServer } from '../../apiserver';
import type { JsonObject } from '../../apiserver/machinery/object';
import { convertedWidgetCrd } from '../../apiserver/test-support/converted-widgets';
import { acceptWebSocket } from '../../base/node';
import { createApiServer } from '../../runtime/library/api/create-api-server';
import {
  COPIED_METADATA,
  COPIED_POD,
  LargeCluster,
  NAMESPACE,
  OBJECTS,
  PODS,
} from './large-cluster';
import type { RemoteRequest } from './remote-client';
import type { TurnMonitor } from './turn-monitor';
import { testTurns } from './turn-test';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const CRD_COUNT = 200;
const JSON_TYPE = 'application/json';
const YAML = 'application/yaml';
const PROTOBUF = 'application/vnd.kubernetes.protobuf';
const MERGE_PATCH = 'application/merge-patch+json';
const as = (type: string, kind: string) => `${type};as=${kind};g=meta.k8s.io;v=v1`;
const widgetsIn = (version: string) =>
  `/apis/example.com/${version}/namespaces/${NAMESPACE}/widgets`;
/** The rest of a stream that is slow to encode is more of the same. */
const SAMPLE_BYTES = 4 * 1024 * 1024;
const WATCH_LIST =
  'watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan';
const EXACT = 'resourceVersionMatch=Exact&resourceVersion=';
const INITIAL_END = 'k8s.io/initial-events-end';

type Variant = Omit<RemoteRequest, 'path'> & { readonly query?: string };

const sampled = (accept: string, query = ''): Variant => ({
  headers: { accept },
  query,
  until: SAMPLE_BYTES,
});

const LIST_ENCODINGS: Readonly<Record<string, Variant>> = {
  JSON: {},
  gzip: { headers: { 'accept-encoding': 'gzip' } },
  'indented JSON': sampled(JSON_TYPE, 'pretty=true'),
  YAML: sampled(YAML),
  protobuf: sampled(PROTOBUF),
  Table: sampled(as(JSON_TYPE, 'Table')),
  'Table with objects in YAML': sampled(as(YAML, 'Table'), 'includeObject=Object'),
  'metadata in JSON': { headers: { accept: as(JSON_TYPE, 'PartialObjectMetadataList') } },
  'metadata in protobuf': { headers: { accept: as(PROTOBUF, 'PartialObjectMetadataList') } },
  'metadata in protobuf again': { headers: { accept: as(PROTOBUF, 'PartialObjectMetadataList') } },
  'metadata in YAML': sampled(as(YAML, 'PartialObjectMetadataList')),
};

const WATCH_ENCODINGS: Readonly<Record<string, Variant>> = {
  JSON: { until: INITIAL_END },
  protobuf: sampled(PROTOBUF),
  Table: sampled(as(JSON_TYPE, 'Table')),
  'metadata in JSON': sampled(as(JSON_TYPE, 'PartialObjectMetadata')),
  'metadata in protobuf': sampled(as(PROTOBUF, 'PartialObjectMetadata')),
};

const SELECTIONS = [
  'resourceVersion=0',
  'limit=500',
  `limit=${OBJECTS - 1}`,
  'labelSelector=app%3Dweb',
  'labelSelector=many%3D1',
  'labelSelector=many in (1,2)&limit=500',
  'labelSelector=few%3D1',
  'labelSelector=many notin (0,1,2,3,4,5,6,7,8),few>4990&limit=500',
  'fieldSelector=spec.nodeName%3Dnode-1',
  'fieldSelector=status.phase%3DFailed',
].map((query) => query.replaceAll(' ', '+'));

let cluster: LargeCluster;
let monitor: TurnMonitor;
/** 900 Pods before the last. An in-memory store never compacts its last 1,000 revisions. */
let oldRevision: number;

function requestOf(path: string, { query = '', ...rest }: Variant): RemoteRequest {
  return {
    ...rest,
    path: query === '' ? path : `${path}${path.includes('?') ? '&' : '?'}${query}`,
  };
}

function measure(name: string, path: string, variant: Variant = {}): Promise<void> {
  return monitor.repeating(name, () => cluster.client.send(requestOf(path, variant)));
}

async function measureAll(name: string, path: string, variants: Readonly<Record<string, Variant>>) {
  for (const [encoding, variant] of Object.entries(variants))
    await measure(`${name}, ${encoding}`, path, variant);
}

/** A CRD of a group of its own, with a schema of 100 fields. */
function wideCrd(number: number) {
  const field = { type: 'string', description: 'A field. '.repeat(20) };
  const properties = Object.fromEntries(Array.from({ length: 100 }, (_, n) => [`f${n}`, field]));
  const openAPIV3Schema = { type: 'object', properties: { spec: { type: 'object', properties } } };
  const group = `group-${number}.example.com`;
  return {
    metadata: { name: `gadgets.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { plural: 'gadgets', kind: 'Gadget' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  };
}

async function fill(): Promise<void> {
  cluster = await LargeCluster.start({
    controllers: ['api-services', 'definition-names'],
    // On a busy machine, deleting a collection takes longer than the default.
    limits: { requestTimeoutMs: 30 * 60_000 },
  });
  const clientConfig = await cluster.client.serveConversion();
  for (let number = 0; number < CRD_COUNT; number++) await cluster.create(CRDS, wideCrd(number));
  await cluster.create(CRDS, convertedWidgetCrd({ group: 'example.com', clientConfig }));
  await cluster.create(`/api/v1/namespaces/${NAMESPACE}/serviceaccounts`, {
    metadata: { name: 'default' },
  });
  await cluster.server.api.idle();
  const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: COPIED_METADATA };
  const spec = { size: 1, color: 'red' };
  await cluster.fill(widgetsIn('v1'), 'example.com/widgets', { ...widget, spec });
  await cluster.fill(PODS, 'pods', COPIED_POD);
  oldRevision = (await cluster.kv.currentRevision()) - 900;
  await cluster.server.api.idle();
}

async function lists(): Promise<void> {
  await measureAll('list', PODS, LIST_ENCODINGS);
  for (const query of SELECTIONS)
    await measure(`list, ${query}`, '/api/v1/pods', { query, until: 1 });
  await measure('list, exact', PODS, { query: `${EXACT}${oldRevision}`, until: 1 });
  await monitor.repeating('list, all pages', async () => {
    for (let token: string | undefined = ''; token !== undefined;) {
      const path: string = `${PODS}?limit=5000&continue=${token}`;
      const { text } = await cluster.client.send({ path, keepsText: true, until: 1000 });
      token = /"continue":"([^"]+)"/.exec(text)?.[1];
    }
  });
  await measure('list, 30 at once', PODS, { until: 1, copies: 30 });
}

async function watches(): Promise<void> {
  await measureAll('watch list', `${PODS}?${WATCH_LIST}`, WATCH_ENCODINGS);
  await measure('watch, initial events', `${PODS}?watch=1`, sampled(JSON_TYPE));
  const query = `${WATCH_LIST}&fieldSelector=status.phase%3DFailed`;
  await measure('watch list, selector', PODS, { query, until: INITIAL_END });
  await measure('watch, resumed', `${PODS}?watch=1&resourceVersion=${oldRevision}`, {
    headers: { accept: PROTOBUF },
    until: `object-${OBJECTS - 1}`,
  });
}

async function customResources(): Promise<void> {
  await measure('widgets, list', widgetsIn('v1'));
  const converted = widgetsIn('v2');
  await measure('converted widgets, selector', converted, { query: 'labelSelector=many%3D1' });
  await measure('converted widgets, watch list', converted, sampled(JSON_TYPE, WATCH_LIST));
}

async function withoutCache(): Promise<void> {
  const { kv, context, server } = cluster;
  const api = createApiServer({ kv, withoutCache: true, controllers: [] });
  const tls = { ...server.pki!.serving, clientCa: server.pki!.ca.certificate };
  const http = new ApiHttpServer({ ...context, ...api, ...tls, acceptWebSocket });
  await api.start();
  const origin = `https://127.0.0.1:${await http.listen({ host: '127.0.0.1', port: 0 })}`;
  const exact = `${EXACT}${oldRevision}`;
  await measure('uncached list, exact', PODS, { origin, query: exact, until: 1 });
  const selected = `${WATCH_LIST}&labelSelector=many%3D1`;
  await measure('uncached watch list', PODS, { origin, query: selected, until: INITIAL_END });
  const query = `watch=1&resourceVersion=${oldRevision}&labelSelector=few%3D${(OBJECTS - 1) % 5000}`;
  await measure('uncached watch, resumed', PODS, { origin, query, until: `object-${OBJECTS - 1}` });
  await api.close();
  await http.close();
}

async function documents(): Promise<void> {
  const { client } = cluster;
  const aggregated = 'g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  await measureAll('/apis', '/apis', {
    aggregated: { headers: { accept: `${JSON_TYPE};${aggregated}` } },
    'aggregated in YAML': { headers: { accept: `${YAML};${aggregated}` } },
  });
  const accept = 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf';
  await measure('/openapi/v2, protobuf', '/openapi/v2', { headers: { accept } });
  const { paths } = await client.read<{ paths: string[] }>('/');
  for (const path of paths) await measure(path, path);
  const versions = Object.keys((await client.read<{ paths: object }>('/openapi/v3')).paths);
  await monitor.repeating('/openapi/v3, every document', async () => {
    for (const path of versions) await client.send({ path: `/openapi/v3/${path}` });
  });
  await monitor.repeating('every resource, a page', async () => {
    for (const version of versions.filter((path) => !/^apis\/group-[1-9]/.test(path))) {
      type Resource = { name: string; verbs: string[] };
      const { resources = [] } = await client.read<{ resources?: Resource[] }>(`/${version}`);
      for (const { name } of resources.filter(({ verbs }) => verbs.includes('list')))
        await client.send({ path: `/${version}/${name}?limit=500`, headers: { accept: YAML } });
    }
  });
}

async function controlRoutes(): Promise<void> {
  const namespace = `resource=namespaces&name=${NAMESPACE}`;
  const pod = `resource=pods&namespace=${NAMESPACE}&name=object-1`;
  const queries: Readonly<Record<string, readonly string[]>> = {
    tree: ['', 'resource=pods', `resource=pods&namespace=${NAMESPACE}`, 'search=object-1'],
    object: [namespace, pod],
    history: [`${pod}&diff=true`, `${pod}-never`],
    compare: [`${pod}&from=${oldRevision}&to=${oldRevision + 1}`],
    changes: ['', `after=${oldRevision}`],
  };
  const { routes } = await cluster.client.read<{ routes: string[] }>('/keelson/v1');
  for (const route of routes.filter((each) => /^GET [^:]*$/.test(each))) {
    const path = route.slice('GET '.length);
    const name = path.slice('/keelson/v1/'.length);
    // A route that this test does not know may require options, or stream for ever.
    const variant = name in queries ? { until: 1 } : { until: 0, mayFail: true };
    for (const query of queries[name] ?? [''])
      await measure(`${path}?${query}`, path, { ...variant, query });
  }
}

async function writes(): Promise<void> {
  const create = { method: 'POST', query: 'dryRun=All', body: COPIED_POD };
  await measure('create', PODS, create);
  const patch = (path: string, body: JsonObject) =>
    measure(`patch ${path}`, path, {
      method: 'PATCH',
      headers: { 'content-type': MERGE_PATCH },
      body,
    });
  await patch(`${PODS}/object-1`, { metadata: { labels: { changed: 'yes' } } });
  // PodSecurity checks the Pods that exist.
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await patch(`/api/v1/namespaces/${NAMESPACE}?dryRun=All`, { metadata: { labels } });
  await measure('create, 500 at once', PODS, { ...create, copies: 500 });
}

async function deletions(): Promise<void> {
  const remove = (path: string) => () => cluster.client.send({ method: 'DELETE', path });
  const some = `${PODS}?gracePeriodSeconds=0&labelSelector=many%3D1,few%3C1000`;
  await monitor.during('delete collection, selector', remove(some));
  await monitor.during('delete collection, a page', remove(`${widgetsIn('v1')}?limit=2000`));
  const { items } = await cluster.client.read<{ items: [] }>(some);
  deepEqual(items, []);
}

testTurns(async (given) => {
  monitor = given;
  await fill();
  const parts = [
    lists,
    watches,
    customResources,
    withoutCache,
    documents,
    controlRoutes,
    writes,
    deletions,
  ];
  // For work on one part: `node dist/cluster-test/long-turns/requests.long.test.js watches`.
  const wanted = process.argv.slice(2);
  for (const part of parts) if (wanted.length === 0 || wanted.includes(part.name)) await part();
  await cluster.close();
});
