/**
 * Goal: clients of three replicas do not notice the loss of one (S54, S58).
 * Method: unconditional puts of one key on simulated time. The key's version counts how often
 * they were applied, and every dial and frame of the client is counted.
 */
import { deepEqual } from 'node:assert';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Network } from '../../base/ports/network';
import type { Txn } from '../kv';
import { SimReplicas, type SimMember } from '../test-support/sim-replicas';
import { createKvClient, type KvClient } from '../wire';
import type { ReplicaConfig } from '.';

const KEY = utf8('counter');
const INCREMENT: Txn = {
  compare: [],
  success: [{ kind: 'put', key: KEY, value: utf8('v'), leaseId: NO_ID, withPrevious: true }],
  failure: [],
};
const ELECTION_TIMEOUT_MS = 200;

async function setUp(t: Test, seed: string, config: Partial<ReplicaConfig> = {}) {
  const cluster = new SimReplicas(seed, 3, config);
  await cluster.startAll();
  const leader = await cluster.leader();
  // Until all members have shaken hands.
  await cluster.simulator.runFor(ELECTION_TIMEOUT_MS);
  t.teardown(() => deepEqual(cluster.failures, []));
  const run = <T>(promise: Promise<T>) => cluster.simulator.runUntilSettled(promise);
  const followers = cluster.members.filter((member) => member !== leader);
  const version = async () => (await run(cluster.client().kv.get(KEY))).keyValue?.version ?? 0;
  return { cluster, leader, followers, follower: followers[0]!, run, version };
}

/** A client that connects to `first`, and counts its dials. */
function clientOf(cluster: SimReplicas, first: SimMember) {
  const process = cluster.simulator.process('client');
  const own = cluster.network.of(process);
  const dials: string[] = [];
  const network: Network = {
    listen: (...listened) => own.listen(...listened),
    dial: (address, ...rest) => {
      dials.push(address);
      return own.dial(address, ...rest);
    },
  };
  const random = cluster.simulator.random.fork('client');
  const startsFirst = Object.assign(Object.create(null) as typeof random, {
    fork: () => startsFirst,
    below: () => 0,
    unit: () => random.unit(),
  });
  const endpoints = [...new Set([first.address, ...cluster.endpoints])];
  const kv = createKvClient({ network, endpoints, clock: process.clock, random: startsFirst });
  return { kv, dials };
}

/** Three writers. `stop` resolves with the version that each put replaced. */
function startLoad(cluster: SimReplicas, kv: KvClient) {
  const { simulator } = cluster;
  const replaced: number[] = [];
  const load = { longestMs: 0, isStopped: false };
  const writers = Promise.all(
    Array.from({ length: 3 }, async () => {
      while (!load.isStopped) {
        const beganMs = simulator.nowMs;
        const [result] = (await kv.txn(INCREMENT)).results;
        replaced.push(result?.kind === 'put' ? (result.previous?.version ?? 0) : -1);
        load.longestMs = Math.max(load.longestMs, simulator.nowMs - beganMs);
        await new Promise<void>((resolve) => void simulator.schedule(40, resolve));
      }
    }),
  );
  const stop = async () => {
    load.isStopped = true;
    await simulator.runUntilSettled(writers);
    return replaced.sort((a, b) => a - b);
  };
  return { load, stop };
}

function isolate(cluster: SimReplicas, { name }: SimMember, others: readonly string[]): void {
  for (const other of others) {
    cluster.network.clog(name, other);
    cluster.network.clog(other, name);
  }
}

const PEERS = ['r1', 'r2', 'r3'];
const FAULTS: Record<string, (cluster: SimReplicas, member: SimMember) => void> = {
  killed: (cluster, member) => cluster.kill(member),
  paused: (_cluster, member) => member.process?.pause(),
  'cut off from all': (cluster, member) => isolate(cluster, member, [...PEERS, 'client']),
  'cut off from its peers': (cluster, member) => isolate(cluster, member, PEERS),
  'unable to respond': (cluster, member) => cluster.network.clog(member.name, 'client'),
};

for (const role of ['leader', 'follower'] as const) {
  for (const [name, inject] of Object.entries(FAULTS)) {
    t.test(`no request fails and no write is doubled when the ${role} is ${name}`, async (t) => {
      const scene = await setUp(t, `${role} ${name}`);
      const { cluster, run, version } = scene;
      const { kv } = clientOf(cluster, scene[role]);
      const watch = kv.watch({ start: KEY, end: undefined });
      const watched: number[] = [];
      const watching = (async () => {
        for await (const batch of watch) {
          if (batch.kind === 'events') watched.push(...batch.events.map((e) => e.keyValue.version));
        }
      })();
      const { load, stop } = startLoad(cluster, kv);
      await cluster.simulator.runFor(100);
      const inFlight = kv.grantLease(60);
      await cluster.simulator.runFor(1);
      inject(cluster, scene[role]);
      await run(Promise.all([inFlight, kv.get(KEY), watch.requestProgress()]));
      await cluster.simulator.runFor(1_200);
      const replaced = await stop();
      t.strictSame(replaced, [...replaced.keys()], 'each put replaced another version');
      t.ok(load.longestMs < 7 * ELECTION_TIMEOUT_MS, `the longest put took ${load.longestMs} ms`);
      cluster.network.heal();
      scene[role].process?.resume();
      await cluster.simulator.runFor(1_000);
      t.equal(await version(), replaced.length, 'late attempts are not applied');
      t.equal((await run(kv.leaseList())).leaseIds.length, 1);
      watch.close();
      await watching;
      t.strictSame(
        watched,
        replaced.map((each) => each + 1),
      );
    });
  }
}

t.test('a write that a follower forwards as its link is reset is repeated', async (t) => {
  const { cluster, leader, follower, run, version } = await setUp(t, 'reset');
  const { kv } = clientOf(cluster, follower);
  await run(kv.txn(INCREMENT));
  cluster.network.clog(follower.name, leader.name);
  const write = kv.txn(INCREMENT);
  await cluster.simulator.runFor(20);
  for (const end of [...cluster.network.ends]) {
    if (end.isLossy && end.process.name === follower.name) end.close(1006, 'reset');
  }
  cluster.network.heal();
  await cluster.simulator.runUntilSettled(write, 2 * ELECTION_TIMEOUT_MS);
  t.equal(await version(), 2);
  t.equal(await cluster.leader(), leader);
});

t.test('requests on a member that the client has left move when it loses its leader', async (t) => {
  const { cluster, follower, run, version } = await setUp(t, 'stranded');
  const { kv } = clientOf(cluster, follower);
  await run(kv.txn(INCREMENT));
  isolate(cluster, follower, PEERS);
  const requests = Promise.all([kv.txn(INCREMENT), kv.get(KEY)]);
  await cluster.simulator.runFor(20);
  // The write fails early, so the client leaves the member, where the read still waits.
  for (const end of [...cluster.network.ends]) {
    if (end.isLossy && end.process.name === follower.name) end.close(1006, 'reset');
  }
  await cluster.simulator.runUntilSettled(requests, 10 * ELECTION_TIMEOUT_MS);
  cluster.network.heal();
  t.equal(await version(), 2);
});

t.test('a killed member serves no serializable read that is older than before', async (t) => {
  const { cluster, follower, run } = await setUp(t, 'restart');
  const { revision } = await run(follower.replica!.kv.txn(INCREMENT));
  cluster.kill(follower);
  await cluster.start(follower);
  const { kv } = follower.replica!;
  t.ok(kv.localRevision() < revision, 'the write was only in the overlay');
  t.equal((await run(kv.get(KEY, { serializable: true }))).revision, revision);
});

t.test('without a quorum, a killed member rejects such reads', async (t) => {
  const { cluster, leader, follower, run } = await setUp(t, 'restart alone');
  const { revision } = await run(follower.replica!.kv.txn(INCREMENT));
  for (const member of cluster.members) cluster.kill(member);
  await cluster.start(follower);
  const read = () => run(follower.replica!.kv.get(KEY, { serializable: true }));
  for (const when of ['during the wait', 'after it']) {
    await t.rejects(read(), { code: 'RAFT_NO_LEADER', message: /has not caught up/ }, when);
  }
  await cluster.start(leader);
  await run(cluster.client().kv.get(KEY));
  await run(follower.replica!.kv.currentRevision());
  t.equal((await read()).revision, revision);
});

t.test('a slow leader causes one extra connection and no repeats (S58)', async (t) => {
  const { cluster, leader, followers, version } = await setUp(t, 'slow');
  const { kv, dials } = clientOf(cluster, leader);
  const { stop } = startLoad(cluster, kv);
  for (let i = 0; i < 10; i++) {
    await cluster.simulator.runFor(100);
    cluster.network.clog(leader.name, 'client');
    await cluster.simulator.runFor(3 * ELECTION_TIMEOUT_MS);
    cluster.network.heal();
  }
  const { length } = await stop();
  t.equal(await version(), length);
  t.equal(dials.length, 2);
  const { appliedIndex } = (await cluster.statuses())[0]!;
  t.ok(appliedIndex < length + 10, `${length} puts took ${appliedIndex} entries`);
  t.ok(followers.some(({ address }) => address === dials[1]));
});

t.test('a client settles when every replica is slow to respond', async (t) => {
  const { cluster, follower, version } = await setUp(t, 'all slow');
  const { kv, dials } = clientOf(cluster, follower);
  const { stop } = startLoad(cluster, kv);
  for (let i = 0; i < 10; i++) {
    await cluster.simulator.runFor(100);
    const { name } = await cluster.simulator.runUntilSettled(kv.status());
    cluster.network.clog(name, 'client');
    await cluster.simulator.runFor(8 * ELECTION_TIMEOUT_MS);
    cluster.network.heal();
  }
  t.equal((await stop()).length, await version());
  t.ok(dials.length <= 5, `${dials.length} dials`);
});

t.test('a client with only a watch leaves a paused replica', async (t) => {
  const { cluster, follower, leader, run } = await setUp(t, 'watch only');
  const watch = clientOf(cluster, follower).kv.watch({ start: KEY, end: undefined });
  await cluster.simulator.runFor(100);
  follower.process?.pause();
  await run(cluster.client([leader.address]).kv.txn(INCREMENT));
  const next = cluster.simulator.runUntilSettled(watch[Symbol.asyncIterator]().next(), 3_000);
  t.match(await next, { value: { kind: 'events', revision: 2 } });
});

t.test('a watch that had not started before a failover still sees a later write', async (t) => {
  const { cluster, follower, run } = await setUp(t, 'unstarted');
  const { kv } = clientOf(cluster, follower);
  await run(kv.txn(INCREMENT));
  cluster.network.clog(follower.name, 'client');
  const watch = kv.watch({ start: KEY, end: undefined });
  const { revision } = await run(kv.txn(INCREMENT));
  t.match(await run(watch[Symbol.asyncIterator]().next()), { value: { revision } });
});

t.test('an evicted session is replaced, unless a write is in doubt (S55)', async (t) => {
  const { cluster, leader, follower, run, version } = await setUp(t, 'evicted', { sessionsMax: 1 });
  const evict = () => run(cluster.client([leader.address]).kv.grantLease(60));
  const { kv } = clientOf(cluster, follower);
  await run(kv.txn(INCREMENT));
  await evict();
  await run(kv.txn(INCREMENT));
  cluster.network.clog(follower.name, 'client');
  const rejected = t.rejects(kv.txn(INCREMENT), {
    code: 'STORE_SESSION_EXPIRED',
    outcome: 'unknown',
  });
  await cluster.simulator.runFor(50);
  await evict();
  await run(rejected);
  t.equal(await version(), 3);
});

t.test('without a quorum a write fails in time, as unknown only if it was sent', async (t) => {
  const { cluster, leader, followers, run } = await setUp(t, 'no quorum');
  const { kv } = clientOf(cluster, leader);
  await run(kv.txn(INCREMENT));
  for (const member of followers) cluster.kill(member);
  const inTime = (write: Promise<unknown>) => cluster.simulator.runUntilSettled(write, 10_300);
  await t.rejects(inTime(kv.txn(INCREMENT)), { code: 'STORE_TIMEOUT', outcome: 'unknown' });
  await t.rejects(inTime(cluster.client().kv.txn(INCREMENT)), {
    code: /RAFT_NO_LEADER|STORE_UNREACHABLE/,
    outcome: 'none',
  });
});

t.test('sessions open although a member has never run (S57)', async (t) => {
  const cluster = new SimReplicas('support', 3);
  const [a, b] = cluster.members as [SimMember, SimMember];
  await cluster.start(a);
  await cluster.start(b);
  await cluster.leader();
  t.ok(await cluster.simulator.runUntilSettled(a.replica!.kv.openSession()));
});
