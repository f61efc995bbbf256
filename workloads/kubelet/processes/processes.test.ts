import t from 'tap';
import {
  CONFIG_MAPS,
  DEPLOYMENTS,
  isPodReady,
  PODS,
  SECRETS,
  SERVICES,
  type Container,
  type Pod,
} from '../../../apiserver/controllers';
import { APP } from '../../test-support/pods';
import {
  OPERATOR,
  startProcessSimulation,
  type ProcessSimulation,
} from '../../test-support/processes';

const named = (name: string) => ({ name, namespace: 'default' });
const statusOf = (pod: Pod) => pod.status.containerStatuses![0]!;
const remove = (sim: ProcessSimulation, name: string, gracePeriodSeconds?: number) =>
  sim.client.delete(PODS, { metadata: named(name) }, { gracePeriodSeconds }).then(sim.idle);

function claimsOf(file: string | undefined): { exp: number; aud: string[] } {
  return JSON.parse(Buffer.from(file!.split('.')[1]!, 'base64url').toString()) as never;
}

t.test('a process gets its arguments and variables', async (t) => {
  const sim = await startProcessSimulation(t);
  const { client, runtime } = sim;
  await client.create(CONFIG_MAPS, { metadata: named('map'), data: { A: 'map', B: 'map' } });
  await client.create(SECRETS, { metadata: named('secret'), stringData: { key: 'sécret' } });
  const ports = [{ name: 'web-ui', port: 80 }];
  const service = await client.create(SERVICES, { metadata: named('my-db'), spec: { ports } });
  const field = (fieldPath: string) => ({ fieldRef: { fieldPath } });
  const container: Container = {
    ...OPERATOR,
    command: ['/manager', '$(B)'],
    args: ['--at=$(IP):$(MY_DB_SERVICE_PORT_WEB_UI)', '$(MISSING)'],
    resources: { requests: { cpu: '250m' }, limits: { memory: '1500Ki' } },
    envFrom: [{ configMapRef: { name: 'map' } }, { prefix: 'S_', secretRef: { name: 'secret' } }],
    env: [
      { name: 'B', value: '$(A) $(B) $(LATER)' },
      { name: 'LATER', valueFrom: { secretKeyRef: { name: 'secret', key: 'key' } } },
      { name: 'MISSING', valueFrom: { configMapKeyRef: { name: 'no', key: 'k', optional: true } } },
      { name: 'IP', valueFrom: field('status.podIP') },
      { name: 'LABEL', valueFrom: field("metadata.labels['a.b/c']") },
      { name: 'CPU', valueFrom: { resourceFieldRef: { resource: 'requests.cpu' } } },
      {
        name: 'MI',
        valueFrom: { resourceFieldRef: { resource: 'limits.memory', divisor: '1Mi' } },
      },
      { name: 'CORES', valueFrom: { resourceFieldRef: { resource: 'limits.cpu' } } },
    ],
  };
  const pod = await sim.run('op', { containers: [container, APP] }, { labels: { 'a.b/c': 'd' } });
  t.ok(isPodReady(pod));
  t.equal(runtime.started.length, 1, 'the other container is simulated');
  const { command, args, env } = runtime.last.launch;
  t.same(command, ['/manager', 'map map $(LATER)']);
  t.same(args, [`--at=${pod.status.podIP!}:80`, '$(MISSING)']);
  t.has(env, { S_key: 'sécret', LATER: 'sécret', LABEL: 'd', CPU: '1', MI: '2' });
  t.equal(env['MY_DB_PORT_80_TCP'], `tcp://${service.spec.clusterIP!}:80`);
  t.ok(Number(env['CORES']) > 1, "a missing limit is the Node's");
  t.ok(sim.network.hasProcess(pod.status.podIP!));
  const quiet = { ...OPERATOR, args: ['$(KUBERNETES_SERVICE_HOST)', '$(KUBERNETES_PORT)'] };
  await sim.run('quiet', { containers: [quiet], enableServiceLinks: false });
  t.same(runtime.last.launch.args, ['::1', 'tcp://[::1]:6443']);
  t.notMatch(Object.keys(runtime.last.launch.env).join(), 'MY_DB');
});

t.test('volumes follow their sources, and tokens the clock', async (t) => {
  const sim = await startProcessSimulation(t);
  const { client, runtime } = sim;
  const items = [{ key: 'a', path: 'in/a', mode: 0o400 }];
  const token = { serviceAccountToken: { path: 't', audience: 'vault', expirationSeconds: 600 } };
  const labels = { path: 'labels', fieldRef: { fieldPath: 'metadata.labels' } };
  const volumes = [
    { name: 'cert', secret: { secretName: 'cert', optional: true, defaultMode: 0o440 } },
    { name: 'map', configMap: { name: 'map', items } },
    { name: 'both', projected: { sources: [token, { downwardAPI: { items: [labels] } }] } },
    { name: 'tmp', emptyDir: {} },
    { name: 'host', hostPath: { path: '/data' } },
  ];
  const volumeMounts = volumes.map(({ name }) => ({ name, mountPath: `/${name}` }));
  const env = [{ name: 'DIR', value: 'one' }];
  const mounts = [...volumeMounts, { name: 'tmp', mountPath: '/sub', subPathExpr: 'x/$(DIR)' }];
  await sim.run('op', { volumes, containers: [{ ...OPERATOR, env, volumeMounts: mounts }] });
  t.equal(runtime.started.length, 0, 'it waits for the ConfigMap');
  const map = await client.create(CONFIG_MAPS, { metadata: named('map'), data: { a: '1', b: '' } });
  await sim.idle();
  const given = runtime.last.launch.mounts;
  t.same(
    given.slice(0, -1).map((each) => [each.mountPath, each.isReadOnly, each.subPath]),
    [
      ['/cert', true, undefined],
      ['/map', true, undefined],
      ['/both', true, undefined],
      ['/tmp', false, undefined],
      ['/sub', false, 'x/one'],
    ],
  );
  t.match((await sim.story('op')).join('\n'), /\[host].hostPath \(the volume is not mounted/);
  t.strictSame([runtime.files('op/cert'), runtime.files('op/map')], [{}, { 'in/a': '400 1' }]);

  await client.create(SECRETS, { metadata: named('cert'), stringData: { 'tls.crt': 'PEM' } });
  await client.patch(PODS, { metadata: named('op') }, { metadata: { labels: { b: '2', a: '' } } });
  await client.delete(CONFIG_MAPS, map);
  await sim.idle();
  t.same(runtime.files('op/cert'), { 'tls.crt': '440 PEM' });
  t.match(runtime.files('op/both')['labels'], /^644 a=""\nb="2"\n/);
  t.same(runtime.files('op/map'), { 'in/a': '400 1' }, 'the files of a deleted source stay');
  await client.patch(SECRETS, { metadata: named('cert') }, { stringData: { 'tls.crt': 'NEW' } });
  await sim.idle();
  t.same(runtime.files('op/cert'), { 'tls.crt': '440 NEW' });

  const account = () => runtime.files(`op/${given.at(-1)!.volume}`);
  const before = account();
  const first = claimsOf(runtime.files('op/both')['t']);
  t.has(before, { 'ca.crt': '644 the CA', namespace: '644 default' });
  t.has(first, { aud: ['vault'], 'kubernetes.io': { pod: { name: 'op' } } });
  sim.clusterClock.advance(86_400_000);
  await sim.advance(500);
  t.equal(claimsOf(runtime.files('op/both')['t']).exp, first.exp + 86_400);
  t.same(account(), before);
  t.ok(claimsOf(before['token']).exp - first.exp > 100 * 365 * 86_400, 'outlasts any advance');
  await remove(sim, 'op', 0);
  t.same([runtime.last.signals, runtime.volumes.size], [['SIGKILL'], 0], 'a force deletion');
});

t.test('a start that fails says why, and is tried again', async (t) => {
  const sim = await startProcessSimulation(t);
  sim.runtime.refusal = 'port 80 is in use';
  const waiting = { reason: 'CreateContainerError', message: 'port 80 is in use' };
  t.same(statusOf(await sim.run('op', { containers: [OPERATOR] })).state, { waiting });
  sim.runtime.refusal = undefined;
  await sim.advance(2_000);
  t.has(statusOf(await sim.pod('op')), { ready: true, restartCount: 0 });
  const escaping = await sim.run('bad', {
    volumes: [{ name: 'tmp', emptyDir: {} }],
    containers: [
      {
        ...OPERATOR,
        env: [{ name: 'UP', value: '../x' }],
        volumeMounts: [{ name: 'tmp', mountPath: '/tmp', subPathExpr: '$(UP)' }],
      },
    ],
  });
  t.match(statusOf(escaping).state?.waiting?.message, /must be a relative path/);
});

t.test('exits lead to restarts with a backoff, which a kill by a test skips', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime, control } = sim;
  const terminationMessagePolicy = 'FallbackToLogsOnError';
  await sim.run('op', { containers: [{ ...OPERATOR, terminationMessagePolicy }] });
  const crash = async () => {
    runtime.last.print('panic\n');
    runtime.last.exit(2);
    return statusOf(await sim.pod('op'));
  };
  const lastState = { terminated: { exitCode: 2, reason: 'Error', message: 'panic\n' } };
  t.has(await crash(), { restartCount: 1, ready: true, lastState });
  t.match((await crash()).state?.waiting, { reason: 'CrashLoopBackOff', message: /back-off 10s/ });
  t.equal(control.list()[0]!.output(1), 'panic\n');
  sim.clusterClock.advance(10_000);
  t.has(statusOf(await sim.pod('op')), { restartCount: 2, ready: true });

  const release = control.hold(({ pod }) => pod === 'op');
  await control.kill();
  t.has(statusOf(await sim.pod('op')), { restartCount: 2, ready: false });
  t.has(control.list(), [{ pid: undefined, exitCode: 137, wasKilled: true }]);
  release();
  t.has(statusOf(await sim.pod('op')), { restartCount: 3, ready: true });
  t.has(control.list(), [{ pod: 'op', container: 'manager', pid: 4, isReady: true }]);
  t.match((await crash()).state?.waiting?.message, /back-off 20s/, 'the kill did not count');
});

t.test('a kill includes a process that is still starting', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime, control } = sim;
  let killed: Promise<void> | undefined;
  runtime.duringStart = () => {
    control.hold();
    killed = control.kill();
    return Promise.resolve();
  };
  await sim.run('op', { containers: [OPERATOR] });
  await killed;
  t.has(control.list(), [{ pid: undefined, exitCode: 137, wasKilled: true }]);
});

t.test('init containers, sidecars and the end of a Job keep their order', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  const names = () => runtime.started.map(({ launch }) => launch.name);
  const sidecar = (name: string): Container => ({ ...OPERATOR, name, restartPolicy: 'Always' });
  const initContainers = [APP, { ...OPERATOR, name: 'init' }, sidecar('one'), sidecar('two')];
  await sim.run('job', { restartPolicy: 'Never', initContainers, containers: [OPERATOR] });
  t.same(names(), ['init']);
  runtime.last.exit(0);
  t.equal((await sim.pod('job')).status.phase, 'Running');
  t.same(names(), ['init', 'one', 'two', 'manager']);
  const [, one, two] = runtime.started;
  runtime.last.exit(3);
  t.equal((await sim.pod('job')).status.phase, 'Running', 'until its sidecars have stopped');
  t.same([one!.signals, two!.signals], [[], ['SIGTERM']]);
  two!.exit(0);
  await sim.idle();
  t.same(one!.signals, ['SIGTERM']);
  one!.exit(0);
  const pod = await sim.pod('job');
  t.same([pod.status.phase, statusOf(pod).state?.terminated?.exitCode], ['Failed', 3]);
  t.same([runtime.volumes.size, runtime.started.length], [0, 4]);
  await sim.restartControllers();
  const log = await sim.api.call('GET', '/api/v1/namespaces/default/pods/job/log');
  t.match(log.text, 'has no output of this run');
  t.equal(runtime.started.length, 4, 'a Pod that has ended does not run again');
});

t.test('a deletion sends SIGTERM, and SIGKILL after the grace period in real time', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  await sim.run('polite', { containers: [OPERATOR, APP] });
  await remove(sim, 'polite');
  t.ok(await sim.exists('polite'));
  runtime.last.exit(0);
  t.notOk(await sim.exists('polite'));
  t.same(runtime.last.signals, ['SIGTERM']);

  await sim.run('stubborn', { containers: [OPERATOR] });
  await remove(sim, 'stubborn');
  await remove(sim, 'stubborn', 5);
  sim.clusterClock.advance(60_000);
  await sim.advance(4_999);
  t.same(runtime.last.signals, ['SIGTERM']);
  await sim.advance(1);
  t.same(runtime.last.signals, ['SIGTERM', 'SIGKILL']);
  t.notOk(await sim.exists('stubborn'));
  t.same(sim.warnings, []);
});

t.test('a changed image moves a container between process and simulation', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  const setImage = async (image: string) => {
    const patch = [{ op: 'replace', path: '/spec/containers/0/image', value: image }];
    await sim.client.patch(PODS, { metadata: named('op') }, patch, { type: 'json' });
    await sim.idle();
    if (runtime.started.at(-1)?.signals.includes('SIGTERM') === true) runtime.last.exit(0);
    return statusOf(await sim.pod('op'));
  };
  await sim.run('op');
  t.has(await setImage('local/operator:1'), { restartCount: 1, ready: true });
  let between: Pod | undefined;
  runtime.duringStart = async () => (between = await sim.client.get(PODS, 'default/op'));
  const lastState = { terminated: { exitCode: 0 } };
  t.has(await setImage('local/operator:2'), { restartCount: 2, ready: true, lastState });
  t.has(statusOf(between!), { restartCount: 1, ready: true }, 'no status shows the gap');
  t.has(await setImage('shop/app:2'), { restartCount: 3, ready: true });
  t.same(
    runtime.started.map(({ launch, isAlive }) => [launch.image, isAlive]),
    [
      ['local/operator:1', false],
      ['local/operator:2', false],
    ],
  );
});

t.test('a Node failure kills the processes, and a new term starts them again', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  const initContainers = [{ ...OPERATOR, name: 'init' }];
  const { spec } = await sim.run('op', { initContainers, containers: [OPERATOR, APP] });
  runtime.last.exit(0);
  await sim.idle();
  await sim.node(spec.nodeName!, 'fail');
  t.same(runtime.last.signals, ['SIGKILL']);
  await sim.node(spec.nodeName!, 'recover');
  const manager = async () =>
    (await sim.pod('op')).status.containerStatuses!.find(({ name }) => name === 'manager');
  const lastState = { terminated: { exitCode: 255, reason: 'Unknown' } };
  t.has(await manager(), { restartCount: 1, ready: true, lastState });

  await sim.restartControllers();
  const alive = () =>
    runtime.started.filter((each) => each.isAlive).map((each) => each.launch.name);
  t.same(alive(), ['init'], 'which fills the volumes again');
  t.notOk(isPodReady(await sim.pod('op')));
  runtime.last.exit(0);
  t.has(await manager(), { restartCount: 1, ready: true });
  t.same([alive(), sim.warnings], [['manager'], []]);
});

t.test('rules that inject a failure apply to a process, and the others do not', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  await sim.rule({ action: 'succeed' });
  t.ok(isPodReady(await sim.run('op', { containers: [OPERATOR] })));
  const undo = await sim.rule({ action: 'never-ready' });
  t.notOk(isPodReady(await sim.pod('op')));
  await undo();
  t.equal(runtime.started.length, 1);
  await sim.rule({ action: 'out-of-memory', times: 1 });
  const lastState = { terminated: { exitCode: 137, reason: 'OOMKilled' } };
  t.has(statusOf(await sim.pod('op')), { restartCount: 1, ready: true, lastState });
  t.same(runtime.started[0]!.signals, ['SIGKILL']);
  await sim.rule({ action: 'pull-error' });
  await sim.run('absent', { containers: [OPERATOR] });
  t.equal(runtime.started.length, 2);
});

t.test('at the shared level, a second replica shows the first and then takes over', async (t) => {
  const sim = await startProcessSimulation(t, 'shared');
  const { runtime, network } = sim;
  await sim.run('first', { containers: [OPERATOR] });
  const second = await sim.run('second', { containers: [OPERATOR] });
  const ip = second.status.podIP!;
  t.same([isPodReady(second), network.hasProcess(ip)], [true, false]);
  await t.rejects(network.connect(ip, 80), /has no process/);
  t.match((await sim.story('second')).join('\n'), /ProcessStandby: Pod first runs it\. This/);
  for (let crashes = 0; crashes < 2; crashes++) {
    runtime.last.exit(1);
    await sim.idle();
  }
  t.notOk(isPodReady(await sim.pod('second')), 'a crash loop is not hidden');
  await remove(sim, 'first');
  t.has(statusOf(await sim.pod('second')), { ready: true, restartCount: 0 });
  t.same([runtime.last.pod.name, network.hasProcess(ip)], ['second', true]);

  const job = await sim.run('job', { containers: [OPERATOR], restartPolicy: 'Never' });
  t.equal(job.status.phase, 'Pending', 'work that must be done waits for its turn');
  await remove(sim, 'second', 0);
  t.equal(runtime.last.pod.name, 'job');
});

t.test(
  'at the shared level, a rolling update succeeds only once its process is Ready',
  async (t) => {
    const sim = await startProcessSimulation(t, 'shared');
    const { client, runtime } = sim;
    const labels = { app: 'op' };
    const specOf = (port: number) => {
      const containers = [{ ...OPERATOR, readinessProbe: { tcpSocket: { port } } }];
      const template = { metadata: { labels }, spec: { containers } };
      return { replicas: 2, selector: { matchLabels: labels }, template };
    };
    const state = async () => {
      await sim.advance(250);
      for (const each of runtime.started) if (each.signals.length > 0) each.exit(0);
      await sim.advance(250);
      const { status } = (await client.get(DEPLOYMENTS, 'default/op'))!;
      const alive = runtime.started.filter(({ isAlive }) => isAlive);
      return [
        status.replicas,
        status.readyReplicas ?? 0,
        ...alive.map(({ launch }) => launch.ports),
      ];
    };
    const update = (port: number) =>
      client.patch(DEPLOYMENTS, { metadata: named('op') }, { spec: specOf(port) });
    runtime.open.add(1);
    await client.create(DEPLOYMENTS, { metadata: named('op'), spec: specOf(1) });
    t.same(await state(), [2, 2, [1]]);
    t.equal(runtime.last.pod.replicaOf, 'Deployment/op');
    await update(2);
    t.same(await state(), [3, 0, [2]], 'the new revision runs, and is not Ready');
    await update(1);
    t.same(await state(), [2, 2, [1]], 'a rollback');
    runtime.open.add(3);
    await update(3);
    t.same(await state(), [2, 2, [3]]);
    t.same(sim.warnings, []);
  },
);
