/**
 * Goal: today's member never silently disagrees with a member of another release about an initial
 * state with shared references (R97).
 * Method: the state has one counter three times, and the first is raised by 5.
 */
import t, { type Test } from 'tap';
import { releaseFolder, whyUnavailable, type Release } from '../../upgrade/release';
import { MemberProcesses } from './member-processes';

type Version = Release | 'today';

const [COPIED, KEPT] = ['5,0,0', '5,5,5'];
const PATH = 'snapshot().counters[1] is a shared reference';
const skip = whyUnavailable('0.3.0') || whyUnavailable('0.4.0');

t.setTimeout(20 * 60_000);

/** Founds a cluster with a and b, and takes them through `versions`. c has yet to start. */
async function found(t: Test, versions: readonly Version[]) {
  const cluster = new MemberProcesses();
  t.teardown(() => cluster.destroy());
  await cluster.declare('a', 'b', 'c');
  const start = (id: string, version: Version, extra = {}) => {
    const from = version === 'today' ? undefined : releaseFolder(version);
    return cluster.start(id, { counters: 3, ...extra }, from);
  };
  for (const version of versions) for (const id of ['a', 'b']) await start(id, version);
  await cluster.call('a', 'size');
  await cluster.call('a', 'propose', { add: 5 });
  return { cluster, start };
}

const APART: readonly [Version[], Version, string][] = [
  [['0.3.0'], 'today', COPIED],
  [['today'], '0.3.0', KEPT],
  [['0.4.0', 'today'], '0.3.0', KEPT],
  [['0.3.0', 'today'], 'today', COPIED],
  [['0.3.0', 'today'], '0.4.0', COPIED],
];
for (const [majority, late, counters] of APART) {
  t.test(
    `a founder of ${late} serves nothing beside ${majority.join(' to ')}`,
    { skip },
    async (t) => {
      const { cluster, start } = await found(t, majority);
      await start('c', late, { requestTimeoutMs: 4_000 });
      await t.rejects(cluster.call('c', 'counters'), /shared reference on one member/);
      t.equal(await cluster.call('b', 'counters'), counters);
      t.match(await cluster.call(late === 'today' ? 'c' : 'a', 'log'), PATH);

      await cluster.call('a', 'removeMember', 'c');
      await cluster.declare('d');
      await start('d', 'today', { join: true });
      await cluster.call('a', 'addMember', 'd', cluster.addresses['d']!);
      t.equal(await cluster.call('d', 'counters'), counters, 'its replacement agrees');
    },
  );
}

const TOGETHER: readonly [Version[], Version, string][] = [
  [['0.4.0'], 'today', KEPT],
  [['today'], '0.4.0', KEPT],
  [['0.3.0', '0.4.0', 'today'], '0.3.0', COPIED],
];
for (const [majority, late, counters] of TOGETHER) {
  t.test(`a founder of ${late} agrees with ${majority.join(' to ')}`, { skip }, async (t) => {
    const { cluster, start } = await found(t, majority);
    for (const version of [late, '0.4.0', 'today'] as const) {
      await start('c', version);
      for (const id of ['a', 'c']) t.equal(await cluster.call(id, 'counters'), counters);
    }
  });
}

t.test('a peer of 0.4.0 that may have a directory of 0.3.0 is named', { skip }, async (t) => {
  const { cluster, start } = await found(t, ['0.3.0', '0.4.0']);
  await start('c', 'today');
  await cluster.call('c', 'size');
  t.match(await cluster.call('c', 'log'), /a peer cannot tell.*"peer":"[ab]".*counters\[1\]/);
});
