/** How long a group takes to replace its leader: at rest, under load, and without enough CPU. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RaftCluster, type MemberLife } from '../test-support/raft-cluster';

async function start(seed: string, size = 3): Promise<RaftCluster> {
  const cluster = new RaftCluster(seed, size);
  await cluster.startAll();
  await cluster.put(await cluster.untilLeader(), 'first');
  return cluster;
}

/** Gives each member one turn of its event loop per `waitMs`, until one commits in a new term. */
async function starveUntilReplaced(
  cluster: RaftCluster,
  old: MemberLife,
  waitMs: number,
): Promise<number> {
  const { simulator } = cluster;
  const { lastIndex } = old.node.status();
  const others = [...cluster.lives.values()].filter((life) => life !== old);
  const startMs = simulator.nowMs;
  for (const { process } of others) process.pause();
  while (others.every(({ node }) => node.status().commitIndex <= lastIndex)) {
    if (simulator.nowMs - startMs > 60_000) throw new Error('no leader was elected');
    for (const { process } of others) {
      await simulator.runFor(waitMs / others.length - 3);
      process.resume();
      await simulator.runFor(3);
      process.pause();
    }
  }
  for (const { process } of others) process.resume();
  return simulator.nowMs - startMs;
}

async function untilReplaced(cluster: RaftCluster, old: MemberLife): Promise<number> {
  const startMs = cluster.simulator.nowMs;
  await cluster.simulator.runUntil('a new leader', () => (cluster.leader() ?? old) !== old);
  return cluster.simulator.nowMs - startMs;
}

/** Breaks every open connection of a member, as a TCP reset does. */
function resetLinks({ network }: RaftCluster, { process }: MemberLife): void {
  for (const end of [...network.ends]) {
    if (end.process === process || end.peerProcess === process) {
      end.fail({ code: 1006, message: 'ECONNRESET' });
    }
  }
}

t.test('starved members replace a killed leader in a few turns, every time (R14)', async (t) => {
  const cluster = await start('busy');
  for (let kill = 0; kill < 6; kill++) {
    const old = await cluster.untilLeader();
    const { id, term } = old.node.status();
    old.process.kill();
    const ms = await starveUntilReplaced(cluster, old, 200);
    t.ok(ms < 1_700, `kill ${kill}: ${ms} ms`);
    t.equal(cluster.leader()?.node.status().term, term + 1, 'without a split vote');
    await cluster.start(id);
    await cluster.untilEqual();
  }
});

t.test(
  'starvation stretches the timeout for a paused leader eightfold at most (R92)',
  async (t) => {
    const cluster = await start('stretch');
    const old = await cluster.untilLeader();
    old.process.pause();
    const ms = await starveUntilReplaced(cluster, old, 400);
    t.ok(ms < 8 * 400 + 7 * 400, `the longest timeout and an election of 7 turns: ${ms} ms`);
  },
);

t.test('detection times of the profile `up` (R14, R15)', async (t) => {
  const cases = [
    { size: 3, idleMs: 2_000, fault: 'kill', least: 0, most: 50 },
    { size: 5, idleMs: 2_000, fault: 'kill', least: 0, most: 50 },
    { size: 3, idleMs: 2_000, fault: 'pause', least: 700, most: 1_450 },
    { size: 3, idleMs: 0, fault: 'pause', least: 150, most: 450 },
  ] as const;
  for (const { size, idleMs, fault, least, most } of cases) {
    const cluster = await start('detection times', size);
    const old = await cluster.untilLeader();
    await cluster.simulator.runFor(1_000);
    await cluster.put(old, 'ends the quiet period');
    await cluster.simulator.runFor(idleMs);
    old.process[fault]();
    const ms = await untilReplaced(cluster, old);
    t.ok(ms >= least && ms <= most, `${fault}, ${size} members, idle for ${idleMs} ms: ${ms} ms`);
  }
});

t.test('resetting the connections of a live leader causes no election (R14)', async (t) => {
  for (const size of [3, 5]) {
    const cluster = await start('reset', size);
    const leader = await cluster.untilLeader();
    let changes = 0;
    for (const { node } of cluster.lives.values()) node.onLeadershipChange(() => (changes += 1));
    for (const gapMs of [0, 10, 60, 300, 2_000, 0]) {
      await cluster.simulator.runFor(gapMs);
      resetLinks(cluster, leader);
      t.ok(await cluster.put(leader, `after ${cluster.simulator.nowMs}`, 150), `${gapMs} ms`);
    }
    t.equal(changes, 0, `${size} members`);
  }
});

t.test('a killed leader is replaced at once behind a proxy that accepts (R14)', async (t) => {
  const cluster = await start('proxy');
  const { simulator, network } = cluster;
  const old = await cluster.untilLeader();
  await simulator.runFor(2_000);
  old.process.kill();
  const proxy = simulator.process('proxy');
  await network.of(proxy).listen(`${old.node.status().id}:1`, (link) => ({
    onFrame: () => link.close(1006, 'no backend'),
    onClose: () => undefined,
  }));
  const ms = await untilReplaced(cluster, old);
  t.ok(ms < 50, `${ms} ms`);
});

t.test('an idle group rarely wakes up, and sparse writes cause no campaign (R15)', async (t) => {
  const cluster = await start('idle');
  const { simulator } = cluster;
  let changes = 0;
  for (const { node } of cluster.lives.values()) node.onLeadershipChange(() => (changes += 1));
  for (let gapMs = 0; gapMs < 700; gapMs += 37) {
    for (const life of cluster.lives.values()) {
      await cluster.put(life, `put at ${simulator.nowMs}`);
      await simulator.runFor(gapMs);
    }
  }
  const before = simulator.eventCount;
  await simulator.runFor(10_000);
  const perSecond = (simulator.eventCount - before) / 10;
  t.ok(perSecond < 50, `${perSecond} timers and messages per second`);
  t.equal(changes, 0);
});

t.test('a restarted follower loses no proposal while it connects', async (t) => {
  const cluster = await start('reconnect');
  const { simulator } = cluster;
  const leader = await cluster.untilLeader();
  const id = cluster.ids.find((each) => each !== leader.node.status().id)!;
  const accepted: string[] = [];
  for (let round = 0; round < 5; round++) {
    cluster.lives.get(id)!.process.kill();
    await simulator.runFor(500);
    const { node } = await cluster.start(id);
    // Each read sends a heartbeat, so the follower learns of the leader as early as it can.
    for (let step = 0; step < 50; step++) {
      const text = `${round} ${step}`;
      void leader.node.readIndex();
      node.propose(utf8(text)).then(
        () => accepted.push(text),
        () => undefined,
      );
      await simulator.runFor(0.2);
    }
    await simulator.runFor(100);
  }
  t.ok(accepted.length > 0);
  t.same(await cluster.untilEqual(), ['first', ...accepted]);
});
