/** Real processes at both levels, without a kubelet. */
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { ReplicaRunningError } from '../../workloads';
import { findProcess } from '../command/process-table';
import { files, LEVELS, mount, openRuntime, run, start, testAt } from './test-support';

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';

/** Greets each connection with its hostname variable, and prints its port. */
const greeter = (port = 0, host = '127.0.0.1') => ({
  image: 'node',
  ports: port === 0 ? [] : [port],
  args: [
    '-e',
    `const s = net.createServer((c) => c.end(process.env.HOSTNAME));
     s.listen(${port}, '${host}', () => console.log('port', s.address().port));`,
  ],
});

function temporaryFolder(t: Test) {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-test-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function listen(t: Test, greeting: string) {
  const server = createServer((socket) => socket.end(greeting)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => void server.close());
  return (server.address() as AddressInfo).port;
}

for (const level of LEVELS) {
  testAt(t, level, 'signals and exit codes are those of the command', async (t) => {
    const { openPod, runtime } = await openRuntime(t, level);
    const pod = await openPod();
    const failing = await start(pod, { args: ['-c', 'echo a > /dev/stderr; echo b; exit 1'] });
    t.match(await failing.ended, { code: 1, output: /^(a\nb|b\na)$/ });
    const script = 'trap "echo bye; exit 7" TERM; sleep 60 & echo up; wait';
    for (const [signal, code, output] of [
      ['SIGTERM', 7, 'up\nbye'],
      ['SIGKILL', 137, 'up'],
    ] as const) {
      const container = await start(pod, { args: ['-c', script] });
      await container.printed(/up/);
      const pids = runtime.containers().flatMap((each) => each.processIds());
      t.ok(pids.length >= 2 && pids.includes(container.pid!));
      container.signal(signal);
      t.same(await container.ended, { code, output });
      // The kernel ends a namespace's processes after they have closed their output.
      for (let polls = 0; polls < 250 && pids.some(findProcess); polls++) await setTimeout(20);
      t.same(pids.filter(findProcess), [], 'its children end with it');
    }
  });

  testAt(t, level, 'volumes are mounted, nested, and shared by containers', async (t) => {
    const images = { reader: 'cat /s/x/y/d' };
    const pod = await (await openRuntime(t, level, { images })).openPod();
    await pod.writeVolume('config', files({ 'a.yaml': 'A', 'deep/b': 'B' }));
    await pod.writeVolume('certs', files({ 'tls.crt': 'C' }));
    await pod.writeVolume('scratch');
    const mounts = [
      mount('certs', '/tmp/k8s-webhook-server/serving-certs'),
      mount('certs', '/etc/keelson-test/certs'),
      mount('config', '/etc/keelson-test'),
      mount('config', '/controller_manager_config.yaml', 'a.yaml'),
      mount('config', '/tmp/nested.yaml', 'a.yaml'),
      mount('scratch', '/tmp'),
      mount('scratch', '/var/run/keelson-test/out', 'x/y'),
    ];
    const script = `cat /controller_manager_config.yaml controller_manager_config.yaml $DEEP \\
      /etc/keelson-test/certs/tls.crt \${TMPDIR:-/tmp}/k8s-webhook-server/serving-certs/tls.crt
      echo D >> /var/run/keelson-test/out/d`;
    const launch = { mounts, env: { DEEP: '/etc/keelson-test/deep/b' } };
    t.equal(await run(pod, script, launch), 'AABCC');
    t.equal(await run(pod, script, launch), 'AABCC', 'after a restart');
    const reader = { mounts: [mount('scratch', '/s')], workingDir: '/s/x' };
    t.equal(await run(pod, 'cat y/d', reader), 'D\nD');
    t.equal((await (await start(pod, { ...reader, image: 'reader' })).ended).output, 'D\nD');
  });

  testAt(t, level, 'a watcher sees all files of a volume change at once', async (t) => {
    const pod = await (await openRuntime(t, level)).openPod();
    await pod.writeVolume('certs', files({ crt: '1', key: '1', old: '' }));
    const script = `const at = process.argv[1], read = (f) => fs.readFileSync(at + f, 'utf8');
      fs.watch(at, (_, name) => name === '..data' && console.log('saw', read('crt') + read('key')));
      console.log('up');`;
    const mounts = [mount('certs', '/certs')];
    const watcher = await start(pod, { image: 'node', args: ['-e', script, '/certs/'], mounts });
    await watcher.printed(/up/);
    await pod.writeVolume('certs', files({ crt: '2', key: '2', added: '' }));
    t.equal(await watcher.printed(/saw .*\n/), 'saw 22\n');
    t.equal(await run(pod, 'echo $(ls -A /certs)', { mounts }), '..2 ..data added crt key');
  });

  testAt(t, level, 'no key, subPath or mount leads out of a volume', async (t) => {
    const outside = temporaryFolder(t);
    const pod = await (await openRuntime(t, level)).openPod();
    for (const path of ['../x', 'a/../../x', `${outside}/x`, '..data', '.']) {
      await t.rejects(pod.writeVolume('bad', files({ [path]: '' })), /relative|cannot have/);
    }
    await t.rejects(pod.writeVolume('../bad'), /relative/);
    await pod.writeVolume('scratch');
    await pod.writeVolume('other');
    const scratch = mount('scratch', '/scratch');
    const links = `ln -s ${outside} /scratch/out; ln -s ${outside}/x /scratch/dangling`;
    t.equal(await run(pod, links, { mounts: [scratch] }), '');
    for (const subPath of ['..', 'out', 'out/x', 'dangling', 'dangling/x']) {
      const mounts = [mount('scratch', '/m', subPath)];
      await t.rejects(run(pod, ':', { mounts }), /relative|leads out|symbolic link/, subPath);
    }
    const nested = [scratch, mount('other', '/scratch/out/x/y')];
    await t.rejects(run(pod, ':', { mounts: nested }), /symbolic link/);
    const workingDir = '/scratch/out/x';
    await t.rejects(run(pod, ':', { mounts: [scratch], workingDir }), /symbolic link/);
    await pod.close();
    t.same(readdirSync(outside), []);
    t.ok(existsSync(outside));
  });

  testAt(t, level, "the variables are the Pod's, and not the caller's", async (t) => {
    const env = { ...process.env, AWS_SECRET_ACCESS_KEY: 'leak', KUBECONFIG: '/leak', TZ: 'UTC' };
    const pod = await (await openRuntime(t, level, { env })).openPod();
    const own = { A: 'b c', KUBERNETES_SERVICE_DNS_DOMAIN: 'd' };
    const output = await run(pod, 'env; touch ~/file && echo writable', { env: own });
    t.notMatch(output, /leak/);
    for (const line of [
      'A=b c',
      'TZ=UTC',
      'HOSTNAME=web',
      'KUBERNETES_SERVICE_DNS_DOMAIN=d',
      'writable',
    ]) {
      t.ok(output.split('\n').includes(line), line);
    }
    t.notOk(output.split('\n').includes(`HOME=${process.env['HOME']}`));
    const HOME = temporaryFolder(t);
    writeFileSync(join(HOME, '.netrc'), '');
    t.equal(await run(pod, 'touch ~/file; ls -A ~', { env: { HOME } }), 'file');
    const preloaded = await run(pod, ':', { env: { LD_PRELOAD: 'absent.so', NODE_OPTIONS: '-x' } });
    t.ok(preloaded.split('absent.so').length <= 2, 'only the command loads the library');
    await t.rejects(run(pod, ':', { env: { A: 'b\0--bind' } }), /NUL/);
  });

  testAt(
    t,
    level,
    'a command in the temporary folder runs, also with a volume there',
    async (t) => {
      const cwd = temporaryFolder(t);
      writeFileSync(join(cwd, 'my op'), '#!/bin/sh\n. "$1"; shift; echo "$@"');
      writeFileSync(join(cwd, 'lib.sh'), 'echo lib');
      chmodSync(join(cwd, 'my op'), 0o755);
      const images = { op: "'./my op' lib.sh" };
      const pod = await (await openRuntime(t, level, { cwd, images })).openPod();
      await pod.writeVolume('scratch');
      for (const mounts of [[], [mount('scratch', '/tmp')]]) {
        const launch = { image: 'op', command: ['/manager', '--a'], args: ['--b'], mounts };
        t.same(await (await start(pod, launch)).ended, { code: 0, output: 'lib\n--a --b' });
      }
    },
  );

  testAt(t, level, 'connect reaches the Pod, and close ends it', async (t) => {
    const pod = await (await openRuntime(t, level)).openPod();
    const server = await start(pod, greeter());
    const port = Number(await server.printed(/\d+(?=\n)/));
    const greetings = Array.from({ length: 10 }, async () => text(await pod.connect(port)));
    t.same(await Promise.all(greetings), Array(10).fill('web'));
    const foreign = await listen(t, 'another program');
    await t.rejects(
      pod.connect(foreign).then(text),
      level === 'shared' ? /in use/ : /ECONNREFUSED/,
    );
    const late = start(pod, { args: ['-c', 'sleep 60'] });
    await pod.close();
    t.same([await server.exited, await (await late).exited], [137, 137]);
    await t.rejects(run(pod, ':'), /stopped/);
  });
}

testAt(t, 'isolated', 'each Pod has its own ports and hostname, and reaches the API', async (t) => {
  const apiAddress = `127.0.0.1:${await listen(t, 'API')}`;
  const { openPod } = await openRuntime(t, 'isolated', { apiAddress });
  const pods = await Promise.all(['a', 'b'].map((name) => openPod(name, { replicaOf: 'web' })));
  for (const pod of pods) await (await start(pod, greeter(9443))).printed(/port/);
  const greetings = pods.map(async (pod) => text(await pod.connect(9443)));
  t.same(await Promise.all(greetings), ['a', 'b']);
  const script = `const [host, port] = '${await pods[1]!.apiAddress()}'.split(':');
    const print = (...to) => net.connect(...to).on('data', (data) => console.log(String(data)));
    print(port, host).on('end', () => print(9443, os.hostname()));`;
  const client = await start(pods[1]!, { name: 'client', image: 'node', args: ['-e', script] });
  t.same(await client.ended, { code: 0, output: 'API\nb' });
});

testAt(t, 'isolated', "a Pod has its address, port 443 and the API server's names", async (t) => {
  const apiAddress = `127.0.0.1:${await listen(t, 'API')}`;
  const { openPod } = await openRuntime(t, 'isolated', { apiAddress });
  const pod = await openPod('web', { ip: '198.18.0.7' });
  const script = `net.connect(443, 'kubernetes.default.svc').pipe(process.stdout)`;
  const client = await start(pod, { image: 'node', args: ['-e', script] });
  t.same(await client.ended, { code: 0, output: 'API' });
  await t.rejects(pod.connect(443), /ECONNREFUSED/);
  const hasIp = ['/usr/sbin/ip', '/sbin/ip'].some((path) => existsSync(path));
  for (const launch of [greeter(443, '0.0.0.0'), ...(hasIp ? [greeter(80, '198.18.0.7')] : [])]) {
    await (await start(pod, launch)).printed(/^port/);
    t.equal(await text(await pod.connect(launch.ports[0]!)), 'web');
  }
});

testAt(t, 'shared', "an argument with the Pod's address and a port gives a warning", async (t) => {
  const pod = await (await openRuntime(t, 'shared')).openPod('web', { ip: '198.18.0.7' });
  const env = { POD_IP: '198.18.0.7', PEER: '198.18.0.70:80', KUBECONFIG: '' };
  const quiet = await start(pod, { args: ['-c', 'test -f "$KUBECONFIG"'], env });
  t.same([quiet.warnings, await quiet.exited], [[], 0]);
  const { warnings } = await start(pod, { args: ['-c', ':', '--listen=[198.18.0.7]:80'] });
  t.match(warnings, [/cannot listen on the Pod's address/]);
});

testAt(
  t,
  'isolated',
  "the host is read-only, and the caller's credentials are hidden",
  async (t) => {
    const cwd = temporaryFolder(t);
    const other = temporaryFolder(t);
    for (const name of ['.netrc', 'config', 'plain']) writeFileSync(join(cwd, name), '');
    const env = { ...process.env, HOME: cwd, KUBECONFIG: join(cwd, 'config') };
    const images = { op: 'sh plain' };
    const { openPod } = await openRuntime(t, 'isolated', { cwd, env, images, hidden: ['later'] });
    const pod = await openPod();
    await pod.writeVolume('token', files({ token: 'T' }));
    writeFileSync(join(cwd, 'later'), '');
    const launch = { mounts: [mount('token', ACCOUNT)] };
    t.equal(
      await run(pod, `ls -A ${cwd}; test -e ${other} || cat ${ACCOUNT}/token`, launch),
      'plain\nT',
    );
    for (const path of [`${cwd}/plain`, `${ACCOUNT}/token`]) {
      t.match(await run(pod, `echo > ${path}`, launch), /Read-only file system/);
    }
    const covering = {
      mounts: [mount('token', '/etc/passwd', 'token'), mount('token', '/usr/share')],
    };
    t.equal(await run(pod, 'cat /etc/passwd; ls /usr/share', covering), 'Ttoken');
    const mounts = [mount('token', join(cwd, 'plain'), 'token')];
    await t.rejects(start(pod, { image: 'op', mounts }), /would replace the image's command/);
    const inProc = [mount('token', '/proc/absent')];
    await t.rejects(run(pod, ':', { mounts: inProc }), /could not be started: bwrap: /);
  },
);

testAt(t, 'isolated', 'of the home folder, only what the command needs is seen', async (t) => {
  const HOME = temporaryFolder(t);
  const seen = ['.cargo/bin/tool', '.m2/repository/a.jar', 'src/op/main', 'src/shared'];
  const hidden = ['.cargo/credentials.toml', '.m2/settings.xml', '.mozilla/logins', '.pgpass'];
  for (const name of [...seen, ...hidden]) {
    mkdirSync(join(HOME, name, '..'), { recursive: true });
    writeFileSync(join(HOME, name), '');
  }
  const env = { HOME, PATH: `${HOME}/.cargo/bin:${process.env['PATH']}` };
  const images = { op: ['env', `JARS=${HOME}/.m2/repository`, 'sh', '-c', `find ${HOME} -type f`] };
  const { openPod } = await openRuntime(t, 'isolated', { cwd: `${HOME}/src/op`, env, images });
  const { output } = await (await start(await openPod(), { image: 'op' })).ended;
  t.same(output.replaceAll(`${HOME}/`, '').split('\n').sort(), seen);
});

testAt(t, 'isolated', 'links and interpreters in the home folder work', async (t) => {
  const HOME = temporaryFolder(t);
  for (const name of ['store', 'state', 'conda', 'src']) mkdirSync(join(HOME, name));
  symlinkSync('/bin/sh', `${HOME}/conda/sh`);
  symlinkSync('../store', `${HOME}/state/current`);
  symlinkSync('state/current', `${HOME}/.profile`);
  writeFileSync(`${HOME}/store/op`, `#!${HOME}/conda/sh\necho ran`, { mode: 0o755 });
  writeFileSync(`${HOME}/other`, 'asked for');
  const images = {
    op: [`${HOME}/.profile/op`],
    whole: ['env', `ALL=${HOME}`, 'sh', '-c', 'cat $ALL/other'],
  };
  const env = { HOME, PATH: process.env['PATH'] };
  const { openPod } = await openRuntime(t, 'isolated', { cwd: `${HOME}/src`, env, images });
  const outputOf = async (image: string) => (await start(await openPod(), { image })).ended;
  t.match(await outputOf('op'), { output: 'ran' });
  t.match(await outputOf('whole'), { output: 'asked for' });
});

testAt(t, 'isolated', "a registry's login is hidden, but not the folder that has it", async (t) => {
  const cwd = temporaryFolder(t);
  const logins = ['.config', 'xdg', 'run'].map((each) => `${each}/containers/auth.json`);
  for (const name of [...logins, 'docker/config.json', 'named.json', 'docker/plain.json']) {
    mkdirSync(join(cwd, name, '..'), { recursive: true });
    writeFileSync(join(cwd, name), '');
  }
  const env = {
    ...process.env,
    HOME: cwd,
    DOCKER_CONFIG: 'docker',
    REGISTRY_AUTH_FILE: 'named.json',
    XDG_CONFIG_HOME: join(cwd, 'xdg'),
    XDG_RUNTIME_DIR: join(cwd, 'run'),
  };
  const { openPod } = await openRuntime(t, 'isolated', { cwd, env });
  t.equal(await run(await openPod(), `cd ${cwd}; find . -name '*.json'`), './docker/plain.json');
});

testAt(t, 'shared', 'one replica runs, and a port in use is refused', async (t) => {
  const { openPod } = await openRuntime(t, 'shared');
  const replicaOf = 'Deployment/web';
  const a = await openPod('a', { replicaOf });
  const b = await openPod('b', { replicaOf });
  const sleeper = { args: ['-c', 'sleep 60'] };
  const first = start(a, sleeper);
  const second = start(b, sleeper).catch((error: unknown) => error);
  t.type(await second, ReplicaRunningError);
  t.match(await second, { holder: { name: 'a' } });
  for (const name of ['job-1', 'job-2']) await start(await openPod(name), sleeper);
  (await first).signal('SIGKILL');
  await (
    await first
  ).exited;
  const port = await listen(t, 'another program');
  await t.rejects(start(b, { ...sleeper, ports: [port] }), /Port \d+ is in use.*bubblewrap/);
  t.equal(await run(b, 'echo next'), 'next');
});

testAt(t, 'shared', 'only mount paths are rewritten, and others give a warning', async (t) => {
  const pod = await (await openRuntime(t, 'shared')).openPod();
  await pod.writeVolume('v', files({ token: 'T' }));
  const mounts = ['/data', '/my data (1)', '/unnamed', '/tmp/certs', ACCOUNT].map((path) =>
    mount('v', path),
  );
  const kept = ['/database', '/data.d', '/x/data', 'http://data/data', '--leader-elect'];
  const args = ['-c', 'echo "$@"; cat "$F"', 'sh', ...kept, '--in=/data/a,/data'];
  const env = { F: '/my data (1)/token' };
  const { ended, warnings } = await start(pod, { args, env, mounts });
  const { output } = await ended;
  t.equal(
    output.replace(/\/[^ ,]+\/root/g, 'ROOT'),
    `${kept.join(' ')} --in=ROOT/data/a,ROOT/data\nT`,
  );
  t.equal(warnings.length, 3);
  t.match(warnings, [
    /mount at \/unnamed.*pass that path/,
    /certs is below .TMPDIR/,
    /leader election/,
  ]);
});
