/** Clients of one directory in this process. The first to open it is the host. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RealClock } from '../../../../base/node';
import type { Clock } from '../../../../base/ports/clock';
import { nullLogger } from '../../../../base/ports/logger';
import { ManualClock } from '../../../../base/test-support/manual-clock';
import { LIFELONG_TTL_SECONDS } from '../../../../store/client';
import { openStore, type OpenedStore } from '../../../store-entry';
import type { DurableOptions } from '../open-options';
import { HostNetwork } from './host-network';
import { LockOwner } from './lock-owners';
import { checkFileSystem, openSharedDirectory, type SharedDirectory } from './shared-directory';

const open = (directory: string, options: Partial<DurableOptions> = {}) =>
  openStore({ directory, shared: true, requestTimeoutMs: 60_000, ...options });

const valueOf = async (store: OpenedStore, key: string) =>
  (await store.get(key)).keyValue?.value.toString();

t.test('clients that open a new directory at once get one store', async (t) => {
  const directory = join(t.testdir(), 'new');
  const stores = await Promise.all([1, 2, 3, 4, 5].map(() => open(directory)));
  const puts = await Promise.all(stores.map((store) => store.put('key', '')));
  t.equal(new Set(puts.map(({ revision }) => revision)).size, 5);
  await Promise.all(stores.map((store) => store.close()));
  await using plain = await openStore({ directory });
  t.equal((await plain.get('key')).keyValue?.version, 5, 'it also opens without the option');
});

t.test('when the host closes, writes, watches and locks continue', async (t) => {
  // Too long for the address of a socket.
  const directory = join(t.testdir(), process.platform === 'linux' ? 'a:b?'.repeat(30) : 'a');
  const host = await open(directory);
  await using guest = await open(directory);
  await using other = await open(directory);
  const lock = await guest.lock('lock');
  const watch = other.watch('key', { startRevision: lock.fencingRevision });
  let isClosed = false;
  const closing = host.close().finally(() => (isClosed = true));
  let count = 0;
  do await guest.put('key', String(++count));
  while (!(isClosed as boolean));
  await closing;
  await other.put('key', String(++count));
  let seen = 0;
  for await (const { keyValue } of watch.events()) {
    t.same([Number(keyValue.value), keyValue.version], [++seen, seen]);
    if (seen === count) break;
  }
  t.equal(await other.tryLock('lock'), undefined);
  t.ok((await guest.txn({ compare: [lock.fence] })).succeeded);
});

/** A network whose helper takes as long as `start` to ask for the lock. */
function networkOf(directory: SharedDirectory, clock: Clock, start: () => Promise<never>) {
  const unused = (): never => {
    throw new Error('the member gets no lock');
  };
  const stop = () => Promise.resolve();
  const candidate = () => ({ lock: start, open: unused, dial: unused, expectEnd: unused, stop });
  return new HostNetwork({ directory, clock, logger: nullLogger, candidate, plan: unused });
}

t.test('a guest waits for a host that starts, but not for one that shows no life', async (t) => {
  const root = t.testdir();
  const started = Promise.withResolvers<never>();
  const startHost = async (name: string, clock: RealClock) => {
    const directory = await openSharedDirectory(join(root, name));
    t.teardown(() => directory.held.close());
    const locked: PromiseWithResolvers<void> = Promise.withResolvers();
    const start = () => (locked.resolve(), started.promise);
    void t.rejects(networkOf(directory, clock, start).tryToHost());
    await locked.promise;
    return directory.path;
  };
  const live = await startHost('live', new RealClock());
  const withoutTimers = Object.assign(new RealClock(), { after: () => () => undefined });
  const frozen = await startHost('frozen', withoutTimers);
  const cancel = new AbortController();
  const waits = t.rejects(open(live, { requestTimeoutMs: 1_500, signal: cancel.signal }), /enough/);
  await t.rejects(open(frozen, { requestTimeoutMs: 2_500 }), /no host responds/);
  cancel.abort(new Error('enough'));
  await waits;
  started.reject(new Error('the test is over'));
});

t.test("a process's own start takes no request time, unless the last one failed", async (t) => {
  const directory = await openSharedDirectory(t.testdir());
  t.teardown(() => directory.held.close());
  const clock = new ManualClock();
  const start = async (): Promise<never> => {
    await Promise.resolve();
    clock.advance(60_000);
    throw new Error('damaged');
  };
  const network = networkOf(directory, clock, start);
  for (const countedMs of [0, 60_000]) {
    await t.rejects(network.tryToHost(), /damaged/);
    t.equal(network.requestClock.monotonicMs(), countedMs);
  }
});

t.test('only the owner can reach the socket, in a directory that all may read', async (t) => {
  const directory = t.testdir();
  await (await open(directory)).close();
  for (const path of [directory, join(directory, 'shared')]) fs.chmodSync(path, 0o755);
  await using store = await open(directory);
  t.ok(fs.statSync(join(directory, 'shared/socket')).isSocket());
  t.equal(fs.statSync(join(directory, 'shared')).mode & 0o777, 0o700);

  await store.withLock('lock', () => undefined);
  t.notMatch(fs.readdirSync(join(directory, 'shared')).join(), '.', 'a lock leaves no file');
});

t.test(
  'another user is rejected',
  { skip: process.geteuid?.() !== 0 && 'needs root' },
  async (t) => {
    const directory = t.testdir();
    await (await open(directory)).close();
    fs.chownSync(join(directory, 'shared'), 1234, 1234);
    await t.rejects(open(directory), /belongs to user 1234/);
    fs.rmSync(join(directory, 'shared'), { recursive: true });
    fs.chownSync(join(directory, 'member.json'), 1234, 1234);
    await t.rejects(open(directory), /belongs to user 1234/, 'also if it was never shared');
  },
);

for (const shared of [true, false]) {
  t.test(
    `leases expire on time, although no run lasts for their TTL: shared ${shared}`,
    async (t) => {
      const directory = t.testdir();
      const file = join(directory, 'shared/deadlines');
      /** Time passes while the store is closed, and then it runs `work`. */
      const after = async <T>(seconds: number, work: (store: OpenedStore) => Promise<T>) => {
        const text = fs.readFileSync(file, 'utf8');
        const earlier = (ms: string) => ` ${Math.max(0, Number(ms) - seconds * 1_000)}`;
        fs.writeFileSync(file, text.replace(/ \d+(?=\s)/g, earlier));
        await using store = await open(directory, { shared });
        return await work(store);
      };
      const first = await open(directory, { shared });
      const grant = async (key: string) => {
        const { leaseId } = await first.grantLease(10_000);
        await first.put(key, '', { leaseId });
        return leaseId;
      };
      const [, renewed, revoked] = await Promise.all([grant('left'), grant('renewed'), grant('x')]);
      await first.revokeLease(revoked);
      await first.close();
      t.match(fs.readFileSync(file, 'utf8'), `\n${revoked}\n`, 'a revoked id is free for reuse');

      await after(6_000, async (store) => {
        t.equal(await valueOf(store, 'left'), '');
        await store.keepAliveLease(renewed);
      });
      await after(6_000, async (store) => {
        t.equal(await valueOf(store, 'left'), undefined, 'the first read finds no overdue key');
        const { remainingSeconds } = await store.leaseTimeToLive(renewed);
        t.ok(remainingSeconds > 3_000 && remainingSeconds <= 4_001, 'a renewal counts');
      });
      {
        await using other = await open(directory, { shared: !shared });
        await other.keepAliveLease(renewed);
      }
      const kept = await after(6_000, (store) => valueOf(store, 'renewed'));
      t.equal(kept, '', 'so does a renewal in the other form');
      fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace(/ .*/, ' former-boot'));
      t.equal(await after(86_400, (store) => valueOf(store, 'renewed')), undefined, 'a reboot');
    },
  );
}

t.test('a lock has no TTL unless it is chosen, or its file cannot be written', async (t) => {
  const directory = t.testdir();
  await using store = await open(directory);
  const ttlOf = async (held: Promise<{ leaseId: string }>) =>
    (await store.leaseTimeToLive((await held).leaseId)).ttlSeconds;
  t.equal(await ttlOf(store.lock('a')), LIFELONG_TTL_SECONDS);
  t.equal(await ttlOf(store.election('b').campaign('')), LIFELONG_TTL_SECONDS);
  t.equal(await ttlOf(store.lock('c', { ttlSeconds: 60 })), 60);
  fs.renameSync(join(directory, 'shared'), join(directory, 'moved'));
  t.equal(await ttlOf(store.lock('d')), 15);
  t.equal((await store.leaseList()).leaseIds.length, 4);
});

t.test('no lease of a lock that was lost or given up stays for ever', async (t) => {
  await using store = await open(t.testdir());
  const impatient = new AbortController();
  const waiting = store.lock('lock', { signal: impatient.signal });
  impatient.abort(new Error('enough'));
  await t.rejects(waiting, /enough/);
  const { key, leaseId, fencingRevision: startRevision } = await store.lock('lock');
  await store.put('leased', '', { leaseId });
  await store.delete(key);
  for await (const { kind } of store.watch('leased', { startRevision }).events()) {
    if (kind === 'delete') break;
  }
  t.strictSame((await store.leaseList()).leaseIds, []);
});

/** A lease like that of a lock, which no owner has recorded. */
async function grantLifelong(store: OpenedStore, key?: string) {
  const { leaseId } = await store.grantLease(LIFELONG_TTL_SECONDS);
  if (key !== undefined) await store.put(key, '', { leaseId });
  return leaseId;
}

t.test('a new host frees a lock whose record is lost, but not those of the living', async (t) => {
  const directory = t.testdir();
  const host = await open(directory);
  await using guest = await open(directory);
  await grantLifelong(host, 'orphan');
  const held = await guest.lock('lock');
  const justGranted = await grantLifelong(host);
  await host.close();
  t.strictSame((await guest.leaseList()).leaseIds.toSorted(), [held.leaseId, justGranted].sort());
});

t.test('a store without the option frees the lock of a process that dies later', async (t) => {
  const directory = t.testdir();
  const host = await open(directory);
  const frozen = new LockOwner(join(directory, 'shared'));
  frozen.track(await grantLifelong(host, 'lock'));
  await host.close();
  await using plain = await openStore({ directory });
  const { keyValue } = await plain.get('lock');
  t.ok(keyValue);
  frozen.close();
  const watch = plain.watch('lock', { startRevision: keyValue!.modRevision });
  for await (const { kind } of watch.events()) if (kind === 'delete') break;
});

t.test('a client that closes leaves no lease, and no file that passes for an owner', async (t) => {
  const directory = t.testdir();
  await using host = await open(directory);
  const unused = await open(directory);
  const guest = await open(directory);
  await unused.close();
  await t.rejects(unused.lock('late'), { code: 'STORE_STOPPED' });
  t.strictSame(fs.readdirSync(join(directory, 'shared')).sort(), ['deadlines', 'socket']);
  await guest.withLock('lock', async () => {
    const inFlight = guest.lock('in flight');
    void guest.close();
    await t.rejects(inFlight, { code: 'STORE_STOPPED' });
    await t.rejects(guest.lock('late'), { code: 'STORE_STOPPED' });
  });
  await guest.close();
  t.strictSame((await host.leaseList()).leaseIds, []);
});

t.test('a directory that is open without the option is reported with its holder', async (t) => {
  const directory = t.testdir();
  const plain = await openStore({ directory });
  await plain.put('key', 'kept');
  await t.rejects(open(directory, { requestTimeoutMs: 300 }), {
    code: 'STORE_UNREACHABLE',
    message: new RegExp(`locked by process ${process.pid}.*without "shared: true"`),
  });
  await t.rejects(open(directory, { signal: AbortSignal.timeout(50) }), { name: 'TimeoutError' });
  const opening = open(directory, { requestTimeoutMs: 60_000 });
  await plain.close();
  await using store = await opening;
  t.equal(await valueOf(store, 'key'), 'kept');
  await t.rejects(openStore({ directory }), { code: 'RAFT_DIRECTORY_UNUSABLE' });
});

t.test('a client never continues on another store at the same path', async (t) => {
  const directory = join(t.testdir(), 'store');
  const host = await open(directory);
  await using guest = await open(directory);
  fs.renameSync(directory, `${directory}-moved`);
  // Another host's files, which must be there before the old host notices.
  const files = [join(directory, 'lock'), join(directory, 'shared/socket')];
  fs.mkdirSync(join(directory, 'shared'), { recursive: true });
  for (const file of files) fs.writeFileSync(file, '');
  await t.rejects(host.ended, /was deleted or replaced/);
  await t.rejects(guest.ended, { message: /was deleted or replaced/, retriable: false });
  await t.rejects(guest.put('key', ''), /was deleted or replaced/);
  t.ok(files.every((file) => fs.existsSync(file)));
});

t.test('a client that fails to take over says why, and recovers', async (t) => {
  const directory = t.testdir();
  const host = await open(directory);
  await host.put('key', 'kept');
  let report: (fields: unknown) => void = () => undefined;
  const reported = new Promise((resolve) => (report = resolve));
  const logger = { ...nullLogger, error: (_: string, fields?: unknown) => report(fields) };
  await using guest = await open(directory, { logger });
  const file = join(directory, 'member.json');
  const text = fs.readFileSync(file);
  fs.writeFileSync(file, 'damaged');
  await host.close();
  const reading = valueOf(guest, 'key');
  t.match(await reported, { error: /member.json is corrupt/ });
  fs.writeFileSync(file, text);
  t.equal(await reading, 'kept');
});

t.test('what cannot be shared is rejected, and nothing is changed', async (t) => {
  const directory = t.testdir({ lock: 'mine', 'notes.txt': '' });
  await t.rejects(open(directory), { code: 'RAFT_DIRECTORY_UNUSABLE', message: /not empty/ });
  await t.rejects(open(join(directory, 'new'), { bootstrap: false }), /holds no store/);
  await t.rejects(open(directory, { id: 'a', members: { a: '127.0.0.1:1' } }), /be combined/);
  await t.rejects(open(directory, { shared: 'yes' as never }), /"shared" must be true or false/);
  await t.rejects(openStore({ shared: true } as never), /"shared" requires "directory"/);
  t.same(fs.readdirSync(directory).sort(), ['lock', 'notes.txt']);
  t.equal(fs.readFileSync(join(directory, 'lock'), 'utf8'), 'mine');
  t.throws(() => checkFileSystem('/mnt', 0x6969), /Cannot share \/mnt: it is on NFS/);
});
