/** Nodes, scheduler and kubelet through the API, on simulated time. */
import t from 'tap';
import {
  conditionOf,
  CONFIG_MAPS,
  isPodReady,
  LEASES,
  NODES,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  SECRETS,
  STORAGE_CLASSES,
  type Pod,
} from '../../apiserver/controllers';
import { APP, startPodSimulation, type PodSimulation } from '../test-support/pods';

const namespace = 'default';

/** `Running`, a waiting reason, or the reason and exit code, for each container in order. */
function states({ status }: Pod): string[] {
  return [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])].map(
    ({ state: { waiting, terminated } = {} }) =>
      waiting?.reason ?? (terminated ? `${terminated.reason} ${terminated.exitCode}` : 'Running'),
  );
}

const app = (pod: Pod) => pod.status.containerStatuses?.[0];
const revision = (sim: PodSimulation) => sim.api.kv.currentRevision();
const logs = (sim: PodSimulation, name: string, query = '') =>
  sim.api.call('GET', `/api/v1/namespaces/default/pods/${name}/log?${query}`);

void t.test('Pods run or complete on three Nodes, and then nothing is written', async (t) => {
  const sim = await startPodSimulation(t);
  const nodes = await sim.client.list(NODES);
  t.same(
    nodes.map((node) => [
      node.metadata.labels?.['topology.kubernetes.io/zone'],
      conditionOf(node, 'Ready')?.status,
      node.spec.taints,
    ]),
    ['zone-a', 'zone-b', 'zone-c'].map((zone) => [zone, 'True', undefined]),
  );
  t.equal((await sim.client.list(LEASES, { namespace: 'kube-node-lease' })).length, 3);

  const web = await sim.run('web');
  t.match(web.status, { phase: 'Running', podIP: /^198\.18\./, hostIP: '198.19.0.1' });
  t.same(web.status.conditions?.map(({ type, status }) => `${type}=${status}`).sort(), [
    'ContainersReady=True',
    'Initialized=True',
    'PodReadyToStartContainers=True',
    'PodScheduled=True',
    'Ready=True',
  ]);
  t.same(await sim.story('web'), [
    'Scheduled: Successfully assigned default/web to keelson-node-1',
    'Pulled: Container image "shop/app:1" already present on machine',
    'Created: Created container: app',
    'Started: Started container app',
  ]);

  const job = await sim.run('job', {
    restartPolicy: 'Never',
    initContainers: [
      { ...APP, name: 'setup' },
      { ...APP, name: 'proxy', restartPolicy: 'Always' },
    ],
  });
  t.equal(job.status.phase, 'Succeeded');
  t.same(states(job), ['Completed 0', 'Completed 0', 'Completed 0']);
  t.equal(conditionOf(job, 'Ready')?.reason, 'PodCompleted');
  t.not(job.status.podIP, web.status.podIP);
  t.same(
    (await sim.story('job')).filter((line) => /^(Started|Killing)/.test(line)),
    [
      'Started: Started container setup',
      'Started: Started container proxy',
      'Started: Started container app',
      'Killing: Stopping container proxy',
    ],
  );

  const before = await revision(sim);
  await sim.advance(600_000);
  t.equal(await revision(sim), before, 'idle');

  await sim.client.patch(
    PODS,
    web,
    { spec: { containers: [{ ...APP, image: 'shop/app:2' }] } },
    { type: 'strategic' },
  );
  const full = { image: /^docker.io.shop.app:2$/, imageID: /^docker.io.shop.app@sha256:/ };
  t.match(app(await sim.pod('web')), { ...full, restartCount: 1, ready: true });
  await sim.client.delete(PODS, web);
  t.notOk(await sim.exists('web'));

  const gated = await sim.run('gated', { readinessGates: [{ conditionType: 'example.com/lb' }] });
  t.equal(conditionOf(gated, 'Ready')?.reason, 'ReadinessGatesNotReady');
  const conditions = [{ type: 'example.com/lb', status: 'True' }];
  await sim.client.patch(
    PODS,
    gated,
    { status: { conditions } },
    { type: 'strategic', subresource: 'status' },
  );
  t.ok(isPodReady(await sim.pod('gated')));

  await sim.run('limited', { activeDeadlineSeconds: 30 });
  await sim.advance(29_000);
  t.equal((await sim.pod('limited')).status.phase, 'Running');
  await sim.advance(1000);
  t.match((await sim.pod('limited')).status, { phase: 'Failed', reason: 'DeadlineExceeded' });
  t.same(sim.warnings, []);
});

void t.test('a Pod waits for what it refers to, and starts once that exists', async (t) => {
  const sim = await startPodSimulation(t);
  const { client } = sim;
  const env = [
    { name: 'A', valueFrom: { configMapKeyRef: { name: 'absent', key: 'a', optional: true } } },
    { name: 'B', valueFrom: { secretKeyRef: { name: 'db', key: 'password' } } },
  ];
  const blocked = await sim.run('web', {
    containers: [{ ...APP, env, volumeMounts: [{ name: 'config', mountPath: '/etc/app' }] }],
    volumes: [
      { name: 'config', configMap: { name: 'app', items: [{ key: 'a', path: 'a' }] } },
      { name: 'unused', secret: { secretName: 'absent' } },
    ],
  });
  t.same([blocked.status.phase, ...states(blocked)], ['Pending', 'ContainerCreating']);
  t.match((await logs(sim, 'web')).json.message, 'is waiting to start: ContainerCreating');
  const config = await client.create(CONFIG_MAPS, { metadata: { namespace, name: 'app' } });
  await sim.idle();
  await client.patch(CONFIG_MAPS, config, { binaryData: { a: 'YQ==' } });
  t.same(states(await sim.pod('web')), ['CreateContainerConfigError']);
  const secret = await client.create(SECRETS, { metadata: { namespace, name: 'db' } });
  await sim.idle();
  await client.patch(SECRETS, secret, { stringData: { password: '' } });
  t.ok(isPodReady(await sim.pod('web')));
  t.same((await sim.story('web')).slice(1, -3), [
    'FailedMount: MountVolume.SetUp failed for volume "config" : configmap "app" not found',
    'FailedMount: MountVolume.SetUp failed for volume "config" : configmap references non-existent config key: a',
    'Failed: Error: secret "db" not found',
    "Failed: Error: couldn't find key password in Secret default/db",
  ]);
  await client.delete(SECRETS, secret);
  t.ok(isPodReady(await sim.pod('web')), 'a running container keeps running');

  const why = async (name: string) => conditionOf(await sim.pod(name), 'PodScheduled')?.message;
  await sim.run('db', {
    volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
  });
  t.equal(await why('db'), '0/3 nodes are available: persistentvolumeclaim "data" not found.');
  await client.create(PERSISTENT_VOLUME_CLAIMS, {
    metadata: { namespace, name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
  t.match(await why('db'), 'pod has unbound immediate PersistentVolumeClaims');

  await sim.run('picky', { nodeSelector: { disk: 'ssd' } });
  t.match(await sim.story('picky'), [/^FailedScheduling: 0\/3 .* node affinity\/selector\.$/]);
  await client.patch(
    NODES,
    { metadata: { name: 'keelson-node-3' } },
    { metadata: { labels: { disk: 'ssd' } } },
  );
  t.equal((await sim.pod('picky')).spec.nodeName, 'keelson-node-3');

  const large = { containers: [{ ...APP, resources: { requests: { cpu: '20' } } }] };
  const pods = await Promise.all(['a', 'b', 'c', 'd'].map((name) => sim.run(name, large)));
  const [waiting, ...others] = pods.filter((pod) => !isPodReady(pod));
  t.same(others, [], 'concurrent decisions do not overcommit');
  t.equal(await why(waiting?.metadata.name ?? ''), '0/3 nodes are available: 3 Insufficient cpu.');
  await client.delete(PODS, pods.find(isPodReady) as Pod);
  t.ok(isPodReady(await sim.pod(waiting?.metadata.name ?? '')));

  const held = await sim.run('held', { schedulingGates: [{ name: 'example.com/quota' }] });
  t.equal(held.spec.nodeName, undefined);
  await client.patch(PODS, held, { spec: { schedulingGates: null } });
  t.ok(isPodReady(await sim.pod('held')));
  t.equal((await sim.run('foreign', { schedulerName: 'other' })).status.conditions, undefined);
  const variable = { name: 'A', valueFrom: { configMapKeyRef: { name: 'app', key: 'a' } } };
  const binary = await sim.run('binary', { containers: [{ ...APP, env: [variable] }] });
  t.same(states(binary), ['CreateContainerConfigError'], 'binaryData is only for files');

  const statesOf = async (name: string, images: string[]) => {
    const containers = images.map((image, index) => ({ name: `c${index}`, image }));
    return [...new Set(states(await sim.run(name, { containers })))];
  };
  const digest = `@sha256:${'0'.repeat(64)}`;
  const valid = ['a.io:5000/b__c/d--e.f:V_1', '[::1]:5000/a', 'My-Host/a', `a:1${digest}`];
  t.same(await statesOf('valid', valid), ['Running']);
  const invalid = ['shop/app:', 'app-:1', 'shop_/app', 'ecr..aws/app', 'App', `a${digest}0`];
  t.same(await statesOf('invalid', invalid), ['InvalidImageName']);
  t.same(sim.warnings, []);
});

void t.test('a Pod holds its Node while its volume is provisioned', async (t) => {
  const sim = await startPodSimulation(t);
  await sim.client.create(STORAGE_CLASSES, {
    metadata: { name: 'late' },
    provisioner: 'example.com/disks',
    volumeBindingMode: 'WaitForFirstConsumer',
  });
  const resources = { requests: { storage: '1Gi' } };
  for (const name of ['a', 'b', 'c']) {
    await sim.client.create(PERSISTENT_VOLUME_CLAIMS, {
      metadata: { namespace, name },
      spec: { storageClassName: 'late', accessModes: ['ReadWriteOnce'], resources },
    });
    const volumes = [{ name, persistentVolumeClaim: { claimName: name } }];
    t.equal((await sim.run(name, { volumes })).spec.nodeName, undefined);
  }
  const claims = await sim.client.list(PERSISTENT_VOLUME_CLAIMS);
  t.same(
    claims.map(({ metadata }) => metadata.annotations?.['volume.kubernetes.io/selected-node']),
    ['keelson-node-1', 'keelson-node-2', 'keelson-node-3'],
  );
});

void t.test('a crash backs off, keeps its logs, and ends with its rule', async (t) => {
  const sim = await startPodSimulation(t);
  const match = { image: 'shop/app' };
  const remove = await sim.rule({ action: 'crash', match, exitCode: 3, logs: 'starting\npanic\n' });
  const pod = await sim.run('web');
  t.match(app(pod), {
    restartCount: 1,
    state: { waiting: { reason: 'CrashLoopBackOff', message: /^back-off 10s restarting failed/ } },
    lastState: { terminated: { exitCode: 3, reason: 'Error' } },
  });
  const restarts = [];
  for (const seconds of [9, 1, 19, 1, 40, 80, 160, 299, 1]) {
    await sim.advance(seconds * 1000);
    restarts.push(app(await sim.pod('web'))?.restartCount);
  }
  t.same(restarts, [1, 2, 2, 3, 4, 5, 6, 6, 7]);
  const ready = conditionOf(await sim.pod('web'), 'Ready');
  t.equal(ready?.lastTransitionTime, conditionOf(pod, 'Ready')?.lastTransitionTime, 'never ready');
  t.equal((await logs(sim, 'web', 'tailLines=1')).text, 'panic\n');
  t.equal((await logs(sim, 'web', 'limitBytes=5&follow=true')).text, 'start');
  t.match((await logs(sim, 'web', 'timestamps=true')).text, /^\S+\.000000000Z starting\n/);

  const job = await sim.run('job', { restartPolicy: 'Never' });
  t.same([job.status.phase, ...states(job)], ['Failed', 'Error 3']);
  const init = await sim.run('init', { initContainers: [{ ...APP, name: 'setup' }] });
  t.same([init.status.phase, ...states(init)], ['Pending', 'CrashLoopBackOff', 'PodInitializing']);

  await remove();
  t.ok(isPodReady(await sim.pod('web')));
  t.ok(isPodReady(await sim.pod('init')));
  t.equal((await logs(sim, 'web', 'previous=true')).text, 'starting\npanic\n');
  t.match((await logs(sim, 'web')).text, 'nothing is executed');
  t.equal((await logs(sim, 'job')).text, 'starting\npanic\n');
  t.match((await logs(sim, 'job', 'previous=true')).json, { code: 400, message: /^previous/ });
  await sim.advance(5000);
  t.equal((await logs(sim, 'web', 'sinceSeconds=2')).text, '');

  const followed = await sim.api.send('GET', '/api/v1/namespaces/default/pods/web/log?follow=true');
  await sim.rule({ action: 'out-of-memory', match: { name: 'w*' }, logs: 'heap exhausted' });
  let text = '';
  for await (const chunk of followed.body as AsyncIterable<Uint8Array>)
    text += Buffer.from(chunk).toString();
  t.match(text, /nothing is executed\nheap exhausted\n$/, 'following ends with the run');
  t.match(app(await sim.pod('web'))?.lastState, {
    terminated: { reason: 'OOMKilled', exitCode: 137 },
  });
  t.ok(isPodReady(await sim.pod('init')), 'the rule does not match');
  t.same(sim.warnings, []);
});

void t.test('the other actions', async (t) => {
  const sim = await startPodSimulation(t);
  const named = (name: string) => ({ match: { name } });

  const allowPull = await sim.rule({ action: 'pull-error', ...named('pull') });
  t.same(states(await sim.run('pull')), ['ImagePullBackOff']);
  t.match(await sim.story('pull'), [
    /^Sched/,
    /^Pulling/,
    /^Failed: Failed to pull/,
    /ErrImagePull/,
  ]);
  await allowPull();
  t.match(app(await sim.pod('pull')), { ready: true, restartCount: 0 });

  await sim.run('sick', {}, { labels: { app: 'sick' } });
  const heal = await sim.rule({ action: 'never-ready', match: { labels: 'app in (sick)' } });
  t.equal(
    conditionOf(await sim.pod('sick'), 'Ready')?.message,
    'containers with unready status: [app]',
  );
  await heal();
  t.ok(isPodReady(await sim.pod('sick')));

  await sim.advance(700);
  await sim.rule({ action: 'slow-start', ms: 1500, ...named('slow') });
  await sim.run('slow');
  await sim.advance(1499);
  t.notOk(isPodReady(await sim.pod('slow')));
  await sim.advance(1);
  t.ok(isPodReady(await sim.pod('slow')));

  await sim.rule({ action: 'crash', times: 1, ...named('flaky') });
  const flaky = await sim.run('flaky', { restartPolicy: 'OnFailure' });
  t.same([flaky.status.phase, app(flaky)?.restartCount], ['Succeeded', 1]);

  await sim.rule({ action: 'run', ...named('job-*') });
  await sim.run('job-1', { restartPolicy: 'Never' });
  const second = await sim.run(
    'job-2',
    { restartPolicy: 'Never' },
    { finalizers: ['example.com/x'] },
  );
  await sim.rule({ action: 'succeed', ...named('job-1') });
  t.equal((await sim.pod('job-1')).status.phase, 'Succeeded', 'the newest rule applies');
  await sim.client.delete(PODS, second);
  const interrupted = await sim.pod('job-2');
  t.same([interrupted.status.phase, ...states(interrupted)], ['Failed', 'Error 143']);
  t.equal(interrupted.metadata.deletionGracePeriodSeconds, 0);

  await sim.rule({ action: 'slow-stop', ms: 60_000, ...named('slow') });
  await sim.client.delete(PODS, await sim.pod('slow'));
  await sim.advance(29_000);
  t.ok(await sim.exists('slow'));
  await sim.advance(1000);
  t.notOk(await sim.exists('slow'), 'killed at the end of the grace period');

  const takeOver = await sim.rule({ action: 'manual', ...named('mine') });
  const mine = await sim.run('mine');
  t.equal(mine.status.containerStatuses, undefined);
  await sim.client.updateStatus(PODS, { ...mine, status: { ...mine.status, phase: 'Running' } });
  t.notOk(isPodReady(await sim.pod('mine')));
  await takeOver();
  t.ok(isPodReady(await sim.pod('mine')));
  t.same(sim.warnings, []);
});

void t.test('a failed Node loses its Pods after their toleration, and returns', async (t) => {
  const sim = await startPodSimulation(t);
  const name = 'keelson-node-1';
  const taints = async () =>
    (await sim.client.get(NODES, name))?.spec.taints?.map((each) => each.effect);
  await sim.run('web');
  await sim.run('agent', { nodeName: name, tolerations: [{ operator: 'Exists' }] });
  await sim.node(name, 'fail');
  t.same(await taints(), ['NoSchedule', 'NoExecute']);
  t.notOk(isPodReady(await sim.pod('web')));
  t.not((await sim.run('new')).spec.nodeName, name);
  await sim.advance(299_000);
  t.equal((await sim.pod('web')).metadata.deletionTimestamp, undefined);
  await sim.advance(1000);
  t.equal(conditionOf(await sim.pod('web'), 'DisruptionTarget')?.reason, 'DeletionByTaintManager');
  await sim.advance(600_000);
  t.ok((await sim.pod('web')).metadata.deletionTimestamp, 'no kubelet confirms the deletion');
  await sim.node(name, 'recover');
  t.equal(await taints(), undefined);
  t.notOk(await sim.exists('web'));
  t.ok(isPodReady(await sim.pod('agent')));

  const own = await sim.client.create(NODES, { metadata: { name: 'own' } });
  t.equal((await sim.run('there', { nodeName: 'own' })).status.containerStatuses, undefined);
  t.equal(
    (await sim.client.get(NODES, 'own'))?.metadata.resourceVersion,
    own.metadata.resourceVersion,
  );
  await t.rejects(sim.node('own', 'fail'), /is not simulated/);
  await t.rejects(sim.node('absent', 'fail'), /Node "absent" not found/);
  t.same(sim.warnings, []);
  t.equal((await logs(sim, 'there')).status, 501);
});

void t.test(
  'without node-lifecycle, Leases are renewed; without faults, rules are off',
  async (t) => {
    const sim = await startPodSimulation(t, {
      controllers: ['nodes', 'kubelet'],
      workloads: { nodes: { count: 1, cpu: '0.5' } },
      server: { control: {} },
    });
    t.match(await sim.client.list(NODES), [{ status: { allocatable: { cpu: '500m' } } }]);
    const renewed = async () =>
      (await sim.client.get(LEASES, 'kube-node-lease/keelson-node-1'))?.spec.renewTime;
    const before = await renewed();
    await sim.advance(10_000);
    t.not(await renewed(), before);
    await t.rejects(sim.rule({ action: 'crash' }), /is not enabled: .*--enable-faults/);
    await sim.client.create(CONFIG_MAPS, {
      metadata: { namespace: 'kube-system', name: 'keelson-pod-rules' },
      data: { 1: '{"action":"crash"}' },
    });
    t.ok(isPodReady(await sim.run('web', { nodeName: 'keelson-node-1' })));
  },
);
