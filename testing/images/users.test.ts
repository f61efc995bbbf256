/**
 * Containers with real users. Under root, as in CI, the file runs itself again as user 65534, who
 * has subordinate ids only in a mount namespace of the test.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { PassThrough } from 'node:stream';
import t, { type Test } from 'tap';
import type { Pod } from '../../apiserver/controllers';
import { builtPath, packageRoot } from '../../base/node/package-info';
import { pollUntil } from '../../base/test-support/wait';
import type { ContainerEntry, ContainerLaunch, PodIdentity } from '../../workloads';
import { DEFAULT_CAPABILITIES } from '../../workloads/kubelet/processes/security';
import { discardFolder } from '../command/remove-folder';
import { subordinateIds } from '../command/user-namespace';
import { startKeelson } from '../index';
import { programsLayer, savedEntries, tarOf } from './archive/test-support';
import { openRealUsers } from './isolated/real-users';
import { files, mount, openRuntime, run, start } from './test-support';

const folder = fs.mkdtempSync(join(tmpdir(), 'keelson-test-'));
const archive = join(folder, 'db.tar');
const ROOT = { runAsUser: 0, capabilities: DEFAULT_CAPABILITIES };
const PROGRAMS = ['sh', 'cat', 'id', 'chown', 'chmod', 'mkdir', 'stat', 'sleep', 'setpriv', 'tty'];

/** The checkout and Node.js may lie in root's home folder. */
const AS_USER = `cd "$0"; echo nobody:3000000:65536 > ids; mkdir -m 777 home; mkdir code node
  mount --bind ids /etc/subuid; mount --bind ids /etc/subgid
  mount --rbind "$1" code; mount --rbind "$2" node; shift 2
  exec setpriv --reuid nobody --regid nogroup --clear-groups env -u NODE_OPTIONS HOME="$0/home" "$@"`;

function writeImage(): void {
  const own = {
    'etc/passwd': 'root:x:0:0::/:\ndb:x:999:998::/db:\n',
    'etc/group': 'db:x:998:\nssl:x:50:db\n',
    'etc/key': { content: 'K', mode: 0o640, gid: 50 },
    'db/': { mode: 0o700, uid: 999, gid: 998 },
    'db/own': { content: 'O', mode: 0o600, uid: 999, gid: 998 },
    'usr/local/bin/gosu': '',
  };
  const layers = [programsLayer(PROGRAMS), own];
  fs.writeFileSync(archive, tarOf(savedEntries({ name: 'db:1', layers, config: {} })));
}

async function openDb(t: Test, identity: Partial<PodIdentity> = {}, env = process.env) {
  const { openPod } = await openRuntime(t, 'isolated', { imageArchives: [archive], env });
  const pod = await openPod('db', identity);
  const sh = (script: string, launch: Partial<ContainerLaunch> = {}) =>
    run(pod, script, { image: 'db:1', security: ROOT, ...launch });
  const serve = async (script: string, launch: Partial<ContainerLaunch>) => {
    const command = ['sh', '-c', `${script}; echo up; exec sleep 600`];
    const container = await start(pod, { image: 'db:1', command, ...launch });
    await container.printed(/up/);
    return container;
  };
  return { openPod, pod, sh, serve };
}

async function exec(entry: ContainerEntry | undefined, script: string, hasTerminal = false) {
  let output = '';
  const stdout = new PassThrough().on('data', (chunk: Buffer) => (output += chunk.toString()));
  const client = { stdout, stderr: stdout, signal: new AbortController().signal };
  const terminal = hasTerminal ? { onResize: () => undefined } : {};
  await entry!.exec(['sh', '-c', script], { ...client, ...terminal });
  return output.trim();
}

/** Runs a Pod, and resolves with the exit code of its first container. */
async function exitCodeOf(k: Awaited<ReturnType<typeof startKeelson>>, name: string, own: object) {
  const spec = { ...own, restartPolicy: 'Never' };
  await k.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec });
  const codeOf = ({ status }: Pod) => status.containerStatuses?.[0]?.state?.terminated?.exitCode;
  const ended = (pod: Pod) => codeOf(pod) !== undefined;
  return codeOf(await k.waitFor({ resource: 'pods', name }, ended, { timeoutMs: 60_000 }));
}

async function testContainers(t: Test) {
  await t.test('root drops to a user, and the owners of files count', async (t) => {
    const { sh } = await openDb(t);
    const probe = `exec 2>/dev/null; cat /db/own /etc/key; for at in /db/own /etc/key /bin/id; do
      true >> $at && printf " $at"; done`;
    const dropped = `exec setpriv --reuid db --regid db --init-groups sh -c 'id -u; id -G; ${probe}'`;
    t.equal(await sh(dropped), '999\n998 50\nOK /db/own');
    t.equal(await sh(probe, { security: { runAsUser: 999 } }), 'OK /db/own');
    t.equal(await sh(probe, { security: { runAsUser: 1 } }), '');
    t.equal(await sh(probe, { security: { runAsUser: 0 } }), 'K /etc/key /bin/id');
    t.equal(await sh('chown 5:6 /etc/key; stat -c %u:%g /etc/key /db /bin'), '5:6\n999:998\n0:0');
    t.match(await sh('chown 5 /etc/key', { security: { runAsUser: 0 } }), /not permitted/);
  });

  await t.test('volumes have the owners and modes of a cluster', async (t) => {
    const { pod, sh } = await openDb(t);
    const secret = { ...files({ key: 'S' })[0]!, mode: 0o400 };
    await pod.writeVolume('secret', [secret, { ...secret, path: 'a/token', uid: 999 }]);
    for (const name of ['data', 'grouped', 'ram']) await pod.writeVolume(name);
    const mounts = [mount('secret', '/s'), mount('secret', '/t', 'a/token'), mount('data', '/d')];
    const security = { runAsUser: 999 };
    await sh('umask 077; echo private > /d/f', { mounts });
    const script = 'exec 2>&-; cat /s/key /d/f /s/a/token /t; chmod 700 /d || echo " refused"';
    t.equal(await sh(script, { mounts, security }), 'SS refused');
    const ram = { ...mount('ram', '/r'), memory: { bytesMax: undefined } };
    const grouped = {
      mounts: [mount('grouped', '/g', 'sub'), ram, mount('data', '/d')],
      security: { ...security, fsGroup: 2000, groups: [2000] },
      terminationMessagePath: '/message',
    };
    const write = ': > /g/f > /r/f > /message; stat -c %g /g/f /r/f; cat /d/f > /dev/stdout';
    t.equal(await sh(write, grouped), '2000\n2000\nprivate');
  });

  await t.test('fsGroup leaves what an init container has set', async (t) => {
    const { pod, sh } = await openDb(t);
    await pod.writeVolume('data');
    const launch = { mounts: [mount('data', '/d')], security: { ...ROOT, fsGroup: 7 } };
    t.equal(await sh('stat -c %a:%g /d; chown 9:9 /d; chmod 00700 /d', launch), '2777:7');
    t.equal(await sh('stat -c %a:%g /d', launch), '700:9');
  });

  await t.test('a mount may lie in a folder that a user has closed', async (t) => {
    const { pod, sh } = await openDb(t);
    await pod.writeVolume('data');
    await pod.writeVolume('config', files({ a: 'A' }));
    const data = mount('data', '/d');
    await sh('mkdir /d/x; printf X > /d/x/f; chown -R 7 /d; chmod 700 /d', { mounts: [data] });
    const mounts = [data, mount('config', '/d/x/y/a', 'a'), mount('data', '/f', 'x/f')];
    const launch = {
      mounts: [...mounts, mount('data', '/new', 'new')],
      security: { runAsUser: 7 },
    };
    t.equal(await sh('cat /d/x/y/a /f; stat -c %u:%a /new', launch), 'AX0:700');
  });

  await t.test('and so may a hostPath', async (t) => {
    const { pod, sh } = await openDb(t);
    const onNode = (name: string, path: string, type: string) =>
      pod.nodeVolume(name, { node: 'n', mounts: [], path, type });
    onNode('data', '/data', '');
    const close = 'printf X > /d/f; chown -R 7 /d; chmod 700 /d';
    await sh(close, { mounts: [mount('data', '/d')] });
    t.ok(onNode('file', '/data/f', 'File'));
    t.ok(onNode('new', '/data/new', 'DirectoryOrCreate'));
    t.throws(() => onNode('wrong', '/data/f', 'Directory'), /is not a directory/);
    t.throws(() => onNode('absent', '/data/g', 'File'), /is not a file/);
    const mounts = [mount('file', '/f'), mount('data', '/g', 'f'), mount('new', '/new')];
    t.equal(await sh('cat /f /g; : > /new/f', { mounts }), 'XX');
  });

  await t.test('exec has the user, and root signals it without seeing this machine', async (t) => {
    const { sh, serve } = await openDb(t, { sharesProcesses: true });
    const server = await serve('echo $$ > /dev/shm/pid', { security: { runAsUser: 999 } });
    t.equal(await exec(server.entry, 'umask; id -G > /dev/stdout'), '0022\n998 50');
    t.equal(await exec(server.entry, 'id -u > $(tty)', true), '999');
    const script = 'for at in /proc/*/root/usr/bin/env; do [ ! -e $at ] || echo $at; done';
    t.equal(await sh(`${script}; kill $(cat /dev/shm/pid)`), '');
    t.equal(await server.exited, 143);
    const own = await (await openDb(t)).serve(':', { security: ROOT });
    t.equal(await exec(own.entry, 'setpriv --reuid 5 id -u; cat /proc/1/comm'), '5\nsleep');
  });

  await t.test('a mapped command keeps the files of its caller beside a claim', async (t) => {
    const { pod, serve } = await openDb(t, { hasMappedImage: true, sharesVolumes: true });
    pod.shareVolume('data', 'claim');
    await pod.writeVolume('secret', [{ ...files({ key: 'S' })[0]!, mode: 0o400 }]);
    const mounts = [mount('data', '/d'), mount('data', '/e', 'e'), mount('secret', '/s')];
    const launch = { mounts, security: { runAsUser: 999 } };
    const probe = `fs.writeFileSync(os.homedir() + '/f', ''); fs.accessSync('/s/key', 4);
      [process.getuid(), ...['/d', '/e'].map((at) => fs.statSync(at).uid)].join()`;
    const node = await start(pod, { ...launch, image: 'node', command: ['node', '-p', probe] });
    t.same(await node.ended, { code: 0, output: '999,999,999' });
    const { entry, warnings } = await serve(':', { ...launch, image: 'sh' });
    t.equal(await exec(entry, 'id -u; cat /s/key'), '999\nS');
    t.match(warnings, [/In a cluster, user 999 could not read key/]);
  });

  await t.test("a container with one user is told of real users' files", async (t) => {
    const { openPod, pod, sh } = await openDb(t);
    const other = await openPod('other', { highestId: 1_000_000 });
    for (const each of [pod, other]) each.shareVolume('data', 'claim');
    const mounts = [mount('data', '/d')];
    const warnings = async () =>
      (await start(other, { command: ['sh', '-c', ':'], mounts })).warnings.join();
    t.equal(await warnings(), '');
    await sh(': > /d/f', { mounts, security: { runAsUser: 999 } });
    t.match(await warnings(), /denied the files of real users at \/d/);
  });

  await t.test('a container with one user says why', async (t) => {
    const warnings = async (...args: [Partial<PodIdentity>, NodeJS.ProcessEnv?]) =>
      (await (await openDb(t, ...args)).serve(':', { security: ROOT })).warnings.join();
    t.equal(await warnings({}), '');
    t.match(await warnings({ hasMappedImage: true }), /gosu fails.*runAsUser.*mapped/);
    const peers = { hasMappedImage: true, sharesVolumes: true, sharesProcesses: true };
    t.match(await warnings(peers), /gosu fails.*mapped/);
    t.match(await warnings({ highestId: 1_000_000 }), /1000000 needs a larger range/);
    t.match(await warnings({}, { ...process.env, KEELSON_SUBORDINATE_IDS: 'off' }), /is off/);
  });
}

async function testMapped(t: Test) {
  await t.test('a mapped command that joins a Pod does not show it this machine', async (t) => {
    const { sh, serve } = await openDb(t, { sharesProcesses: true });
    await serve(':', { image: 'sh', security: ROOT });
    const script = 'for at in /proc/*/root/usr/bin/env; do [ ! -e $at ] || echo $at; done';
    t.equal(await sh(script), '');
  });

  await t.test("a mapped command is told that a cluster denies another's files", async (t) => {
    const { pod, sh, serve } = await openDb(t, { hasMappedImage: true, sharesVolumes: true });
    pod.shareVolume('data', 'claim');
    const mounts = [mount('data', '/d')];
    await sh('umask 027; : > /d/f', { mounts, security: { runAsUser: 999 } });
    const warnings = async (security: { runAsUser: number; groups?: number[] }) =>
      (await serve('cat /d/f', { image: 'sh', mounts, security })).warnings;
    t.same(await warnings({ runAsUser: 999 }), []);
    t.same(await warnings({ runAsUser: 7, groups: [998] }), []);
    t.match((await warnings({ runAsUser: 7 })).join(), /user 7 could not read the private .* \/d/);
  });

  await t.test('a subPath that has become a link gives no folder away', async (t) => {
    const ownVolume = join(folder, 'volume');
    const outside = join(folder, 'outside');
    const folders = [join(ownVolume, 'own'), join(outside, 'open')];
    for (const each of folders) {
      fs.mkdirSync(each, { recursive: true });
      fs.chmodSync(each, 0o777);
    }
    fs.symlinkSync(outside, join(ownVolume, 'link'));
    const mounts = ['link/open', 'absent', 'own'].map((subPath) => {
      const source = join(ownVolume, subPath);
      return { target: '/d', source, ownVolume, isFile: false, isReadOnly: false };
    });
    const users = await openRealUsers();
    await users.giveIfUnused(999, mounts, users.enter);
    t.same(
      folders.map((each) => users.ownerOf(fs.statSync(each)).uid),
      [999, 0],
    );
  });
}

async function testServers(t: Test) {
  await t.test("a Pod's spec decides", async (t) => {
    const k = await startKeelson({ imageArchives: [archive], images: { sh: 'sh' } });
    t.teardown(() => k.stop());
    const script = 'cat /s/name /var/run/secrets/kubernetes.io/serviceaccount/token > /dev/null';
    const exitCode = (name: string, securityContext: object, images = ['db:1']) => {
      const volumeMounts = [{ name: 's', mountPath: '/s' }];
      const items = [{ path: 'name', fieldRef: { fieldPath: 'metadata.name' } }];
      return exitCodeOf(k, name, {
        securityContext,
        volumes: [{ name: 's', downwardAPI: { items, defaultMode: 0o400 } }],
        containers: images.map((image, index) => ({
          name: `c${index}`,
          image,
          command: ['sh', '-c', script],
          volumeMounts,
        })),
      });
    };
    t.equal(await exitCode('denied', { runAsUser: 999 }), 1);
    t.equal(await exitCode('grouped', { runAsUser: 999, fsGroup: 7 }), 0);
    t.same(await k.findings({ differences: true }), []);
    t.equal(await exitCode('high', { runAsUser: 1_000_660_000 }), 0);
    t.equal(await exitCode('mixed', { runAsUser: 999 }, ['db:1', 'sh']), 0);
    const names = (await k.findings({ differences: true })).map((each) => each.kind + each.name);
    t.same(names, ['false-passhigh', 'false-passmixed']);
  });

  await t.test('mapped commands and loaded images share private files in a claim', async (t) => {
    const k = await startKeelson({ imageArchives: [archive], images: { sh: 'sh' } });
    t.teardown(() => k.stop());
    await k.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'data' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
    });
    let count = 0;
    const exitCode = (image: string, securityContext: object, script: string) =>
      exitCodeOf(k, `pod-${++count}`, {
        securityContext,
        volumes: [{ name: 'd', persistentVolumeClaim: { claimName: 'data' } }],
        containers: [
          {
            name: 'main',
            image,
            command: ['sh', '-ec', `umask 077; cd /d; ${script}`],
            volumeMounts: [{ name: 'd', mountPath: '/d' }],
          },
        ],
      });
    const db = { runAsUser: 999 };
    t.equal(await exitCode('db:1', db, 'mkdir a; echo > a/f'), 0);
    t.equal(await exitCode('sh', db, 'cat a/f; mkdir a/b; echo > a/b/f'), 0);
    t.equal(await exitCode('db:1', db, 'cat a/b/f; echo > a/b/g'), 0);
    t.equal(await exitCode('sh', { runAsUser: 0 }, 'cat a/b/g'), 0);
    t.equal(await exitCode('sh', {}, 'rm -r a'), 0);
  });

  for (const ending of ['close', 'kill']) {
    await t.test(`the users' files go with their server: ${ending}`, async (t) => {
      const TMPDIR = fs.mkdtempSync(join(folder, 'tmp'));
      const script = `(async (support, archive) => {
        const { openRuntime, start } = require(support);
        const { openPod, runtime } = await openRuntime({ teardown() {} }, 'isolated', { imageArchives: [archive] });
        const command = ['sh', '-c', 'mkdir -m 700 /db/d; : > /db/d/f; echo up; sleep 600'];
        await (await start(await openPod(), { image: 'db:1', command, security: { runAsUser: 999 } })).printed(/up/);
        await (${String(ending === 'close')} ? runtime.close() : process.kill(process.pid, 9));
      })(...process.argv.slice(1))`;
      const words = ['-e', script, builtPath('testing/images/test-support.ts'), archive];
      const env = { ...process.env, TMPDIR };
      const ended = await once(spawn(process.execPath, words, { env, stdio: 'inherit' }), 'exit');
      t.same(ended, ending === 'close' ? [0, null] : [null, 'SIGKILL']);
      if (ending === 'kill') await pollUntil(() => fs.readdirSync(TMPDIR).length === 0);
      t.same(fs.readdirSync(TMPDIR), []);
    });
  }
}

t.teardown(() => discardFolder(folder));
if (process.getuid?.() === 0 && fs.existsSync('/usr/bin/newuidmap')) {
  fs.chmodSync(folder, 0o755);
  const code = packageRoot();
  const node = dirname(dirname(process.execPath));
  const again = [
    join(folder, 'node', relative(node, process.execPath)),
    join(folder, 'code', relative(code, process.argv[1]!)),
  ];
  const words = ['--mount', '--net', 'sh', '-ec', `ip link set lo up; ${AS_USER}`];
  void t.spawn('unshare', [...words, folder, code, node, ...again], {}, 'without root');
} else {
  void t.test('real users', async (t) => {
    const skip = await subordinateIds().then(() => undefined, String);
    if (skip !== undefined) return void t.pass('real users', { skip });
    process.env['XDG_CACHE_HOME'] = folder;
    // No file of a container may depend on it.
    process.umask(0o077);
    writeImage();
    await testContainers(t);
    await testMapped(t);
    await testServers(t);
  });
}
