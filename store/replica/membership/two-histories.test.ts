/** A store's members stop at another history, and no restart or rebuild replaces one (R72). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../kv';
import { corrupt } from '../../mvcc';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';

const SPLIT = { code: 'RAFT_DIRECTORY_UNUSABLE', message: /have different histories/ };

/** Only `survivor` has the key "older", and only the other two have "newer". It is down. */
async function withTwoHistories(seed: string) {
  const cluster = new SimReplicas(seed, 3);
  const { simulator } = cluster;
  const [survivor, copied, lagging] = cluster.members as [SimMember, SimMember, SimMember];
  const run = <T>(work: Promise<T>): Promise<T> => simulator.runUntilSettled(work);
  const runWith = async (members: readonly SimMember[], key: string): Promise<void> => {
    for (const member of members) await cluster.start(member);
    const { kv } = (await cluster.leader()).replica!;
    await run(kv.optimisticPut(utf8(key), utf8(''), 0 as Revision));
    await simulator.runFor(1_500);
    for (const member of members) cluster.kill(member);
  };
  await runWith(cluster.members, 'common');
  const commonFiles = lagging.disk.snapshot();
  const files = copied.disk.snapshot();
  const { engines } = copied;
  copied.engines = engines.killed();
  await runWith([survivor, copied], 'older');
  copied.disk.restore(files);
  copied.engines = engines.killed();
  await runWith([copied, lagging], 'newer');
  for (const member of [copied, lagging]) await cluster.start(member);
  await cluster.leader();
  const operator = simulator.process('operator');
  const forgive = (member: SimMember) => run(member.disk.of(operator).remove('rejected'));
  // Without a quorum, a member that was killed may reject reads.
  const has = async ({ replica }: SimMember, key: string): Promise<boolean> => {
    await simulator.runFor(2_000);
    const request = { serializable: true, withSessions: true };
    const reading = await run(replica!.kv.openSnapshot(request));
    const pieces: Buffer[] = [];
    for (let piece; (piece = await run(reading.next()));) pieces.push(Buffer.from(piece));
    return Buffer.concat(pieces).includes(key);
  };
  return { cluster, survivor, copied, lagging, commonFiles, run, forgive, has };
}

t.test('both sides stop for good, and each keeps its writes', async (t) => {
  const { cluster, survivor, copied, forgive, has } = await withTwoHistories('stop');
  await cluster.start(survivor);
  await cluster.simulator.runFor(3_000);
  t.match(cluster.failures, [SPLIT, SPLIT]);
  for (const member of cluster.members) cluster.kill(member);
  await t.rejects(cluster.start(survivor), {
    message: /different histories.*file is DIR\/rejected$/,
  });
  cluster.kill(survivor);
  for (const member of [survivor, copied]) {
    await forgive(member);
    await cluster.start(member);
    const found = [await has(member, 'older'), await has(member, 'newer')];
    t.same(found, [member === survivor, member === copied]);
    cluster.kill(member);
  }
});

t.test('the newer history goes on once its files are deleted', async (t) => {
  const { cluster, survivor, copied, lagging, run, forgive } = await withTwoHistories('newer');
  await cluster.start(survivor);
  await cluster.simulator.runFor(3_000);
  for (const member of cluster.members) cluster.kill(member);
  for (const member of [copied, lagging]) await forgive(member);
  for (const member of [copied, lagging]) await cluster.start(member);
  t.equal(await run((await cluster.leader()).replica!.kv.currentRevision()), 3);
});

t.test('a corrupt state is not rebuilt from the other history', async (t) => {
  const { cluster, survivor, run } = await withTwoHistories('rebuild');
  cluster.mayRebuild = true;
  const { engines, disk } = survivor;
  engines.open = () => Promise.reject(corrupt('state', 'a test says so'));
  const before = { engine: engines.current, files: disk.snapshot() };
  await t.rejects(cluster.start(survivor), SPLIT);
  t.same([engines.current === before.engine, engines.count], [true, 1]);
  const isLog = ([path]: readonly [string, unknown]): boolean => path.startsWith('wal/');
  t.same([...disk.snapshot()].filter(isLog), [...before.files].filter(isLog));
  t.ok(disk.find('rejected'));
  t.equal(await run((await cluster.leader()).replica!.kv.currentRevision()), 3);
});

t.test('a member that is rebuilt from one history stops at the other', async (t) => {
  const { cluster, survivor, copied, lagging, commonFiles } = await withTwoHistories('rebuilt');
  cluster.mayRebuild = true;
  for (const member of [copied, lagging]) cluster.kill(member);
  // Its log then ends before the two histories part, and no leader tells it of either.
  lagging.disk.restore(commonFiles);
  lagging.engines.open = () => Promise.reject(corrupt('state', 'a test says so'));
  await cluster.start(survivor);
  await cluster.start(lagging);
  for (const member of [survivor, lagging]) cluster.kill(member);
  for (const member of [copied, lagging]) await cluster.start(member);
  await cluster.simulator.runFor(3_000);
  t.match(cluster.failures, [SPLIT, SPLIT]);
});
