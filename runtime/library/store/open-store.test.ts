/** `openStore` in this process. Killed and blocked processes are in the long test. */
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { RealClock } from '../../../base/node';
import { builtPath, packageRoot } from '../../../base/node/package-info';
import { nullLogger } from '../../../base/ports/logger';
import { storeError } from '../../../store/errors';
import { kvConformance } from '../../../store/kv-conformance';
import { checkMemberFile, requireMemberFile } from '../../../setup/data-dir/member-file';
import {
  connectStore,
  isStoreError,
  openStore,
  type OpenedStore,
  type Revision,
} from '../../store-entry';
import { join as joinCluster } from '../../../store/replica/first-start/join';
import { freeMembers, memberOptions } from './test-support';

const run = promisify(execFile);

async function valueOf(store: Pick<OpenedStore, 'get'>, key: string) {
  return (await store.get(key)).keyValue?.value.toString();
}

t.test('in memory, it passes the conformance suite', async (t) => {
  await kvConformance(t, async () => {
    const kv = await openStore();
    return { kv, close: () => kv.close() };
  });
});

t.test('a caller may overwrite the bytes of results and events', async (t) => {
  for (const options of [undefined, { directory: t.testdir() }]) {
    await using store = await openStore(options);
    const key = Buffer.from('a');
    const { revision } = await store.put(key, 'secret');
    const read = async () => {
      const { results } = await store.txn({
        success: [
          { kind: 'range', prefix: 'a' },
          { kind: 'put', key: 'z', value: '' },
        ],
      });
      return results.flatMap((each) => (each.kind === 'range' ? each.keyValues : []))[0]!.value;
    };
    (await read()).fill(0);
    t.equal(String(await read()), 'secret');
    const watch = store.watch(
      { start: key, end: Buffer.from('b') },
      { startRevision: (revision + 3) as Revision },
    );
    await watch.requestProgress();
    await store.put(key, 'other');
    for await (const batch of watch) {
      if (batch.kind !== 'events') continue;
      batch.events[0]!.keyValue.value.fill(0);
      break;
    }
    t.ok(
      (
        await store.txn({
          compare: [{ key, value: 'other' }],
          success: [{ kind: 'deleteRange', key }],
        })
      ).succeeded,
    );
  }
});

t.test('in memory, an idle watch gets progress unasked, as with a directory', async (t) => {
  await using store = await openStore();
  const { revision } = await store.put('other', '');
  const batches = store.watch('idle', { signal: AbortSignal.timeout(60_000) });
  t.strictSame((await batches[Symbol.asyncIterator]().next()).value, {
    kind: 'progress',
    revision,
  });
});

t.test('stores in memory are independent, and have locks and elections', async (t) => {
  await using one = await openStore();
  await using other = await openStore({ historyKeptMs: Infinity });
  await one.put('key', 'one');
  t.equal(await valueOf(other, 'key'), undefined);
  t.ok(
    isStoreError(
      await one.get('key', { revision: 99 as Revision }).catch((error: unknown) => error),
    ),
  );

  const lock = await one.lock('lock');
  t.equal(await one.tryLock('lock'), undefined);
  const next = one.lock('lock');
  await lock.release();
  t.ok((await next).fencingRevision > lock.fencingRevision);
  await one.election('election').campaign('me');
  t.equal((await one.election('election').leader())?.value.toString(), 'me');
  t.match(await one.endpointStatus(), [{ reachable: true }]);

  // Polling must let the lease's timer run.
  await one.put('leased', '', { leaseId: (await one.grantLease(1)).leaseId });
  while ((await valueOf(one, 'leased')) !== undefined);

  await one.close();
  await one.ended;
  t.ok((await next).signal.aborted);
  await t.rejects(one.get('key'), { code: 'STORE_STOPPED' });
  await t.rejects(one.ready(), { code: 'STORE_STOPPED' });
});

t.test('bad options are rejected by name', async (t) => {
  const directory = join(t.testdir(), 'never');
  const members = { a: '127.0.0.1:1' };
  const cases = [
    ['data', /expected an object of options/],
    [{ dir: directory }, /unknown option "dir"/],
    [
      { directory: undefined },
      /"directory" is undefined, .* unset .* in memory.* leave the option/,
    ],
    [Object.create({ directory: 7 }) as object, /"directory" must be a non-empty string/],
    [{ id: 'a', members }, /"id" requires "directory"/],
    [{ historyKeptMs: '5m' }, /"historyKeptMs" must be a positive number/],
    [{ directory, id: 'a' }, /"id" requires "members"/],
    [{ directory, members: undefined }, /"members" is undefined, .* unset .* no other process/],
    [{ directory, members }, /"id" must be/],
    [{ directory, id: 'b', members }, /must include the id "b"/],
    [{ directory, id: 'a', members, join: true }, /must name a member to join/],
    [{ directory, id: 'a', members: { a: '192.0.2.1:1' } }, /not a loopback address/],
    [
      { directory, id: 'a', members, bootstrap: true, tls: { ca: '', cert: '', key: '' } },
      /"tls.ca" must be/,
    ],
  ] as const;
  for (const [options, message] of cases) {
    await t.rejects(openStore(options as never), { name: 'TypeError', message });
  }
  const reason = new Error('too late');
  await t.rejects(openStore({ directory, signal: AbortSignal.abort(reason) }), reason);
  t.same(readdirSync(t.testdirName), []);
});

t.test('a directory has one opener, keeps its data, and passes keelson verify', async (t) => {
  const directory = join(t.testdir(), 'new', 'store');
  const first = await openStore({ directory });
  await first.put('key', 'kept');
  await first.lock('lock');
  const locked = {
    code: 'RAFT_DIRECTORY_UNUSABLE',
    message: new RegExp(`by process ${process.pid}, through process \\d+.*shared: true`),
  };
  await t.rejects(openStore({ directory }), locked);
  await first.close();
  await run(process.execPath, [builtPath('bin/keelson.ts'), 'verify', directory]);

  const members = await freeMembers('a');
  await t.rejects(
    openStore({ directory, id: 'a', members, bootstrap: false }),
    /belongs to local of cluster/,
  );
  await using second = await openStore({ directory });
  t.equal(await valueOf(second, 'key'), 'kept');
  t.ok(await second.tryLock('lock'), 'closing released the lock');
});

t.test('a store that has run never opens empty, but a crashed first start does', async (t) => {
  const root = t.testdir({ aside: {} });
  const directory = join(root, 'store');
  const aside = join(root, 'aside');
  const first = await openStore({ directory });
  await first.put('key', 'kept');
  await first.close();
  const move = (name: string, from: string, to: string) =>
    renameSync(join(from, name), join(to, name));
  for (const name of ['wal', 'state']) move(name, directory, aside);
  const lost = { code: 'RAFT_DIRECTORY_UNUSABLE', message: /store is missing.* restoreStore/ };
  await t.rejects(openStore({ directory }), lost);
  for (const name of ['wal', 'state']) mkdirSync(join(directory, name));
  await t.rejects(openStore({ directory, shared: true }), lost, 'volumes that are not mounted');
  for (const name of ['wal', 'state']) move(name, aside, directory);
  const again = await openStore({ directory });
  t.equal(await valueOf(again, 'key'), 'kept');
  await again.close();

  // Another file remains, and the state has applied nothing, as if it was never flushed.
  for (const name of ['wal', 'state']) move(name, directory, aside);
  mkdirSync(join(directory, 'wal'));
  move('wal/lineage', aside, directory);
  await t.rejects(openStore({ directory }), /WAL .* is missing.* snapshot restore/);

  const crashed = join(root, 'crashed');
  mkdirSync(crashed);
  checkMemberFile(crashed, requireMemberFile(directory));
  await using fresh = await openStore({ directory: crashed });
  t.equal(await valueOf(fresh, 'key'), undefined);
});

t.test("a project's files may stay, and an error names one that is in the way", async (t) => {
  const files = () => ({ '.gitkeep': '', '.DS_Store': '', 'app.db': 'mine', uploads: { a: '' } });
  const root = t.testdir({
    true: files(),
    false: files(),
    a: { State: '' },
    b: { wal: {} },
    c: '',
    e: { 'keelson.restoring': {} },
    f: { app: { 'member.json': '', state: {} } },
  });
  for (const shared of [true, false]) {
    const directory = join(root, String(shared));
    await using store = await openStore({ directory, shared });
    await store.put('key', '');
    t.equal(readFileSync(join(directory, 'app.db'), 'utf8'), 'mine');
    const obstacles = {
      a: 'a/State',
      b: 'b/wal',
      c: 'c',
      'c/d': 'c',
      f: 'f/app',
    };
    for (const [name, file] of Object.entries(obstacles)) {
      await t.rejects(openStore({ directory: join(root, name), shared }), {
        code: 'RAFT_DIRECTORY_UNUSABLE',
        message: new RegExp(`/${file} is in the way`),
      });
    }
    await t.rejects(openStore({ directory: join(root, 'e'), shared }), {
      code: 'RAFT_DIRECTORY_UNUSABLE',
      message: /\/e\/keelson.restoring exists, .* run the restore again/,
    });
  }
});

t.test('three members share a store, and one that lost its disk is replaced', async (t) => {
  const root = t.testdir();
  const { d: spare = '', ...members } = await freeMembers('a', 'b', 'c', 'd');
  const open = (id: string) => openStore(memberOptions(root, id, members));
  await using a = await open('a');
  await t.rejects(a.ready({ signal: AbortSignal.timeout(50) }), { name: 'TimeoutError' });
  await using b = await open('b');
  await using c = await open('c');
  await Promise.all([a.ready(), b.ready(), c.ready()]);
  await a.put('key', 'shared');
  t.equal(await valueOf(c, 'key'), 'shared');
  t.equal((await b.status()).name, 'b');
  t.equal((await b.endpointStatus()).filter(({ reachable }) => reachable).length, 3);
  await using outside = connectStore({
    endpoints: Object.values(members),
    insecurePlaintext: true,
  });
  t.equal(await valueOf(outside, 'key'), 'shared');

  await c.lock('lock');
  t.equal(await a.tryLock('lock'), undefined);
  const { memberId } = await c.status();
  await c.close();
  t.ok(await a.tryLock('lock'));
  const { directory } = memberOptions(root, 'c', members);
  await t.rejects(openStore({ directory }), /belongs to a cluster/);

  rmSync(directory, { recursive: true });
  await t.rejects(open('c'), /already started once, but .* has no data.* memberRemove/);
  const rejoining = openStore({ ...memberOptions(root, 'c', members), join: true });
  await t.rejects(rejoining, /already started once, but .* has no data.* memberRemove/);
  await a.memberRemove(memberId);
  const joining = { a: members['a'] ?? '', b: members['b'] ?? '', d: spare };
  await using d = await openStore({ ...memberOptions(root, 'd', joining), join: true });
  t.equal(await valueOf(d, 'key'), 'shared');
  const roles = (await d.memberList()).members.map(({ name, role }) => `${name} ${role}`);
  t.same(roles.sort(), ['a voter', 'b voter', 'd voter']);

  const errors: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => errors.push(message) };
  await b.close();
  const restart = { ...memberOptions(root, 'b', members), bootstrap: false };
  await using stale = await openStore({ ...restart, logger });
  t.match(errors, [/"members" differs from the stored membership/]);

  const lock = await stale.lock('another lock');
  const watched = stale.watch('key').events()[Symbol.asyncIterator]().next();
  const removed = { code: 'STORE_MEMBER_REMOVED', retriable: false };
  const watchFails = t.rejects(watched, removed, 'a watch does not just end');
  await d.memberRemove((await stale.status()).memberId);
  await t.rejects(stale.ended, removed);
  await watchFails;
  await t.rejects(stale.put('key', ''), removed);
  t.match(lock.signal.reason, removed);
});

t.test('a longer list of members founds no second cluster, and needs a join', async (t) => {
  const root = t.testdir();
  const members = await freeMembers('a', 'b', 'c');
  const a = memberOptions(root, 'a', members);
  const b = memberOptions(root, 'b', members);
  await using sole = await openStore({ ...a, members: { a: members['a'] ?? '' } });
  await sole.put('key', 'kept');
  const different = { code: 'RAFT_DIRECTORY_UNUSABLE', message: /belong to different clusters/ };
  await t.rejects(openStore(b), different);
  await sole.close();

  await using founder = await openStore(b);
  await using again = await openStore({ ...a, members: { a: members['a'] ?? '' } });
  await t.rejects(founder.ended, { message: different.message });
  await again.close();

  rmSync(b.directory, { recursive: true });
  const signal = AbortSignal.timeout(50);
  await t.rejects(openStore({ ...b, join: true, signal }), { name: 'TimeoutError' });
  const [first, second] = await Promise.all([openStore(a), openStore({ ...b, join: true })]);
  t.equal(await valueOf(second, 'key'), 'kept');
  await Promise.all([first.close(), second.close()]);
});

t.test('an opening that is aborted leaves the directory free', async (t) => {
  const directory = t.testdir();
  const controller = new AbortController();
  const opening = openStore({ directory, signal: controller.signal });
  // The member's process has been started by now.
  controller.abort();
  await t.rejects(opening, { name: 'AbortError' });
  await using store = await openStore({ directory });
  t.equal(await valueOf(store, 'key'), undefined);
});

t.test('a program exits after close, as CommonJS or as a module', async (t) => {
  const program = `
    const { openStore } = LOAD;
    for (const store of [await openStore(), await openStore({ directory: process.argv[1] })]) {
      await store.lock('lock');
      await store.close();
      console.log('closed');
    }`;
  const programs = {
    commonjs: `(async () => { ${program.replace('LOAD', "require('keelson/store')")} })()`,
    module: program.replace('LOAD', "await import('keelson/store')"),
  };
  const directory = t.testdir();
  for (const [type, code] of Object.entries(programs)) {
    const args = [`--input-type=${type}`, '-e', code, directory];
    const { stdout } = await run(process.execPath, args, { cwd: packageRoot() });
    t.equal(stdout, 'closed\nclosed\n');
  }
});

t.test('a join outlasts a leader that has not heard from the learner lately', async (t) => {
  const reasons = ['notCaughtUp', 'quorumUnreachable', 'tooManyVoters'];
  const store = {
    memberList: () => ({ members: [] }),
    ready: () => undefined,
    memberPromote: () => {
      throw storeError('STORE_MEMBER_REFUSED', 'no', { details: { reason: reasons.shift() } });
    },
  };
  const member = { memberId: 'a', add: () => Promise.resolve() };
  const joined = joinCluster(store as never, member, new RealClock(), undefined);
  await t.rejects(joined, { code: 'STORE_MEMBER_REFUSED', details: { reason: 'tooManyVoters' } });
});

t.test('a store in memory keeps the backup of another, and replaces its own', async (t) => {
  const path = join(t.testdir(), 'backup');
  const [first, second] = await Promise.all([openStore(), openStore()]);
  t.teardown(() => Promise.all([first.close(), second.close()]));
  await first.values('/').set('precious', 1);
  for (const value of [1, 2]) await second.values('/').set('other', value);
  await first.saveSnapshot(path);
  t.equal((await second.saveSnapshot(path)).kept, `${path}.replaced`);
  t.equal((await second.saveSnapshot(path)).kept, undefined);
});
