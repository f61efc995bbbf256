/** Write path optimizations: batching on followers without clients, and leader affinity. */
import t from 'tap';
import { RAFT_UP } from '../../raft';
import { utf8 } from '../../base/encoding/bytes';
import type { Revision } from '../kv';
import { SimReplicas } from '../test-support/sim-replicas';
import type { KvClient } from '../wire';

async function start(raft = RAFT_UP) {
  const cluster = new SimReplicas('commit path', 3, { raft });
  cluster.hasDirectClients = false;
  await cluster.startAll();
  const leader = await cluster.leader();
  const { simulator } = cluster;
  await simulator.runFor(1_000);
  const follower = cluster.members.find((member) => member !== leader)!;
  let keys = 0;
  const put = async (kv: KvClient): Promise<number> => {
    const written = kv.optimisticPut(utf8(`k${++keys}`), utf8('v'), 0 as Revision);
    return (await simulator.runUntilSettled(written)).revision;
  };
  return { cluster, simulator, leader, follower, put };
}

t.test('an election timeout of few heartbeats causes no campaign (R15)', async (t) => {
  for (const electionTimeoutTicks of [13, 20, 40]) {
    const raft = { ...RAFT_UP, heartbeatTicks: 10, electionTimeoutTicks };
    const cluster = new SimReplicas('tight', 3, { raft });
    const { simulator } = cluster;
    await cluster.startAll();
    await simulator.runFor(5_000);
    const { kv } = cluster.client();
    let changes = 0;
    for (const { replica } of cluster.members) replica!.onLeadershipChange(() => (changes += 1));
    for (let gapMs = 0; gapMs < 400; gapMs += 13) {
      await simulator.runUntilSettled(
        kv.optimisticPut(utf8(`k${gapMs}`), utf8('v'), 0 as Revision),
      );
      await simulator.runFor(gapMs);
    }
    t.equal(changes, 0, `${electionTimeoutTicks} ticks`);
  }
});

t.test('a follower applies in batches until it has a client (R16)', async (t) => {
  const { cluster, simulator, leader, follower, put } = await start();
  const writer = cluster.client([leader.address]).kv;
  const applied = (): number => follower.replica!.kv.localRevision();
  const steps = new Set<number>();
  let revision = 0;
  for (let i = 0; i < 50; i++) {
    revision = await put(writer);
    steps.add(applied());
  }
  t.ok(steps.size < 15, `${steps.size} batches`);
  await simulator.runFor(100);
  t.equal(applied(), revision, 'the last write needs no successor');

  revision = await put(writer);
  const reader = cluster.client([follower.address]).kv;
  const startMs = simulator.nowMs;
  t.equal(await simulator.runUntilSettled(reader.currentRevision()), revision);
  t.ok(simulator.nowMs - startMs < 10, 'a linearizable read waits for no timer');
  for (let i = 0; i < 5; i++) {
    revision = await put(writer);
    await simulator.runFor(5);
    t.equal(applied(), revision);
  }
});

t.test('a follower without clients keeps up although its backlog is small (R16)', async (t) => {
  const tiny = { ...RAFT_UP, maxCommittedBytesPerReady: 1 };
  const { cluster, simulator, leader, follower, put } = await start(tiny);
  const writer = cluster.client([leader.address]).kv;
  let revision = 0;
  for (let i = 0; i < 100; i++) revision = await put(writer);
  await simulator.runFor(100);
  t.equal(follower.replica!.kv.localRevision(), revision);
});

t.test('only sustained writes move a client to the leader, with its watches', async (t) => {
  const { cluster, simulator, leader, follower, put } = await start();
  const { kv } = cluster.client([follower.address], { prefersLeader: true });
  const servedBy = async () => (await simulator.runUntilSettled(kv.status())).memberId;
  const watch = kv.watch({ start: utf8('k'), end: undefined });
  const seen: number[] = [];
  void (async () => {
    for await (const batch of watch) {
      if (batch.kind === 'events')
        seen.push(...batch.events.map((each) => each.keyValue.modRevision));
    }
  })();
  const written: number[] = [];
  for (let i = 0; i < 25; i++) {
    written.push(await put(kv));
    await simulator.runFor(200);
  }
  t.equal(await servedBy(), follower.memberId);
  for (let i = 0; i < 50; i++) written.push(await put(kv));
  t.equal(await servedBy(), leader.memberId);
  t.same(seen, written);
});

t.test('a client that cannot reach the leader keeps writing through a follower', async (t) => {
  const { cluster, simulator, leader, follower, put } = await start();
  const { kv, process } = cluster.client([follower.address], { prefersLeader: true });
  cluster.network.partition([process.name], [leader.name]);
  for (let i = 0; i < 100; i++) {
    await put(kv);
    await simulator.runFor(50);
  }
  t.equal((await simulator.runUntilSettled(kv.status())).memberId, follower.memberId);
});

t.test('S6 a sole voter has applied every acknowledged write again when it opens', async (t) => {
  const cluster = new SimReplicas('sole', 1);
  await cluster.startAll();
  const member = await cluster.leader();
  for (const key of ['a', 'b', 'c']) {
    const put = member.replica!.kv.optimisticPut(utf8(key), utf8('v'), 0 as Revision);
    const { revision } = await cluster.simulator.runUntilSettled(put);
    cluster.powerCut([member]);
    await cluster.start(member);
    t.equal(member.replica!.kv.localRevision(), revision);
  }
});
