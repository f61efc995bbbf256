/** What a `hostPath` volume shows, and that it stays within its Node. */
import { existsSync, readdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { NodePath } from '../../workloads/node-options';
import { createInVolume } from './isolated/file-system';
import { NodeVolume } from './node-folder';
import { mount, openRuntime, run, testAt } from './test-support';

function prepare(t: Test) {
  const content = { server: {}, private: { secret: 'no' }, shared: { file: 'yes' }, fixed: {} };
  const folder = realpathSync(t.testdir(content));
  const mounts = [
    { hostPath: join(folder, 'shared'), containerPath: '/mnt/shared', readOnly: false },
    { hostPath: join(folder, 'fixed'), containerPath: '/mnt/fixed', readOnly: true },
    { hostPath: join(folder, 'shared/file'), containerPath: '/etc/file', readOnly: false },
  ];
  const at = (path: string, type = '', node = 'a'): NodePath => ({ node, mounts, path, type });
  return { folder, at };
}

t.test('types are checked, and what only a real Node has is left out', (t) => {
  const { folder, at } = prepare(t);
  const outcomes = [
    ['/data', 'Directory', 'hostPath type check failed: /data is not a directory'],
    ['/data/file', 'FileOrCreate', 'open /data/file: no such file or directory'],
    ['/data', '', true],
    ['/data', 'Directory', true],
    ['/data/file', 'FileOrCreate', true],
    ['/data/file', 'File', true],
    ['/data/file', 'Socket', 'hostPath type check failed: /data/file is not a socket file'],
    ['/data', 'FileOrCreate', 'hostPath type check failed: /data is not a file'],
    ['/tmp', 'Directory', true],
    ['/', '', false],
    ['/etc/localtime', '', false],
    ['/run/containerd/containerd.sock', 'Socket', false],
    ['/sys/fs/bpf', 'DirectoryOrCreate', false],
    ['/run/xtables.lock', 'FileOrCreate', true],
    ['/var/log/app', 'DirectoryOrCreate', true],
    ['/var/log/app', 'Directory', true],
    ['/var/log', 'DirectoryOrCreate', false],
    ['/etc/file', 'File', true],
    ['/mnt/fixed/new', '', 'create /mnt/fixed/new: read-only file system'],
    ['/mnt/fixed/new', 'FileOrCreate', 'create /mnt/fixed/new: read-only file system'],
  ] as const;
  for (const [path, type, expected] of outcomes) {
    const setUp = () => new NodeVolume(join(folder, 'server'), at(path, type)).setUp();
    if (typeof expected === 'string') t.throws(setUp, { message: expected });
    else t.equal(setUp(), expected, `${path} ${type}`);
  }
  t.end();
});

testAt(t, 'isolated', "Pods share their Node's files, and reach only its mounts", async (t) => {
  const { folder, at } = prepare(t);
  const { openPod } = await openRuntime(t, 'isolated');
  const runWith = async (path: NodePath, script: string, subPath?: string) => {
    const pod = await openPod();
    t.ok(pod.nodeVolume('v', path));
    return run(pod, script, { mounts: [mount('v', '/v', subPath)] }).finally(() => pod.close());
  };
  const secrets = join(folder, 'private');
  await runWith(at('/data'), `echo kept > /v/file; ln -s ${secrets} /v/out; ln -s ../.. /v/up`);
  t.equal(await runWith(at('/data'), 'cat /v', 'file'), 'kept');
  t.equal(await runWith(at('/data', '', 'b'), 'ls /v'), '', 'another Node');
  t.match(await runWith(at('/etc/hosts', 'FileOrCreate'), 'cat /v'), /^127.0.0.1\tlocalhost\n/);
  t.equal(await runWith(at(secrets), 'ls /v'), '', "this machine's path");
  t.equal(await runWith(at('/data/out'), 'ls /v; touch /v/new'), '', 'a link starts at the Node');
  t.equal(await runWith(at('/data/up/data'), 'cat /v/file'), 'kept');
  await t.rejects(runWith(at('/data'), '', 'out'), /leads out of the volume/);

  const script = 'cat /v/shared/file; touch /v/shared/new /v/fixed/new';
  t.match(await runWith(at('/mnt'), script), /^yes.*fixed.*Read-only/);
  t.ok(existsSync(join(folder, 'shared/new')));
  symlinkSync(secrets, join(folder, 'shared/out'));
  await t.rejects(runWith(at('/mnt/shared/out/more'), ''), /leads out of the Node's mount/);
  t.strictSame(readdirSync(secrets), ['secret']);
});

t.test('no mount point is created in a read-only mount, or behind a new link', (t) => {
  const { folder, at } = prepare(t);
  const mountsOf = (path: string) => {
    const volume = new NodeVolume(join(folder, 'server'), at(path));
    volume.setUp();
    return volume.mountsOf(mount('v', '/v'));
  };
  t.throws(() => createInVolume('/v/new', mountsOf('/mnt/fixed')), /is read-only/);
  const mounts = mountsOf('/data/inner');
  t.ok(createInVolume('/v/new', mounts));
  const source = join(folder, 'server/node-a/data/inner');
  rmSync(source, { recursive: true });
  symlinkSync(join(folder, 'private'), source);
  t.throws(() => createInVolume('/v/new', mounts), /must be relative/);
  t.strictSame(readdirSync(join(folder, 'private')), ['secret']);
  t.strictSame(readdirSync(join(folder, 'fixed')), []);
  t.end();
});

testAt(t, 'shared', 'no path of a Node is mounted', async (t) => {
  const pod = await (await openRuntime(t, 'shared')).openPod();
  t.equal(pod.nodeVolume('v', prepare(t).at('/mnt/shared')), false);
});
