/**
 * No background work may hold the server's thread. An in-memory server without caches or controllers
 * only holds the store, with 50,000 Pods and 20,000 custom resources. A second server in this
 * thread goes through each event, while `TurnMonitor` measures the turns of the event loop.
 */
import { setTimeout } from 'node:timers/promises';
import { ApiHttpServer } from '../../apiserver';
import type { JsonObject } from '../../apiserver/machinery/object';
import { BOOKMARK_PERIOD_MS } from '../../apiserver/storage/kv-watch';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { acceptWebSocket, RealClock } from '../../base/node';
import type { Cancel } from '../../base/ports/clock';
import { sourceOf } from '../../base/test-support/wait';
import {
  createApiServer,
  type ListeningApiServer,
} from '../../runtime/library/api/create-api-server';
import { storeError, type Kv, type KvWatch } from '../../store';
import {
  COPIED_METADATA,
  COPIED_POD,
  LargeCluster,
  NAMESPACE,
  OBJECTS,
  PODS,
} from './large-cluster';
import type { TurnMonitor } from './turn-monitor';
import { testTurns } from './turn-test';

const WATCHERS = 5_000;
const WIDGET_COUNT = 20_000;
const CRD_COUNT = 50;
/** A deletion is followed for so many objects. The rest is more of the same. */
const DELETIONS = 200;
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
const CROWD = `/api/v1/namespaces/${NAMESPACE}`;
const WIDGETS = `/apis/example.com/v1/namespaces/${NAMESPACE}/widgets`;
const BUDGETS = `/apis/policy/v1/namespaces/${NAMESPACE}/poddisruptionbudgets`;
const POD_PREFIX = '/registry/pods/';

/** Holds the timers of bookmarks back, so that all can fall due together. */
class BookmarkClock extends RealClock {
  readonly #held = new Set<() => void>();

  override after(ms: number, run: () => void): Cancel {
    if (ms !== BOOKMARK_PERIOD_MS) return super.after(ms, run);
    this.#held.add(run);
    return () => this.#held.delete(run);
  }

  release(): void {
    for (const run of this.#held) setImmediate(run);
    this.#held.clear();
  }
}

const clock = new BookmarkClock();
let cluster: LargeCluster;
let api: ListeningApiServer;
let http: ApiHttpServer;
let origin: string;
let monitor: TurnMonitor;
/** Ends the store watch of the Pods' cache, as a compaction does that has overtaken it. */
let losePodWatch: () => void;

function withLosableWatch(kv: Kv): Kv {
  const watch: Kv['watch'] = (range, options): KvWatch => {
    const inner = kv.watch(range, options);
    if (fromUtf8(range.start) !== POD_PREFIX) return inner;
    let isLost = false;
    losePodWatch = () => {
      isLost = true;
      inner.close();
    };
    return {
      close: () => inner.close(),
      requestProgress: () => inner.requestProgress(),
      async *[Symbol.asyncIterator]() {
        yield* inner;
        if (isLost) throw storeError('STORE_COMPACTED', 'The test has ended the watch');
      },
    };
  };
  const bound = (value: unknown): unknown => (value instanceof Function ? value.bind(kv) : value);
  return new Proxy(kv, {
    get: (_, name) => (name === 'watch' ? watch : bound(Reflect.get(kv, name))),
  });
}

function crd(group: string, more: JsonObject = {}) {
  const properties = { color: { type: 'string' } };
  const openAPIV3Schema = { type: 'object', properties: { spec: { type: 'object', properties } } };
  const version = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema }, ...more };
  const names = { plural: 'widgets', kind: 'Widget' };
  const spec = { group, scope: 'Namespaced', names, versions: [version] };
  return { metadata: { name: `widgets.${group}` }, spec };
}

function send(method: string, path: string, body?: JsonObject) {
  const headers = method === 'PATCH' ? { 'content-type': 'application/merge-patch+json' } : {};
  return cluster.client.send({
    origin,
    method,
    path,
    headers,
    keepsText: true,
    ...(body && { body }),
  });
}

/** The work is large, so the bound is a third of the limit of a long test. */
async function until(
  isDone: () => Promise<boolean> | boolean,
  what = sourceOf(isDone),
): Promise<void> {
  const deadlineMs = Date.now() + 600_000;
  while (!(await isDone())) {
    if (Date.now() > deadlineMs) throw new Error(`Not within 10 minutes: ${what}`);
    await setTimeout(50);
  }
}

function untilText(path: string, wanted: RegExp): Promise<void> {
  const request = { origin, path, keepsText: true, mayFail: true };
  return until(
    async () => wanted.test((await cluster.client.send(request)).text),
    `${path} matches ${String(wanted)}`,
  );
}

function untilGone(key: string): Promise<void> {
  return until(
    async () => (await cluster.kv.get(utf8(`/registry/${key}`))).keyValue === undefined,
    `${key} is gone`,
  );
}

/** The key at an index of the order in which objects are listed, and so deleted. */
function keyAt(keySegment: string, total: number, index: number): string {
  const numbers = Array.from({ length: total }, (_, n) => String(n)).sort();
  return `${keySegment}/${NAMESPACE}/object-${numbers[index]}`;
}

/** Measures an event together with all that the controllers do about it. */
function measure(name: string, cause: () => Promise<unknown>): Promise<void> {
  return monitor.during(name, () => cause().then(() => api.idle()));
}

/** Resolves once all watches are open, with a promise of their end. */
async function openWatches() {
  const count = async (): Promise<number> => {
    const { text } = await send('GET', '/metrics');
    const series = /^apiserver_longrunning_requests\{.*resource="pods".*\} (\d+)$/gm;
    return [...text.matchAll(series)].reduce((sum, [, value]) => sum + Number(value), 0);
  };
  const before = await count();
  const path = `${PODS}?watch=1&resourceVersion=${await cluster.kv.currentRevision()}&allowWatchBookmarks=true`;
  const watches = Array.from({ length: WATCHERS }, (_, n) =>
    // Each origin has its own connection, which carries at most 1,000 streams.
    cluster.client.send({ origin: `${origin}/${n % 10}`, path }),
  );
  await until(async () => (await count()) >= before + WATCHERS);
  return { ended: Promise.all(watches) };
}

async function fill(): Promise<void> {
  cluster = await LargeCluster.start({
    cache: false,
    controllers: ['kept-objects', 'definition-names'],
  });
  for (let number = 0; number < CRD_COUNT; number++)
    await cluster.create(CRDS, crd(`group-${number}.example.com`));
  await cluster.create(CRDS, crd('example.com'));
  await cluster.server.api.idle();
  await cluster.fill(PODS, 'pods', COPIED_POD);
  await cluster.create(`${CROWD}/configmaps`, { metadata: { name: 'owner' } });
  const owner = await cluster.client.read<{ metadata: { uid: string } }>(
    `${CROWD}/configmaps/owner`,
  );
  const reference = { apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: owner.metadata.uid };
  const metadata = {
    ...COPIED_METADATA,
    ownerReferences: [{ ...reference, blockOwnerDeletion: true }],
  };
  await cluster.fill(
    WIDGETS,
    'example.com/widgets',
    { apiVersion: 'example.com/v1', kind: 'Widget', metadata },
    WIDGET_COUNT,
  );
  const spec = { holderIdentity: 'other_1', leaseDurationSeconds: 30 };
  await cluster.create(LEASES, { metadata: { name: 'keelson-controllers' }, spec });
}

async function start(): Promise<void> {
  const { kv, context, server } = cluster;
  api = createApiServer({ kv: withLosableWatch(kv), clock });
  const tls = { ...server.pki!.serving, clientCa: server.pki!.ca.certificate };
  http = new ApiHttpServer({ ...context, ...api, ...tls, acceptWebSocket });
  origin = `https://127.0.0.1:${await http.listen({ host: '127.0.0.1', port: 0 })}`;
  await monitor.during('start', async () => {
    await api.start();
    await send('GET', `${WIDGETS}?limit=1`);
  });
  await measure('takeover of the controllers', async () => {
    await send('PATCH', `${LEASES}/keelson-controllers`, { spec: { holderIdentity: '' } });
    await untilText(`${LEASES}/keelson-controllers`, /"holderIdentity":"apiserver_/);
  });
}

async function recounts(): Promise<void> {
  await measure('quota', async () => {
    const spec = { hard: { pods: '1M', 'requests.cpu': '1M' } };
    await send('POST', `${CROWD}/resourcequotas`, { metadata: { name: 'all' }, spec });
    await untilText(`${CROWD}/resourcequotas/all`, new RegExp(`"pods":"${OBJECTS / 1000}k"`));
    await send('DELETE', `${CROWD}/resourcequotas/all`);
  });
  await measure('disruption budget', async () => {
    const spec = { minAvailable: 1, selector: { matchLabels: { app: 'web' } } };
    await send('POST', BUDGETS, { metadata: { name: 'all' }, spec });
    await untilText(`${BUDGETS}/all`, new RegExp(`"expectedPods":${OBJECTS}`));
    await send('DELETE', `${BUDGETS}/all`);
  });
}

async function watchers(): Promise<void> {
  const { ended } = await openWatches();
  await measure('bookmarks for 5,000 watchers', () => {
    clock.release();
    return send('GET', `${PODS}?limit=1`);
  });
  const patch = (n: number) =>
    send('PATCH', `${PODS}/object-${n}`, { metadata: { labels: { burst: 'yes' } } });
  // The first event compiles the whole path of a delivery.
  await patch(9).then(() => api.idle());
  await measure('a burst for 5,000 watchers', () => Promise.all([1, 2, 3, 4].map(patch)));
  await measure('relist, which ends 5,000 watches', async () => {
    losePodWatch();
    // The informer misses this deletion, and so has to list again as well.
    await cluster.client.send({ method: 'DELETE', path: `${PODS}/object-0?gracePeriodSeconds=0` });
    await ended;
    await until(() => api.isReady());
    await send('DELETE', `${PODS}/object-1`);
    await untilGone(`pods/${NAMESPACE}/object-1`);
  });
}

async function crds(): Promise<void> {
  await measure('new CRD', async () => {
    await send('POST', CRDS, crd('new.example.com'));
    await untilText('/apis/new.example.com/v1', /"kind":"Widget"/);
  });
  await measure('OpenAPI and discovery after that', async () => {
    // Without the text, which this thread would have to parse as a message.
    for (const path of ['/apis', '/openapi/v3', '/openapi/v2'])
      await cluster.client.send({ origin, path });
  });
  await measure('CRD change that rebuilds its cache', async () => {
    const selectableFields = [{ jsonPath: '.spec.color' }];
    await send('PATCH', `${CRDS}/widgets.example.com`, crd('example.com', { selectableFields }));
    await untilText(`${WIDGETS}?fieldSelector=spec.color%3Dred`, /"kind":"WidgetList"/);
  });
}

async function compaction(): Promise<void> {
  await monitor.during('compaction', async () => {
    await cluster.kv.compact(await cluster.kv.currentRevision());
    await cluster.server.api.idle();
  });
}

async function deletions(): Promise<void> {
  const someWidgets = keyAt('example.com/widgets', WIDGET_COUNT, DELETIONS);
  const moreWidgets = keyAt('example.com/widgets', WIDGET_COUNT, 2 * DELETIONS);
  const somePods = keyAt('pods', OBJECTS, 2 * DELETIONS);
  // Each deletion goes on beside the next. This one reaches the widgets only after all Pods.
  await monitor.during('namespace deletion', async () => {
    await send('DELETE', CROWD);
    await untilGone(somePods);
  });
  await monitor.during('garbage collection', async () => {
    await send('DELETE', `${CROWD}/configmaps/owner`, { propagationPolicy: 'Foreground' });
    await untilGone(someWidgets);
  });
  await monitor.during('CRD deletion', async () => {
    await send('DELETE', `${CRDS}/widgets.example.com`);
    await untilGone(moreWidgets);
  });
}

testTurns(async (given) => {
  monitor = given;
  await fill();
  await start();
  const wanted = process.argv.slice(2);
  for (const part of [recounts, watchers, crds, compaction, deletions])
    if (wanted.length === 0 || wanted.includes(part.name)) await part();
  await api.close();
  await http.close();
  await cluster.close();
});
