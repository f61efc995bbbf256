import t, { type Test } from 'tap';
import {
  Client,
  conditionOf,
  DEPLOYMENTS,
  isPodReady,
  kindOf,
  PODS,
  REPLICA_SETS,
  RESOURCE_QUOTAS,
  type ControllerContext,
  type Pod,
  type ReplicationController,
  type StoredObject,
} from '../../apiserver/controllers';
import { podLimitedClient, SIMULATED_PODS_MAX } from '../pod-limit';
import { inDeletionOrder } from './replica-set/deletion-order';
import { imageOf, SELECTOR, startApps, templateOf, WEB } from './test-support';

const PREFIX = 'deployment.kubernetes.io/';

async function deploy(t: Test, spec: object = {}) {
  const apps = await startApps(t);
  await apps.create(DEPLOYMENTS, {
    spec: { replicas: 4, selector: SELECTOR, template: templateOf('v1'), ...spec },
  });
  const sets = async () => {
    const all = await apps.list(REPLICA_SETS);
    return Object.fromEntries(
      all.map((set) => [set.spec.template!.spec!.containers[0]!.image!, set]),
    );
  };
  return {
    ...apps,
    sets,
    change: (spec: object) => apps.patch(DEPLOYMENTS, { spec } as never),
    setImage: (image: string) => apps.patch(DEPLOYMENTS, { spec: { template: templateOf(image) } }),
    sizes: async () =>
      Object.fromEntries(
        Object.entries(await sets()).map(([image, set]) => [image, set.spec.replicas]),
      ),
    progress: async () => conditionOf(await apps.get(DEPLOYMENTS), 'Progressing')?.reason,
  };
}

t.test('a Deployment comes up, reports it, and then causes no writes', async (t) => {
  const apps = await deploy(t);
  t.equal(await apps.progress(), 'ReplicaSetUpdated');
  await apps.startPods();
  const { metadata, status } = await apps.get(DEPLOYMENTS);
  const set = (await apps.sets())['v1']!;
  t.match(metadata, { generation: 1, annotations: { [`${PREFIX}revision`]: '1' } });
  t.match(status, { observedGeneration: 1, replicas: 4, updatedReplicas: 4, availableReplicas: 4 });
  t.match(status.conditions, [
    { type: 'Available', status: 'True', reason: 'MinimumReplicasAvailable' },
    {
      type: 'Progressing',
      message: `ReplicaSet "${set.metadata.name}" has successfully progressed.`,
    },
  ]);
  t.equal(set.metadata.name, `web-${set.spec.selector.matchLabels!['pod-template-hash']!}`);
  t.same(set.metadata.annotations, {
    [`${PREFIX}desired-replicas`]: '4',
    [`${PREFIX}max-replicas`]: '5',
    [`${PREFIX}revision`]: '1',
  });
  t.same(await apps.messages(DEPLOYMENTS), [
    `ScalingReplicaSet: Scaled up replica set ${set.metadata.name} from 0 to 4`,
  ]);
  t.ok(await apps.staysStill(DEPLOYMENTS));
});

for (const [maxSurge, maxUnavailable, most, fewest] of [
  ['10%', '30%', 5, 3],
  [2, 0, 6, 4],
  [0, '10%', 4, 3],
] as const) {
  t.test(
    `a rollout with surge ${maxSurge} and unavailability ${maxUnavailable} uses and keeps its bounds`,
    async (t) => {
      const apps = await deploy(t, { strategy: { rollingUpdate: { maxSurge, maxUnavailable } } });
      await apps.startPods();
      await apps.setImage('v2');
      const steps = await apps.startPods();
      t.equal(Math.max(...steps.map((pods) => pods.length)), most);
      t.equal(Math.min(...steps.map((pods) => pods.filter(isPodReady).length)), fewest);
      t.same(await apps.sizes(), { v1: 0, v2: 4 });
      t.equal(await apps.progress(), 'NewReplicaSetAvailable');
    },
  );
}

t.test('a broken rollout times out, scales in proportion, and is undone', async (t) => {
  const apps = await deploy(t, {
    replicas: 10,
    strategy: { rollingUpdate: { maxSurge: 3, maxUnavailable: 2 } },
  });
  await apps.startPods();
  await apps.setImage('broken');
  t.same(await apps.sizes(), { v1: 8, broken: 5 });
  await apps.advance(599_000);
  t.equal(await apps.progress(), 'ReplicaSetUpdated');
  await apps.advance(2000);
  t.equal(await apps.progress(), 'ProgressDeadlineExceeded');
  await apps.change({ replicas: 15 });
  t.same(await apps.sizes(), { v1: 11, broken: 7 });
  await apps.setImage('v1');
  await apps.startPods();
  t.same(await apps.sizes(), { v1: 15, broken: 0 });
  t.match((await apps.sets())['v1']!.metadata.annotations, {
    [`${PREFIX}revision`]: '3',
    [`${PREFIX}revision-history`]: '1',
  });
  t.equal(await apps.progress(), 'NewReplicaSetAvailable');
});

t.test('revisions are 64-bit integers', async (t) => {
  const apps = await deploy(t);
  const { name } = (await apps.list(REPLICA_SETS))[0]!.metadata;
  const annotations = { [`${PREFIX}revision`]: '9007199254740994' };
  await apps.patch(REPLICA_SETS, { metadata: { annotations } }, name);
  await apps.setImage('v2');
  const { metadata } = await apps.get(DEPLOYMENTS);
  t.equal(metadata.annotations?.[`${PREFIX}revision`], '9007199254740995');
});

t.test('a paused Deployment scales, but neither rolls out nor times out', async (t) => {
  const apps = await deploy(t);
  await apps.change({ paused: true, replicas: 2, template: templateOf('v2') });
  await apps.advance(900_000);
  t.same([await apps.sizes(), await apps.progress()], [{ v1: 2 }, 'DeploymentPaused']);
  await apps.change({ paused: false });
  await apps.startPods();
  t.same([await apps.sizes(), await apps.progress()], [{ v1: 0, v2: 2 }, 'NewReplicaSetAvailable']);
});

t.test('Recreate waits for terminating Pods', async (t) => {
  const apps = await deploy(t, { replicas: 1, strategy: { type: 'Recreate' } });
  const { name } = (await apps.list(PODS))[0]!.metadata;
  await apps.patch(PODS, { metadata: { finalizers: ['example.com/hold'] } }, name);
  await apps.setImage('v2');
  t.same(await apps.sizes(), { v1: 0 });
  t.equal((await apps.get(DEPLOYMENTS)).status.terminatingReplicas, 1);
  await apps.patch(PODS, { metadata: { finalizers: null } }, name);
  t.same(await apps.sizes(), { v1: 0, v2: 1 });
});

t.test('minReadySeconds delays availability, and the history is limited', async (t) => {
  const apps = await deploy(t, { replicas: 1, minReadySeconds: 30, revisionHistoryLimit: 1 });
  for (const image of ['v1', 'v2', 'v3']) {
    await apps.setImage(image);
    await apps.startPods();
    await apps.advance(28_000);
    t.equal(await apps.progress(), 'ReplicaSetUpdated');
    await apps.advance(2000);
    t.equal(await apps.progress(), 'NewReplicaSetAvailable');
  }
  t.same(await apps.sizes(), { v2: 0, v3: 1 });
});

t.test('a Deployment adopts its orphans, and avoids a name that is taken', async (t) => {
  const apps = await deploy(t);
  const { spec } = await apps.get(DEPLOYMENTS);
  const { name } = (await apps.sets())['v1']!.metadata;
  const pods = await apps.list(PODS);
  await apps.remove(DEPLOYMENTS, 'web', { propagationPolicy: 'Orphan' });
  await apps.create(DEPLOYMENTS, { spec });
  t.same(await apps.list(PODS), pods);
  t.equal((await apps.get(DEPLOYMENTS)).status.updatedReplicas, 4);
  await apps.patch(REPLICA_SETS, { metadata: { labels: { app: 'other' } } }, name);
  t.equal((await apps.get(REPLICA_SETS, name)).metadata.ownerReferences, undefined);
  t.equal((await apps.get(DEPLOYMENTS)).status.collisionCount, 1);
  t.equal((await apps.list(PODS)).length, 8);
});

t.test('a quota shows as ReplicaFailure until it is lifted', async (t) => {
  const apps = await deploy(t, { replicas: 0 });
  await apps.create(RESOURCE_QUOTAS, { spec: { hard: { pods: '1' } } });
  await apps.change({ replicas: 3 });
  const failure = async () => conditionOf(await apps.get(DEPLOYMENTS), 'ReplicaFailure');
  t.match(await failure(), { status: 'True', reason: 'FailedCreate', message: /exceeded quota/ });
  await apps.remove(RESOURCE_QUOTAS);
  await apps.advance(60_000);
  t.same([await failure(), (await apps.list(PODS)).length], [undefined, 3]);
});

t.test('a million replicas fail at once', async (t) => {
  const apps = await deploy(t, { replicas: 1_000_000 });
  t.match(conditionOf(await apps.get(DEPLOYMENTS), 'ReplicaFailure'), {
    message:
      'pods is forbidden: keelson simulates at most 20000 Pods, and 1000000 replicas were requested',
  });
  t.same(await apps.list(PODS), []);
  await apps.change({ replicas: 2 });
  t.equal(conditionOf(await apps.get(DEPLOYMENTS), 'ReplicaFailure'), undefined);
  t.equal((await apps.list(PODS)).length, 2);
});

t.test('concurrent creations cannot overfill the cluster', async (t) => {
  const client = podLimitedClient({
    client: new Client(() => Promise.resolve({ metadata: WEB })),
    lister: () => ({ size: SIMULATED_PODS_MAX - 1 }),
  } as unknown as ControllerContext);
  const draft = { metadata: WEB };
  const results = await Promise.allSettled(
    [PODS, PODS, REPLICA_SETS].map((kind) => client.create(kind as never, draft)),
  );
  t.match(results, [
    { status: 'fulfilled' },
    { reason: { message: /at most 20000 Pods, and the cluster is full/ } },
    { status: 'fulfilled' },
  ]);
});

const CONTROLLERS = kindOf<ReplicationController>(
  'v1',
  'ReplicationController',
  'replicationcontrollers',
);

for (const [kind, selector] of [
  [REPLICA_SETS, SELECTOR],
  [CONTROLLERS, SELECTOR.matchLabels],
] as const) {
  t.test(`a ${kind.kind} adopts, releases and replaces Pods`, async (t) => {
    const apps = await startApps(t);
    const images = async () => (await apps.list(PODS)).map(imageOf).sort();
    const pod = (name: string, app: string) => ({
      ...templateOf(name),
      metadata: { ...WEB, name, labels: { app } },
    });
    await apps.create(PODS, pod('stray', 'web'));
    await apps.create(PODS, pod('other', 'other'));
    await apps.create<StoredObject>(kind, {
      spec: { replicas: 2, selector, template: templateOf('v1') },
    });
    t.same(await images(), ['other', 'stray', 'v1']);
    await apps.patch(PODS, { metadata: { labels: { app: 'debug' } } }, 'stray');
    t.equal((await apps.get(PODS, 'stray')).metadata.ownerReferences, undefined);
    t.same(await images(), ['other', 'stray', 'v1', 'v1']);
    await apps.patch(
      PODS,
      { status: { phase: 'Failed' } },
      (await apps.list(PODS))[2]!.metadata.name,
      'status',
    );
    t.same(await images(), ['other', 'stray', 'v1', 'v1', 'v1']);
    await apps.startPods();
    t.match(await apps.get<StoredObject>(kind), {
      status: { replicas: 2, fullyLabeledReplicas: 2, availableReplicas: 2 },
    });
  });
}

t.test('scaling down deletes the least valuable Pods first', (t) => {
  const nowMs = Date.parse('2030-01-02T00:00:00Z');
  const since = '2030-01-01T00:00:00Z';
  const pod = (
    name: string,
    {
      node = name,
      phase = 'Running',
      ready = since,
      cost = '0',
      restartCount = 0,
      created = since,
    },
  ) =>
    ({
      metadata: {
        name,
        creationTimestamp: created,
        annotations: { 'controller.kubernetes.io/pod-deletion-cost': cost },
      },
      spec: { nodeName: node || undefined, containers: [{ name: 'main' }] },
      status: {
        phase,
        conditions: [
          { type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: ready },
        ],
        containerStatuses: [{ name: 'main', restartCount }],
      },
    }) as unknown as Pod;
  const pods = [
    pod('unscheduled', { node: '', phase: 'Pending', ready: '' }),
    pod('pending', { phase: 'Pending', ready: '' }),
    pod('unready', { ready: '' }),
    pod('cheap', { cost: '-1' }),
    pod('crowded', {}),
    pod('just-ready', { ready: '2030-01-01T23:00:00Z' }),
    pod('restarted', { restartCount: 1 }),
    pod('young', { created: '2030-01-01T23:00:00Z' }),
    pod('old', {}),
    pod('precious', { cost: '5', ready: '2030-01-01T23:59:00Z' }),
  ];
  const neighbours = [...pods, pod('sibling', { node: 'crowded' })];
  t.same(inDeletionOrder(pods.toReversed(), { neighbours, nowMs }), pods);
  t.end();
});
