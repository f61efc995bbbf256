/** `exec`, `attach` and `portforward` with kubectl and the JavaScript client; hooks; claims' data. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { PassThrough, type Readable } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { WebSocket } from 'ws';
import { findKubectl } from '../../cluster-test/launch/kubectl';
import { startKeelson } from '../index';
import { LEVELS, testAt, type Level } from './test-support';

const PAYLOAD = randomBytes(3 * 2 ** 20);
const ECHO = `net.createServer({ allowHalfOpen: true }, (s) => s.on('error', () => {}).pipe(s))
  .listen(0, '127.0.0.1', function () { console.log('' + this.address().port); })`;
const sh = (script: string) => ['sh', '-c', script];
const named = (name: string, kind = 'Pod') => ({
  apiVersion: 'v1',
  kind,
  metadata: { name, namespace: 'default' },
});

async function startServer(t: Test, imageLevel: Level) {
  const k = await startKeelson({ images: { sh: 'sh' }, imageLevel });
  t.teardown(() => k.stop());
  const HOME = t.testdir({ payload: PAYLOAD });
  const start = (line: string, command: string[] = [], hasWebSockets = true) => {
    const env = {
      HOME,
      KUBECONFIG: k.kubeconfigPath,
      KUBECTL_REMOTE_COMMAND_WEBSOCKETS: String(hasWebSockets),
      KUBECTL_PORT_FORWARD_WEBSOCKETS: String(hasWebSockets),
    };
    const child = spawn(findKubectl(), [...line.split(' '), '--', ...command], { env, cwd: HOME });
    t.teardown(() => void child.kill());
    return child;
  };
  const kubectl = async (
    line: string,
    command: string[] = [],
    input = Buffer.of(),
    hasWebSockets = true,
  ) => {
    const child = start(line, command, hasWebSockets);
    child.stdin.on('error', () => undefined).end(input);
    const [bytes, errors] = await Promise.all([
      buffer(child.stdout),
      text(child.stderr),
      once(child, 'exit'),
    ]);
    return { code: child.exitCode, bytes, output: String(bytes), errors };
  };
  const until = (name: string, state: RegExp) =>
    k.waitFor(named(name), (pod) => state.test(JSON.stringify(pod)), { timeoutMs: 60_000 });
  const run = async (name: string, container: object = {}, spec: object = {}) => {
    const containers = [{ name: 'c', image: 'sh', command: sh('exec sleep 600'), ...container }];
    await k.apply({ ...named(name), spec: { containers, restartPolicy: 'Never', ...spec } });
    await until(name, /"ready":true|"phase":"(Succeeded|Failed)/);
  };
  const get = (path: string) => k.fetch(`/api/v1/namespaces/default/${path}`);
  return { k, HOME, start, kubectl, until, run, get };
}

/** Resolves with the first match in what the stream yields from now on. */
function printed(stream: Readable, pattern: RegExp) {
  let output = '';
  return new Promise<string>((resolve) => {
    stream.on('data', (chunk) => {
      const match = pattern.exec((output += String(chunk)));
      if (match !== null) resolve(match[0]);
    });
  });
}

async function loadClient(path: string) {
  const k8s = await import('@kubernetes/client-node');
  const config = new k8s.KubeConfig();
  config.loadFromFile(path);
  return { k8s, config };
}

testAt(t, 'isolated', 'clients enter a container', async (t) => {
  const { k, HOME, start, kubectl, until, run, get } = await startServer(t, 'isolated');
  const securityContext = { runAsUser: 0, capabilities: { drop: ['ALL'], add: ['CHOWN'] } };
  const self =
    'id; hostname; pwd; echo $A; grep -E "^(Cap|Seccomp|NoNew)" /proc/self/status; cd /proc/self/ns; readlink net pid ipc';
  const command = sh(`echo hello; (${self}) > /tmp/own; mv /tmp/own /tmp/self; exec sleep 600`);
  const readinessProbe = { exec: { command: ['cat', '/tmp/self'] }, timeoutSeconds: 30 };
  const container = {
    command,
    securityContext,
    readinessProbe,
    workingDir: '/usr',
    env: [{ name: 'A', value: 'b' }],
  };
  await Promise.all([
    run('p', container),
    run('sharing', container, { shareProcessNamespace: true }),
  ]);

  await t.test("a command survives the late exit of bubblewrap's first child", async (t) => {
    const { output } = await kubectl('exec p', ['setpriv', '--dump']);
    t.match(output, 'Parent death signal: [none]');
  });

  await t.test('a command gets what its container has, and no more', async (t) => {
    for (const pod of ['p', 'sharing']) {
      const { code, output } = await kubectl(`exec ${pod}`, sh(`(${self}) | diff /tmp/self -`));
      t.same({ code, output }, { code: 0, output: '' });
      const script = `touch /usr/a; cat /proc/*/root${k.kubeconfigPath}`;
      t.match(await kubectl(`exec ${pod}`, sh(script)), { output: /^$/, errors: 'Read-only' });
    }
  });

  for (const hasWebSockets of [true, false]) {
    await t.test(`kubectl over ${hasWebSockets ? 'WebSocket' : 'SPDY'}`, async (t) => {
      const call = (line: string, words?: string[]) => kubectl(line, words, PAYLOAD, hasWebSockets);
      const copy = sh('cat /dev/stdin; echo oops > /dev/stderr; exit 3');
      const copied = await call('exec -i p', copy);
      t.ok(copied.bytes.equals(PAYLOAD));
      t.match([copied.code, copied.errors], [3, /^oops\n/]);
      t.equal((await call('exec -i p', ['true'])).code, 0, 'input that is never read');
      t.match(await call('exec p', ['absent']), { code: 1, errors: 'executable file not found' });

      const name = `once-${hasWebSockets}`;
      await run(name, { command: copy, stdin: true, stdinOnce: true });
      const attached = await call(`attach -qi ${name}`);
      t.ok(attached.bytes.equals(PAYLOAD));
      t.equal(attached.errors, 'oops\n');
      await until(name, /"exitCode":3/);

      const vanishing = start('exec -i p', sh(`yes; cat; touch /tmp/${name}`), hasWebSockets);
      await once(vanishing.stdout, 'readable');
      vanishing.kill('SIGKILL');
      const ended = await call('exec p', sh(`until [ -e /tmp/${name} ]; do sleep 0.05; done`));
      t.equal(ended.code, 0, 'a client that vanishes closes the output and ends the input');
    });
  }

  await t.test('kubectl cp', async (t) => {
    await kubectl('cp payload p:/tmp/payload');
    await kubectl('cp p:/tmp/payload back');
    t.ok(readFileSync(`${HOME}/back`).equals(PAYLOAD));
  });

  const { k8s, config } = await loadClient(k.kubeconfigPath);
  await t.test('a terminal has a size, and Ctrl-C reaches the command', async (t) => {
    const input = new PassThrough();
    const screen = Object.assign(new PassThrough(), { rows: 11, columns: 22 });
    const words = sh('trap "exit 7" INT; while :; do stty size; sleep 0.1; done');
    const ended = once(input, 'status');
    await new k8s.Exec(config).exec(
      'default',
      'p',
      'c',
      words,
      screen,
      null,
      input,
      true,
      (status) => input.emit('status', status),
    );
    await printed(screen, /11 22\r\n/);
    Object.assign(screen, { rows: 33 }).emit('resize');
    await printed(screen, /33 22/);
    input.write('\x03');
    t.match(await ended, [{ details: { causes: [{ reason: 'ExitCode', message: /^7$/ }] } }]);
  });

  await t.test('the older WebSocket protocols', async (t) => {
    const options = {};
    await config.applyToHTTPSOptions(options);
    const messagesOf = async (path: string, protocol: string, input = '') => {
      const url = `${k.url}/api/v1/namespaces/default/pods/${path}`;
      const socket = new WebSocket(url, protocol || [], options);
      const messages: string[] = [];
      socket
        .on('open', () => socket.send(input))
        .on('message', (data: Buffer) => messages.push(String(data)));
      await once(socket, 'close');
      return messages;
    };
    const head = 'p/exec?command=head&command=-c2&stdin=1&stdout=1';
    const success = '{"metadata":{},"status":"Success"}';
    t.same(await messagesOf(head, '', '\0hi'), ['\x01', '\x01hi']);
    t.same(await messagesOf(head, 'v4.channel.k8s.io', '\0hi'), [
      '\x01',
      '\x01hi',
      `\x03${success}`,
    ]);
    t.same(await messagesOf(head, 'base64.channel.k8s.io', '0aGk='), ['1', '1aGk=']);
    t.same(await messagesOf(head, 'v4.base64.channel.k8s.io', '0aGk='), [
      '1',
      '1aGk=',
      `3${btoa(success)}`,
    ]);
    t.match(await messagesOf('p/exec?command=false&stderr=1', 'channel.k8s.io'), [
      '\x02',
      '\x03command terminated',
    ]);
    t.same(await messagesOf('p/log', 'binary.k8s.io'), ['', 'hello\n']);
    t.same(await messagesOf('p/log', 'base64.binary.k8s.io'), ['', btoa('hello\n')]);
    await t.rejects(messagesOf(head, 'v9.channel.k8s.io'), /403/);
    await t.rejects(messagesOf('p/exec?command=ls', ''), /400/);
    await t.rejects(messagesOf('once-true/attach?stdout=1', ''), /500/);
    t.match(await (await get(`pods/${head}`)).json(), {
      code: 400,
      message: 'Upgrade request required',
    });
  });

  await t.test('a simulated Pod says what it lacks', async (t) => {
    await run('simulated', { image: 'other' }, { restartPolicy: 'Always' });
    for (const view of ['exec', 'attach', 'portforward']) {
      t.match(await (await get(`pods/simulated/${view}`)).json(), {
        code: 501,
        message: 'is simulated',
      });
    }
  });

  await t.test(
    'a probe that takes too long is killed, and missing files are excused',
    async (t) => {
      const slow = sh('if mkdir /tmp/a; then flock /tmp/a sleep 600; else flock /tmp/a true; fi');
      await run('probed', {
        lifecycle: { postStart: { exec: { command: sh('sleep 600 & sh /app/absent.sh') } } },
        startupProbe: { exec: { command: ['/bin/absent_probe'] }, timeoutSeconds: 30 },
        readinessProbe: { exec: { command: slow }, timeoutSeconds: 2 },
      });
      const events = await (await get('events?fieldSelector=reason=ProcessLimitation')).text();
      for (const name of ['absent.sh', 'absent_probe'])
        t.match(events, `${name}] counts as passed`);
    },
  );

  await t.test('a reset ends a command with a failure', async (t) => {
    const running = start('exec p', sh('echo; sleep 600'), false);
    await once(running.stdout, 'data');
    await Promise.all([once(running, 'exit'), k.reset()]);
    t.ok(running.exitCode! > 0);
  });
});

for (const level of LEVELS) {
  testAt(t, level, "ports are forwarded, and a claim's data outlives its Pod", async (t) => {
    const { k, start, kubectl, run, get } = await startServer(t, level);
    await run('echo', { command: [...sh('exec node -e "$0"'), ECHO] });
    const port = Number(await printed(start('logs -f echo').stdout, /\d+/));
    for (const hasWebSockets of [true, false]) {
      const forwarder = start(
        `port-forward --address 127.0.0.1 echo :${port} :1`,
        [],
        hasWebSockets,
      );
      const [open = 0, closed = 0] = await Promise.all(
        [port, 1].map((each) =>
          printed(forwarder.stdout, new RegExp(`\\d+(?= -> ${each}\n)`)).then(Number),
        ),
      );
      const echoes = await Promise.all(
        [1, 2, 3].map(() => buffer(connect(open, '127.0.0.1').end(PAYLOAD))),
      );
      t.ok(echoes.every((each) => each.equals(PAYLOAD)));
      connect(closed, '127.0.0.1').resume();
      t.match(await text(forwarder.stderr), 'error forwarding port 1 to pod');
    }
    const { k8s, config } = await loadClient(k.kubeconfigPath);
    const input = new PassThrough();
    const output = new PassThrough();
    await new k8s.PortForward(config).portForward('default', 'echo', [port], output, null, input);
    input.write('ping');
    t.equal(await printed(output, /.*g/s), 'ping');
    input.end();
    if (level === 'shared') t.match((await kubectl('exec echo', ['ls'])).errors, 'need bubblewrap');

    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } };
    for (const name of ['a', 'b']) await k.apply({ ...named(name, 'PersistentVolumeClaim'), spec });
    const append = async (name: string, claimName: string, readOnly = false) => {
      const command = [...sh(`echo ${name} >> $0; cat $0`), '/data/file'];
      const volumes = [{ name: 'v', persistentVolumeClaim: { claimName, readOnly } }];
      await run(name, { command, volumeMounts: [{ name: 'v', mountPath: '/data' }] }, { volumes });
      const log = await (await get(`pods/${name}/log?follow=1`)).text();
      await kubectl(`delete pod ${name}`);
      return log;
    };
    await append('first', 'a');
    const snapshot = await k.snapshot();
    t.equal(await append('second', 'a'), 'first\nsecond\n');
    t.equal(await append('other', 'b'), 'other\n');
    if (level === 'isolated') t.match(await append('reader', 'b', true), /Read-only.*\nother\n$/);
    await k.reset(snapshot);
    t.equal(await append('later', 'a'), 'later\n', "no test sees another's data");
    t.match(await (await get('events')).text(), 'starts empty: a reset');
  });
}
