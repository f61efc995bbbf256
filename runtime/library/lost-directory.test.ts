/** A founder of either library that restarts without its directory (R66). */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { hasCode } from '../../base/error';
import { nullLogger } from '../../base/ports/logger';
import { salvageRaftState, startRaftNode } from '../raft-entry';
import { openStore } from '../store-entry';
import { freeMembers, memberOptions } from './store/test-support';

const unusable = (message: RegExp) => ({ code: 'RAFT_DIRECTORY_UNUSABLE', message });
const REJECTED = unusable(/cluster rejects .* empty or an old copy/);
const FOREIGN = unusable(/different clusters/);
const NO_BOOTSTRAP = unusable(/"bootstrap" is false/);
/** A joiner that dials several times while a member with the default profile listens. */
const JOINER = { join: true, bootstrap: false, profile: 'up' };

/**
 * Repeats `attempt` until it fails as expected: on a loaded machine, a peer can miss the time for
 * which a member listens. `peer-verdict.test.ts` tests that time. A rejection of the directory is
 * final, so that a wrong reason fails the test.
 */
async function failsOnceHeard(
  t: Test,
  expected: { code: string; message: RegExp },
  attempt: () => Promise<unknown>,
) {
  let outcome: unknown;
  const isFinal = () =>
    hasCode(outcome, 'RAFT_DIRECTORY_UNUSABLE') || expected.message.test(String(outcome));
  for (let i = 0; i < 20 && !isFinal(); i++) {
    outcome = await attempt().catch((error: unknown) => error);
  }
  t.match(outcome, expected);
}

async function setUp(t: Test) {
  const root = t.testdir();
  const all = await freeMembers('a', 'b', 'c');
  const only = (ids: string) =>
    Object.fromEntries(Object.entries(all).filter(([id]) => ids.includes(id)));
  const start = async (id: string, ids: string, extra: object = {}) => {
    let count = 0;
    const node = await startRaftNode({
      id,
      members: only(ids),
      directory: join(root, id),
      bootstrap: true,
      logger: nullLogger,
      ...extra,
      apply: (n: number) => (count += n),
      snapshot: () => count,
      restore: (saved) => (count = saved),
    });
    node.ended.catch(() => undefined);
    return node;
  };
  const open = (id: string, ids: string, extra: object = {}) =>
    openStore({ ...memberOptions(root, id, only(ids)), ...extra });
  const lose = (path: string) => rmSync(join(root, path), { recursive: true, force: true });
  return { root, all, start, open, lose };
}

t.test('startRaftNode: a sole founder serves nothing if a peer dials it', async (t) => {
  const { all, start, lose } = await setUp(t);
  await using b = await start('b', 'ab', JOINER);
  await using a = await start('a', 'a');
  await a.addMember('b', all['b']!);
  await a.stop();
  await using restarted = await start('a', 'a', { bootstrap: false });
  t.equal(await b.propose(1), 1);
  await restarted.stop();

  lose('a');
  await t.rejects(start('a', 'a', { bootstrap: false }), NO_BOOTSTRAP);
  for (let starts = 0; starts < 2; starts++) {
    await failsOnceHeard(t, FOREIGN, async () => {
      await using foreign = await start('a', 'a', { cluster: 'other' });
      await foreign.read(() => 0);
    });
  }
  await failsOnceHeard(t, REJECTED, async () => {
    lose('a');
    await using empty = await start('a', 'a');
    await empty.propose(1).finally(() => t.rejects(empty.ended, REJECTED));
  });
  await b.stop();
  await t.rejects(start('a', 'a', { bootstrap: false }), REJECTED, 'also while the peer is down');
  lose('a/rejected');
  await using overridden = await start('a', 'a', { profile: 'up' });
  t.equal(await overridden.propose(1), 1);
  await overridden.stop();

  await using caller = await start('c', 'ac', { ...JOINER, cluster: 'other' });
  await using withData = await start('a', 'a');
  t.equal(await withData.propose(1), 2, 'with data, it ignores a caller of another cluster');
  await caller.stop();
});

t.test('salvageRaftState gives a state that founds a new cluster', async (t) => {
  const { root, all, start } = await setUp(t);
  let count = 0;
  const apply = (n: number) => (count += n);
  const restore = (saved: number) => (count = saved);
  const salvage = (id: string) => salvageRaftState({ directory: join(root, id), apply, restore });
  await using a = await start('a', 'a', { profile: 'up' });
  await a.propose(5);
  await t.rejects(salvage('a'), unusable(/is locked/));
  await t.rejects(salvage('typo'), unusable(/does not exist/));
  t.notOk(existsSync(join(root, 'typo')));
  await a.stop();
  await salvage('a');
  await using c = await startRaftNode({
    id: 'c',
    cluster: 'second',
    members: { c: all['c']! },
    directory: join(root, 'c'),
    bootstrap: true,
    profile: 'up',
    apply,
    restore,
    snapshot: () => count,
  });
  await using b = await start('b', 'bc', { ...JOINER, cluster: 'second' });
  await c.addMember('b', all['b']!);
  t.equal(await b.propose(2), 7);
});

t.test('startRaftNode: two empty founders of three form no quorum', async (t) => {
  const { start, lose } = await setUp(t);
  await using c = await start('c', 'abc');
  {
    await using a = await start('a', 'abc');
    await using b = await start('b', 'abc');
    for (const node of [a, b, c]) await node.propose(1);
  }
  await Promise.all(
    ['a', 'b'].map((id) =>
      failsOnceHeard(t, REJECTED, async () => {
        lose(id);
        await using empty = await start(id, 'abc');
        await empty.propose(1);
      }),
    ),
  );
  await c.stop();
  t.equal(await c.ended, 'stopped', 'the member that rejects them keeps running');
});

t.test('openStore: two empty founders of three wait for the third, and name it', async (t) => {
  const { root, open, lose } = await setUp(t);
  const stores = await Promise.all(['a', 'b', 'c'].map((id) => open(id, 'abc', { profile: 'up' })));
  for (const store of stores) await store.put('key', 'kept');
  await Promise.all(stores.map((store) => store.close()));
  for (const id of ['a', 'b']) lose(id);
  await using a = await open('a', 'abc', { profile: 'up', requestTimeoutMs: 300 });
  await using b = await open('b', 'abc', { profile: 'up' });
  await t.rejects(a.get('key'), /needs every member, but c at .* does not respond.* Start all/);
  await using c = await open('c', 'abc', { profile: 'up', bootstrap: false });
  for (const store of [a, b]) await t.rejects(store.ended, /already started once/);
  t.notOk(existsSync(join(root, 'a/wal')));
  t.equal((await c.status()).name, 'c');
});

t.test('openStore: a founding that has begun goes on with "bootstrap: false"', async (t) => {
  const { root, open } = await setUp(t);
  await t.rejects(open('a', 'ab', { bootstrap: false }), NO_BOOTSTRAP);
  mkdirSync(join(root, 'a'));
  const id = '0000000000000001';
  const record = { clusterId: id, memberId: id, unusedLogId: id, logs: [] };
  writeFileSync(join(root, 'a/first-start.json'), JSON.stringify(record));
  const [a, b] = await Promise.all([open('a', 'ab', { bootstrap: false }), open('b', 'ab')]);
  await t.resolves(a.put('key', ''));
  await Promise.all([a.close(), b.close()]);
});

t.test('openStore: a sole founder does not open if a peer dials it', async (t) => {
  const { root, open, lose } = await setUp(t);
  await using a = await open('a', 'a');
  await using b = await open('b', 'ab', JOINER);
  await a.close();
  await using restarted = await open('a', 'a', { bootstrap: false });
  await b.put('key', '');
  await restarted.close();

  lose('a');
  await t.rejects(open('a', 'a', { bootstrap: false }), NO_BOOTSTRAP);
  await t.rejects(openStore({ directory: join(root, 'a'), bootstrap: false }), NO_BOOTSTRAP);
  t.notOk(existsSync(join(root, 'a')));
  const openEmpty = async (extra: object) => {
    lose('a');
    await (await open('a', 'a', extra)).close();
  };
  await failsOnceHeard(t, FOREIGN, () => openEmpty({ cluster: 'other' }));
  await failsOnceHeard(t, REJECTED, () => openEmpty({}));
  await b.close();
  await t.rejects(open('a', 'a', { bootstrap: false }), REJECTED, 'also while the peer is down');
});

t.test('startRaftNode: a directory of an earlier cluster does not stop the majority', async (t) => {
  const { root, start, lose } = await setUp(t);
  {
    await using old = await start('c', 'abc');
    await using peer = await start('a', 'abc');
    await using third = await start('b', 'abc');
    for (const node of [peer, third, old]) await node.propose(1);
    await old.snapshot();
  }
  for (const id of ['a', 'b']) lose(id);
  await using a = await start('a', 'abc');
  await using b = await start('b', 'abc');
  await using c = await start('c', 'abc', { directory: join(root, 'current') });
  await c.propose(1);
  for (const node of [a, b]) await node.propose(0);
  await Promise.all([a.stop(), b.stop(), c.stop()]);
  await using stale = await start('c', 'abc');
  await using restarted = await start('a', 'abc', { requestTimeoutMs: 100 });
  await failsOnceHeard(t, { code: 'RAFT_NO_LEADER', message: /log ID mismatch/ }, () =>
    restarted.propose(1),
  );
  await using second = await start('b', 'abc');
  t.equal(await second.propose(1), 2);
  await Promise.all([stale.stop(), restarted.stop()]);
  t.equal(await restarted.ended, 'stopped');
});

t.test('openStore: a directory of another cluster does not stop the majority', async (t) => {
  const { root, open, lose } = await setUp(t);
  const write = async (...ids: string[]) => {
    const stores = await Promise.all(
      ids.map((id) => open(id, 'abc', { requestTimeoutMs: 60_000 })),
    );
    for (const store of stores) await store.put('key', '');
    await Promise.all(stores.map((store) => store.close()));
  };
  await write('a', 'b', 'c');
  for (const id of ['a', 'b']) lose(id);
  renameSync(join(root, 'c'), join(root, 'stale'));
  await write('c', 'a', 'b');
  await using stale = await open('c', 'abc', { directory: join(root, 'stale') });
  stale.ended.catch(() => undefined);
  // Alone first, since the two together stop the stale member.
  await (await open('a', 'abc')).close();
  await t.resolves(write('a', 'b'), 'an earlier one with the same id');
  await stale.close();
  lose('c');
  await using foreign = await open('c', 'c', { profile: 'up' });
  await t.resolves(write('a', 'b'), 'one with another id');
  await foreign.close();
});

t.test('openStore: founders of a second cluster fail even after an election', async (t) => {
  const { open, lose } = await setUp(t);
  {
    await using b = await open('b', 'abc', { requestTimeoutMs: 60_000 });
    await using c = await open('c', 'abc', { requestTimeoutMs: 60_000 });
    await using a = await open('a', 'abc', { requestTimeoutMs: 60_000 });
    await Promise.all([a.ready(), b.ready(), c.ready()]);
  }
  lose('a');
  await using a = await open('a', 'a');
  await a.put('key', '');
  await failsOnceHeard(t, FOREIGN, async () => (await open('b', 'abc')).close());
});

t.test('in both libraries, "members" requires "bootstrap" or "join"', async (t) => {
  const { root, start, open } = await setUp(t);
  const required = { name: 'TypeError', message: /requires "bootstrap" or "join".*: false" if/ };
  for (const [id, begin] of [
    ['a', start],
    ['b', open],
  ] as const) {
    const without = (extra = {}): Promise<unknown> =>
      begin(id, 'abc', { bootstrap: undefined, ...extra });
    await t.rejects(without(), required);
    await t.rejects(without({ join: false }), required);
    t.notOk(existsSync(join(root, id)), 'nothing is created');
    for (const bootstrap of [true, false]) {
      await (await begin(id, id, { bootstrap }))[Symbol.asyncDispose]();
    }
    await t.rejects(without(), required, 'also at a restart');
  }
  await (await start('c', 'ac', { bootstrap: undefined, join: true })).stop();
  await (await openStore({ directory: join(root, 'alone') })).close();
});

t.test('both libraries warn if the options of a first start stay', async (t) => {
  const { start, open } = await setUp(t);
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  for (const [id, begin, first] of [
    ['a', start, { bootstrap: true }],
    ['b', open, { bootstrap: true }],
    ['c', start, { bootstrap: false, join: true }],
  ] as const) {
    const counts = [];
    for (const options of [first, first, { bootstrap: false }]) {
      await (
        await begin(id, id === 'c' ? 'ac' : id, { ...options, logger })
      )[Symbol.asyncDispose]();
      counts.push(warnings.splice(0).filter((each) => each.includes('acknowledged')).length);
    }
    t.strictSame(counts, [0, 1, 0], id);
  }
});

t.test('openStore: the state of an earlier store does not take the WAL of a new one', async (t) => {
  const root = t.testdir();
  const earlier = join(root, 'earlier');
  const directory = join(root, 'data');
  const run = async (at: string, keys: number) => {
    await using store = await openStore({ directory: at, logger: nullLogger });
    for (let i = 0; i < keys; i++) await store.put(`/${i}`, at);
  };
  await run(earlier, 2);
  await run(directory, 9);
  await t.resolves(run(directory, 0), 'its own state does');
  rmSync(join(directory, 'state'), { recursive: true });
  cpSync(join(earlier, 'state'), join(directory, 'state'), { recursive: true });
  await t.rejects(run(directory, 0), /state and wal in .* are from different stores/);
});

t.test('openStore: members that all get new addresses serve', async (t) => {
  const root = t.testdir();
  for (const count of [1, 2]) {
    const members = await freeMembers('a', 'b', 'c');
    const stores = await Promise.all(
      Object.keys(members).map((id) => openStore(memberOptions(root, id, members))),
    );
    await stores[0]!.put(`/${count}`, '');
    t.equal((await stores[2]!.count({ prefix: '/' })).count, count);
    await Promise.all(stores.map((store) => store.close()));
  }
});
