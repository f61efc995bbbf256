/**
 * Goal: today's member never silently disagrees with a member of another release about an initial
 * state with shared references (R97).
 * Method: the state has one counter three times, and the first is raised by 5.
 */
import { setTimeout } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { releaseFolder, whyUnavailable, type Release } from '../../upgrade/release';
import { MemberProcesses } from './member-processes';

type Version = Release | 'today';

const COPIED = '5,0,0';
const KEPT = '5,5,5';
const IDS = ['a', 'b', 'c'];
const skip = whyUnavailable('0.3.0') || whyUnavailable('0.4.0');

t.setTimeout(20 * 60_000);

async function declare(t: Test) {
  const cluster = new MemberProcesses();
  t.teardown(() => cluster.destroy());
  await cluster.declare('a', 'b', 'c');
  const start = (id: string, version: Version, extra = {}) => {
    const from = version === 'today' ? undefined : releaseFolder(version);
    return cluster.start(id, { counters: 3, ...extra }, from);
  };
  return { cluster, start };
}

/** Founds a cluster with a and b, and takes them through `versions`. c has yet to start. */
async function found(t: Test, versions: readonly Version[]) {
  const { cluster, start } = await declare(t);
  for (const version of versions) for (const id of ['a', 'b']) await start(id, version);
  await cluster.call('a', 'size');
  await cluster.call('a', 'propose', { add: 5 });
  return { cluster, start };
}

async function logged(cluster: MemberProcesses, id: string, line: RegExp): Promise<void> {
  const deadline = AbortSignal.timeout(60_000);
  while (!line.test(await cluster.call(id, 'log'))) {
    await setTimeout(50, undefined, { signal: deadline });
  }
}

const MIXED: readonly [Version[], Version, string][] = [
  [['0.3.0'], 'today', COPIED],
  [['today'], '0.3.0', KEPT],
  [['0.4.0', 'today'], '0.3.0', KEPT],
  [['0.3.0', '0.4.0'], 'today', COPIED],
  [['0.3.0', '0.4.0'], '0.4.0', COPIED],
];
for (const [majority, late, counters] of MIXED) {
  t.test(
    `a founder of ${late} is reported beside ${majority.join(' to ')}`,
    { skip },
    async (t) => {
      const { cluster, start } = await found(t, majority);
      await start('c', late);
      t.equal(await cluster.call('c', 'size'), 0, 'it serves');
      if (late === '0.4.0') for (const id of IDS) await cluster.call(id, 'snapshot');
      else await logged(cluster, late === 'today' ? 'c' : 'a', /does not report.*counters\[1\]/);

      for (const id of IDS) await start(id, 'today');
      for (const id of IDS) await logged(cluster, id, /members disagree.*counters\[1\]/);
      t.strictSame((await cluster.call('a', 'status')).stateDiffersFrom, ['c']);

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

t.test(
  'founders of three releases serve if the shared object never changes',
  { skip },
  async (t) => {
    const { cluster, start } = await declare(t);
    await Promise.all([start('a', '0.3.0'), start('b', '0.4.0'), start('c', 'today')]);
    await logged(cluster, 'c', /does not report/);
    for (const upgraded of ['a', 'b']) {
      for (const id of IDS) t.equal(await cluster.call(id, 'counters'), '0,0,0');
      await start(upgraded, 'today');
    }
    await cluster.call('a', 'size');
    const digests = await cluster.call('a', 'snapshotCalls');
    while ((await cluster.call('a', 'snapshotCalls')) < digests + 2) {
      await cluster.call('a', 'propose', { count: 1 });
    }
    for (const id of IDS) t.notMatch(await cluster.call(id, 'log'), 'disagree');
  },
);
