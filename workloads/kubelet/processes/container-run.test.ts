import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import { connect, type AddressInfo } from 'node:net';
import { Duplex } from 'node:stream';
import t from 'tap';
import { testCertificate } from '../../../base/test-support/ca-hierarchy';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { isPodReady, PODS, SECRETS } from '../../../apiserver/controllers';
import { MissingProgramError } from '../../pod-runtime';
import { APP } from '../../test-support/pods';
import { OPERATOR, startProcessSimulation } from '../../test-support/processes';
import { execAction } from './exec-action';
import { attemptProbe, type ProbeTarget } from './probe-attempt';
import { RunLog } from './run-log';

const named = (name: string) => ({ name, namespace: 'default' });

t.test('probes keep their delays and thresholds, in real time', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  const probe = (port: number, more: object) => ({ tcpSocket: { port }, ...more });
  const container = {
    ...OPERATOR,
    startupProbe: probe(1, { periodSeconds: 1, failureThreshold: 3 }),
    readinessProbe: probe(2, { initialDelaySeconds: 5, periodSeconds: 2, failureThreshold: 2 }),
    livenessProbe: probe(3, { periodSeconds: 10, terminationGracePeriodSeconds: 4 }),
  };
  const after = async (ms: number) => {
    await sim.advance(ms);
    const { started, ready } = (await sim.pod('op')).status.containerStatuses![0]!;
    return [started, ready, ...runtime.last.signals];
  };
  await sim.run('op', { containers: [container] });
  t.same(await after(2_999), [false, false]);
  t.same(await after(1), [false, false, 'SIGTERM'], 'the startup probe has failed three times');
  t.same(new Set(runtime.dialled), new Set([1]));
  runtime.last.exit(143);
  await sim.idle();
  for (const port of [1, 2, 3]) runtime.open.add(port);
  t.same(await after(250), [true, false], 'a new process is asked before its period is over');
  t.same(await after(4_749), [true, false]);
  t.same(await after(1), [true, true]);

  runtime.open.clear();
  sim.clusterClock.advance(3_600_000);
  t.same(await after(3_999), [true, true], 'an advance makes no attempt');
  t.same(await after(1), [true, false]);
  t.same(await after(20_999), [true, false]);
  t.same(await after(1), [true, false, 'SIGTERM'], 'after 10, 20 and 30 seconds');
  await sim.advance(4_000);
  t.same(runtime.started[1]!.signals, ['SIGTERM', 'SIGKILL']);
  const story = (await sim.story('op')).join('\n');
  t.match(story, 'Unhealthy: Readiness probe failed: connection refused');
  t.match(story, 'Killing: Container manager failed liveness probe, will be restarted');

  const exec = { exec: { command: ['false'] } };
  const hooked = {
    ...OPERATOR,
    readinessProbe: exec,
    lifecycle: { preStop: exec, postStart: { sleep: { seconds: 5 } } },
  };
  const pod = await sim.run('exec', { containers: [hooked] });
  t.ok(isPodReady(pod));
  const skips = (await sim.events(pod)).filter(({ action }) => action === 'SkipCheck');
  t.equal(skips.length, 2, 'both become a false-pass finding, but not the sleep');
  t.match((await sim.story('exec')).join('\n'), 'postStart hook is not run');
  t.match((await sim.story('exec')).join('\n'), /exec readinessProbe is not run.*preStop hook/s);
});

t.test('hooks hold back a start and a stop, and an exec probe decides', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  runtime.entry = {
    isMapped: false,
    attach: () => Promise.resolve(),
    exec: ([code = '']) =>
      code === ''
        ? Promise.reject(new MissingProgramError('absent'))
        : Promise.resolve(Number(code)),
  };
  const lifecycle = { postStart: { sleep: { seconds: 3 } }, preStop: { sleep: { seconds: 10 } } };
  const containers = [
    { ...OPERATOR, lifecycle },
    { ...OPERATOR, name: 'next' },
  ];
  const created = await sim.run('op', { containers, terminationGracePeriodSeconds: 10 });
  t.same([created.status.phase, runtime.started.length], ['Pending', 1]);
  await sim.advance(3_000);
  t.ok(isPodReady(await sim.pod('op')));
  await sim.api.delete('/api/v1/namespaces/default/pods/op');
  await sim.idle();
  const signalsAfter = (ms: number) => sim.advance(ms).then(() => runtime.started[0]!.signals);
  t.same(await signalsAfter(9_999), []);
  t.same(await signalsAfter(2_000), ['SIGTERM']);
  t.same(await signalsAfter(1), ['SIGTERM', 'SIGKILL']);

  const exit = (code: string) => ({ exec: { command: [code] } });
  const cases = [
    ['hook', { lifecycle: { postStart: exit('127') } }, 'PostStartHook failed', ['SIGTERM']],
    [
      'dead',
      { livenessProbe: exit('$(A)'), env: [{ name: 'A', value: '1' }] },
      'Liveness probe failed',
      ['SIGTERM'],
    ],
    ['unknown', { livenessProbe: exit('') }, 'unknown state: absent', []],
  ] as const;
  for (const [name, more, event, signals] of cases) {
    await sim.run(name, {
      containers: [{ ...OPERATOR, ...more }],
      terminationGracePeriodSeconds: 600,
    });
    await sim.advance(40_000);
    t.same(runtime.last.signals, signals, name);
    t.match((await sim.story(name)).join(), event);
  }
});

t.test("a mapped container's probe is excused only for files of its image", async (t) => {
  let output = '';
  const excuses: string[] = [];
  const container = { ...OPERATOR, args: ['touch /healthy; sleep 9'], workingDir: '/tmp' };
  const action = execAction(
    {
      isMapped: true,
      attach: () => Promise.resolve(),
      exec: (_, { stderr }) =>
        new Promise((resolve) => stderr!.write(output, () => resolve(output === '' ? 0 : 1))),
    },
    container,
    (message) => void excuses.push(message),
  );
  const passes = async (text: string) => {
    output = text;
    return (await action(['check'], new AbortController())) === undefined;
  };
  const missing = (path: string) => `/bin/cat: ${path}: No such file or directory`;
  for (const text of [...['/healthy', '/tmp/a', 'a/b'].map(missing), 'database not found'])
    t.notOk(await passes(text), text);
  for (const text of [missing('/app/run.sh'), 'sh: 1: redis-cli: not found', ''])
    t.ok(await passes(text), text);
  t.notOk(await passes(missing('/app/run.sh')), 'not after a success');
  t.match(excuses, { length: 2, 0: /run\.sh/, 1: /redis-cli/ }, 'a success is no false pass');
});

t.test('an attempt speaks HTTP, HTTPS and gRPC, and stays in its container', async (t) => {
  const requests: IncomingMessage[] = [];
  const answer: RequestListener = (request, response) => {
    requests.push(request);
    const { pathname, searchParams } = new URL(request.url!, 'http://pod');
    const location = searchParams.get('to') ?? '/302';
    if (pathname !== '/silent') response.writeHead(Number(pathname.slice(1)), { location }).end();
  };
  const grpc = createHttp2Server().on('stream', (stream: ServerHttp2Stream) => {
    stream.once('data', (request: Buffer) => {
      const service = request.subarray(7).toString();
      if (service === 'absent') {
        stream.respond({ 'grpc-status': 5 }, { endStream: true });
        return;
      }
      stream.respond({}, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 }));
      stream.end(Buffer.from([0, 0, 0, 0, 2, 8, service === '' ? 1 : 2]));
    });
  });
  const { certificate: cert, key } = await testCertificate('CN=pod');
  const servers = [createServer(answer), createTlsServer({ cert, key }, answer), grpc];
  for (const server of servers) {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => void server.close());
  }
  const clock = new ManualClock();
  const dialled: number[] = [];
  const target: ProbeTarget = {
    container: { ...OPERATOR, ports: [{ name: 'web', containerPort: 1 }, { containerPort: 2 }] },
    podIp: '198.18.0.1',
    userAgent: 'kube-probe/1.36',
    clock,
    signal: new AbortController().signal,
    connect: async (port) => {
      dialled.push(port);
      const socket = connect((servers[port - 1]!.address() as AddressInfo).port, '127.0.0.1');
      await once(socket, 'connect');
      return Duplex.from({ readable: socket, writable: socket } as never);
    },
  };
  const get = (path: string, more: object = {}) =>
    attemptProbe({ httpGet: { path, port: 'web', ...more } }, target);
  const httpHeaders = [{ name: 'X-Token', value: 'a' }];
  t.equal(await get('200?a=b', { httpHeaders, host: 'elsewhere.invalid' }), undefined);
  const headers = { 'x-token': 'a', 'user-agent': 'kube-probe/1.36', host: 'elsewhere.invalid:1' };
  t.has(requests[0], { url: '/200?a=b', headers });
  t.equal(await get('/500'), 'HTTP probe failed with statuscode: 500');
  t.equal(await get('/204', { port: 2, scheme: 'HTTPS' }), undefined);
  t.equal(await get('/200', { port: 'htpp' }), 'the container has no port named "htpp"');
  t.match(await get('/302?to=https://198.18.0.1:2/503'), /statuscode: 503/);
  t.equal(await get('/302'), 'stopped after 10 redirects');
  dialled.length = 0;
  t.equal(await get('/302?to=http://elsewhere.invalid:1/500'), undefined);
  t.equal(await get('/302?to=http://198.18.0.1:3/500'), undefined);
  t.same(dialled, [1, 1], 'a redirect to another host or an undeclared port is not followed');
  const silent = get('/silent');
  await once(servers[0]!, 'request');
  clock.advance(1_000);
  t.equal(await silent, 'no answer within 1s');

  const call = (service: string, port = 3) => attemptProbe({ grpc: { port, service } }, target);
  t.equal(await call(''), undefined);
  t.equal(await call('db'), 'service unhealthy (responded with "NOT_SERVING")');
  t.equal(await call('absent'), 'gRPC status 5');
  t.type(await call('', 1), 'string', 'a server that does not speak HTTP/2');
});

t.test("the log is the process's output", async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  const path = '/api/v1/namespaces/default/pods/op/log';
  const log = async (query: string) => (await sim.api.call('GET', `${path}?${query}`)).text;
  await sim.run('op', { containers: [OPERATOR] });
  t.equal(await log(''), '');
  runtime.last.print('one\ntw');
  sim.clusterClock.advance(5_250);
  runtime.last.print('ö\nthree\n');
  t.equal(await log(''), 'one\ntwö\nthree\n');
  t.equal(await log('sinceSeconds=2'), 'twö\nthree\n');
  t.equal(await log('tailLines=0'), '');
  t.equal(await log('limitBytes=5'), 'one\nt');
  t.match(await log('tailLines=1&timestamps=true'), /^[\d-]+T[\d:]+\.250000000Z three\n$/);

  const followed = await sim.api.send('GET', `${path}?follow=true&tailLines=1`);
  const chunks = (followed.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]();
  const next = async () => {
    const chunk = await chunks.next();
    return chunk.done === true ? undefined : Buffer.from(chunk.value).toString();
  };
  t.equal(await next(), 'three\n');
  runtime.last.print('four\nno break');
  t.equal(await next(), 'four\n');
  runtime.last.exit(1);
  t.same([await next(), await next()], ['no break', undefined]);
  await sim.idle();
  t.equal(await log('previous=true&tailLines=2'), 'four\nno break');

  for (let mebibytes = 0; mebibytes < 12; mebibytes++)
    runtime.last.print(`${String(mebibytes).padEnd(2 ** 20 - 1)}\n`);
  runtime.last.print('x'.repeat(2 ** 20));
  t.match((await log('')).replaceAll(' ', '').slice(0, 30), /^[345]\n.*\n11\nxx/s, 'is bounded');
});

t.test('a Pod that is deleted while its process starts gets its grace period', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  for (const spec of [
    { containers: [OPERATOR] },
    { initContainers: [{ ...APP, name: 'init' }, OPERATOR], containers: [APP] },
  ]) {
    runtime.duringStart = () => sim.client.delete(PODS, { metadata: named('op') });
    await sim.run('op', spec);
    t.same(runtime.last.signals, ['SIGTERM']);
    runtime.last.exit(0);
    t.notOk(await sim.exists('op'));
  }
  t.equal(runtime.started.length, 2);
});

t.test('a container restarts with the files of a source that was deleted', async (t) => {
  const sim = await startProcessSimulation(t);
  const { client, runtime } = sim;
  const secret = await client.create(SECRETS, { metadata: named('cert'), stringData: { a: '1' } });
  await sim.run('op', {
    volumes: [{ name: 'v', secret: { secretName: 'cert' } }],
    containers: [{ ...OPERATOR, volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
  });
  await client.delete(SECRETS, secret);
  runtime.last.exit(1);
  t.has((await sim.pod('op')).status.containerStatuses, [{ ready: true, restartCount: 1 }]);
  t.same(runtime.files('op/v'), { a: '644 1' });
  t.match((await sim.story('op')).join('\n'), /FailedMount: .*secret "cert" not found/);
});

t.test('of two Pods on the network of one Node, the one with the port is reached', async (t) => {
  const sim = await startProcessSimulation(t);
  const specOf = (containerPort: number) => ({
    hostNetwork: true,
    containers: [{ ...OPERATOR, ports: [{ containerPort }] }],
  });
  const { spec, status } = await sim.run('one', specOf(1));
  await sim.run('two', { ...specOf(2), nodeName: spec.nodeName! });
  sim.runtime.open.add(1).add(2);
  for (const port of [2, 1]) await sim.network.connect(status.podIP!, port);
  t.same(sim.runtime.dialledPods, ['two', 'one']);
});

t.test('at the shared level, one replica has all processes of a Pod', async (t) => {
  const sim = await startProcessSimulation(t, 'shared');
  const containers = [OPERATOR, { ...OPERATOR, name: 'webhook' }];
  const owners = () => sim.runtime.started.flatMap((each) => (each.isAlive ? each.pod.name : []));
  const release = sim.control.hold((each) => each.pod === 'one' && each.container === 'webhook');
  await sim.run('one', { containers });
  t.notOk(isPodReady(await sim.run('two', { containers })));
  release();
  t.ok(isPodReady(await sim.pod('two')));
  t.same(owners(), ['one', 'one']);
  await sim.client.delete(PODS, { metadata: named('one') }, { gracePeriodSeconds: 0 });
  await sim.idle();
  t.same(owners(), ['two', 'two']);
});

t.test('a new term is awaited until its Pods are Ready, fail or take too long', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime, control } = sim;
  const probed = (port: number) => ({
    containers: [{ ...OPERATOR, readinessProbe: { tcpSocket: { port } } }],
  });
  const restart = async () => {
    runtime.open.add(1);
    await sim.advance(10_000);
    t.ok(isPodReady(await sim.pod('ready')));
    runtime.open.clear();
    await sim.restartControllers();
    let isOver = false;
    void control.whenRestored().then(() => (isOver = true));
    return (ms: number) => sim.advance(ms).then(() => isOver);
  };
  await sim.run('never', probed(2));
  await sim.run('ready', probed(1));
  let isOverAfter = await restart();
  t.notOk(await isOverAfter(250));
  runtime.open.add(1);
  t.ok(await isOverAfter(250), 'a Pod that was not Ready does not count');

  isOverAfter = await restart();
  t.same([await isOverAfter(29_999), await isOverAfter(1)], [false, true]);
  t.match(JSON.stringify(sim.warnings), /not Ready yet/);

  runtime.refusal = 'port 1 is in use';
  t.ok(await (await restart())(0));
  runtime.refusal = undefined;
  await sim.advance(2_000);
  await sim.advance(1);
  runtime.open.add(1);
  await sim.advance(250);
  control.hold();
  t.ok(await (await restart())(0));
});

t.test('a slow reader of a log gets no lines from after its request', async (t) => {
  const log = new RunLog(new ManualClock());
  log.write(Buffer.from('old\n'.repeat(300)));
  const options = { sinceMs: 0, tailLines: Infinity, hasTimestamps: false, bytesMax: Infinity };
  const chunks = log.read({ ...options, isFollowed: false, signal: new AbortController().signal });
  await chunks.next();
  log.write(Buffer.from(`${'new'.padEnd(999)}\n`.repeat(12_000)));
  t.equal((await chunks.next()).done, true);
});

t.test('the status follows the process through changes of its image', async (t) => {
  const sim = await startProcessSimulation(t);
  const { runtime } = sim;
  runtime.entry = {
    isMapped: false,
    attach: () => Promise.resolve(),
    exec: () => Promise.resolve(0),
  };
  const setImage = (name: string, value: string) => {
    const patch = [{ op: 'replace', path: '/spec/containers/0/image', value }];
    return sim.client.patch(PODS, { metadata: named(name) }, patch, { type: 'json' });
  };
  const statusOf = async (name: string) => (await sim.pod(name)).status.containerStatuses?.[0];
  await sim.run('slow', {
    containers: [{ ...OPERATOR, lifecycle: { postStart: { sleep: { seconds: 5 } } } }],
  });
  await sim.advance(5_000);
  await setImage('slow', 'local/operator:2').then(sim.idle);
  runtime.last.exit(0);
  t.has(await statusOf('slow'), { ready: false, lastState: { terminated: { exitCode: 0 } } });
  await sim.advance(5_000);
  t.has(await statusOf('slow'), { ready: true, restartCount: 1 });

  runtime.duringStart = () => setImage('quick', 'local/operator:3');
  await sim.run('quick', { containers: [OPERATOR] });
  t.same(runtime.last.signals, ['SIGTERM'], 'a process that was outdated at its start');
  runtime.last.exit(0);
  t.has(await statusOf('quick'), { ready: true, image: 'docker.io/local/operator:3' });
  t.equal(runtime.last.launch.image, 'local/operator:3');
});
