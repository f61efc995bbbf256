/** Processes that share a directory, and are killed or frozen. */
import { execFile } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { builtPath } from '../../../../base/node/package-info';
import { openStore } from '../../../store-entry';
import { memberIn } from '../test-support';
import { hostOf, startSharing } from './test-support';

/** Longer than any test, so only the death of its holder can release a lock. */
const HOLD = '(await store.lock(args[0], { ttlSeconds: 9000 })).fencingRevision';

async function start(t: Test, directory: string, requestTimeoutMs = 60_000) {
  const sharing = startSharing({ directory, requestTimeoutMs });
  t.teardown(sharing.kill);
  await sharing.ask('0');
  return sharing;
}

t.test('when the host is killed, writes in flight are applied once', async (t) => {
  const directory = t.testdir();
  const host = await start(t, directory);
  await using store = await openStore({ directory, shared: true, requestTimeoutMs: 60_000 });
  t.equal(hostOf(directory), host.pid);
  const lock = await store.lock('mine', { ttlSeconds: 60 });
  const watch = store.watch('key', { startRevision: lock.fencingRevision });
  const write = async (lane: number) => {
    for (let i = 0; i < 20; i++) {
      const put = store.put('key', '');
      if (lane === 0 && i === 10) await host.kill();
      await put;
    }
  };
  await Promise.all(Array.from({ length: 20 }, (_, lane) => write(lane)));
  t.equal(hostOf(directory), process.pid);
  t.equal((await store.get('key')).keyValue?.version, 400);
  const versions = [];
  for await (const { keyValue } of watch.events()) {
    if (versions.push(keyValue.version) === 400) break;
  }
  t.ok(versions.every((version, i) => version === i + 1));
  t.ok((await store.txn({ compare: [lock.fence] })).succeeded);
});

t.test(
  'the locks of a killed process are released, and those of a frozen one are not',
  async (t) => {
    const directory = t.testdir();
    const host = await start(t, directory);
    const [guest, frozen] = await Promise.all([start(t, directory), start(t, directory)]);
    await Promise.all([
      host.ask(HOLD, 'host'),
      guest.ask(HOLD, 'guest'),
      frozen.ask(HOLD, 'frozen'),
    ]);
    await guest.ask(
      'store.lease(9000).then(({ leaseId }) => store.put("leased", "", { leaseId }))',
    );
    frozen.signal('SIGSTOP');
    {
      await using store = await openStore({ directory, shared: true, requestTimeoutMs: 60_000 });
      await guest.kill();
      await store.lock('guest');
      await host.kill();
      await store.lock('host');
      t.equal(await store.tryLock('frozen'), undefined);
      t.ok((await store.get('leased')).keyValue, 'a plain lease keeps its TTL');
    }
    await frozen.kill();
    await using store = await openStore({ directory, shared: true });
    t.same(readdirSync(join(directory, 'shared')).sort(), ['deadlines', 'socket']);
    t.ok(await store.tryLock('frozen'), 'the next process finds the lock free at once');
  },
);

t.test('a blocked host releases the locks of a dead process', async (t) => {
  const directory = t.testdir();
  const host = await start(t, directory);
  const guest = await start(t, directory);
  await guest.ask('store.lock("lock").then(() => 0)');
  await host.ask('void setImmediate(Atomics.wait, new Int32Array(new SharedArrayBuffer(4)), 0, 0)');
  await using store = await openStore({ directory, shared: true, requestTimeoutMs: 60_000 });
  await guest.kill();
  t.ok(await store.lock('lock'));
});

t.test('after a power cut, a lock without a TTL is free although its files are lost', async (t) => {
  const root = t.testdir();
  for (const shared of [true, false]) {
    const directory = join(root, String(shared));
    const holder = await start(t, directory);
    await holder.ask('Promise.all([store.lock("lock"), store.grantLease(2e9)]).then(() => 0)');
    await holder.kill();
    rmSync(join(directory, 'shared'), { recursive: true });
    await using store = await openStore({ directory, shared, requestTimeoutMs: 60_000 });
    await (await store.lock('lock')).release();
    t.equal((await store.leaseList()).leaseIds.length, 1, 'other long leases stay');
  }
});

t.test('a release that times out takes effect once the host responds', async (t) => {
  const directory = t.testdir();
  const host = await start(t, directory);
  const guest = await start(t, directory, 1_000);
  await guest.ask('store.lock("lock").then((lock) => void (globalThis.lock = lock))');
  const member = memberIn(directory);
  process.kill(member, 'SIGSTOP');
  const readUntilStopped = async () => {
    for (;;) await guest.ask('store.get("key").then(() => 0)');
  };
  await t.rejects(readUntilStopped());
  t.equal(await guest.ask('lock.signal.aborted'), false);
  await t.rejects(guest.ask('lock.release()'), { code: /STORE_(TIMEOUT|UNREACHABLE)/ });
  await host.kill();
  process.kill(member, 'SIGKILL');
  await using store = await openStore({ directory, shared: true, requestTimeoutMs: 60_000 });
  t.ok(await store.lock('lock'));
});

/** In the program and its member, the wall clock and the uptime are a day ahead once a file exists. */
const SLEEP = `
  const fs = require('node:fs');
  const os = require('node:os');
  const now = Date.now;
  const uptime = os.uptime;
  const sleptMs = () => (fs.existsSync(__dirname + '/asleep') ? 86400000 : 0);
  Date.now = () => now() + sleptMs();
  os.uptime = () => uptime() + sleptMs() / 1000;
  const children = require('node:child_process');
  const { spawn } = children;
  children.spawn = (node, args, options) => spawn(node, ['-r', __filename, ...args], options);`;

const SLEEPER = `
  require('./sleep.cjs');
  const [entry, options] = process.argv.slice(2);
  require(entry).openStore(JSON.parse(options)).then(async (store) => {
    const { revision } = await store.values('/').set('token', 1, { ttlSeconds: 3600 });
    const chosen = await store.lock('chosen', { ttlSeconds: 3600 });
    const unchosen = await store.lock('unchosen');
    require('node:fs').writeFileSync(__dirname + '/asleep', '');
    const lost = [chosen.signal.aborted, unchosen.signal.aborted];
    for await (const _ of store.watch('/token', { startRevision: revision + 1 }).events()) break;
    const { succeeded } = await store.txn({ compare: [unchosen.fence] });
    console.log(JSON.stringify([...lost, succeeded]));
    await store.close();
  });`;

for (const form of ['memory', 'sole', 'shared']) {
  t.test(`a day of sleep ends the TTLs of an open store: ${form}`, async (t) => {
    const root = t.testdir({ 'sleep.cjs': SLEEP, 'main.cjs': SLEEPER });
    const shared = form === 'shared';
    const options = form === 'memory' ? {} : { directory: join(root, 'data'), shared };
    const args = [
      join(root, 'main.cjs'),
      builtPath('runtime/store-entry.ts'),
      JSON.stringify(options),
    ];
    const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 120_000 });
    t.strictSame(JSON.parse(stdout), [true, !shared, shared], 'only a shared lock has no TTL');
  });
}

t.test('a frozen host keeps the directory, and all continue when it resumes', async (t) => {
  const directory = t.testdir();
  const host = await start(t, directory);
  await using store = await openStore({ directory, shared: true, requestTimeoutMs: 3_000 });
  process.kill(host.pid, 'SIGSTOP');
  t.ok(await store.put('key', ''), 'a frozen program alone holds up no other');
  host.signal('SIGSTOP');
  // The member serves requests until it has received the signal.
  const readUntilStopped = async () => {
    for (;;) await store.get('key');
  };
  await t.rejects(readUntilStopped(), { code: /STORE_(TIMEOUT|UNREACHABLE)/ });
  await t.rejects(openStore({ directory, shared: true, requestTimeoutMs: 500 }), {
    code: 'STORE_UNREACHABLE',
    message: new RegExp(`locked by process ${host.pid}.* frozen`),
  });
  host.signal('SIGCONT');
  await host.ask('store.put("key", "")');
  await store.ready();
  t.equal(hostOf(directory), host.pid);
});

const CLUSTER = `
  const cluster = require('node:cluster');
  const [entry, directory] = process.argv.slice(2);
  if (cluster.isPrimary) {
    for (let i = 0; i < 3; i++) cluster.fork().on('exit', (code) => (process.exitCode ||= code));
  } else {
    const options = { directory, shared: true, requestTimeoutMs: 60000 };
    require(entry).openStore(options).then(async (store) => {
      for (let i = 0; i < 10; i++) {
        await store.locks.request('count', async () => {
          const { keyValue } = await store.get('count');
          await store.put('count', String(Number(keyValue?.value ?? 0) + 1));
        });
      }
      // Without close, so that the others must take over.
      process.exit();
    });
  }`;

t.test('workers of node:cluster count under a lock', async (t) => {
  const root = t.testdir({ 'main.cjs': CLUSTER });
  const directory = join(root, 'data');
  const args = [join(root, 'main.cjs'), builtPath('runtime/store-entry.ts'), directory];
  await promisify(execFile)(process.execPath, args);
  await using store = await openStore({ directory });
  t.equal((await store.get('count')).keyValue?.value.toString(), '30');
});
