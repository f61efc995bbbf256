/** A member's own process: what it keeps from its program, how it ends, and the thread in its place. */
import { execFile, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { globSync, mkdtempSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { builtPath, packageRoot } from '../../../../base/node/package-info';
import { nullLogger } from '../../../../base/ports/logger';
import { openStore, restoreStore, type OpenedStore } from '../../../store-entry';
import {
  asPackagedProgram,
  freeMembers,
  memberIn,
  memberOptions,
  startService,
  warningLog,
} from '../test-support';
import { crashError } from './crash-error';
import { lockWaitMs } from './predecessor';

const LINUX = { skip: process.platform !== 'linux' && 'needs /proc' };
const ENTRY = builtPath('runtime/store-entry.ts');
const ALPINE_GRANT = '--allow-fs-read=/etc/alpine-release';
const STOPPED = { code: 'STORE_STOPPED', retriable: false, message: /^The store has stopped/ };

const valueOf = async (store: OpenedStore, key: string) =>
  (await store.get(key)).keyValue?.value.toString();
const isLevelLoaded = () => readFileSync('/proc/self/maps', 'utf8').includes('classic-level');

t.test(
  "no child of the program gets a file, and the member no program's flag",
  LINUX,
  async (t) => {
    const directory = t.testdir();
    const given = process.env['NODE_OPTIONS'] ?? '';
    process.env['NODE_OPTIONS'] = '--inspect-brk=0 --require ./absent --max-old-space-size=300';
    await using store = await openStore({ directory }).finally(() => {
      process.env['NODE_OPTIONS'] = given;
    });
    await store.put('key', '');
    const { stdout } = spawnSync('ls', ['-l', '/proc/self/fd/'], { encoding: 'utf8' });
    t.match(stdout, / 1 -> /);
    t.notMatch(stdout, directory);
    t.notOk(isLevelLoaded());
    const proc = `/proc/${memberIn(directory)}`;
    t.match(readFileSync(`${proc}/cmdline`, 'utf8'), '--max-old-space-size=300');
    t.match(readFileSync(`${proc}/environ`, 'utf8'), 'MALLOC_ARENA_MAX=');
  },
);

t.test('a restore keeps LevelDB out of the program too', LINUX, async (t) => {
  const root = t.testdir();
  await using store = await openStore();
  await store.put('key', '');
  await store.saveSnapshot(join(root, 'backup'));
  t.match(await restoreStore(join(root, 'backup'), { directory: join(root, 'data') }), { keys: 1 });
  t.notOk(isLevelLoaded());
});

t.test('a table that cannot be read is an error of the call', async (t) => {
  const directory = t.testdir();
  {
    await using store = await openStore({ directory });
    for (let n = 0; n < 20; n++) await store.put(`/${n}`, randomBytes(100_000));
  }
  await using store = await openStore({ directory, logger: nullLogger });
  await store.get('/0');
  for (const table of globSync(`${directory}/state/*/*.ldb`)) truncateSync(table, 4_096);
  await t.rejects(Array.fromAsync(store.iterate({ prefix: '/' })), { code: 'STORE_CORRUPT' });
});

t.test('only an end that LevelDB causes counts as damage', (t) => {
  for (const [signal, output, code] of [
    ['SIGBUS', '', 'STORE_CORRUPT'],
    ['SIGSEGV', '', 'STORE_CORRUPT'],
    ['SIGABRT', "leveldb::Slice leveldb::ExtractUserKey(): Assertion `size >= 8'", 'STORE_CORRUPT'],
    ['SIGABRT', "terminate called after throwing an instance of 'length_error'", 'STORE_CORRUPT'],
    ['SIGABRT', 'FATAL ERROR: Reached heap limit\n 9: leveldb::Iterator', 'STORE_STOPPED'],
    ['SIGABRT', '', 'STORE_STOPPED'],
    ['SIGKILL', '', 'STORE_STOPPED'],
    [undefined, 'Error: cannot load leveldb', 'STORE_STOPPED'],
  ] as const) {
    const ending = { error: new Error('ended'), signal, output };
    t.match(crashError('data', ending), { code, retriable: false }, `${signal} ${output}`);
  }
  t.end();
});

t.test('the member outlasts the signals of a shutdown, and reports a kill', async (t) => {
  const directory = t.testdir();
  const errors: string[] = [];
  const logger = { ...nullLogger, error: (message: string) => errors.push(message) };
  await using store = await openStore({ directory, logger });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']) {
    process.kill(memberIn(directory), signal);
    await store.put('key', signal);
  }
  process.kill(memberIn(directory), 'SIGKILL');
  await t.rejects(store.ended, { ...STOPPED, message: /process \d+ has ended with SIGKILL/ });
  await t.rejects(store.get('key'), STOPPED);
  t.same(errors, ['the store has stopped']);
  await using again = await openStore({ directory });
  t.equal(await valueOf(again, 'key'), 'SIGUSR2');
});

t.test('the member of a killed program keeps the lock until it has ended', async (t) => {
  const directory = t.testdir();
  const service = startService(t, { directory, shared: true });
  await service.ask("store.put('key', 'kept')");
  const member = memberIn(directory);
  const holder = readFileSync(join(directory, 'lock'), 'utf8');
  const usualMs = lockWaitMs(holder);
  process.kill(member, 'SIGSTOP');
  await service.kill();
  t.ok(lockWaitMs(holder) > usualMs, 'the next member waits longer for one without a program');
  t.equal(lockWaitMs('process 99999998, through process 99999999'), usualMs, 'another container');
  const impatient = openStore({ directory, shared: true, requestTimeoutMs: 200 });
  await t.rejects(impatient, new RegExp(`locked by process ${service.pid}, through .* ${member}`));
  const opening = openStore({ directory });
  process.kill(member, 'SIGCONT');
  await using store = await opening;
  t.equal(await valueOf(store, 'key'), 'kept');
});

t.test('the member ends with the worker thread that has opened it', async (t) => {
  const directory = t.testdir();
  const code = `const { parentPort, workerData: [entry, directory] } = require('worker_threads');
    require(entry).openStore({ directory }).then(() => parentPort.postMessage('open'));`;
  const worker = new Worker(code, { eval: true, workerData: [ENTRY, directory] });
  await once(worker, 'message');
  const member = memberIn(directory);
  await worker.terminate();
  await using store = await openStore({ directory });
  await store.ready();
  t.not(memberIn(directory), member);
});

t.test("a guest takes over when the host's member is gone", async (t) => {
  const directory = t.testdir();
  const options = { directory, shared: true, logger: nullLogger, requestTimeoutMs: 60_000 };
  await using host = await openStore(options);
  await using guest = await openStore(options);
  await guest.put('key', 'kept');
  process.kill(memberIn(directory), 'SIGABRT');
  await t.rejects(host.ended, STOPPED);
  t.equal(await valueOf(guest, 'key'), 'kept');
});

t.test("the manual's grants suffice under the permission model", async (t) => {
  // Without access to /proc, the path of a socket must be short.
  const root = mkdtempSync(join(tmpdir(), 'keelson-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  const program = `const options = JSON.parse(process.argv[1]);
    require('keelson/store').openStore(options).then(async (store) => {
      await store.withLock('lock', () => store.put('key', ''));
      console.log(fs.readFileSync(options.directory + '/lock', 'utf8').includes('through'));
      await store.close();
    });`;
  const files = [packageRoot(), root].map((path) => `--allow-fs-read=${path}`);
  const grants = [...files, `--allow-fs-write=${root}`, '--allow-worker', '--allow-addons'];
  const member = { ...memberOptions(root, 'a', await freeMembers('a')), logger: undefined };
  for (const [options, more, hasProcess] of [
    [{ directory: join(root, 'sole') }, [], false],
    [{ directory: join(root, 'sole') }, ['--allow-child-process'], true],
    [{ directory: join(root, 'shared'), shared: true }, ['--allow-net', ALPINE_GRANT], false],
    [member, ['--allow-net', '--allow-child-process'], true],
  ] as const) {
    const flags = ['--no-warnings', '--permission', ...grants, ...more];
    const args = [...flags, '-e', program, JSON.stringify(options)];
    const env = { ...process.env, NODE_OPTIONS: '', NODE_V8_COVERAGE: '' };
    const output = await promisify(execFile)(process.execPath, args, { cwd: packageRoot(), env });
    t.same(
      output,
      { stdout: `${hasProcess}\n`, stderr: '' },
      `${options.directory} ${more.join()}`,
    );
  }
});

t.test('in a packaged program, the member runs in a thread, whose end is reported', async (t) => {
  t.teardown(asPackagedProgram());
  const directory = t.testdir();
  const { lines, logger } = warningLog();
  const started = once(process, 'worker');
  await using store = await openStore({ directory, logger });
  await store.put('key', 'kept');
  const [worker] = (await started) as [Worker];
  await worker.terminate();
  await t.rejects(store.ended, STOPPED);
  await t.rejects(store.get('key'), STOPPED);
  if (LINUX.skip === false) t.ok(isLevelLoaded(), 'LevelDB stays loaded');
  await using again = await openStore({ directory, logger });
  t.equal(await valueOf(again, 'key'), 'kept');
  t.notMatch(lines.join(), 'thread');
});

t.test('so it does, with a warning, if Node.js has been removed', async (t) => {
  const directory = t.testdir();
  const { lines, logger } = warningLog();
  const { execPath } = process;
  process.execPath = join(directory, 'absent');
  t.teardown(() => void (process.execPath = execPath));
  await using store = await openStore({ directory, logger });
  await store.put('key', '');
  t.match(lines.join(), /so it runs in a thread.*ENOENT/);
});
