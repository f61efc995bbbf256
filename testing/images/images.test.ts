/** The commands of `images`, and the test kit's use of them. */
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { pollUntil } from '../../base/test-support/wait';
import { findKubectl } from '../../cluster-test/launch/kubectl';
import { startKeelson, type Keelson } from '../index';
import { podArguments } from './entry-point';
import { describeCaller } from './environment';
import { loadImages } from './images';
import { mappingOf } from './mappings';
import { LEVELS, mount, testAt } from './test-support';

void t.test('a command is split as by a shell, and its paths become absolute', (t) => {
  const foreign = Buffer.from(process.platform === 'darwin' ? '7f454c46' : 'cffaedfe', 'hex');
  const bin = { op: '', 'my op': '', crlf: '#!/bin/sh\r\n', lost: '#! /absent -x\n', foreign };
  const cwd = t.testdir({ bin, 'op.mjs': '', run: { 'a.yaml': '' } });
  const at = (path: string) => join(cwd, path);
  for (const name of Object.keys(bin)) chmodSync(at(`bin/${name}`), 0o755);
  const caller = describeCaller({ cwd, env: { PATH: 'bin' } });
  const wordsOf = (command: string | string[]) => mappingOf('a', command, caller).words;
  const op = at('bin/op');
  const expected: Record<string, string[]> = {
    './bin/op': [op],
    ' op \t run\r\n': [op, 'run'],
    'bin/my op': [at('bin/my op')],
    'bin/my\\ op "a \\"b\\"" \'$c\'d ""': [at('bin/my op'), 'a "b"', '$cd', ''],
    'op op.mjs -c=run/a.yaml ./out a/b .': [
      op,
      at('op.mjs'),
      `-c=${at('run/a.yaml')}`,
      at('out'),
      'a/b',
      cwd,
    ],
  };
  for (const [command, words] of Object.entries(expected)) t.same(wordsOf(command), words, command);
  t.same(wordsOf(['op', 'a b', '$c']), [op, 'a b', '$c']);
  const problems: Record<string, RegExp> = {
    ' ': /the command is empty/,
    crlf: /has Windows line endings/,
    lost: /needs \/absent, which does not exist/,
    foreign: /was built for (Linux|macOS)/,
    './absent': /absent does not exist/,
    './op.mjs': /op.mjs is not an executable file/,
    './bin': /bin is not an executable file/,
    'op.mjs': /not on PATH; for the file here, write .\/op.mjs/,
    'op ./absent.mjs': /absent.mjs does not exist/,
    'op "a': /unmatched "/,
    'op && op': /"&" needs a shell/,
    'A=b op': /start with "env A=b"/,
    '~/op': /"~" is not expanded/,
    'op a\0': /NUL/,
  };
  for (const [command, problem] of Object.entries(problems))
    t.throws(() => wordsOf(command), problem);
  t.throws(() => mappingOf('a.+', 'op', caller), /"\*" is the only wildcard/);
  t.end();
});

void t.test("the image's command replaces the program of a container's command", (t) => {
  const argumentsOf = (own: string, command: string, args = '') => {
    const [program = '', ...rest] = own.split(' ');
    const mounts = [mount('v', '/scripts')];
    const split = (text: string) => text.match(/\S+/g) ?? [];
    const launch = { image: 'i', command: split(command), args: split(args), mounts };
    return podArguments({ image: 'i', words: [program, ...rest], paths: [] }, launch).join(' ');
  };
  t.equal(argumentsOf('/op', '', '--a'), '--a');
  t.equal(argumentsOf('/op', '/manager --a', '--b'), '--a --b');
  t.equal(argumentsOf('/op serve', '/manager serve --a'), '--a');
  t.equal(argumentsOf('/node /op.mjs', 'node /app/main.js --a'), '--a');
  t.equal(argumentsOf('/node /op.mjs', '/manager --a'), '--a');
  t.equal(argumentsOf('/node /op.mjs', 'node', '/app/main.js --a'), '--a');
  t.equal(argumentsOf('/op serve --port 1', '/manager serve --port 2'), '--port 2');
  t.equal(argumentsOf('/node', 'node /scripts/main.js'), '/scripts/main.js');
  t.equal(argumentsOf('/bin/bash', '/bin/sh -ec', 'true'), '-ec true');
  t.equal(argumentsOf('/bin/sh', '/scripts/hook a'), '/scripts/hook a');
  t.throws(() => argumentsOf('/bin/sh', 'kubectl get'), /runs kubectl.*Map it to that program/);
  t.throws(() => argumentsOf('/kubectl', '/bin/sh', '-c true'), /Map it to sh/);
  t.end();
});

void t.test('without a working bubblewrap, a command runs only if shared is chosen', async (t) => {
  const PATH = t.testdir({
    bwrap: '#!/bin/sh\necho bwrap: not permitted >&2; exit 1',
    nsenter: '',
  });
  const load = (options = {}) => loadImages({ images: {}, ...options }, { env: { PATH } });
  if (process.platform !== 'linux') return t.match(await load(), { reason: 'needs Linux' });
  t.match(await load(), { level: 'shared', reason: 'bubblewrap is not installed' });
  for (const name of ['bwrap', 'nsenter']) chmodSync(join(PATH, name), 0o755);
  t.match(await load(), { level: 'shared', reason: 'does not work here (bwrap: not permitted)' });
  const images = { a: '/bin/sh' };
  await t.rejects(load({ images }), /not permitted.* pass --image-level shared/);
  t.match(await load({ images, imageLevel: 'shared' }), { level: 'shared' });
  return t.rejects(load({ imageLevel: 'isolated' }), /"isolated" is not available: bubblewrap/);
});

void t.test('a simulated image is listed, also if every mapping was used', async (t) => {
  const loaded = await loadImages({ images: { a: 'sh' }, imageLevel: 'shared' });
  const { images } = loaded.open(() => '');
  images.originOf('a', undefined);
  images.noteSimulated('b', 'c in default/p');
  t.same(loaded.unused(), [
    'Simulated images include b (c in default/p). Their containers never ran.',
  ]);
});

void t.test('the kit rejects invalid images', async (t) => {
  for (const images of [['a=sh'], 'a=sh', { a: 1 }, new Map([['a', 'sh']])]) {
    await t.rejects(startKeelson({ images } as object), /"images" must be an object of commands/);
  }
  await t.rejects(startKeelson({ images: { a: 'sh' }, workloads: false }), /requires "workloads"/);
  await t.rejects(startKeelson({ imageLevel: 'shared' }), /"imageLevel" requires "images"/);
  await t.rejects(startKeelson({ images: { a: './absent' } }), /image "a": .* does not exist/);
});

void t.test('a server without images loads none of their code', (t) => {
  const modules = ['cli/commands/run/run.ts', 'testing/index.ts', 'testing/worker/server-host.ts'];
  const script = `for (const path of process.argv.slice(1)) require(path);
    Object.keys(require.cache).filter((path) => path.includes('/testing/images/')).join()`;
  t.equal(String(execFileSync(process.execPath, ['-p', script, ...modules.map(builtPath)])), '\n');
  t.end();
});

void t.test('a kit with images leaves no file when it is killed', async (t) => {
  const TMPDIR = t.testdir();
  const script = `require(process.argv[1]).startKeelson({ images: {}, imageLevel: 'shared' })
    .then(() => { console.log(fs.readdirSync(os.tmpdir()).length); process.kill(process.pid, 9); })`;
  const words = ['-e', script, builtPath('testing/index.ts')];
  t.equal(String(spawnSync(process.execPath, words, { env: { TMPDIR } }).stdout), '1\n');
  await pollUntil(() => readdirSync(TMPDIR).length === 0);
});

async function logOfScript(k: Keelson, script: string) {
  const containers = [{ name: 'c', image: 'example.com/hook:v1', command: ['sh', '-c', script] }];
  const spec = { restartPolicy: 'Never', containers };
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'hook', namespace: 'kube-public' },
  };
  await k.apply({ ...pod, spec });
  const hasEnded = ({ status }: { status: { phase: string } }) => /ed$/.test(status.phase);
  await k.waitFor(pod, hasEnded, { timeoutMs: 60_000 });
  return (await k.fetch('/api/v1/namespaces/kube-public/pods/hook/log')).text();
}

for (const imageLevel of LEVELS) {
  testAt(t, imageLevel, "kubectl in a Pod reaches a fork as the Pod's account", async (t) => {
    process.env['PATH'] = `${dirname(findKubectl())}:${process.env['PATH']}`;
    const images = { 'example.com/*': 'false', 'example.com/hook': 'sh' };
    const k = await startKeelson({ images, imageLevel });
    t.teardown(() => k.stop());
    t.equal(k.imageLevel, imageLevel);
    const fork = await k.fork();
    t.teardown(() => fork.stop());
    const log = await logOfScript(fork, 'kubectl get secrets');
    t.match(log, /"system:serviceaccount:kube-public:default" cannot list.* "kube-public"/);
    const denials = (each: Keelson) => each.requests({ resource: 'secrets', verb: 'list' });
    t.same([(await denials(k)).length, (await denials(fork)).length], [0, 1]);
    await fork.stop();
    const [warnings] = await Promise.all([once(process, 'warning'), k.stop()]);
    t.match(warnings, [{ message: 'Image "example.com/*" matched no Pod' }]);
  });
}

const FOLLOWER = `trap 'echo stopped; exit' TERM; echo "started with $(cat $FILE)"
  until [ "$(cat $FOLDER/key)" = new ]; do sleep 0.02; done
  echo "subPath has $(cat $FILE)"; sleep 600 & wait`;

for (const imageLevel of LEVELS) {
  testAt(t, imageLevel, 'a process outlives an advance, and restarts with a reset', async (t) => {
    const k = await startKeelson({ images: { follower: 'sh' }, imageLevel });
    t.teardown(() => k.stop());
    const metadata = { name: 'a', namespace: 'default' };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata };
    const setKey = (key: string) => k.apply({ ...pod, kind: 'ConfigMap', data: { key } });
    const follow = async () => {
      await k.waitFor(
        pod,
        ({ status }: { status: { phase: string } }) => status.phase === 'Running',
      );
      const { body } = await k.fetch('/api/v1/namespaces/default/pods/a/log?follow=true');
      const lines = createInterface(Readable.fromWeb(body as never))[Symbol.asyncIterator]();
      return async () => (await lines.next()).value;
    };
    const container = {
      name: 'c',
      image: 'follower',
      command: ['sh', '-c', FOLLOWER],
      env: [
        { name: 'FOLDER', value: '/config' },
        { name: 'FILE', value: '/one/file' },
      ],
      volumeMounts: [
        { name: 'v', mountPath: '/config' },
        { name: 'v', mountPath: '/one/file', subPath: 'key' },
      ],
    };
    await setKey('old');
    const volumes = [{ name: 'v', configMap: { name: 'a' } }];
    await k.apply({ ...pod, spec: { containers: [container], volumes } });
    const first = await follow();
    t.equal(await first(), 'started with old');
    await k.clock.advance('365d');
    await setKey('new');
    t.equal(await first(), 'subPath has old');
    await k.reset(await k.snapshot());
    t.equal(await first(), undefined);
    const second = await follow();
    t.same([await second(), await second()], ['started with new', 'subPath has new']);
    await k.delete(pod);
    t.same([await second(), await second()], ['stopped', undefined]);
  });
}
