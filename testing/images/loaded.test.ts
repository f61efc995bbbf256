/** Containers of loaded images, and what the `isolated` level gives any container. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import type { Pod } from '../../apiserver/controllers';
import { builtPath } from '../../base/node/package-info';
import { isLongRun } from '../../base/test-support/run-size';
import { pollUntil } from '../../base/test-support/wait';
import { findKubectl } from '../../cluster-test/launch/kubectl';
import type { ContainerLaunch, PodIdentity } from '../../workloads';
import { findProcess, listProcesses } from '../command/process-table';
import { removeFolder } from '../command/remove-folder';
import { startKeelson } from '../index';
import { loadArchive } from './archive/image-dir';
import { link, programsLayer, savedEntries, tarOf } from './archive/test-support';
import { files, LEVELS, mount, openRuntime, run, start, testAt } from './test-support';

const folder = fs.mkdtempSync(join(tmpdir(), 'keelson-test, a:b-'));
process.env['XDG_CACHE_HOME'] = folder;
// users.test.ts has the containers with real users.
process.env['KEELSON_SUBORDINATE_IDS'] = 'off';
t.teardown(() => removeFolder(folder));

const CONFIG = {
  Entrypoint: ['sh', '-c', 'echo $$ $(id -u):$(id -g) $PWD $HOME $A $B "$@"', 'sh'],
  Cmd: ['cmd'],
  Env: ['A=a=1', 'B=b'],
  User: 'app',
  WorkingDir: '/work',
  StopSignal: 'SIGQUIT',
  Volumes: { '/home/app': {} },
};
const ROOT = { runAsUser: 0, capabilities: ['CHOWN', 'DAC_OVERRIDE'] };

function archive() {
  const path = join(folder, 'app.tar');
  if (fs.existsSync(path)) return path;
  const own = {
    'etc/passwd': 'app:x:7:8::/home/app:\nbad:x:6:6::/\0--clearenv:\n',
    'etc/key': { content: 'K', mode: 0o600 },
    'home/app/': { uid: 7 },
    'tmp/': { mode: 0o1777 },
    out: link('/proc/self/root'),
    'var/run': link('/run'),
  };
  const layers = [programsLayer(['sh', 'cat', 'id', 'chown', 'sleep', 'setsid']), own];
  fs.writeFileSync(path, tarOf(savedEntries({ name: 'app:1', layers, config: CONFIG })));
  return path;
}

async function openApp(t: Test, identity: Partial<PodIdentity> = {}) {
  const { openPod } = await openRuntime(t, 'isolated', { imageArchives: [archive()] });
  const pod = await openPod('web', identity);
  const output = async (launch: Partial<ContainerLaunch>) =>
    (await (await start(pod, { image: 'app:1', ...launch })).ended).output;
  const sh = (script: string, launch: Partial<ContainerLaunch> = {}) =>
    run(pod, script, { image: 'app:1', ...launch });
  return { pod, output, sh };
}

testAt(t, 'isolated', "the image's configuration applies unless the Pod has its own", async (t) => {
  const { pod, output } = await openApp(t);
  t.equal(await output({}), '1 7:8 /work /home/app a=1 b cmd');
  const own = { args: ['arg'], env: { B: 'c' }, workingDir: '/new', security: { runAsUser: 9 } };
  t.equal(await output(own), '1 9:0 /new / a=1 c arg');
  t.equal(await output({ command: ['id', '-g'], security: { runAsGroup: 3 } }), '3');
  t.match(await output({ command: ['cat', '/proc/1/environ'], env: { 'a-1.b': 'c' } }), 'a-1.b=c');
  await t.rejects(output({ command: ['ls'] }), /ls: No such file/);
  await t.rejects(output({ security: { runAsUser: 6 } }), /NUL/);
  await t.rejects(output({ workingDir: '/out/x' }), /Cannot create \/out\/x/);
  const command = ['sh', '-c', 'trap "exit 3" QUIT; trap "exit 4" TERM; sleep 60 & echo up; wait'];
  const container = await start(pod, { image: 'app:1', command });
  await container.printed(/up/);
  container.signal('SIGTERM');
  t.equal(await container.exited, 3);
});

testAt(t, 'isolated', 'a container writes only where it may, and only for itself', async (t) => {
  const { pod, sh } = await openApp(t);
  const script = `exec 2>/dev/null; cat /etc/key /tmp/x
    for at in / /etc /tmp /home/app; do echo x > $at/x && printf " $at"; done`;
  t.equal(await sh(script), '/tmp /home/app');
  t.equal(await sh(script, { security: ROOT }), 'K / /etc /tmp /home/app');
  t.equal(await sh(script, { security: { runAsUser: 0 } }), 'K / /etc /tmp');
  t.equal(await sh(script, { security: { ...ROOT, isRootReadOnly: true } }), 'K /home/app');
  t.equal(await sh('chown 5:5 /tmp', { security: ROOT }), '');
  t.match(await sh('chown 5:5 /tmp'), /chown: /);
  const security = { runAsUser: 4321, isRootReadOnly: true };
  t.match(
    await run(pod, 'id -u; id -un; : > ~/x; : > /tmp/x', { security }),
    /^4321\nnonroot\n.*tmp.x: Read-only/,
  );
});

testAt(t, 'isolated', "containers share their Pod's volumes, memory and processes", async (t) => {
  const sysctls = [{ name: 'net.ipv4.tcp_fin_timeout', value: '17' }];
  const { pod, sh } = await openApp(t, { sharesProcesses: true, sysctls });
  await pod.writeVolume('token', [{ ...files({ token: 'T' })[0]!, mode: 0o400 }]);
  await pod.writeVolume('ram');
  const ram = { ...mount('ram', '/ram', 'a/b'), memory: { bytesMax: 8192 } };
  const mounts = [mount('token', '/var/run/secrets'), ram];
  const command = ['sh', '-c', 'printf R > /ram/r; echo $$ > /dev/shm/pid; echo up; exec sleep 60'];
  const first = await start(pod, { image: 'app:1', command, mounts });
  await first.printed(/up/);
  t.match(first.warnings.join(), /user 7 could not read token/);
  const script = `cat /run/secrets/token /ram/r /proc/sys/net/ipv4/tcp_fin_timeout
    kill $(cat /dev/shm/pid); cat /bin/sh > /ram/big`;
  t.match(await sh(script, { mounts }), /^TR17\n.*No space left/);
  t.equal(await first.exited, 143);
  const daemon = await sh('echo $(setsid sh -c "echo \\$\\$; exec sleep 60 >&2" &)');
  t.match(await sh(`kill -0 ${daemon}`), /No such process/, 'a daemon ends with its container');
});

testAt(t, 'isolated', 'a running container is warned of what it then does', async (t) => {
  const { pod } = await openApp(t);
  const warnings = new Set<string>();
  const onWarning = (text: string) => void warnings.add(text.replace(/\. .*/, ''));
  const serve = (script: string, more: Partial<ContainerLaunch> = {}) =>
    start(pod, {
      image: 'app:1',
      command: ['sh', '-c', `${script}; sleep 60`],
      onWarning,
      ...more,
    });
  const security = { runAsUser: 0, capabilities: ['NET_RAW'] };
  const root = await serve('echo ping; echo arping: permission denied', { security });
  await root.printed(/denied/);
  const stdout = new PassThrough().resume();
  const client = { stdout, stderr: stdout, signal: new AbortController().signal };
  await root.entry!.exec(['sh', '-c', 'timeout 1 tcpdump'], client);
  await serve(': > /home/app/own; : >> /bin/id');
  await pollUntil(() => warnings.size >= 3);
  t.same(
    [...warnings],
    [
      'arping gets no raw socket despite NET_RAW',
      'tcpdump gets no raw socket despite NET_RAW',
      'In a cluster, user 7 could not change /bin/id',
    ],
  );
});

testAt(t, 'isolated', 'a volume shows an image, and nothing is written to it', async (t) => {
  const { pod, sh } = await openApp(t);
  const image = (subPath: string) => ({ ...mount('v', '/v', subPath), image: 'app:1' });
  const mounts = [image('etc')];
  t.match(await run(pod, 'cat /v/key; : > /v/key', { mounts }), /^K.*Read-only/);
  await t.rejects(sh(':', { mounts, workingDir: '/v/new' }), /volume at \/v is read-only/);
  await t.rejects(sh(':', { mounts: [image('var/run')] }), /has no folder/);
});

testAt(t, 'isolated', 'a subPath that becomes a link after its check is not mounted', async (t) => {
  const bin = fs.mkdtempSync(join(tmpdir(), 'keelson-test-'));
  t.teardown(() => removeFolder(bin));
  // This bubblewrap first does what another container could do at that moment.
  const swap = `#!/bin/sh
    for at in ${bin}/keelson-pods-*/pod-*/volumes/v/sub; do
      [ "$1" = --args ] && [ ! -L $at ] && mv $at $at.old && ln -s ${bin} $at
    done 2>/dev/null
    PATH='${process.env['PATH']}' exec bwrap "$@"`;
  fs.writeFileSync(join(bin, 'bwrap'), swap, { mode: 0o755 });
  const before = tmpdir();
  process.env['TMPDIR'] = bin;
  t.teardown(() => void (process.env['TMPDIR'] = before));
  const env = { ...process.env, PATH: `${bin}:${process.env['PATH']}` };
  const pod = await (await openRuntime(t, 'isolated', { env })).openPod();
  await pod.writeVolume('v');
  const mounts = [mount('v', '/m', 'sub'), mount('v', '/v')];
  t.equal(await run(pod, 'ls /m; ls /v', { mounts }), 'sub\nsub.old');
});

for (const level of LEVELS) {
  testAt(t, level, 'any bytes come out, and many or long variables go in', async (t) => {
    const pod = await (await openRuntime(t, level)).openPod();
    const links = Array.from(
      { length: 4000 },
      (_, index) => [`S${index}_PORT_80_TCP`, 'é'] as const,
    );
    const env = { ...Object.fromEntries(links), LONG: '語'.repeat(40_000) };
    const chunks: Uint8Array[] = [];
    const onOutput = (chunk: Uint8Array) => void chunks.push(chunk);
    await pod.writeVolume('v');
    const locked = 'cd /v; name=$(printf "\\351"); mkdir -p $name/a; chmod 0 $name';
    t.equal(await run(pod, locked, { mounts: [mount('v', '/v')] }), '', 'the Pod can be removed');
    await run(pod, 'printf "\\377\\0\\351$S3999_PORT_80_TCP$LONG"', { env, onOutput });
    t.ok(Buffer.concat(chunks).equals(Buffer.from([255, 0, 233, ...Buffer.from(`é${env.LONG}`)])));
  });
}

function podOf(name: string, container: object, spec: object = {}) {
  const containers = [{ name: 'c', image: 'app:1', ...container }];
  const metadata = { name, namespace: 'default' };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { restartPolicy: 'Never', containers, ...spec },
  };
}

const stateOf = (pod: Pod) => JSON.stringify(pod.status.containerStatuses?.[0]?.state ?? {});

testAt(t, 'isolated', 'a Pod waits for its image, and fails as under a kubelet', async (t) => {
  const imageDir = join(folder, 'dir');
  const k = await startKeelson({ imageDir, unknownImages: 'fail' });
  t.teardown(() => k.stop());
  const reach = async (pod: ReturnType<typeof podOf>, state: RegExp) => {
    await k.apply(pod);
    const found = await k.waitFor(pod, (each: Pod) => state.test(stateOf(each)), {
      timeoutMs: 60_000,
    });
    return stateOf(found);
  };
  const hosts = podOf(
    'hosts',
    {
      command: ['sh', '-c', 'cat /etc/hosts > /v/message'],
      terminationMessagePath: '/v/message',
      volumeMounts: [{ name: 'v', mountPath: '/v' }],
    },
    {
      subdomain: 's',
      hostAliases: [{ ip: '192.0.2.1', hostnames: ['a', 'b'] }],
      volumes: [{ name: 'v' }],
    },
  );
  t.match(await reach(hosts, /ImagePullBackOff/), /neither loaded nor mapped/);
  await loadArchive(archive(), { imageDir });
  const typo = await reach(podOf('typo', { image: 'app:l' }), /ImagePullBackOff/);
  t.match(typo, 'nor mapped, but docker.io/library/app:1 is loaded');
  t.match(await reach(hosts, /terminated/), /hosts.s.default.svc.cluster.local.*192.0.2.1\\ta\\tb/);
  await k.reset();
  t.match(await reach(podOf('absent', { command: ['ls'] }), /terminated/), /128.*StartError/);
  const named = podOf('named', { securityContext: { runAsNonRoot: true } });
  t.match(await reach(named, /ConfigError|terminated/), /image has non-numeric user \(app\)/);
});

testAt(t, 'isolated', 'a forgotten load is reported, and a late one starts the Pod', async (t) => {
  const k = await startKeelson({ imageArchives: [] });
  t.teardown(() => k.stop());
  const pod = podOf('late', { command: ['sh', '-c', 'exit 5'] }, { restartPolicy: 'Always' });
  await k.apply(pod);
  await k.waitFor(pod, (each: Pod) => stateOf(each).includes('running'));
  await k.clock.advance('1s');
  t.match(await (await k.fetch('/api/v1/events')).text(), /"Simulated"/);
  t.same(await k.loadImage(archive()), ['docker.io/library/app:1']);
  await k.waitFor(pod, (each) => JSON.stringify(each).includes('"exitCode":5'), {
    timeoutMs: 60_000,
  });
  const [warnings] = await Promise.all([once(process, 'warning'), k.stop()]);
  t.match(warnings, [{ message: 'Simulated images include app:1 (c in default/late)' }]);
});

testAt(
  t,
  'isolated',
  'another tag is simulated, and fails a run if the loaded one never ran',
  async (t) => {
    const script = `for tag; do
    "$0" run tag-$tag --image=app:$tag --command -- sleep 60
    "$0" wait pod/tag-$tag --for=condition=Ready --timeout=60s
  done`;
    const runTags = async (tags: readonly string[], ...flags: string[]) => {
      const words = ['run', '--image-archive', archive(), ...flags, '--', 'sh', '-ec', script];
      const child = spawn(
        process.execPath,
        [builtPath('bin/keelson.ts'), ...words, findKubectl(), ...tags],
        { stdio: ['ignore', 'ignore', 'pipe'] },
      );
      const [stderr] = await Promise.all([text(child.stderr), once(child, 'exit')]);
      return { code: child.exitCode, stderr };
    };
    const missed = /loaded image docker.io.library.app:1 never ran, but app:l was simulated/;
    t.match(await runTags(['0', '1']), { code: 0, stderr: 'include app:0' }, 'an upgrade');
    t.match(await runTags(['l']), { code: 1, stderr: missed }, 'a typo');
    if (!isLongRun) return;
    t.match(await runTags(['l'], '--fail-on-findings=none'), { code: 0, stderr: missed });
    t.match(await runTags(['l'], '--unknown-images=simulate'), { code: 0 });
  },
);

testAt(t, 'isolated', 'no process or file outlives a server that is killed', async (t) => {
  const TMPDIR = fs.mkdtempSync(join(folder, 'tmp'));
  const script = `(async (support, archive) => {
    const { openRuntime, start } = require(support);
    const { openPod } = await openRuntime({ teardown() {} }, 'isolated', { imageArchives: [archive] });
    const command = ['sh', '-c', 'trap "" TERM; (sleep 600 &); echo up; sleep 600'];
    for (const sharesProcesses of [false, true]) {
      const pod = await openPod('web', { sharesProcesses });
      await (await start(pod, { image: 'app:1', command })).printed(/up/);
    }
    console.log('up');
  })(...process.argv.slice(1))`;
  const words = ['-e', script, builtPath('testing/images/test-support.ts'), archive()];
  const server = spawn(process.execPath, words, {
    env: { ...process.env, TMPDIR },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(server.stdout, 'readable');
  const all = listProcesses();
  const family = [server.pid!];
  for (const pid of family) for (const each of all) if (each.parent === pid) family.push(each.pid);
  t.ok(family.length > 10);
  t.notMatch(fs.readFileSync('/proc/mounts', 'utf8'), 'keelson-pods-');
  server.kill('SIGKILL');
  // A namespace and its mounts end with their last process.
  await pollUntil(() => !family.some(findProcess));
  t.same(fs.readdirSync(TMPDIR), []);
});
