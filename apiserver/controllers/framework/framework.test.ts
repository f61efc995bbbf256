/** The framework, tested with a minimal ReplicaSet controller on an in-process server. */
import t, { type Test } from 'tap';
import { Scheduler } from '../../../base/async/scheduler';
import { STILL_CLOCK } from '../../../base/test-support/still-clock';
import { nullLogger } from '../../../base/ports/logger';
import { SeededRandom } from '../../../base/ports/random';
import { readApiFile } from '../../../base/node';
import { Loopback } from '../../loopback';
import type { ApiHandler } from '../../machinery/api-handler';
import { builtinResources } from '../../registry';
import { loadBuiltinTypes } from '../../schema';
import {
  EMPTY_WORKLOADS,
  startControlledApi,
  type ControlledApi,
} from '../../test-support/controlled-api';
import { POD_SUMMARIES } from '../pod-summary';
import { ResourceTable } from '../resource-table';
import {
  Activity,
  claimOwned,
  CONFIG_MAPS,
  controllerOf,
  createPod,
  deletePod,
  keyOf,
  podFromTemplate,
  PODS,
  REPLICA_SETS,
  runTerm,
  settleAll,
  slowStart,
  watch,
  type ControllerContext,
  type ControllerFactory,
  type Kind,
  type Pod,
  type ReplicaSet,
} from '.';

const read = (name: string): unknown => JSON.parse(readApiFile(name));
const resources = new ResourceTable(
  builtinResources(
    loadBuiltinTypes({
      resources: read('resources.json'),
      schemas: () => read('schemas.json'),
      messages: () => read('proto.json'),
    }),
  ),
);

const replicas: ControllerFactory = ({ client, lister, recorder }) => {
  const sets = lister(REPLICA_SETS);
  const pods = lister(PODS);
  const events = recorder('replicas');
  return {
    for: REPLICA_SETS,
    owns: [PODS],
    async reconcile(key) {
      const set = sets.get(key);
      if (set === undefined) return;
      const owned = await claimOwned(client, pods, set);
      const wanted = set.spec.replicas!;
      const pod = podFromTemplate(set, set.spec.template!);
      await slowStart(wanted - owned.length, () => createPod(client, events, set, pod));
      await settleAll(owned.slice(wanted).map((each) => deletePod(client, events, set, each)));
    },
  };
};

/** Runs one controller beside a server; `wrap` stands between them. */
async function start(
  t: Test,
  factory: ControllerFactory,
  wrap = (handle: ApiHandler): ApiHandler => handle,
  logger = nullLogger,
  summaries: readonly Kind[] = [],
): Promise<ControlledApi & { context: ControllerContext }> {
  const sim = await startControlledApi(t, { workloads: EMPTY_WORKLOADS });
  const { clock } = sim;
  const loopback = new Loopback();
  loopback.connect(wrap(sim.api.server.handle));
  const scheduler = new Scheduler(STILL_CLOCK);
  const activity = new Activity(clock, scheduler);
  const stop = new AbortController();
  let context!: ControllerContext;
  const parts = {
    loopback,
    resources,
    activity,
    clock,
    realClock: clock,
    logger,
    random: new SeededRandom('framework'),
    scheduler,
    summaries,
  };
  const factories = new Map<string, ControllerFactory>([['own', (c) => factory((context = c))]]);
  const running = runTerm(factories, parts, stop.signal);
  t.teardown(() => (stop.abort(), running));
  const idle = (): Promise<void> => activity.whenIdle();
  const advance = async (ms: number): Promise<void> => {
    await idle();
    clock.advance(ms);
    await idle();
  };
  await idle();
  return { ...sim, idle, advance, context };
}

const labels = { app: 'web' };
const spec = { containers: [{ name: 'c', image: 'i' }] };

function createSet({ client }: ControlledApi, count: number): Promise<ReplicaSet> {
  const template = { metadata: { labels }, spec };
  return client.create(REPLICA_SETS, {
    metadata: { namespace: 'default', name: 'web' },
    spec: { replicas: count, selector: { matchLabels: labels }, template },
  });
}

function createOrphan({ client }: ControlledApi, name: string): Promise<Pod> {
  return client.create(PODS, { metadata: { namespace: 'default', name, labels }, spec });
}

t.test('idle covers a whole scale-up, whose writes carry the controller name', async (t) => {
  const sim = await start(t, replicas);
  const set = await createSet(sim, 40);
  await sim.idle();
  const pods = await sim.api.get('/api/v1/pods');
  t.equal(pods.json.items.length, 40);
  t.match(pods.json.items[0]?.metadata.managedFields, [{ manager: 'keelson-own' }]);
  t.equal((await sim.events(set)).length, 10, 'similar Events are combined');
  await sim.client.delete(PODS, pods.json.items[0]!);
  await sim.idle();
  t.equal((await sim.client.list(PODS)).length, 40, 'a deleted Pod queues its owner');
});

t.test('orphans are adopted, and Pods that stop matching are released', async (t) => {
  const sim = await start(t, replicas);
  const early = await createOrphan(sim, 'early');
  const set = await createSet(sim, 1);
  await sim.idle();
  t.same((await sim.client.list(PODS)).map(controllerOf), [
    {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      name: 'web',
      uid: set.metadata.uid,
      controller: true,
      blockOwnerDeletion: true,
    },
  ]);
  await createOrphan(sim, 'late');
  await sim.idle();
  t.equal(await sim.client.get(PODS, 'default/late'), undefined, 'adopted, then one too many');
  await sim.client.patch(PODS, early, { metadata: { labels: { app: 'debug' } } });
  await sim.idle();
  const owners = (await sim.client.list(PODS)).map((pod) => controllerOf(pod)?.name);
  t.same(owners, [undefined, 'web']);
});

t.test('a stuck watch and lost responses cause no duplicate Pods', async (t) => {
  let creates = 0;
  const sim = await start(t, replicas, (handle) => async (request) => {
    const isPods = request.path.endsWith('/pods');
    if (isPods && request.query.has('watch')) {
      return handle({ ...request, path: '/api/v1/namespaces/kube-public/pods' });
    }
    const response = await handle(request);
    const isLost = isPods && request.method === 'POST' && ++creates % 2 === 0;
    return isLost ? { status: 504, headers: {}, body: new Uint8Array() } : response;
  });
  const set = await createSet(sim, 6);
  for (let round = 0; round < 12; round++) {
    await sim.client.patch(REPLICA_SETS, set, { metadata: { labels: { round: `${round}` } } });
    await sim.api.server.idle();
    sim.clock.advance(5_000);
  }
  await sim.idle();
  t.equal(creates, 6);
  t.equal(sim.context.lister(PODS).size, 6);
});

t.test('a failing watch is a warning only if it lasts', async (t) => {
  const warnings: string[] = [];
  const sim = await start(
    t,
    replicas,
    (handle) => async (request) => {
      if (!request.query.has('watch')) return handle(request);
      return { status: 503, headers: {}, body: new Uint8Array() };
    },
    { ...nullLogger, warn: (message) => warnings.push(message) },
  );
  await sim.advance(9_000);
  t.same(warnings, []);
  await sim.advance(2_000);
  t.match(warnings, ['informer failed']);
});

t.test('each write is in the lister and its indexes when it resolves', async (t) => {
  const sim = await start(
    t,
    ({ lister }) => (lister(PODS), { reconcile: () => Promise.resolve() }),
  );
  const { client, lister } = sim.context;
  const pods = lister(PODS);
  const byApp = pods.index('app', ({ metadata }) => Object.values(metadata.labels ?? {}));
  const metadata = { namespace: 'default', name: 'a', labels, finalizers: ['a.test/hold'] };
  const pod = await client.create(PODS, { metadata, spec });
  t.same([pods.onNode(''), byApp('web'), pods.inNamespace('default')], [[pod], [pod], [pod]]);
  await client.bind(pod, 'n');
  t.same([pods.onNode('').length, pods.onNode('n').length], [0, 1]);
  await client.updateStatus(PODS, { ...pods.get('default/a')!, status: { phase: 'Succeeded' } });
  t.equal(byApp('web')[0]?.status.phase, 'Succeeded');
  await client.evict(pod);
  t.ok(pods.get('default/a')?.metadata.deletionTimestamp);
  await client.patch(PODS, pod, [{ op: 'remove', path: '/metadata/finalizers' }], { type: 'json' });
  t.same([pods.all(), byApp('web')], [[], []]);
  t.equal(await client.delete(PODS, pod), false);
  await createOrphan(sim, 'a');
  t.equal(await client.delete(PODS, pod), false, 'a later Pod of that name is spared');
  t.throws(() => lister(CONFIG_MAPS), /requested too late/);
});

t.test('a lister keeps only the summary that its term names', async (t) => {
  const factory: ControllerFactory = ({ lister }) => (
    lister(PODS),
    { reconcile: () => Promise.resolve() }
  );
  const { client, lister } = (await start(t, factory, undefined, undefined, [POD_SUMMARIES]))
    .context;
  const metadata = { namespace: 'default', name: 'a', labels };
  const created = await client.create(PODS, { metadata, spec: { ...spec, nodeName: 'node' } });
  const [kept] = lister(PODS).onNode('node');
  t.strictSame(kept?.metadata, created.metadata);
  t.equal(kept?.status.phase, 'Pending');
  t.equal(kept?.spec.containers, undefined);
  t.equal(created.spec.containers.length, 1, 'the client returns whole objects');
});

t.test('a requeue stands until the next reconcile, and a failure is retried', async (t) => {
  const outcomes = [1_000, 'fail', 5_000, undefined];
  let runs = 0;
  const sim = await start(t, () => ({
    watches: [watch(PODS, (pod) => [keyOf(pod)])],
    reconcile: () => {
      const next = outcomes[runs++];
      if (typeof next === 'string') throw new Error(next);
      return Promise.resolve(next === undefined ? next : { requeueAfterMs: next });
    },
  }));
  const pod = await createOrphan(sim, 'a');
  const runsAfter = async (ms: number): Promise<number> => (await sim.advance(ms), runs);
  t.same([await runsAfter(999), await runsAfter(1), await runsAfter(5)], [1, 2, 3]);
  await sim.client.patch(PODS, pod, { metadata: { labels: { app: 'other' } } });
  t.same([await runsAfter(1), await runsAfter(10_000)], [4, 4]);
});

t.test('a repeated Event raises its count, within the allowance', async (t) => {
  const sim = await start(t, () => ({ reconcile: () => Promise.resolve() }));
  const pod = await createOrphan(sim, 'a');
  const events = sim.context.recorder('kubelet');
  events.normal(pod, 'Pulled', 'first');
  for (let i = 0; i < 30; i++) {
    events.warning(pod, 'BackOff', 'again', { host: 'n', fieldPath: 'spec.containers{c}' });
    await sim.idle();
  }
  t.match(await sim.events(pod), [
    { type: 'Normal', count: 1 },
    { reason: 'BackOff', count: 25, source: { component: 'kubelet', host: 'n' } },
  ]);
  await sim.advance(5 * 60_000);
  events.warning(pod, 'BackOff', 'again', { host: 'n', fieldPath: 'spec.containers{c}' });
  await sim.idle();
  t.equal((await sim.events(pod))[1]?.count, 31);
});

t.test('from the tenth message on, similar Events are combined for ten minutes', async (t) => {
  const sim = await start(t, () => ({ reconcile: () => Promise.resolve() }));
  const pod = await createOrphan(sim, 'a');
  const events = sim.context.recorder('replicas');
  const record = async (message: string) => {
    events.normal(pod, 'SuccessfulCreate', message);
    await sim.idle();
    return (await sim.events(pod)).map((event) => `${event.count} ${event.message}`).slice(8);
  };
  for (let i = 1; i < 12; i++) await record(`pod ${i}`);
  t.same(await record('pod 12'), ['1 pod 9', '3 (combined from similar events): pod 12']);
  await sim.advance(11 * 60_000);
  t.equal((await record('pod 13')).at(-1), '1 pod 13');
});

t.test('a combined Event has the action of its latest message', async (t) => {
  const sim = await start(t, () => ({ reconcile: () => Promise.resolve() }));
  const pod = await createOrphan(sim, 'a');
  const events = sim.context.recorder('kubelet');
  const actions = [...Array<undefined>(8), 'Alone', 'First', undefined, 'Later'];
  const seen: unknown[] = [];
  for (const [index, action] of actions.entries()) {
    events.warning(pod, 'Limited', `message ${index}`, { action });
    await sim.idle();
    seen.push((await sim.events(pod)).at(-1)?.action);
  }
  t.strictSame(seen, actions);
});

t.test('a slow start stops after the batch that fails', async (t) => {
  const started: number[] = [];
  const run = (index: number): Promise<void> =>
    started.push(index) === 4 ? Promise.reject(new Error('quota')) : Promise.resolve();
  await t.rejects(slowStart(100, run), /quota/);
  t.same(started, [0, 1, 2, 3, 4, 5, 6]);
});
