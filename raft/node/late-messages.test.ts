/** Members whose messages take longer than an election timeout, as between busy processes. */
import t from 'tap';
import { RaftCluster } from '../../cluster-test/sim';

/** The settings of the clusters here, as `keelson up` has them. */
const TIMEOUT_MS = 200;

async function restartAll(cluster: RaftCluster): Promise<void> {
  for (const id of cluster.ids) cluster.powerCut(id);
  await cluster.startAll();
}

t.test('members with slow links elect a stable leader and serve reads (R8)', async (t) => {
  const cluster = new RaftCluster('late', 3);
  await cluster.startAll();
  await cluster.put(await cluster.untilLeader(), 'before');
  const { conditions } = cluster.network;
  Object.assign(conditions, { delayMinMs: 150, delayMaxMs: 250 });
  await restartAll(cluster);
  const leader = await cluster.untilLeader();
  t.ok(await cluster.put(leader, 'late'));
  const { term } = leader.node.leadership();
  const follower = [...cluster.lives.values()].find((life) => life !== leader)!;
  t.type(await cluster.simulator.runUntilSettled(follower.node.readIndex()), 'number');
  await cluster.simulator.runFor(30_000);
  t.equal(leader.node.leadership().term, term, 'nobody else stood in half a minute');
  // The backoff decays once the delay is gone: the next election takes the usual time.
  Object.assign(conditions, { delayMinMs: 0.2, delayMaxMs: 1 });
  await cluster.simulator.runFor(30_000);
  const killedMs = cluster.simulator.nowMs;
  cluster.powerCut(leader.node.status().id);
  await cluster.untilLeader();
  t.ok(cluster.simulator.nowMs - killedMs < 3 * TIMEOUT_MS);
});

t.test('members that were cut off from each other elect at once when joined', async (t) => {
  const cluster = new RaftCluster('joined', 3);
  await cluster.startAll();
  await cluster.untilLeader();
  for (const [i, id] of cluster.ids.entries()) {
    cluster.network.partition([id], cluster.ids.slice(i + 1));
  }
  await cluster.simulator.runFor(60_000);
  cluster.network.heal();
  const healedMs = cluster.simulator.nowMs;
  await cluster.untilLeader();
  t.ok(cluster.simulator.nowMs - healedMs < 5 * TIMEOUT_MS);
});

t.test('members connect even if handshakes take seconds', async (t) => {
  const cluster = new RaftCluster('slow hello', 3);
  Object.assign(cluster.network.conditions, { delayMinMs: 1_100, delayMaxMs: 1_200 });
  await cluster.startAll();
  t.ok(await cluster.untilLeader());
});
