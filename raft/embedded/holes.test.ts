/** Members of a cluster whose logs have holes that their snapshots do not cover (R65). */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { EmbeddedCluster as Cluster } from '../test-support/embedded-cluster';
import { punchHoles } from '../test-support/holes';
import { repairLog, type RepairResult } from '../wal';
import { decodeSnapshotFile } from './snapshot-file';

const NAMES = ['a', 'b', 'c'];
const NO_SNAPSHOTS = { snapshotEveryEntries: 1_000 };

function found(seed: string): Promise<Cluster> {
  return Cluster.start(seed, { a: NO_SNAPSHOTS, b: NO_SNAPSHOTS, c: NO_SNAPSHOTS });
}

/** Stops a member, and erases an entry from its log. */
function damage(cluster: Cluster, name: string, index: number): void {
  cluster.powerCut(name);
  const disk = cluster.disks.get(name)!;
  const files = disk.snapshot();
  let count = 0;
  for (const [path, bytes] of files) if (path.endsWith('.wal')) count += punchHoles(bytes, [index]);
  if (count === 0) throw new Error(`${name} has no entry ${index}`);
  disk.restore(files);
}

async function repair(
  cluster: Cluster,
  name: string,
  isLossAccepted = false,
  others = NAMES.filter((each) => each !== name),
): Promise<RepairResult> {
  const process = cluster.simulator.process('repair');
  const diskOf = (each: string) => cluster.disks.get(each)!.of(process);
  const disk = diskOf(name);
  const { clusterId, meta } = decodeSnapshotFile((await cluster.run(disk.readFile('snapshot')))!)!;
  return cluster.run(
    repairLog({
      disk,
      directory: 'wal',
      clusterId,
      memberId: '',
      applied: meta,
      isLossAccepted,
      clock: process.clock,
      random: cluster.simulator.random,
      logger: nullLogger,
      from: others.map((each) => ({
        disk: diskOf(each),
        location: each,
      })),
    }),
  );
}

async function hasLeaderSoon(cluster: Cluster): Promise<boolean> {
  await cluster.simulator.runFor(5_000);
  return [...cluster.lives.values()].some(({ member }) => member.status().isLeader);
}

t.test('the leader resends what one or two members have lost', async (t) => {
  for (const damaged of [[1], [0], [0, 1], [1, 2]]) {
    const cluster = await found(`resend ${damaged.join()}`);
    await cluster.fill(20);
    const items = await cluster.items('a');
    await cluster.simulator.runFor(500);
    const roles = cluster.roles();
    const names = damaged.map((role) => roles[role]!);
    for (const name of names) damage(cluster, name, 10);
    for (const name of names) await cluster.start(name, NO_SNAPSHOTS);
    await cluster.simulator.runFor(3_000);
    for (const name of NAMES) t.same(await cluster.items(name), items);
    t.equal(await cluster.run(cluster.at(names[0]!).propose('more')), items.length + 1);
  }
});

t.test('a member that lost committed entries elects no member that lacks them', async (t) => {
  // The member that is behind has fewer entries than the cut log, or more.
  for (const early of [0, 10]) {
    const cluster = await found(`vote ${early}`);
    await cluster.fill(early);
    const [leader, follower, behind] = cluster.roles();
    cluster.powerCut(behind);
    await cluster.fill(20);
    const items = await cluster.items(leader);
    cluster.powerCut(leader);
    damage(cluster, follower, 10);
    await cluster.start(follower, NO_SNAPSHOTS);
    cluster.powerCut(follower);
    for (const name of [follower, behind]) await cluster.start(name, NO_SNAPSHOTS);
    t.notOk(await hasLeaderSoon(cluster), 'also after a restart');
    await cluster.start(leader, NO_SNAPSHOTS);
    t.ok(await hasLeaderSoon(cluster));
    for (const name of NAMES) t.same(await cluster.items(name), items);
  }
});

/** Damages every member, and lets them find that none can lead. */
async function allDamaged(holes: readonly number[]): Promise<[Cluster, string[]]> {
  const cluster = await found(`all ${holes.join()}`);
  await cluster.fill(20);
  const items = await cluster.items('a');
  await cluster.simulator.runFor(500);
  for (const [i, name] of NAMES.entries()) damage(cluster, name, holes[i]!);
  for (const name of NAMES) await cluster.start(name, NO_SNAPSHOTS);
  if (await hasLeaderSoon(cluster)) throw new Error('a member that lacks entries leads');
  for (const name of NAMES) cluster.powerCut(name);
  return [cluster, items];
}

t.test('members that are all damaged fill their holes from each other', async (t) => {
  const [cluster, items] = await allDamaged([15, 16, 22]);
  t.match(await repair(cluster, 'a'), { isComplete: true, lostEntries: 0 });
  for (const name of NAMES) await cluster.start(name, NO_SNAPSHOTS);
  t.ok(await hasLeaderSoon(cluster), 'one repaired member is enough');
  for (const name of NAMES) t.same(await cluster.items(name), items);
});

t.test('an entry that every member has lost is given up only on request', async (t) => {
  const [cluster, items] = await allDamaged([22, 22, 22]);
  await t.rejects(repair(cluster, 'a'), /not applied: index 22\..*--accept-loss/);
  for (const name of NAMES) t.match(await repair(cluster, name, true), { lastIndex: 21 }, name);
  for (const name of NAMES) await cluster.start(name, NO_SNAPSHOTS);
  t.ok(await hasLeaderSoon(cluster));
  const left = await cluster.items('a');
  t.ok(left.length > 1 && left.length < items.length);
  for (const name of NAMES) t.same(await cluster.items(name), items.slice(0, left.length));
});

t.test('R70 a sole voter does not start without the last batch that it has synced', async (t) => {
  const cluster = await Cluster.start('lost end', { a: NO_SNAPSHOTS });
  await cluster.simulator.runFor(100);
  cluster.powerCut('a');
  const disk = cluster.disks.get('a')!;
  const segment = disk.inode(disk.paths().findLast((path) => path.endsWith('.wal'))!);
  segment.damage(segment.lastWrite.from, Infinity, (bytes) => bytes.fill(0));
  await t.rejects(cluster.start('a'), { code: 'RAFT_LOG_DAMAGED', message: /synced up to index/ });
  t.match(await repair(cluster, 'a', true, []), { isComplete: false });
  await cluster.start('a');
  t.notOk((await cluster.items('a')).includes('first'));
});

t.test('R70 one of three voters spares its disk that record', async (t) => {
  const cluster = await found('no record');
  await cluster.simulator.runFor(100);
  t.notOk([...cluster.disks.values()].some((disk) => disk.find('wal/synced-end')));
});
