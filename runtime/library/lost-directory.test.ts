/** A founder of either library that restarts without its directory (R66). */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { startRaftNode } from '../raft-entry';
import { openStore } from '../store-entry';
import { freeMembers, memberOptions } from './store/test-support';

const unusable = (message: RegExp) => ({ code: 'RAFT_DIRECTORY_UNUSABLE', message });
const REJECTED = unusable(/cluster rejects .* empty or an old copy/);
const NO_BOOTSTRAP = unusable(/"bootstrap" is false/);
/** It dials several times while a member with the default profile listens. */
const JOINER = { join: true, bootstrap: false, profile: 'up' };

async function setUp(t: Test) {
  const [root, all] = [t.testdir(), await freeMembers('a', 'b', 'c')];
  const only = (ids: string) =>
    Object.fromEntries(Object.entries(all).filter(([id]) => ids.includes(id)));
  const start = async (id: string, ids: string, extra: object = {}) => {
    let count = 0;
    const node = await startRaftNode({
      ...{ id, members: only(ids), directory: join(root, id), logger: nullLogger, ...extra },
      apply: (n: number) => (count += n),
      snapshot: () => count,
      restore: (saved) => (count = saved),
    });
    node.ended.catch(() => undefined);
    return node;
  };
  const open = (id: string, ids: string, extra: object = {}) =>
    openStore({ ...memberOptions(root, id, only(ids)), ...extra });
  const lose = (path: string) => rmSync(join(root, path), { recursive: true });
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
  for (const attempt of ['first', 'second']) {
    await using empty = await start('a', 'a');
    const calls: Promise<unknown>[] = [empty.propose(1), empty.read(() => 0), empty.ended];
    await Promise.all(calls.map((call) => t.rejects(call, REJECTED, attempt)));
  }
});

t.test('startRaftNode: two empty founders of three form no quorum', async (t) => {
  const { start, lose } = await setUp(t);
  await using c = await start('c', 'abc');
  for (const id of ['a', 'b']) {
    await using node = await start(id, 'abc');
    await node.propose(1);
  }
  for (const id of ['a', 'b']) lose(id);
  await Promise.all(
    ['a', 'b'].map(async (id) => {
      await using empty = await start(id, 'abc');
      await t.rejects(empty.propose(1), REJECTED);
    }),
  );
  await c.stop();
  t.equal(await c.ended, 'stopped', 'the member that rejects them keeps running');
});

t.test(
  'startRaftNode: a request that waits for the peers can be aborted, or finish in stop',
  async (t) => {
    await using node = await (await setUp(t)).start('a', 'a');
    const controller = new AbortController();
    const aborted = node.propose(9, { signal: controller.signal });
    const pending = node.propose(1).catch((error: unknown) => (error as { code: string }).code);
    controller.abort();
    await t.rejects(aborted, { name: 'AbortError' });
    await node.stop();
    t.match(String(await pending), /^(1|RAFT_OUTCOME_UNKNOWN)$/, 'unknown if the disk is slow');
  },
);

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
  await t.rejects(open('a', 'a'), REJECTED);
  lose('a');
  await t.rejects(open('a', 'a', { cluster: 'other' }), unusable(/different clusters/));
});

t.test('startRaftNode: a directory of an earlier cluster does not stop the majority', async (t) => {
  const { start, lose } = await setUp(t);
  {
    await using old = await start('c', 'abc');
    await using peer = await start('a', 'abc');
    for (let i = 0; i < 3; i++) await peer.propose(1);
    await old.snapshot();
  }
  lose('a');
  await using a = await start('a', 'abc');
  await using b = await start('b', 'abc');
  await a.propose(1);
  await Promise.all([a.stop(), b.stop()]);
  await using stale = await start('c', 'abc');
  await using restarted = await start('a', 'abc', { requestTimeoutMs: 100 });
  await t.rejects(restarted.propose(1), { code: 'RAFT_NO_LEADER', message: /log ID mismatch/ });
  await Promise.all([stale.stop(), restarted.stop()]);
  t.equal(await restarted.ended, 'stopped');
});
