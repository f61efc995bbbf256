/** No child gets a store's files, and a child that cannot start says why. */
import { spawnSync as nodeSpawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Level } from 'level';
import t from 'tap';
import { runToEnd, spawn, spawnSync } from './child-process';

const LINUX = { skip: process.platform !== 'linux' && 'needs /proc' };
const LIST = ['-l', '/proc/self/fd/'];
const UTF8 = { encoding: 'utf8' } as const;

t.test('a child has no file of an open store', LINUX, async (t) => {
  const directory = join(t.testdir(), 'open-store');
  const database = new Level(directory);
  await database.open();
  t.match(nodeSpawnSync('ls', LIST, UTF8).stdout, /open-store.MANIFEST/, 'unlike one of Node.js');
  const ignored = Array<'ignore'>(100).fill('ignore');
  const listings = [
    spawnSync('ls', LIST, UTF8).stdout,
    spawnSync('ls', LIST, { ...UTF8, stdio: ['ignore', 'pipe', ...ignored] }).stdout,
    await text(spawn('ls', LIST).stdout),
    (await runToEnd('ls', LIST)).stdout,
  ];
  for (const listing of listings) {
    t.match(listing, / 1 -> /);
    t.notMatch(listing, /open-store/);
  }
  await database.close();
});

t.test('nor one that is opened while it starts', LINUX, (t) => {
  const path = JSON.stringify(join(__dirname, 'child-process.js'));
  // Stands in for a thread of LevelDB: the store opens after keelson has listed the descriptors.
  const program = `const { Level } = require(${JSON.stringify(require.resolve('level'))});
    const real = child_process.spawnSync;
    let stdio;
    child_process.spawnSync = (_, __, options) => (stdio = options.stdio);
    require(${path}).spawnSync('ls', [], {});
    const nothing = fs.openSync('/dev/null');
    const late = stdio.map((each) => (typeof each === 'number' ? nothing : each));
    new Level(process.argv[1]).open().then(() => {
      for (const stdio of ['pipe', late]) {
        console.log(real('ls', ${JSON.stringify(LIST)}, { stdio }).stdout.includes('late-store'));
      }
    })`;
  const args = ['-e', program, join(t.testdir(), 'late-store')];
  t.match(nodeSpawnSync(process.execPath, args, UTF8), { stdout: 'true\nfalse\n' });
  t.end();
});

t.test("a descriptor from a shell still reaches the shell's command", LINUX, (t) => {
  const program = `require(${JSON.stringify(require.resolve('level'))});
    require(${JSON.stringify(join(__dirname, 'child-process.js'))})
      .spawnSync('cat', ['/dev/fd/63'], { stdio: 'inherit' })`;
  for (const limit of [1024, 100]) {
    const script = `ulimit -n ${limit}; exec "$0" -e "$1" 63< <(echo passed)`;
    const { stdout } = nodeSpawnSync('bash', ['-c', script, process.execPath, program], UTF8);
    t.equal(stdout, 'passed\n', `with ${limit} open files at most`);
  }
  t.end();
});

t.test('a failed start keeps its error beside a store', LINUX, async (t) => {
  const directory = t.testdir({ plain: '' });
  await t.rejects(once(spawn('keelson-absent', []), 'spawn'), { code: 'ENOENT' });
  await t.rejects(runToEnd('./plain', [], { cwd: directory }), { code: 'EACCES' });
  await t.rejects(runToEnd('ls', [], { cwd: join(directory, 'absent') }), { code: 'ENOENT' });
  t.match(spawnSync('ls', ['x'.repeat(3_000_000)], UTF8).error, { code: 'E2BIG' });
});

t.test('a start without free descriptors reports that as Node.js does', LINUX, (t) => {
  const program = `require(${JSON.stringify(require.resolve('level'))});
    const { spawnSync, spawn } = require(${JSON.stringify(join(__dirname, 'child-process.js'))});
    spawnSync('true', [], {});
    try { for (;;) fs.openSync('/dev/null'); } catch {}
    spawn('true', []).on('error', ({ code }) => fs.writeSync(1, code));`;
  const args = ['-c', 'ulimit -n 100; exec "$0" -e "$1"', process.execPath, program];
  t.equal(nodeSpawnSync('bash', args, UTF8).stdout, 'EMFILE');
  t.end();
});

t.test('a program that runs to its end gets its input, and may complain', async (t) => {
  const run = (script: string, options = {}) => runToEnd('sh', ['-c', script], options);
  t.strictSame(await run('cat', { input: 'in' }), { stdout: 'in', complaint: undefined });
  t.strictSame(await run('echo bad >&2; exit 1'), { stdout: '', complaint: 'bad' });
  t.match(await run('exec sleep 60', { timeoutMs: 1 }), { complaint: 'sh has ended with SIGTERM' });
});
