/**
 * Goal: members whose logs have diverged stop, and keep their data (R72 to R74). Method: `a` and
 * `b` take writes while `c` is down. Then `b` is put back to a copy, and elects a leader with `c`.
 */
import t from 'tap';
import { RAFT_UP } from '../core';
import { RAFT_LIMITS } from '../limits';
import { EmbeddedCluster, type EmbeddedVariant } from '../test-support/embedded-cluster';

const SPLIT = {
  code: 'RAFT_DIRECTORY_UNUSABLE',
  message: /have different histories: .*Neither history was changed.*"Two histories"/,
};
const NEVER_CAMPAIGNS = campaignsAfter(100_000);

function campaignsAfter(ticks: number): EmbeddedVariant {
  return { settings: { ...RAFT_UP, isFirstCampaignAtOnce: false, electionTimeoutTicks: ticks } };
}

/** Leaves all members down. With `sameTerm`, the copy has not seen the term of the lost write. */
async function withOldCopy(seed: string, { sameTerm = true, isStopped = false } = {}) {
  const cluster = await EmbeddedCluster.start(seed);
  const { simulator, disks } = cluster;
  await simulator.runFor(500);
  for (const name of ['a', 'b', 'c']) cluster.powerCut(name);
  let copy = disks.get('b')!.snapshot();
  // A snapshot would store the commit too.
  await cluster.start('a', { snapshotEveryEntries: 1_000 });
  await cluster.start('b', NEVER_CAMPAIGNS);
  await cluster.run(cluster.at('a').propose('second'));
  await simulator.runFor(100);
  if (!sameTerm) copy = disks.get('b')!.snapshot();
  await cluster.run(cluster.at('a').propose('acknowledged'));
  cluster.powerCut('b');
  if (isStopped) await cluster.run(cluster.at('a').stop());
  else await simulator.runFor(1_500);
  cluster.powerCut('a');
  disks.get('b')!.restore(copy);
  return cluster;
}

async function writeOtherHistory(cluster: EmbeddedCluster, count: number): Promise<void> {
  for (const name of ['b', 'c']) await cluster.start(name);
  await cluster.fill(count);
}

async function expectStop(cluster: EmbeddedCluster, proof: RegExp, t: Tap): Promise<void> {
  await cluster.simulator.runFor(3_000);
  const { failure, state } = cluster.life('a');
  t.match(failure, SPLIT);
  t.match(String(failure), proof);
  t.match(cluster.disks.get('a')!.paths().join(), /\brejected\b/);
  t.same(state.items, ['first', 'second', 'acknowledged']);
  const others = ['b', 'c'].flatMap((name) => cluster.life(name).failure ?? []);
  t.match(others, [SPLIT], 'the other side stops too');
}

function failuresOf({ lives }: EmbeddedCluster): unknown[] {
  return [...lives.values()].flatMap(({ failure }) => failure ?? []);
}

type Tap = Pick<typeof t, 'match' | 'same'>;

for (const count of [1, 60]) {
  const how = count === 1 ? 'entries' : 'a snapshot';
  t.test(`R72 an old copy wins the same term, and would send ${how}`, async (t) => {
    const cluster = await withOldCopy(`same ${count}`);
    await writeOtherHistory(cluster, count);
    await cluster.start('a');
    await expectStop(cluster, /term \d+ has two leaders/, t);
  });

  t.test(`R72 R74 an old copy ends a term early, and would send ${how}`, async (t) => {
    const cluster = await withOldCopy(`later ${count}`, { sameTerm: false });
    await writeOtherHistory(cluster, count);
    await cluster.start('a');
    await expectStop(cluster, /only one of them has committed entry/, t);
  });
}

t.test('R74 a member that stops right after a write knows it to be committed', async (t) => {
  const cluster = await withOldCopy('stopped', { sameTerm: false, isStopped: true });
  await writeOtherHistory(cluster, 1);
  await cluster.start('a');
  await expectStop(cluster, /only one of them has committed entry/, t);
});

t.test('R71 a member that was stopped still rejects the old copy', async (t) => {
  const cluster = await withOldCopy('remembered', { isStopped: true });
  for (const name of ['a', 'b']) await cluster.start(name);
  await t.rejects(cluster.run(cluster.at('b').propose('other')), { message: /but had reached/ });
  await cluster.start('c');
  t.same(await cluster.items('a'), ['first', 'second', 'acknowledged']);
});

t.test('R73 the proof outlasts snapshots, restarts and further elections', async (t) => {
  const cluster = await withOldCopy('long ago');
  for (let round = 0; round < 4; round++) {
    if (round > 0) for (const name of ['b', 'c']) cluster.powerCut(name);
    await writeOtherHistory(cluster, 30);
  }
  await cluster.start('a');
  await expectStop(cluster, /term \d+ has two leaders/, t);
});

t.test('R73 a member that has missed too many terms keeps its log until told', async (t) => {
  const cluster = await withOldCopy('beyond recall', { sameTerm: false });
  await writeOtherHistory(cluster, 1);
  for (let round = 0; round <= RAFT_LIMITS.termStartsMax; round++) {
    const [leader, follower] = cluster.roles();
    await cluster.run(cluster.at(leader).transferLeadership(follower));
  }
  for (let starts = 0; starts < 2; starts++) {
    const life = await cluster.start('a');
    await cluster.simulator.runFor(1_000);
    t.match(life.failure, { code: SPLIT.code, message: /missed 512 terms.*wal\/lineage/ });
    cluster.powerCut('a');
  }
  t.same(failuresOf(cluster), [], 'the others go on');
  const files = cluster.disks.get('a')!.snapshot();
  t.ok([...files.values()].some((bytes) => Buffer.from(bytes).includes('acknowledged')));
  files.delete('wal/lineage');
  cluster.disks.get('a')!.restore(files);
  await cluster.start('a');
  t.same(await cluster.items('a'), ['first', 'second', 'item 0']);
});

t.test('R73 a member that has caught up by a snapshot has the proof too', async (t) => {
  const cluster = await withOldCopy('passed on');
  await writeOtherHistory(cluster, 60);
  await cluster.start('d');
  await cluster.run(cluster.at('b').addMember('d', 'd:1', { learner: true }));
  await cluster.items('d');
  for (const name of ['b', 'c', 'd']) cluster.powerCut(name);
  for (const name of ['a', 'd']) await cluster.start(name);
  await cluster.simulator.runFor(3_000);
  for (const name of ['a', 'd']) t.match(cluster.life(name).failure, SPLIT);
});

t.test('R72 the logs diverge while the links are open', async (t) => {
  const cluster = await withOldCopy('open links');
  for (const name of ['a', 'b']) await cluster.start(name, NEVER_CAMPAIGNS);
  await cluster.start('c', campaignsAfter(2_000 / RAFT_UP.tickMs));
  await cluster.simulator.runFor(1_500);
  // Its responses would tell the others of its term.
  for (const name of ['b', 'c']) cluster.network.clog('a', name);
  await cluster.simulator.runUntil('stops', () => cluster.life('a').failure !== undefined);
  cluster.network.heal();
  await expectStop(cluster, /term \d+ has two leaders/, t);
});

t.test('R72 a member of an earlier founding stops no member', async (t) => {
  const cluster = await EmbeddedCluster.start('earlier founding');
  await cluster.start('d');
  await cluster.run(cluster.at('a').addMember('d', 'd:1'));
  await cluster.fill(20);
  for (const name of ['a', 'b', 'c', 'd']) cluster.powerCut(name);
  for (const name of cluster.founders) {
    cluster.disks.delete(name);
    await cluster.start(name);
  }
  await cluster.fill(1);
  await cluster.start('d');
  await cluster.simulator.runFor(3_000);
  t.same(failuresOf(cluster), []);
  t.same(await cluster.items('a'), ['item 0']);
});

t.test('R72 an added member that has founded its own cluster stops no member', async (t) => {
  const cluster = await EmbeddedCluster.start('own cluster');
  await cluster.start('d', { isJoining: false, members: new Map([['d', 'd:1']]) });
  await cluster.run(cluster.at('d').propose('own'));
  await cluster.run(cluster.at('a').addMember('d', 'd:1', { learner: true }));
  await cluster.simulator.runFor(20_000);
  t.same(failuresOf(cluster), []);
  t.same([await cluster.items('a'), await cluster.items('d')], [['first'], ['own']]);
  const added = cluster.at('a').status().members.at(-1);
  t.match(added, { id: 'd', connectionError: /different histories.*new directory/ });
  cluster.powerCut('d');
  cluster.disks.delete('d');
  await cluster.start('d');
  await cluster.simulator.runFor(3_000);
  t.same(await cluster.items('d'), ['first'], 'its first log was not recorded');
});

t.test('R72 an uncommitted tail is replaced as ever, also by a snapshot', async (t) => {
  for (const count of [1, 60]) {
    const cluster = await EmbeddedCluster.start(`tail ${count}`);
    const [leader, ...others] = cluster.roles();
    cluster.network.partition([leader], others);
    await t.rejects(cluster.run(cluster.at(leader).propose('never committed')));
    cluster.powerCut(leader);
    await cluster.fill(count);
    cluster.network.heal();
    await cluster.start(leader);
    t.equal((await cluster.items(leader)).length, 1 + count);
  }
});

t.test('R73 a damaged, missing or outdated lineage causes no alarm', async (t) => {
  const cluster = await EmbeddedCluster.start('damage');
  await cluster.items('c');
  const outdated = cluster.disks.get('c')!.snapshot().get('wal/lineage')!;
  for (const name of ['a', 'b', 'c']) cluster.powerCut(name);
  for (const name of ['a', 'b', 'c']) await cluster.start(name);
  await cluster.fill(1);
  const change = (name: string, edit: (files: Map<string, Uint8Array>) => unknown): void => {
    cluster.powerCut(name);
    const files = cluster.disks.get(name)!.snapshot();
    edit(files);
    cluster.disks.get(name)!.restore(files);
  };
  const flipIds = (bytes: Uint8Array) => bytes.map((byte, at) => byte ^ Number(at % 64 === 33));
  change('a', (files) => files.set('wal/lineage', flipIds(files.get('wal/lineage')!)));
  await cluster.start('a');
  await cluster.fill(1);
  change('b', (files) => files.delete('wal/lineage'));
  change('c', (files) => files.set('wal/lineage', outdated));
  for (const name of ['b', 'c']) await cluster.start(name);
  await cluster.fill(1);
  for (const name of ['a', 'b', 'c']) t.equal((await cluster.items(name)).length, 4);
});

t.test('R67 R73 no space for the lineage delays only the lineage', async (t) => {
  const cluster = new EmbeddedCluster('no space', ['a']);
  await cluster.start('a', campaignsAfter(10));
  const disk = cluster.disks.get('a')!;
  disk.beforeChange = (_operation, path) => {
    if (path === 'wal/lineage') throw Object.assign(new Error('full'), { code: 'ENOSPC' });
  };
  await cluster.fill(2);
  t.notOk(disk.snapshot().get('wal/lineage')?.length);
  disk.beforeChange = () => undefined;
  await cluster.simulator.runFor(1_000);
  await cluster.fill(1);
  t.ok(disk.snapshot().get('wal/lineage')?.length);
});
