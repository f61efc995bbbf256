/** `openStore` in processes that are killed or blocked, over TLS, and with snapshots. */
import { execFile } from 'node:child_process';
import { readFileSync, readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { createAuthority, issueCertificate } from '../../../base/node';
import { builtPath, packageRoot } from '../../../base/node/package-info';
import { kvConformance } from '../../../store/kv-conformance';
import { connectStore, openStore, restoreStore } from '../../store-entry';
import { freeMembers, memberIn, memberOptions, startService } from './test-support';

const keelson = (...args: string[]) =>
  promisify(execFile)(process.execPath, [builtPath('bin/keelson.ts'), ...args]);

t.test('in a directory, it passes the conformance suite', async (t) => {
  const root = t.testdir();
  let count = 0;
  await kvConformance(t, async () => {
    const kv = await openStore({ directory: join(root, String(++count)) });
    return { kv, close: () => kv.close() };
  });
});

t.test('a directory opens no port, and its writes survive SIGKILL', async (t) => {
  const directory = t.testdir();
  const service = startService(t, { directory });
  await service.ask('store.status()');
  await t.rejects(openStore({ directory }), new RegExp(`locked by .*process ${service.pid}`));
  if (process.platform === 'linux') {
    const proc = `/proc/${memberIn(directory)}`;
    const files = readdirSync(`${proc}/fd`).map((fd) => readlinkSync(`${proc}/fd/${fd}`));
    const inodes = readFileSync(`${proc}/net/tcp`, 'utf8')
      .concat(readFileSync(`${proc}/net/tcp6`, 'utf8'))
      .split('\n')
      .map((line) => line.trim().split(/ +/)[9]);
    t.same(
      inodes.filter((inode) => files.includes(`socket:[${inode}]`)),
      [],
    );
  }
  await service.ask("Promise.all(Array.from({ length: 500 }, (_, i) => store.put('/' + i, '')))");
  await service.kill();
  await using store = await openStore({ directory });
  t.equal((await store.count({ prefix: '/' })).count, 500);
});

t.test(
  'a blocked leader keeps its term but not its lock, and a killed one is replaced',
  async (t) => {
    const root = t.testdir();
    const members = await freeMembers('a', 'b', 'c');
    const start = (id: string) => ({ id, ...startService(t, memberOptions(root, id, members)) });
    const services = Object.keys(members).map(start);
    const statuses = () =>
      Promise.all(services.map(({ ask }) => ask<{ role: string; term: number }>('store.status()')));
    const before = await statuses();
    const leader = services.find((_, i) => before[i]?.role === 'leader')!;
    const follower = services.find((each) => each !== leader)!;

    await leader.ask("void (globalThis.lock = await store.lock('short', { ttlSeconds: 3 }))");
    await leader.ask("void (await store.lock('long', { ttlSeconds: 60 }))");
    // At least six election timeouts, and until the follower has had its answer.
    const done = join(root, 'done');
    const blocked = leader.ask(`{
    const end = Date.now() + 6000;
    while (Date.now() < end || !require('fs').existsSync(${JSON.stringify(done)})) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    }
  }`);
    await follower.ask("void (await store.lock('short'))");
    t.equal(await follower.ask("store.tryLock('long')"), undefined);
    await follower.ask(`require('fs').writeFileSync(${JSON.stringify(done)}, '')`);
    await blocked;
    t.same(
      (await statuses()).map(({ term }) => term),
      before.map(({ term }) => term),
    );
    t.equal(await leader.ask('lock.signal.aborted'), true);

    await leader.ask("void (await store.election('e').campaign('old', { ttlSeconds: 5 }))");
    await follower.ask(
      "void (globalThis.events = store.watch('key', { startRevision: 1 }).events())",
    );
    await leader.ask("store.put('key', 'before')");
    await leader.kill();
    await follower.ask("void (await store.election('e').campaign('new'))");
    const restarted = start(leader.id);
    t.equal(await restarted.ask("String((await store.election('e').leader()).value)"), 'new');
    await restarted.ask("store.put('key', 'after')");
    const next = 'String((await events.next()).value.keyValue.value)';
    t.same(await follower.ask(`[${next}, ${next}]`), ['before', 'after']);
  },
);

t.test('a sole store does not warn of a stall', async (t) => {
  const directory = t.testdir();
  const program = `
    const log = (print) => (message) => {
      print(message);
      if (message.includes('stalled') && isOpen) process.exit();
    };
    const logger = { info: log(console.log), warn: log(console.error), error: console.error };
    let isOpen = false;
    require('keelson/store').openStore({ directory: process.argv[1], logger }).then(() => {
      isOpen = true;
      const [, pid] = /through process (\\d+)/.exec(fs.readFileSync(process.argv[1] + '/lock'));
      require('node:child_process').exec('kill -STOP PID; sleep 2; kill -CONT PID'.replaceAll('PID', pid));
    });`;
  const args = ['-e', program, directory];
  const output = await promisify(execFile)(process.execPath, args, { cwd: packageRoot() });
  t.match(output.stdout, /stalled/);
  t.equal(output.stderr, '');
});

t.test('over TLS, a member joins, and a snapshot is saved, restored and opened', async (t) => {
  const validity = { validDays: 1, nowMs: Date.now() };
  const ca = await createAuthority({ commonName: 'test', ...validity });
  const issue = async (name: string) => {
    const { certificate: cert, key } = await issueCertificate(ca, {
      ...validity,
      commonName: name,
      organizations: [],
      dnsNames: [name, 'store'],
      ipAddresses: [],
      usages: ['server', 'client'],
    });
    return { ca: ca.certificate, cert, key };
  };
  const root = t.testdir(await issue('client'));
  const { a: address = '', b = '' } = await freeMembers('a', 'b');
  await using first = await openStore({
    ...memberOptions(root, 'a', { a: address }),
    tls: await issue('a'),
  });
  await first.put('key', 'saved');
  const joining = memberOptions(root, 'b', { a: address, b });
  await using second = await openStore({ ...joining, join: true, tls: await issue('b') });
  t.equal((await second.get('key')).keyValue?.value.toString(), 'saved');

  const files = { ca: join(root, 'ca'), cert: join(root, 'cert'), key: join(root, 'key') };
  await using client = connectStore({ ...files, endpoints: [b], peerName: 'store' });
  t.equal((await client.count({ prefix: 'k' })).count, 1);
  const flags = Object.entries(files).map(([name, path]) => `--${name}=${path}`);
  const snapshot = join(root, 'snapshot');
  await keelson('snapshot', 'save', snapshot, `--endpoints=${b}`, '--peer-name=store', ...flags);
  await keelson('snapshot', 'restore', snapshot, `--data-dir=${root}/restored`, '--replicas=1');
  const directory = join(root, 'restored', 'replica-1');
  await using restored = await openStore({ directory });
  t.equal((await restored.get('key')).keyValue?.value.toString(), 'saved');
});

t.test('a client saves a snapshot during writes, which restores to a directory', async (t) => {
  const root = t.testdir({ 'notes.txt': 'my notes' });
  const directory = join(root, 'data');
  const file = join(root, 'snapshot');
  await using host = await openStore({ directory, shared: true });
  await using guest = await openStore({ directory, shared: true });
  await using memory = await openStore();
  for (const store of [memory, host]) t.match(await store.saveSnapshot(file), { keys: 0 });
  await host.lock('lock');
  const { leaseId } = await host.grantLease(9_000);
  const before = await host.put('leased', '', { leaseId });
  const done = new AbortController();
  const saving = guest.saveSnapshot(file).finally(() => done.abort());
  while (!done.signal.aborted) await host.put('count', '');
  const { revision } = await saving;

  await t.rejects(guest.saveSnapshot(join(root, 'notes.txt')), { code: 'STORE_INVALID' });
  await t.rejects(guest.saveSnapshot(file, { force: true } as never), /unknown option "force"/);
  await t.rejects(guest.saveSnapshot(file, { signal: done.signal }), { name: 'AbortError' });
  await guest.close();
  await t.rejects(guest.saveSnapshot(file), { code: 'STORE_STOPPED' });

  await keelson('snapshot', 'restore', file, `--data-dir=${root}/restored`, '--replicas=1');
  await t.rejects(openStore({ directory: join(root, 'restored') }), /cluster.json is in the way/);
  await using restored = await openStore({ directory: join(root, 'restored', 'replica-1') });
  t.equal((await restored.get('count')).keyValue?.version ?? 0, revision - before.revision);
  // The command restores for `keelson up`, which cannot tell that the lock's process is dead.
  const [soonest = '', ...others] = (await restored.leaseList()).leaseIds;
  t.strictSame(others, [leaseId]);
  t.match(await restored.leaseTimeToLive(soonest), { ttlSeconds: 15 }, 'the lock expires');

  await restoreStore(file, { directory: join(root, 'embedded') });
  await using embedded = await openStore({ directory: join(root, 'embedded') });
  t.strictSame((await embedded.leaseList()).leaseIds, [leaseId], 'the lock is free');
});

t.test('a killed store grows with its deadlines, and without the locks of the dead', async (t) => {
  const root = t.testdir();
  const members = await freeMembers('local', 'b', 'c');
  const options = (id: string) => ({ ...memberOptions(root, id, members), bootstrap: false });
  const { directory } = options('local');
  const service = startService(t, { directory, shared: true });
  const leaseId = await service.ask<string>('(await store.grantLease(9000)).leaseId');
  await service.ask("void (await store.lock('lock'))");
  await service.kill();
  const file = join(directory, 'shared/deadlines');
  const earlier = (ms: string) => ` ${Number(ms) - 6_000_000}`;
  writeFileSync(file, readFileSync(file, 'utf8').replace(/ \d+(?=\s)/g, earlier));

  await using first = await openStore(options('local'));
  const { remainingSeconds } = await first.leaseTimeToLive(leaseId);
  t.ok(remainingSeconds > 2_000 && remainingSeconds <= 3_001);
  const joining = ['b', 'c'].map((id) => openStore({ ...options(id), join: true }));
  await using b = await joining[0]!;
  await using c = await joining[1]!;
  await first.close();
  await c.ready();
  t.strictSame((await c.leaseList()).leaseIds, [leaseId]);
  t.match(await b.saveSnapshot(join(root, 'snapshot')), { keys: 0 });
});

t.test('a join that cannot succeed says why, and can be repeated', async (t) => {
  const root = t.testdir();
  const { listen, ...members } = await freeMembers('local', 'b', 'listen');
  const local = memberOptions(root, 'local', members);
  const b = { ...memberOptions(root, 'b', members), join: true };
  await (await openStore({ directory: local.directory })).close();
  await t.rejects(openStore({ ...b, requestTimeoutMs: 100 }), /Cannot join: no member responds/);
  await using first = await openStore(local);
  await t.rejects(openStore({ ...b, listen, requestTimeoutMs: 2_000 }), /Cannot join: the leader/);
  await first.put('key', '');
  await using second = await openStore(b);
  t.ok((await second.get('key')).keyValue);
});
