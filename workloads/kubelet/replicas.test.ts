/** The kubelet with controllers that replace its Pods, and with volumes. */
import t, { type Test } from 'tap';
import {
  Client,
  isPodReady,
  NAMESPACES,
  NODES,
  PERSISTENT_VOLUME_CLAIMS as CLAIMS,
  PERSISTENT_VOLUMES as VOLUMES,
  PODS,
  STATEFUL_SETS,
  STORAGE_CLASSES,
  conditionOf,
  type Pod,
  type PodSpec,
  type Taint,
} from '../../apiserver/controllers';
import { SIMULATED_CONTROLLER_NAMES } from '..';
import { APP, startPodSimulation, type PodSimulation } from '../test-support/pods';

const namespace = 'default';
const accessModes = ['ReadWriteOnce' as const];
const claimSpec = { accessModes, resources: { requests: { storage: '1Gi' } } };

let sim: PodSimulation;

t.before(async () => {
  sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES });
});

/** Creates a StatefulSet of one Pod, and returns how to read that Pod. */
async function replica(test: Test, name: string, spec: Partial<PodSpec>) {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [APP], ...spec } };
  const set = await sim.client.create(STATEFUL_SETS, {
    metadata: { namespace, name },
    spec: { selector: { matchLabels: labels }, template },
  });
  test.teardown(() => sim.client.delete(STATEFUL_SETS, set));
  return () => sim.pod(`${name}-0`);
}

async function isReplacedAfterASecond(pod: () => Promise<Pod>) {
  const { uid } = (await pod()).metadata;
  await sim.advance(999);
  const isKept = (await pod()).metadata.uid === uid;
  await sim.advance(1);
  return isKept && (await pod()).metadata.uid !== uid;
}

t.test(
  'a replica whose container is not restarted runs, or is replaced once a second',
  async (t) => {
    const pod = await replica(t, 'once', { containers: [{ ...APP, restartPolicy: 'Never' }] });
    t.ok(isPodReady(await pod()));
    await sim.advance(5000);
    for (const action of ['crash', 'succeed'] as const) {
      const remove = await sim.rule({ action, match: { name: 'once-0' } });
      t.notOk(isPodReady(await pod()), action);
      t.ok(await isReplacedAfterASecond(pod), action);
      await remove();
    }
    await sim.rule({ action: 'crash', match: { container: 'setup' } });
    const initContainers = [{ ...APP, name: 'setup', restartPolicy: 'Never' }];
    t.ok(await isReplacedAfterASecond(await replica(t, 'init', { initContainers })));
  },
);

t.test('a replica that keeps returning to a tainted Node is evicted once a second', async (t) => {
  const node = { metadata: { name: 'keelson-node-3' } };
  await sim.client.patch(NODES, node, { spec: { taints: [{ key: 'out', effect: 'NoExecute' }] } });
  await sim.advance(2000 - (sim.clock.wallMs() % 1000));
  const tolerations = [{ key: 'out', effect: 'NoExecute' as const, tolerationSeconds: 0 }];
  const nodeSelector = { 'kubernetes.io/hostname': node.metadata.name };
  t.ok(await isReplacedAfterASecond(await replica(t, 'bound', { nodeName: node.metadata.name })));
  t.ok(await isReplacedAfterASecond(await replica(t, 'brief', { nodeSelector, tolerations })));
  await sim.client.patch(NODES, node, { spec: { taints: null } });
});

t.test("an ephemeral volume does not use another's claim", async (t) => {
  const spec = {
    containers: [{ ...APP, volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }] }],
    volumes: [{ name: 'tmp', ephemeral: { volumeClaimTemplate: { spec: claimSpec } } }],
  };
  for (const [name, nodeName, condition] of [
    ['free', undefined, 'PodScheduled'],
    ['placed', 'keelson-node-1', 'PodReadyToStartContainers'],
  ] as const) {
    const metadata = { namespace, name: `${name}-tmp` };
    const claim = await sim.client.create(CLAIMS, { metadata, spec: claimSpec });
    t.match(conditionOf(await sim.run(name, { ...spec, nodeName }), condition), {
      status: 'False',
      message: `PVC default/${name}-tmp was not created for pod default/${name} (pod is not owner)`,
    });
    await sim.client.delete(CLAIMS, claim);
    t.ok(isPodReady(await sim.pod(name)));
  }
});

t.test('a Pod goes to the Node that has a local volume for each of its claims', async (t) => {
  const storageClassName = 'local';
  await sim.client.create(STORAGE_CLASSES, {
    metadata: { name: storageClassName },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  // Makes the Node that fits the less attractive one.
  for (const name of ['x', 'y', 'z']) await sim.run(name, { nodeName: 'keelson-node-2' });
  for (const [index, node] of ['keelson-node-1', 'keelson-node-2', 'keelson-node-2'].entries()) {
    const term = { key: 'kubernetes.io/hostname', operator: 'In' as const, values: [node] };
    const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions: [term] }] } };
    const disk = { capacity: { storage: '1Gi' }, local: { path: '/disk' }, nodeAffinity };
    await sim.client.create(VOLUMES, {
      metadata: { name: `disk-${index}` },
      spec: { storageClassName, accessModes, ...disk },
    });
  }
  const volumes = ['data', 'log'].map((name) => ({
    name,
    persistentVolumeClaim: { claimName: name },
  }));
  for (const { name } of volumes) {
    await sim.client.create(CLAIMS, {
      metadata: { namespace, name },
      spec: { ...claimSpec, storageClassName },
    });
  }
  await sim.idle();
  t.match(await sim.run('db', { volumes }), {
    spec: { nodeName: 'keelson-node-2' },
    status: { phase: 'Running' },
  });
});

t.test("the Pods of a user's simulated Node go with it", async (t) => {
  const metadata = { name: 'spare', labels: { 'keelson.dev/simulated': 'true' } };
  await sim.client.create(NODES, { metadata });
  t.ok(isPodReady(await sim.run('guest', { nodeName: 'spare' })));
  await sim.client.delete(NODES, { metadata });
  t.notOk(await sim.exists('guest'));
  t.same(sim.warnings, [], 'no write of any test was rejected');
});

t.test('a Pod that was marked but not removed by a failed deletion goes later', async (t) => {
  const sim = await startPodSimulation(t);
  await sim.run('running');
  await sim.run('pending', { nodeSelector: { no: 'match' } });
  const left = async () => [await sim.exists('running'), await sim.exists('pending')];
  const removals = t.capture(sim.api.kv, 'optimisticDelete', () =>
    Promise.reject(new Error('The API server was killed')),
  );
  for (const name of ['running', 'pending'])
    await sim.api.delete(`/api/v1/namespaces/default/pods/${name}`);
  t.same(await left(), [true, true]);
  removals.restore();
  await sim.advance(2_000);
  t.same(await left(), [false, false]);
});

t.test('a Pod that waits for a finalizer is not deleted again', async (t) => {
  const sim = await startPodSimulation(t);
  const pod = await sim.run('held', {}, { finalizers: ['example.com/hold'] });
  await sim.client.delete(PODS, pod);
  t.equal((await sim.pod('held')).metadata.deletionGracePeriodSeconds, 0);
  const deletions = t.capture(Client.prototype, 'delete', () => Promise.resolve(true));
  await sim.advance(10_000);
  t.equal(deletions().length, 0);
});

t.test("a user's taint stays as written, and tolerations count from when it is seen", async (t) => {
  const sim = await startPodSimulation(t);
  const nodeName = 'keelson-node-1';
  const taint = (taints: Taint[] | null) =>
    sim.client.patch(NODES, { metadata: { name: nodeName } }, { spec: { taints } });
  const tolerations = [{ operator: 'Exists' as const, effect: 'NoExecute' as const }];
  await sim.run('web', {
    nodeName,
    tolerations: tolerations.map((each) => ({ ...each, tolerationSeconds: 60 })),
  });
  await sim.advance(100_000);
  const taints: Taint[] = [
    { key: 'new', effect: 'NoExecute' },
    { key: 'old', effect: 'NoExecute', timeAdded: '2001-01-01T00:00:00Z' },
  ];
  await taint([...taints, { key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' }]);
  await sim.advance(30_000);
  t.strictSame((await sim.client.get(NODES, nodeName))?.spec.taints, taints);
  await taint(null);
  t.ok((await sim.story('web')).some((line) => line.includes('Cancelling deletion of Pod')));
  await taint(taints);
  await sim.advance(59_000);
  t.ok(await sim.exists('web'));
  await sim.advance(1000);
  t.notOk(await sim.exists('web'));
});

t.test('Pods that no kubelet will end are collected', async (t) => {
  const sim = await startPodSimulation(t);
  const held = { finalizers: ['example.com/hold'] };
  await sim.client.delete(PODS, await sim.run('unscheduled', { nodeSelector: { a: 'b' } }, held));
  t.equal((await sim.pod('unscheduled')).status.phase, 'Pending');
  await sim.advance(10_000);
  t.equal((await sim.pod('unscheduled')).status.phase, 'Failed');
  await sim.run('lost', { nodeName: 'absent' }, held);
  await sim.run('early', { nodeName: 'late' });
  await sim.advance(39_000);
  t.equal((await sim.pod('lost')).status.phase, 'Pending');
  await sim.client.create(NODES, { metadata: { name: 'late' } });
  await sim.advance(1000);
  t.match(await sim.pod('lost'), {
    metadata: { deletionGracePeriodSeconds: 0 },
    status: { phase: 'Failed', conditions: [{ reason: 'DeletionByPodGC' }] },
  });
  t.ok(await sim.exists('early'));
});

t.test('a namespace is deleted although its controllers outlive their Pods', async (t) => {
  const sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES });
  const post = (path: string, body: object) =>
    sim.client.send({ method: 'POST', path, body: { ...body } });
  await post('/api/v1/namespaces', { metadata: { name: 'n' } });
  await sim.rule({ action: 'run', match: { namespace: 'n' } });
  await sim.rule({ action: 'slow-stop', ms: 25_000, match: { name: ['d-*', 's-1'] } });
  const workload = (name: string, more: object = {}) => ({
    metadata: { name },
    spec: {
      selector: { matchLabels: { name } },
      template: { metadata: { labels: { name } }, spec: { containers: [APP] } },
      ...more,
    },
  });
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: claim }];
  const apps = '/apis/apps/v1/namespaces/n';
  await post(`${apps}/deployments`, workload('d'));
  await post(`${apps}/daemonsets`, workload('e'));
  await post(`${apps}/statefulsets`, workload('s', { replicas: 2, volumeClaimTemplates }));
  const template = { spec: { containers: [APP], restartPolicy: 'Never' } };
  await post('/apis/batch/v1/namespaces/n/jobs', { metadata: { name: 'j' }, spec: { template } });
  await sim.idle();
  t.equal((await sim.client.list(PODS)).filter(isPodReady).length, 7);
  await sim.client.delete(NAMESPACES, { metadata: { name: 'n' } });
  await sim.advance(30_000);
  t.equal(await sim.client.get(NAMESPACES, 'n'), undefined);
  t.same(sim.warnings, []);
});
