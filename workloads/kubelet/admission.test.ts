/** What a kubelet admits, resizes and reports. */
import t from 'tap';
import {
  conditionOf,
  isPodReady,
  NODES,
  POD_DISRUPTION_BUDGETS,
  PODS,
  REPLICA_SETS,
  STATEFUL_SETS,
  type Pod,
  type PodSpec,
} from '../../apiserver/controllers';
import type { Json } from '../../apiserver/machinery/object';
import { SIMULATED_CONTROLLER_NAMES } from '..';
import { Placements } from '../scheduler/placements';
import { APP, startPodSimulation } from '../test-support/pods';
import { OPERATOR, startProcessSimulation } from '../test-support/processes';

const namespace = 'default';

t.test('a Pod that names its Node is rejected if it does not fit', async (t) => {
  const sim = await startPodSimulation(t, { workloads: { nodes: { count: 2, cpu: '4' } } });
  const nodeName = 'keelson-node-1';
  const outcome = async (name: string, spec: Partial<PodSpec>, metadata?: object) => {
    const { status } = await sim.run(name, { nodeName, ...spec }, metadata);
    return status.reason ?? status.phase;
  };
  const large = { containers: [{ ...APP, resources: { requests: { cpu: '3' } } }] };
  const outcomes = await Promise.all(['a', 'b'].map((name) => outcome(name, large)));
  t.same(outcomes, ['Running', 'OutOfcpu']);
  t.same(await sim.story('b'), [
    "OutOfcpu: Node didn't have enough resource: cpu, requested: 3000, used: 3000, capacity: 4000",
  ]);
  const onPort = (hostIP: string) => ({
    containers: [{ ...APP, ports: [{ containerPort: 80, hostPort: 80, hostIP }] }],
  });
  const setting = (name: string) => ({ securityContext: { sysctls: [{ name, value: '1' }] } });
  const foreign = { containers: [{ ...APP, resources: { limits: { 'example.com/key': '1' } } }] };
  const cases: [Partial<PodSpec>, string][] = [
    [onPort('192.0.2.1'), 'Running'],
    [onPort('192.0.2.2'), 'Running'],
    [onPort('0.0.0.0'), 'NodePorts'],
    [foreign, 'Running'],
    [{ nodeSelector: { disk: 'ssd' } }, 'NodeAffinity'],
    [{ nodeSelector: { 'node-role.kubernetes.io/control-plane': '' } }, 'Running'],
    [{ os: { name: 'windows' } }, 'PodOSNotSupported'],
    [setting('net/ipv4/tcp_syncookies'), 'Running'],
    [setting('net.core.somaxconn'), 'SysctlForbidden'],
  ];
  for (const [index, [spec, expected]] of cases.entries()) {
    t.equal(await outcome(`pod-${index}`, spec), expected, JSON.stringify(spec));
  }
  const metadata = { annotations: { 'keelson.dev/provides': 'gvisor, net.core.*' } };
  const spec = { taints: [{ key: 'out', effect: 'NoExecute' }] };
  await sim.client.patch(NODES, { metadata: { name: nodeName } }, { metadata });
  await sim.client.patch(NODES, { metadata: { name: 'keelson-node-2' } }, { spec });
  t.equal(await outcome('allowed', setting('net.core.somaxconn')), 'Running');
  t.equal(await outcome('tainted', { nodeName: 'keelson-node-2' }), 'TaintToleration');
  t.same(sim.warnings, []);
});

t.test('a Pod is not refused for what a kubelet would not check', async (t) => {
  const sim = await startPodSimulation(t, { controllers: ['kubelet'] });
  const labels = { 'keelson.dev/simulated': 'true' };
  await sim.client.create(NODES, { metadata: { name: 'own', labels } });
  const securityContext = { seccompProfile: { type: 'Localhost' as const, localhostProfile: 'a' } };
  const app = (more: object) => ({ containers: [{ ...APP, ...more }] });
  const mount = { name: 'v', mountPath: '/v', subPathExpr: '$(KUBERNETES_SERVICE_HOST)' };
  const cases: Record<string, Partial<PodSpec>> = {
    unsized: app({ resources: { requests: { cpu: '1' } } }),
    privileged: { securityContext, ...app({ securityContext: { privileged: true } }) },
    overridden: {
      securityContext,
      ...app({ securityContext: { seccompProfile: { type: 'Unconfined' } } }),
    },
    linked: { volumes: [{ name: 'v', emptyDir: {} }], ...app({ volumeMounts: [mount] }) },
  };
  for (const [name, spec] of Object.entries(cases)) {
    t.ok(isPodReady(await sim.run(name, { nodeName: 'own', ...spec })), name);
  }
});

t.test("a StatefulSet's rejected Pod comes ever more slowly, and says why it waits", async (t) => {
  const sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES });
  const labels = { app: 'a' };
  const securityContext = { sysctls: [{ name: 'net.core.somaxconn', value: '1' }] };
  const template = { metadata: { labels }, spec: { containers: [APP], securityContext } };
  await sim.client.create(STATEFUL_SETS, {
    metadata: { namespace, name: 'a' },
    spec: { selector: { matchLabels: labels }, template },
  });
  await sim.advance(20_000);
  const waiting = await sim.pod('a-0');
  await sim.advance(5000);
  t.equal((await sim.pod('a-0')).metadata.uid, waiting.metadata.uid);
  t.match(conditionOf(waiting, 'PodReadyToStartContainers')?.message, /^SysctlForbidden/);
  const metadata = { annotations: { 'keelson.dev/provides': 'net.core.*' } };
  await sim.client.patch(NODES, { metadata: { name: waiting.spec.nodeName } }, { metadata });
  t.ok(isPodReady(await sim.pod('a-0')), 'the remedy applies at once');
});

t.test('the rejected Pods of a ReplicaSet come ever more slowly', async (t) => {
  const sim = await startPodSimulation(t, { controllers: SIMULATED_CONTROLLER_NAMES });
  const labels = { app: 'a' };
  const spec = { containers: [APP], os: { name: 'windows' as const } };
  await sim.client.create(REPLICA_SETS, {
    metadata: { namespace, name: 'a' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
  await sim.advance(15_000);
  const phases = (await sim.client.list(PODS)).map(({ status }) => status.phase).sort();
  t.same(phases, ['Failed', 'Failed', 'Failed', 'Failed', 'Pending']);
  t.equal((await sim.client.list(REPLICA_SETS))[0]?.status.replicas, 1);
});

t.test('a resize waits for room, and restarts a container if its policy says so', async (t) => {
  const sim = await startPodSimulation(t, { workloads: { nodes: { count: 1, cpu: '4' } } });
  const resizePolicy = [{ resourceName: 'memory', restartPolicy: 'RestartContainer' as const }];
  const sized = (cpu: string, memory = '1Gi') => ({
    containers: [{ ...APP, resizePolicy, resources: { requests: { cpu, memory } } }],
  });
  const resize = (name: string, spec: ReturnType<typeof sized>) =>
    sim.client.patch(PODS, { metadata: { namespace, name } }, { spec }, { subresource: 'resize' });
  const state = async (name: string) => {
    const pod = await sim.pod(name);
    const { allocatedResources, resources, restartCount } = pod.status.containerStatuses?.[0] ?? {};
    t.same(resources?.requests, allocatedResources);
    const pending = conditionOf(pod, 'PodResizePending')?.reason ?? 'done';
    return `${Object.values(allocatedResources ?? {}).join()} ${restartCount} ${pending}`;
  };
  for (const name of ['a', 'b']) await sim.run(name, sized('1'));
  await Promise.all([resize('a', sized('3')), resize('b', sized('3', '2Gi'))]);
  t.same([await state('a'), await state('b')], ['3,1Gi 0 done', '1,1Gi 0 Deferred']);
  await resize('a', sized('1'));
  t.same([await state('a'), await state('b')], ['1,1Gi 0 done', '3,2Gi 1 done']);
  t.match((await sim.story('b')).slice(4), [
    /^ResizeDeferred: .*cpu, requested: 3000, used: 3000, capacity: 4000/,
    /^ResizeStarted/,
    /^ResizeCompleted/,
    'Killing: Container app resize requires restart',
  ]);
  await resize('a', sized('2'));
  t.equal(await state('a'), '1,1Gi 0 Deferred');
  await resize('a', sized('2', '1Mi'));
  await sim.idle();
  const late = await sim.run('late', {
    containers: [{ ...APP, resources: { requests: { memory: '125.5Gi' } } }],
  });
  t.equal(late.spec.nodeName, undefined, 'the scheduler counts what is still allocated');
  await sim.client.delete(PODS, late);
  await resize('a', sized('1'));
  t.equal(await state('a'), '1,1Gi 0 done', 'taken back');
  await resize('a', sized('4'));
  await sim.client.delete(PODS, await sim.pod('b'));
  t.equal(await state('a'), '4,1Gi 0 done');
  t.same(sim.warnings, []);
});

t.test('a container that has never started is resized like any other', async (t) => {
  const sim = await startPodSimulation(t, { workloads: { nodes: { count: 1, cpu: '4' } } });
  const sized = (cpu: string) => ({ containers: [{ ...APP, resources: { requests: { cpu } } }] });
  const resize = (pod: Pod, cpu: string) =>
    sim.client.patch(PODS, pod, { spec: sized(cpu) }, { subresource: 'resize' });
  const pending = async () => conditionOf(await sim.pod('late'), 'PodResizePending')?.reason;
  const other = await sim.run('other', sized('2'));
  const removeRule = await sim.rule({ action: 'pull-error', match: { name: 'late' } });
  const late = await sim.run('late', sized('1'));
  await resize(late, '2');
  t.equal(await pending(), undefined);
  await resize(late, '3');
  t.equal(await pending(), 'Deferred');
  await removeRule();
  const [status] = (await sim.pod('late')).status.containerStatuses ?? [];
  t.match(status, { ready: true, allocatedResources: { cpu: '2' } });
  await sim.client.delete(PODS, other);
  t.equal(await pending(), undefined);
});

t.test('a resize beyond the size of its Node is infeasible', async (t) => {
  const sim = await startPodSimulation(t, { controllers: ['kubelet'] });
  const metadata = { name: 'own', labels: { 'keelson.dev/simulated': 'true' } };
  const node = await sim.client.create(NODES, { metadata, status: { capacity: { cpu: '4' } } });
  const sized = (cpu: string) => ({
    nodeName: 'own',
    containers: [{ ...APP, resources: { requests: { cpu } } }],
  });
  await sim.run('other', sized('1'));
  const pod = await sim.run('a', sized('1'));
  await sim.client.patch(PODS, pod, { spec: sized('4') }, { subresource: 'resize' });
  const status = { allocatable: { cpu: '3' } };
  await sim.client.patch(NODES, node, { status }, { subresource: 'status' });
  t.match(conditionOf(await sim.pod('a'), 'PodResizePending'), {
    reason: 'Infeasible',
    message: "Node didn't have enough capacity: cpu, requested: 4000, capacity: 3000",
  });
  t.match((await sim.story('a')).at(-1), /^ResizeInfeasible/);
});

t.test('a resize that restarts a process is complete once that has stopped', async (t) => {
  const sim = await startProcessSimulation(t);
  const resizePolicy = [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' as const }];
  const sized = (cpu: string) => ({
    containers: [{ ...OPERATOR, resizePolicy, resources: { requests: { cpu } } }],
  });
  const state = async () => {
    const [status] = (await sim.pod('op')).status.containerStatuses ?? [];
    const completions = (await sim.story('op')).filter((line) => line.startsWith('ResizeComp'));
    const amounts = [status?.allocatedResources?.['cpu'], status?.resources?.requests?.['cpu']];
    return [...amounts, status?.restartCount, completions.length];
  };
  await sim.client.patch(
    PODS,
    await sim.run('op', sized('1')),
    { spec: sized('2') },
    { subresource: 'resize' },
  );
  const progress = async () => conditionOf(await sim.pod('op'), 'PodResizeInProgress')?.status;
  t.same([await state(), await progress()], [['2', '1', 0, 0], 'True']);
  sim.runtime.last.exit(0);
  t.same([await state(), await progress()], [['2', '2', 1, 1], undefined]);
});

t.test('a Pod waits for what an ordinary Node lacks, and says why', async (t) => {
  const sim = await startPodSimulation(t);
  const post = (path: string, body: Json) => sim.client.send({ method: 'POST', path, body });
  await post('/apis/node.k8s.io/v1/runtimeclasses', { metadata: { name: 'a' }, handler: 'kata' });
  const mounting = (source: object, mount: object = {}) => ({
    containers: [{ ...APP, volumeMounts: [{ name: 'v', mountPath: '/v', ...mount }] }],
    volumes: [{ name: 'v', ...source }],
  });
  const resourceClaims = [{ name: 'gpu', resourceClaimName: 'gpu' }];
  const seccompProfile = { type: 'Localhost' as const, localhostProfile: 'audit.json' };
  const cases: Record<string, [Partial<PodSpec>, RegExp]> = {
    handler: [{ runtimeClassName: 'a' }, /no runtime for "kata" .*keelson.dev\/provides=kata/],
    profile: [{ securityContext: { seccompProfile } }, /security profile "audit.json"/],
    driver: [mounting({ csi: { driver: 'keys.io' } }), /^FailedMount: .*no CSIDriver object/],
    git: [mounting({ gitRepo: { repository: 'a' } }), /no volume plugin matched/],
    path: [mounting({ emptyDir: {} }, { subPathExpr: '$(A)/$$(B)' }), /missing value for A$/],
    tiny: [
      { containers: [{ ...APP, resources: { limits: { memory: '512m' } } }] },
      /limit too low/,
    ],
    host: [{ setHostnameAsFQDN: true, subdomain: 'a'.repeat(40) }, /FQDN .* is too long/],
    claim: [{ resourceClaims }, /^FailedScheduling: .*does not allocate devices/],
    placed: [{ resourceClaims, nodeName: 'keelson-node-1' }, /^FailedPrepareDynamicResources/],
  };
  for (const [name, [spec, event]] of Object.entries(cases)) {
    t.equal((await sim.run(name, spec)).status.phase, 'Pending', name);
    t.match((await sim.story(name)).at(-1), event, name);
  }
  await post('/apis/storage.k8s.io/v1/csidrivers', {
    metadata: { name: 'keys.io' },
    spec: { volumeLifecycleModes: ['Ephemeral'] },
  });
  t.ok(isPodReady(await sim.pod('driver')));
  const metadata = { annotations: { 'keelson.dev/provides': 'kata,audit.json' } };
  for (const node of await sim.client.list(NODES))
    await sim.client.patch(NODES, node, { metadata });
  for (const name of ['handler', 'profile']) t.ok(isPodReady(await sim.pod(name)), name);
  t.same(sim.warnings, []);
});

t.test('a subPathExpr must expand to a path inside its volume', async (t) => {
  const sim = await startPodSimulation(t);
  const stateWith = async (name: string, source: object) => {
    const env = [
      { name: 'UP', value: '..' },
      { name: 'DIR', ...source },
    ];
    const volumeMounts = [{ name: 'v', mountPath: '/v', subPathExpr: '$(DIR)/logs' }];
    const spec = {
      containers: [{ ...APP, env, volumeMounts }],
      volumes: [{ name: 'v', emptyDir: {} }],
    };
    return (await sim.run(name, spec)).status.containerStatuses?.[0]?.state;
  };
  const waiting = { reason: 'CreateContainerConfigError', message: /must be a relative path/ };
  t.match(await stateWith('absolute', { value: '/tmp' }), { waiting });
  t.match(await stateWith('backstep', { value: 'a/$(UP)' }), { waiting });
  t.ok((await stateWith('dots', { value: 'a$(UP)' }))?.running);
  for (const fieldPath of ['metadata.name', 'status.podIP'])
    t.ok(
      (await stateWith(fieldPath.toLowerCase(), { valueFrom: { fieldRef: { fieldPath } } }))
        ?.running,
      fieldPath,
    );
});

t.test('a Pod of a higher priority takes the place of others', async (t) => {
  const sim = await startPodSimulation(t, { workloads: { nodes: { count: 2, cpu: '4' } } });
  const post = (path: string, body: Json) => sim.client.send({ method: 'POST', path, body });
  const classes = { low: 1, middle: 2, high: 3, polite: 4 };
  for (const [name, value] of Object.entries(classes)) {
    const preemptionPolicy = name === 'polite' ? 'Never' : undefined;
    const body = { metadata: { name }, value, preemptionPolicy };
    await post('/apis/scheduling.k8s.io/v1/priorityclasses', body);
  }
  const run = (name: string, priorityClassName: string, cpu: string, nodeName?: string) => {
    const containers = [{ ...APP, resources: { requests: { cpu } } }];
    return sim.run(name, { priorityClassName, containers, nodeName }, { labels: { name } });
  };
  const deleted = async () =>
    (await sim.client.list(PODS)).flatMap(({ metadata }) =>
      metadata.deletionTimestamp === undefined ? [] : [metadata.name],
    );
  await run('a', 'middle', '4', 'keelson-node-1');
  await run('b', 'middle', '2', 'keelson-node-2');
  await run('c', 'low', '2', 'keelson-node-2');
  const stopSlowly = await sim.rule({ action: 'slow-stop', match: { name: 'c' }, ms: 20_000 });
  const { prototype } = Placements;
  const removals = t.capture(prototype, 'delete', Reflect.get(prototype, 'delete'));
  await sim.run('elsewhere', { priorityClassName: 'high', nodeSelector: { no: 'node' } });
  const tried = removals.args().filter(([key]) => /\/[abc]$/.test(key));
  t.same(tried, [], 'no victim is tried on a Node that the Pod cannot use');
  await run('equal', 'low', '1');
  await run('never', 'polite', '3');
  await run('huge', 'high', '5');
  t.same(await deleted(), [], 'these four have no victims');

  const urgent = await run('urgent', 'high', '1');
  t.match(urgent.status, { phase: 'Pending', nominatedNodeName: 'keelson-node-2' });
  t.same(await deleted(), ['c'], 'as few as possible, of the lowest priority');
  t.equal(conditionOf(await sim.pod('c'), 'DisruptionTarget')?.reason, 'PreemptionByScheduler');
  t.ok((await sim.story('c')).some((line) => line.startsWith('Preempted: ')));
  await stopSlowly();
  for (const name of ['urgent', 'equal']) t.ok(isPodReady(await sim.pod(name)), name);

  await sim.client.create(POD_DISRUPTION_BUDGETS, {
    metadata: { name: 'equal', namespace },
    spec: { minAvailable: 1, selector: { matchLabels: { name: 'equal' } } },
  });
  t.ok(isPodReady(await run('careful', 'high', '1')));
  t.ok(await sim.exists('equal'), 'a budget protects the Pod of the lowest priority');
  t.same(sim.warnings, []);
});

t.test('a Pod of a higher priority takes the place that another is nominated for', async (t) => {
  const sim = await startPodSimulation(t, { workloads: { nodes: { count: 1, cpu: '4' } } });
  const path = '/apis/scheduling.k8s.io/v1/priorityclasses';
  const containers = [{ ...APP, resources: { requests: { cpu: '4' } } }];
  const stopSlowly = await sim.rule({ action: 'slow-stop', match: { name: 'low' }, ms: 20_000 });
  for (const [value, name] of ['low', 'middle', 'high'].entries()) {
    await sim.client.send({ method: 'POST', path, body: { metadata: { name }, value } });
    await sim.run(name, { priorityClassName: name, containers });
  }
  t.equal((await sim.pod('high')).status.nominatedNodeName, 'keelson-node-1');
  t.equal((await sim.pod('middle')).status.nominatedNodeName, undefined);
  await stopSlowly();
  t.ok(isPodReady(await sim.pod('high')));
  t.equal((await sim.pod('middle')).status.phase, 'Pending', 'it is not started and then deleted');
  t.same(sim.warnings, []);
});

t.test("a Pod's status has the form of a kubelet's", async (t) => {
  const sim = await startPodSimulation(t);
  const named = (...names: string[]) => names.map((name) => ({ ...APP, name }));
  const spec = { initContainers: named('z', 'setup', 'a'), containers: named('web', 'exporter') };
  const { status } = await sim.run('web', spec);
  const statuses = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  t.equal(statuses.map(({ name }) => name).join(), 'z,setup,a,exporter,web');
  t.match(statuses[0]?.volumeMounts, [{ readOnly: true, recursiveReadOnly: 'Disabled' }]);
  t.equal(
    status.conditions?.map(({ type }) => type).join(),
    'PodReadyToStartContainers,Initialized,Ready,ContainersReady,PodScheduled',
  );

  await sim.rule({ action: 'run', match: { container: 'setup' } });
  await sim.client.delete(PODS, await sim.run('early', spec, { finalizers: ['example.com/hold'] }));
  const waiting = { state: { waiting: { reason: 'PodInitializing' } } };
  t.match((await sim.pod('early')).status, {
    phase: 'Failed',
    initContainerStatuses: [{ ready: true }, { state: { terminated: { exitCode: 143 } } }, waiting],
    containerStatuses: [waiting, waiting],
  });

  const exitCodes = { operator: 'In' as const, values: [0] };
  const restartPolicyRules = [{ action: 'RestartAllContainers' as const, exitCodes }];
  const containers = [{ ...APP, restartPolicy: 'Never', restartPolicyRules }];
  await sim.run('all', { restartPolicy: 'Never', containers });
  t.match((await sim.story('all')).at(-1), /^NotSimulated: .*RestartAllContainers/);
  t.same(sim.warnings, []);
});
