/** Tests the preloaded library and the rewriting of files, on small programs. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { waitUntil } from '../../../cluster-test/fault-injection/harness/processes';
import { TOTAL_LOSS } from './file-model';
import { compileLibrary } from './preload-library';
import { readTree } from './real-tree';
import { VolatileDisk } from './volatile-disk';

const directory = mkdtempSync(join(tmpdir(), 'keelson-disk-'));
t.teardown(() => rmSync(directory, { recursive: true, force: true }));
const library = join(directory, 'disk.so');
const obstacle = compileLibrary(library);
// A compiler that rejects the source is a failure, or all power cuts would be skipped unnoticed.
const skip = (process.platform !== 'linux' || spawnSync('cc').error !== undefined) && obstacle;
const options = { skip: skip ?? false };

const PRELUDE = `const fs = require('node:fs');
  const sync = (path) => fs.fsyncSync(fs.openSync(path));
  const save = (path, text) => (fs.writeFileSync(path, text), sync(path), sync('.'));`;

function setUp() {
  if (obstacle !== undefined) throw new Error(obstacle);
  const root = mkdtempSync(join(directory, 'root-'));
  const disk = new VolatileDisk({ root, records: `${root}.journal`, library, troubled: 'state' });
  const run = (code: string): string => {
    const env = { ...process.env, ...disk.environment, NODE_EXTRA_CA_CERTS: undefined };
    const { stdout, stderr, signal } = spawnSync(process.execPath, ['-e', PRELUDE + code], {
      env,
      cwd: root,
      encoding: 'utf8',
    });
    return signal ?? `${stdout}${stderr}`.trim();
  };
  const files = (): object =>
    Object.fromEntries([...readTree(root)].map(([path, { bytes }]) => [path, bytes?.toString()]));
  const loseAll = (): unknown => disk.cut(new SeededRandom(''), TOTAL_LOSS);
  return { root, disk, run, files, loseAll };
}

t.test('a cut undoes every kind of unsynced change', options, (t) => {
  const { root, run, files, loseAll } = setUp();
  const output = run(`for (const name of 'abcdef') save(name, name + name);
    fs.writeFileSync('key', '', { mode: 0o600 }); fs.linkSync('e', 'twin'); sync('.');
    fs.appendFileSync('a', 'more');
    fs.writevSync(fs.openSync('b', 'r+'), [Buffer.from('x'), Buffer.from('y')], 1);
    fs.truncateSync('c', 1);
    fs.writeFileSync('d', 'new');
    fs.renameSync('e', 'f'); fs.linkSync('a', 'link'); fs.rmSync('key'); fs.mkdtempSync('tmp');
    fs.mkdirSync('x/y/z', { recursive: true }); fs.writeFileSync('x/y/z/file', 'text');
    fs.rmSync('x/y', { recursive: true });
    fs.promises.writeFile('late', Buffer.alloc(5 << 20));`);
  t.equal(output, '');
  loseAll();
  t.strictSame(files(), {
    a: 'aa',
    b: 'bb',
    c: 'cc',
    d: 'dd',
    e: 'ee',
    f: 'ff',
    key: '',
    twin: 'ee',
  });
  t.equal(statSync(join(root, 'key')).mode & 0o777, 0o600);
  t.equal(statSync(join(root, 'twin')).nlink, 2);
  run(`fs.appendFileSync('a', '!'); sync('a')`);
  loseAll();
  t.has(files(), { a: 'aa!' }, 'a rewritten file is still followed');
  t.end();
});

t.test('unsynced data survives a SIGKILL, and stays unsynced', options, (t) => {
  const { disk, run, files, loseAll } = setUp();
  run(`save('a', '1'); save('b', '1'); fs.appendFileSync('a', '2'); fs.appendFileSync('b', '2');
    process.kill(process.pid, 'SIGKILL')`);
  disk.settle();
  t.equal(run(`sync('b'); console.log(fs.readFileSync('a', 'utf8'))`), '12');
  loseAll();
  t.strictSame(files(), { a: '1', b: '12' });
  t.end();
});

t.test('LevelDB keeps a synced write, and loses the next', options, (t) => {
  const { run, loseAll } = setUp();
  const open = `const db = new (require(${JSON.stringify(require.resolve('level'))}).Level)('.');`;
  run(`${open} db.put('a', '', { sync: true }).then(() => db.put('b', '')).then(() => sync('.'))`);
  loseAll();
  t.equal(run(`${open} db.keys().all().then((keys) => console.log(keys.join()))`), 'a');
  t.end();
});

t.test('a trap ends the process, and its operation has no effect', options, (t) => {
  const { disk, run, files } = setUp();
  disk.control.arm({ from: 'create?b*', after: 2 });
  t.equal(run(`save('a', '1'); fs.writeFileSync('b', '2'); fs.renameSync('b', 'a')`), 'SIGKILL');
  t.ok(disk.control.isSprung);
  disk.settle();
  t.strictSame(files(), { a: '1', b: '2' });
  t.notOk(disk.control.isSprung);
  t.end();
});

t.test('a change that was not intercepted is an error', options, (t) => {
  const { root, run, loseAll } = setUp();
  run(`save('a', '1'); fs.symlinkSync('a', 'b')`);
  writeFileSync(join(root, 'a'), '2');
  t.throws(loseAll, /missed a change of a, b in/);
  t.end();
});

t.test('a full disk takes what fits, and regains the space of a removed file', options, (t) => {
  const { disk, run } = setUp();
  run(`save('old', Buffer.alloc(8192))`);
  disk.control.limitSpace(4096);
  const attempt = `const free = () => fs.statfsSync('.').bavail * fs.statfsSync('.').bsize;
    const append = (bytes) => {
      try { fs.appendFileSync('new', Buffer.alloc(bytes)) } catch ({ code }) { console.log(code) }
      console.log(String(fs.statSync('new').size), String(Math.min(free(), 1e6)));
    };`;
  const output = run(`${attempt} append(5000);
    fs.writeSync(fs.openSync('old', 'r+'), 'in place');
    fs.rmSync('old'); append(4096)`);
  t.equal(output, 'ENOSPC\n4096 0\n8192 4096');
  disk.settle();
  t.equal(run(`${attempt} append(5000)`), 'ENOSPC\n12288 0', 'the limit outlasts a restart');
  disk.control.limitSpace(undefined);
  t.equal(run(`${attempt} append(1)`), '12289 1000000');
  t.end();
});

t.test('injected sync faults affect only the state', options, (t) => {
  const { disk, run, files, loseAll } = setUp();
  disk.control.trouble({ delayMs: 300, isFailing: true });
  const output = run(`fs.writeFileSync('state', '1'); save('wal', '1');
    const start = performance.now();
    try { sync('state') } catch ({ code }) {
      console.log(code, String(performance.now() - start >= 300));
    }`);
  t.equal(output, 'EIO true');
  loseAll();
  t.strictSame(files(), { state: '', wal: '1' });
  t.end();
});

t.test('a disk that hangs holds each call until it is released', options, async (t) => {
  const { root, disk } = setUp();
  const { control } = disk;
  writeFileSync(join(root, 'old'), '');
  control.hang(true);
  const code = `fs.statSync('${root}/old'); fs.openSync('${root}/old'); fs.mkdirSync('${root}/new')`;
  const env = { ...process.env, ...disk.environment };
  const child = spawn(process.execPath, ['-e', code], { env, stdio: 'ignore' });
  t.teardown(() => child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  for (const calls of [1, 2, 3]) {
    control.release(calls - 1);
    await waitUntil(`call ${calls} hangs`, () => control.hungCalls >= calls);
    t.equal(control.hungCalls, calls);
  }
  t.notOk(existsSync(join(root, 'new')));
  control.hang(false);
  t.same(await exited, [0, null]);
  t.ok(existsSync(join(root, 'new')));
});
