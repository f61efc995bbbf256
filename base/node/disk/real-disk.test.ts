/** Real files as a `Disk`: reads, replacement, the sync thread, and locks between processes. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../encoding/bytes';
import { lockDirectory, type LockGuard } from './directory-lock';
import { DiskWorker } from './disk-worker';
import { RealDisk } from './real-disk';

function temporaryDirectory(t: Test): string {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-disk-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

function newDisk(t: Test): { readonly disk: RealDisk; readonly root: string } {
  const root = temporaryDirectory(t);
  const disk = new RealDisk(root);
  t.teardown(() => disk.close());
  return { disk, root };
}

t.test('what is written is read back, by either way of writing', async (t) => {
  const { disk, root } = newDisk(t);
  const file = await disk.open('wal', { create: true });
  await file.writeAt(0, utf8('....'));
  await file.writeAndSync(4, utf8('synced'));
  await file.sync();
  t.equal(await file.size(), 10);
  t.equal(fromUtf8(await file.readAt(2, 6)), '..sync');
  t.equal(fromUtf8(await file.readAt(8, 100)), 'ed', 'fewer bytes only at the end');
  t.equal((await file.readAt(50, 4)).length, 0);
  await file.truncate(5);
  t.equal(fromUtf8(await file.readAt(0, 100)), '....s');
  await file.close();
  t.equal(readFileSync(join(root, 'wal'), 'utf8'), '....s');
  t.equal(statSync(join(root, 'wal')).mode & 0o777, 0o600, 'its owner alone reads it');
  await t.rejects(disk.open('none', { create: false }), { code: 'ENOENT' });
});

t.test('onLogSync reports the duration of log writes', async (t) => {
  const durations: number[] = [];
  const onLogSync = (seconds: number): number => durations.push(seconds);
  const disk = new RealDisk(temporaryDirectory(t), { onLogSync });
  t.teardown(() => disk.close());
  const file = await disk.open('wal', { create: true });
  await file.writeAt(0, utf8('....'));
  t.same(durations, [], 'other writes are not meant');
  await file.writeAndSync(4, utf8('synced'));
  t.equal(durations.length, 1);
  t.ok(durations.every((seconds) => seconds > 0 && seconds < 60));
  await file.close();
});

t.test('log writes do not wait for the shared thread pool (R91)', async (t) => {
  const { disk, root } = newDisk(t);
  const file = await disk.open('wal', { create: true });
  // Opening a pipe for reading blocks a pool thread until it is opened for writing.
  const pipe = join(root, 'pipe');
  execFileSync('mkfifo', [pipe]);
  const threads = Number(process.env['UV_THREADPOOL_SIZE'] ?? 4);
  const held = Array.from({ length: threads }, () => open(pipe, 'r'));
  let isPoolFree = false;
  const behind = file.size().then(() => (isPoolFree = true));
  for (let i = 0; i < 20; i++) await file.writeAndSync(i * 4, utf8('sync'));
  t.equal(isPoolFree, false, '20 synced writes, and the pool is still blocked');
  const writer = openSync(pipe, 'w');
  for (const handle of await Promise.all(held)) await handle.close();
  closeSync(writer);
  await behind;
  t.equal(fromUtf8(await file.readAt(0, 8)), 'syncsync');
  await file.close();
});

t.test("a write longer than the thread's buffer arrives whole", async (t) => {
  const { disk } = newDisk(t);
  const file = await disk.open('long', { create: true });
  const bytes = Uint8Array.from({ length: 2_500_001 }, (_, i) => (i * 31) & 0xff);
  await file.writeAndSync(7, bytes);
  t.ok(Buffer.from(bytes).equals(await file.readAt(7, bytes.length)));
  await file.close();
});

t.test('concurrent writes complete in order, across files', async (t) => {
  const { disk } = newDisk(t);
  const files = await Promise.all(['a', 'b'].map((name) => disk.open(name, { create: true })));
  const order: number[] = [];
  const writes = Array.from({ length: 50 }, (_, i) =>
    files[i % 2]!.writeAndSync(0, Uint8Array.of(i)).then(() => order.push(i)),
  );
  await Promise.all(writes);
  t.same(order, [...Array(50).keys()]);
  t.equal((await files[0]!.readAt(0, 1))[0], 48);
  t.equal((await files[1]!.readAt(0, 1))[0], 49);
  for (const file of files) await file.close();
});

t.test('offsets beyond 4 GiB are kept', async (t) => {
  const { disk } = newDisk(t);
  const file = await disk.open('sparse', { create: true });
  const offset = 5 * 2 ** 32 + 3;
  await file.writeAndSync(offset, utf8('far'));
  t.equal(await file.size(), offset + 3);
  t.equal(fromUtf8(await file.readAt(offset, 3)), 'far');
  await file.close();
});

t.test('a failed write rejects with its code, and the thread keeps running (R61)', async (t) => {
  const worker = new DiskWorker();
  await t.rejects(worker.writeAndSync(9999, 0, utf8('x')), { code: 'EBADF' });
  await t.rejects(worker.writeAndSync(9999, 0, utf8('x')), { code: 'EBADF' });
  await worker.close();
  await t.rejects(worker.writeAndSync(9999, 0, utf8('x')), /the disk was closed/);
});

t.test('a write that is pending at close never reaches the next file', async (t) => {
  const { disk, root } = newDisk(t);
  const file = await disk.open('log', { create: true });
  // The writer thread has yet to start, so it is late for this write.
  const written = file.writeAndSync(0, utf8('entry'));
  await file.close();
  const next = await disk.open('next', { create: true });
  await written;
  await next.close();
  t.same(
    ['log', 'next'].map((name) => readFileSync(join(root, name), 'utf8')),
    ['entry', ''],
  );
});

async function newWriter(t: Test) {
  const fd = openSync(join(temporaryDirectory(t), 'log'), 'w');
  const started = once(process, 'worker');
  const writer = new DiskWorker();
  t.teardown(() => writer.close().then(() => closeSync(fd)));
  const [thread] = (await started) as [Worker];
  return { writer, thread, write: () => writer.writeAndSync(fd, 0, utf8('x')) };
}

for (const isPending of [true, false]) {
  const when = isPending ? 'during the next write' : 'between writes';
  t.test(`a response repeated ${when} acknowledges nothing more (R61)`, async (t) => {
    const { thread, write } = await newWriter(t);
    const responded = once(thread, 'message');
    await write();
    const [first] = (await responded) as [object];
    const pending = isPending ? [write(), write()] : [];
    thread.emit('message', { ...first, buffer: new ArrayBuffer(1024) });
    const reason = /responded to request 1, but (request 2|none) was pending/;
    await Promise.all([...pending, write()].map((each) => t.rejects(each, reason)));
  });
}

t.test('a write that a close interrupts fails only when its thread has exited', async (t) => {
  const { writer, thread, write } = await newWriter(t);
  const threadIdAtFailure = write().catch(() => thread.threadId);
  await writer.close();
  t.equal(await threadIdAtFailure, -1);
});

t.test('files are replaced whole, listed in byte order, moved and removed', async (t) => {
  const { disk, root } = newDisk(t);
  await disk.makeDirectory('a/b/c');
  t.ok(existsSync(join(root, 'a/b/c')));
  t.equal(await disk.readFile('a/none'), undefined);
  await disk.replaceFile('a/file', utf8('one'));
  await disk.replaceFile('a/file', utf8('two'));
  t.equal(fromUtf8((await disk.readFile('a/file'))!), 'two');
  t.same(await disk.list('a'), ['b', 'file'], 'nothing is left aside');
  for (const name of ['é', 'z', '10', '9', 'Z']) await disk.replaceFile(`a/b/c/${name}`, utf8(''));
  t.same(await disk.list('a/b/c'), ['10', '9', 'Z', 'z', 'é']);
  t.same(await disk.list('nowhere'), []);
  await disk.rename('a/file', 'a/moved');
  await disk.syncDirectory('a');
  t.same(await disk.list('a'), ['b', 'moved']);
  await disk.remove('a/b');
  await disk.remove('a/b');
  t.same(await disk.list('a'), ['moved']);
});

t.test('a path that leaves the directory is a bug', async (t) => {
  const { disk } = newDisk(t);
  await t.rejects(disk.readFile('../etc/passwd'), /stays inside/);
  await t.rejects(disk.readFile('/etc/passwd'), /stays inside/);
});

t.test('a closed file cannot be used, since its descriptor may be reused', async (t) => {
  const { disk } = newDisk(t);
  const file = await disk.open('f', { create: true });
  await file.close();
  t.throws(() => file.writeAndSync(0, utf8('x')), /before it is closed/);
  await t.rejects(file.readAt(0, 1), /before it is closed/);
});

const guards: readonly LockGuard[] = process.platform === 'linux' ? ['abstract', 'file'] : ['file'];

for (const guard of guards) {
  t.test(`a directory lock has one holder, which is reported (${guard})`, async (t) => {
    const directory = temporaryDirectory(t);
    const first = await lockDirectory(directory, guard);
    t.ok('release' in first);
    const link = `${directory}-link`;
    symlinkSync(directory, link);
    t.teardown(() => rmSync(link));
    for (const path of [directory, link]) {
      const second = await lockDirectory(path, guard);
      t.ok('heldBy' in second && second.heldBy?.includes(`process ${process.pid}`), path);
    }
    if ('release' in first) await first.release();
    const third = await lockDirectory(directory, guard);
    t.ok('release' in third, 'free again');
    if ('release' in third) await third.release();
  });

  t.test(`a lock ends with its process, even by SIGKILL (${guard})`, async (t) => {
    const directory = temporaryDirectory(t);
    const code = `
      const { lockDirectory } = require('./directory-lock');
      void lockDirectory(process.argv[1], '${guard}').then(() => console.log('held'));
      setInterval(() => undefined, 1000);`;
    const child = spawn(process.execPath, ['-e', code, directory], {
      cwd: __dirname,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    t.teardown(() => child.kill('SIGKILL'));
    await once(child.stdout, 'data');
    const refused = await lockDirectory(directory, guard);
    t.ok('heldBy' in refused && refused.heldBy?.includes(`process ${child.pid}`));
    child.kill('SIGKILL');
    await once(child, 'exit');
    const lock = await lockDirectory(directory, guard);
    t.ok('release' in lock);
    if ('release' in lock) await lock.release();
  });
}

const skip = guards.length < 2 && 'this platform has only one kind of lock';

t.test('a lock holds without a shared socket', { skip }, async (t) => {
  const directory = temporaryDirectory(t);
  const first = await lockDirectory(directory, 'abstract');
  t.match(await lockDirectory(directory, 'file'), { heldBy: `process ${process.pid}` });
  if ('release' in first) await first.release();
  const second = await lockDirectory(directory, 'file');
  t.ok('release' in second, 'the failed attempt released its socket');
  if ('release' in second) await second.release();
});

t.test('without the addon, a lock holds without a shared socket too', { skip }, async (t) => {
  const requireNative = (): never => {
    throw Object.assign(new Error('no binary'), { code: 'ADDON_NOT_FOUND' });
  };
  const fileLock = t.mockRequire<typeof import('./file-lock')>('./file-lock', {
    '../package-info': { requireNative },
  });
  const { lockDirectory: lock } = t.mockRequire<typeof import('./directory-lock')>(
    './directory-lock',
    { './file-lock': fileLock },
  );
  const directory = temporaryDirectory(t);
  const first = await lock(directory, 'abstract');
  t.match(await lock(directory, 'file'), { heldBy: `process ${process.pid}` });
  t.ok(fileLock.isLocked(join(directory, 'lock')), 'an offline reader sees it');
  if ('release' in first) await first.release();
  writeFileSync(join(directory, 'lock'), 'process 1, started once\n');
  t.notOk(fileLock.isLocked(join(directory, 'lock')));
  t.intercept(process, 'env', { value: { PATH: directory } });
  const second = await lock(directory, 'file');
  t.ok('release' in second, 'a system without the program still starts');
  if ('release' in second) await second.release();
});

/** Runs a script in a mount namespace of its own, after `mounts` has run in an empty directory. */
function afterMounts(t: Test, mounts: string, script: string): string | undefined {
  const shell = ['sh', '-c', `(${mounts}) || exit 77; exec "$@"`, 'sh', process.execPath];
  const { status, stdout, stderr } = spawnSync(
    'unshare',
    ['--map-root-user', '--mount', ...shell, '-e', script, __dirname],
    { cwd: temporaryDirectory(t), encoding: 'utf8' },
  );
  if (status !== null && status !== 77 && !stderr.startsWith('unshare')) return stdout + stderr;
  t.pass('mounts', { skip: 'this system does not allow them' });
  return undefined;
}

t.test('directories whose inodes differ only beyond 53 bits have separate locks', (t) => {
  // With xino, overlayfs puts the layer's number into the highest bits.
  const mounts = `mkdir low up all && mount -t tmpfs none low && mount -t tmpfs none up &&
    mkdir low/a low/b up/u up/w &&
    mount -t overlay none -o lowerdir=low,upperdir=up/u,workdir=up/w,xino=on all`;
  const script = `const { lockDirectory } = require(process.argv[1] + '/directory-lock');
    lockDirectory('all/a').then(() => lockDirectory('all/b')).then((b) => console.log('release' in b))`;
  const output = afterMounts(t, mounts, script);
  if (output !== undefined) t.equal(output, 'true\n');
  t.end();
});

t.test('a file system without a size is not full, unlike one without a free block', (t) => {
  const mounts = `mkdir any full && mount -t tmpfs -o size=0 none any &&
    mount -t tmpfs -o size=1 none full && echo > full/file`;
  const script = `const disk = new (require(process.argv[1] + '/real-disk').RealDisk)('.');
    Promise.all([disk.freeBytes('any'), disk.freeBytes('full')]).then((all) => console.log(all.join()))`;
  const output = afterMounts(t, mounts, script);
  if (output !== undefined) t.equal(output, 'Infinity,0\n');
  t.end();
});

t.test('a lock file left by a dead process does not block locking', async (t) => {
  const { disk, root } = newDisk(t);
  writeFileSync(join(root, 'lock'), 'process 1, started once\n');
  const lock = await disk.lock('');
  t.ok('release' in lock);
  if ('release' in lock) await lock.release();
});
