/** A sole voter whose disk loses the end of the WAL, around a power cut (S6, R70). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { hasCode } from '../../../base/error';
import { isLongRun } from '../../../base/test-support/run-size';
import type { Revision } from '../../kv';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';

async function put(cluster: SimReplicas, member: SimMember, key: string): Promise<number> {
  const written = member.replica!.kv.optimisticPut(utf8(key), utf8('v'.repeat(900)), 0 as Revision);
  return (await cluster.simulator.runUntilSettled(written)).revision;
}

function lastSegment({ disk }: SimMember) {
  return disk.inode(disk.paths().findLast((path) => path.endsWith('.wal'))!);
}

t.test('S6 a sole voter never starts without a write that is 100 ms old', async (t) => {
  const outcomes = { started: 0, rejected: 0 };
  for (let seed = 0; seed < (isLongRun ? 1_000 : 40); seed++) {
    const cluster = new SimReplicas(`lost end ${seed}`, 1, { walSegmentBytes: 16 * 1024 });
    const { simulator } = cluster;
    const random = simulator.random.fork('test');
    await cluster.startAll();
    const member = await cluster.leader();
    const writes: { revision: number; atMs: number }[] = [];
    for (let left = 1 + random.below(12); left > 0; left--) {
      writes.push({ revision: await put(cluster, member, `k${left}`), atMs: simulator.nowMs });
      await simulator.runFor(random.pick([0, 20, 49, 51, 100, 300]));
    }
    const old = writes.findLast(({ atMs }) => atMs <= simulator.nowMs - 100)?.revision ?? 0;
    cluster.powerCut([member]);
    const segment = lastSegment(member);
    const from = segment.lastWrite.to - 512 * (1 + random.below(8));
    const isDamaged = random.below(4) > 0;
    if (isDamaged) segment.damage(from, Infinity, (bytes) => bytes.fill(0));
    try {
      await cluster.start(member);
    } catch (error) {
      if (!isDamaged || !hasCode(error, 'RAFT_LOG_DAMAGED')) throw error;
      outcomes.rejected += 1;
      continue;
    }
    outcomes.started += 1;
    const wanted = isDamaged ? old : writes.at(-1)!.revision;
    if (member.replica!.kv.localRevision() < wanted) t.fail(`seed ${seed} lost revision ${wanted}`);
  }
  t.ok(outcomes.started > 5 && outcomes.rejected > 5, JSON.stringify(outcomes));
});

t.test('S6 after 5 s, the state of a sole voter covers a hole in its WAL', async (t) => {
  // A power cut keeps a random part of what the state has not synced.
  for (let seed = 0; seed < 8; seed++) {
    const cluster = new SimReplicas(`second copy ${seed}`, 1);
    await cluster.startAll();
    const member = await cluster.leader();
    await put(cluster, member, 'old');
    const { from, to } = lastSegment(member).lastWrite;
    await cluster.simulator.runFor(5_000);
    const revision = await put(cluster, member, 'new');
    cluster.powerCut([member]);
    lastSegment(member).damage(from, to - from, (bytes) => bytes.fill(0));
    await cluster.start(member);
    t.equal(member.replica!.kv.localRevision(), revision);
  }
});

t.test('S6 one of three voters spares its disk the record', async (t) => {
  const cluster = new SimReplicas('three', 3);
  await cluster.startAll();
  await put(cluster, await cluster.leader(), 'a');
  await cluster.simulator.runFor(1_000);
  t.strictSame(
    cluster.members.filter(({ disk }) => disk.find('wal/synced-end') !== undefined),
    [],
  );
});
