/** A member whose disk is full (R67), stuck (R68) or failing (R61), among healthy members. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { nullLogger } from '../../base/ports/logger';
import { RaftCluster as Cluster, type MemberLife } from '../test-support/raft-cluster';
import { RAFT_UP, type Index, type MemberId, type Message, type Term } from '../core';
import type { Save } from '../wal';
import { AppendPipeline } from './append-pipeline';
import { DiskHealth } from './disk-health';

const TEXT = 'x'.repeat(2_000);
const LONG_TEXT = 'x'.repeat(30_000);

function idOf(life: MemberLife): MemberId {
  return life.node.status().id;
}

/** No space from now on. */
function fill(cluster: Cluster, life: MemberLife): void {
  const disk = cluster.disk(idOf(life));
  disk.conditions.capacityBytes = disk.usedBytes();
}

/** Puts until a member has no space; what was acknowledged. */
async function putUntilFull(cluster: Cluster, full: MemberLife): Promise<string[]> {
  const acknowledged: string[] = [];
  for (let i = 0; full.wal.reserve === 'ok'; i++) {
    if (i > 200) throw new Error('the disk does not become full');
    const via = [...cluster.lives.values()][i % cluster.lives.size]!;
    if (await cluster.put(via, `${i} ${TEXT}`)) acknowledged.push(`${i} ${TEXT}`);
  }
  return acknowledged;
}

t.test('a leader without space hands over, votes, and comes back by itself (R67)', async (t) => {
  const cluster = new Cluster('leader full', 3);
  await cluster.startAll();
  const { simulator } = cluster;
  const leader = await cluster.untilLeader();
  await simulator.runFor(500);
  fill(cluster, leader);
  const acknowledged = await putUntilFull(cluster, leader);
  await simulator.runUntil('another leads', () => !leader.node.leadership().isLeader, 2_000);
  const next = await cluster.untilLeader();
  t.not(next, leader);
  t.equal(leader.node.status().disk, 'noSpace');
  for (let i = 0; i < 30; i++) {
    const via = [...cluster.lives.values()].filter((each) => each !== leader)[i % 2]!;
    if (await cluster.put(via, `later ${i}`)) acknowledged.push(`later ${i}`);
  }
  t.ok(acknowledged.includes('later 29'), 'the others serve');
  t.notOk(cluster.list(idOf(leader)).items.includes('later 29'), 'and it takes nothing in');
  // One of the two others dies: only with the vote of the full member is there a leader again.
  cluster.powerCut(idOf(next));
  const third = [...cluster.lives.values()].find((each) => each !== leader)!;
  await simulator.runUntil('elected with its vote', () => third.node.leadership().isLeader, 20_000);
  t.equal(leader.node.status().disk, 'noSpace');
  cluster.disk(idOf(leader)).conditions.capacityBytes = Infinity;
  await simulator.runUntil('it has space', () => leader.node.status().disk === 'ok', 30_000);
  t.ok(await cluster.put(third, 'with space again'));
  await cluster.start(idOf(next));
  const items = await cluster.untilEqual();
  t.same(
    acknowledged.filter((text) => !items.includes(text)),
    [],
  );
  t.ok(items.includes('with space again'));
});

t.test(
  'a single member without space rejects writes clearly, and serves reads (R67)',
  async (t) => {
    const cluster = new Cluster('single full', 1);
    await cluster.startAll();
    const { simulator } = cluster;
    const life = await cluster.untilLeader();
    await simulator.runFor(500);
    fill(cluster, life);
    const acknowledged = await putUntilFull(cluster, life);
    const refused = await life.node.propose(utf8('no')).catch((error: unknown) => error);
    t.match(refused, { code: 'RAFT_NO_SPACE', retriable: true, outcome: 'none' });
    t.match(refused, { message: /no space left on the leader's WAL disk/ });
    t.ok((await simulator.runUntilSettled(life.node.readIndex())) > 0);
    // It elects itself after a restart on the full disk: its vote and empty entry use the reserve.
    cluster.powerCut(idOf(life));
    const again = await cluster.start(idOf(life));
    await cluster.untilLeader();
    await simulator.runFor(200);
    t.equal(again.node.status().disk, 'noSpace');
    t.ok((await simulator.runUntilSettled(again.node.readIndex())) > 0);
    cluster.disk(idOf(life)).conditions.capacityBytes = Infinity;
    await simulator.runUntil('it has space', () => again.node.status().disk === 'ok', 30_000);
    t.ok(await cluster.put(again, 'yes'));
    const { items } = cluster.list(idOf(life));
    t.same(
      acknowledged.filter((text) => !items.includes(text)),
      [],
    );
  },
);

t.test(
  'with all disks full the leader stays, backs off transfers, and serves reads (R67)',
  async (t) => {
    const cluster = new Cluster('all full', 3);
    cluster.segmentBytes = 1024 * 1024;
    await cluster.startAll();
    const { simulator } = cluster;
    await cluster.untilLeader();
    await simulator.runFor(500);
    for (const life of cluster.lives.values()) fill(cluster, life);
    const lives = [...cluster.lives.values()];
    for (let i = 0; lives.some((life) => life.wal.reserve === 'ok') && i < 300; i++) {
      await cluster.put(lives[i % 3]!, `${i} ${LONG_TEXT}`, 1_000);
    }
    t.ok(lives.filter((life) => life.wal.reserve === 'noSpace').length >= 2);
    await simulator.runFor(60_000);
    const before = (await cluster.untilLeader()).node.leadership().term;
    await simulator.runFor(60_000);
    const leader = await cluster.untilLeader();
    const changes = leader.node.leadership().term - before;
    t.ok(changes <= 6, `${changes} terms in a minute`);
    t.ok((await simulator.runUntilSettled(leader.node.readIndex())) > 0);
    for (const id of cluster.ids) cluster.disk(id).conditions.capacityBytes = Infinity;
    const isWell = (): boolean => lives.every((life) => life.node.status().disk === 'ok');
    await simulator.runUntil('all have space', isWell, 30_000);
    t.ok(await cluster.put(await cluster.untilLeader(), 'with space again'));
    await cluster.untilEqual();
  },
);

t.test('a leader whose sync is stuck hands over; it follows when it is back (R68)', async (t) => {
  const cluster = new Cluster('stuck', 3);
  await cluster.startAll();
  const { simulator } = cluster;
  const leader = await cluster.untilLeader();
  await simulator.runFor(500);
  const { conditions } = cluster.disk(idOf(leader));
  const { latencyMinMs, latencyMaxMs } = conditions;
  conditions.latencyMinMs = conditions.latencyMaxMs = 10_000;
  t.equal(leader.node.diskState(), 'ok');
  void leader.node.propose(utf8('through the others'));
  const others = [...cluster.lives.values()].filter((life) => life !== leader);
  await simulator.runUntil('another leads', () =>
    others.some(({ node }) => node.leadership().isLeader),
  );
  t.equal(leader.node.diskState(), 'stuck', 'and it knows');
  const beganMs = simulator.nowMs;
  t.ok(beganMs < 9_000, 'before the disk was back');
  t.ok(await cluster.put(others[0]!, 'meanwhile'), 'the others serve');
  conditions.latencyMinMs = latencyMinMs;
  conditions.latencyMaxMs = latencyMaxMs;
  await simulator.runFor(12_000);
  t.equal(leader.node.diskState(), 'ok');
  const items = await cluster.untilEqual();
  t.ok(items.includes('through the others') && items.includes('meanwhile'));
});

t.test('a disk that is slow for all members causes no transfer (R68)', async (t) => {
  const cluster = new Cluster('busy', 3);
  await cluster.startAll();
  const { simulator } = cluster;
  const leader = await cluster.untilLeader();
  await simulator.runFor(500);
  const { term } = leader.node.leadership();
  const disks = cluster.ids.map((id) => cluster.disk(id).conditions);
  const { latencyMaxMs } = disks[0]!;
  // Longer than an election timeout each, and the leader's comes last, as on a disk they share.
  for (const conditions of disks) {
    const isLeaders = conditions === cluster.disk(idOf(leader)).conditions;
    conditions.latencyMinMs = conditions.latencyMaxMs = isLeaders ? 900 : 300;
  }
  let wasStuck = false;
  for (let i = 0; i < 5; i++) {
    const put = cluster.put(leader, `busy ${i}`, 10_000);
    await simulator.runFor(500);
    wasStuck ||= leader.node.diskState() === 'stuck';
    t.ok(await put);
  }
  t.ok(wasStuck, 'no lease is renewed meanwhile');
  // No follower has synced more than the leader, so there is no target for a transfer.
  for (const conditions of disks) conditions.latencyMinMs = conditions.latencyMaxMs = 5_000;
  void leader.node.propose(utf8('late'));
  await simulator.runFor(4_000);
  t.equal(leader.node.diskState(), 'stuck');
  for (const conditions of disks) {
    conditions.latencyMinMs = 0;
    conditions.latencyMaxMs = latencyMaxMs;
  }
  await cluster.untilEqual();
  t.equal(leader.node.leadership().term, term);
  t.ok(leader.node.leadership().isLeader);
});

t.test('a follower with a stuck disk does not disrupt the cluster (R68)', async (t) => {
  const cluster = new Cluster('stuck follower', 3);
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  const follower = [...cluster.lives.values()].find((life) => life !== leader)!;
  const { term } = leader.node.leadership();
  const { conditions } = cluster.disk(idOf(follower));
  conditions.latencyMinMs = conditions.latencyMaxMs = 10_000;
  for (let i = 0; i < 20; i++) t.ok(await cluster.put(leader, `${i}`));
  await cluster.simulator.runFor(8_000);
  t.equal(leader.node.leadership().term, term);
  t.ok(leader.node.leadership().isLeader);
});

t.test('a failed sync ends the member, and a restart trusts only the disk (R61)', async (t) => {
  const cluster = new Cluster('failed sync', 3);
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  t.ok(await cluster.put(leader, 'before'));
  await cluster.simulator.runFor(200);
  cluster.disk(idOf(leader)).conditions.isNextSyncFailing = true;
  const put = cluster.put(leader, 'in doubt', 1_000);
  t.match(await cluster.simulator.runUntilSettled(leader.ended), { code: 'RAFT_LOG_WRITE_FAILED' });
  await put;
  cluster.lives.delete(idOf(leader));
  await cluster.untilLeader();
  await cluster.start(idOf(leader));
  t.ok(await cluster.put(await cluster.untilLeader(), 'after'));
  const items = await cluster.untilEqual();
  t.ok(items.includes('before') && items.includes('after'));
});

t.test(
  'a vote on a full disk does not commit entries about to be replaced (R24, R67)',
  async (t) => {
    const cluster = new Cluster('overtaken', 3);
    cluster.segmentBytes = 4 * 1024 * 1024;
    await cluster.startAll();
    const { simulator } = cluster;
    const old = await cluster.untilLeader();
    const id = idOf(old);
    const others = cluster.ids.filter((each) => each !== id);
    await cluster.put(old, 'first');
    await simulator.runFor(300);
    cluster.network.partition([id], others);
    fill(cluster, old);
    // Some are durable here and nowhere else, and more wait behind them for space.
    const propose = (text: string): void =>
      void old.node.propose(utf8(text)).catch(() => undefined);
    for (let i = 0; i < 3; i++) propose('uncommitted');
    await simulator.runFor(20);
    for (let i = 0; i < 100; i++) propose('x'.repeat(100_000));
    const isLed = (): boolean =>
      others.some((each) => cluster.lives.get(each)?.node.leadership().isLeader);
    await simulator.runUntil('another leads', isLed, 20_000);
    // It learns that the new leader's empty entry is committed, at the index of one of its own.
    cluster.network.heal();
    await simulator.runFor(3_000);
    t.equal(old.node.status().disk, 'noSpace');
    // Trigger an election, so that it has to vote.
    const next = others.find((each) => cluster.lives.get(each)?.node.leadership().isLeader)!;
    cluster.powerCut(next);
    await simulator.runFor(1_000);
    await cluster.start(next);
    await simulator.runFor(2_000);
    cluster.powerCut(id);
    cluster.disk(id).conditions.capacityBytes = Infinity;
    await cluster.start(id);
    t.notOk((await cluster.untilEqual()).includes('uncommitted'));
  },
);

t.test('without space appends with data are dropped, and other messages pass (R67)', (t) => {
  const wal = { reserve: 'noSpace' as const, syncStuckMs: 0 };
  const core = { status: () => ({ stableIndex: 0 as Index, progress: [] }) };
  const options = { wal, core, electionTimeoutTicks: 10, tickMs: 10, logger: nullLogger };
  const health = new DiskHealth(options);
  const entry = { index: 1 as Index, term: 1 as Term, kind: 'normal' as const };
  const append = (size: number): Message =>
    ({ kind: 'appendEntries', entries: [{ ...entry, data: new Uint8Array(size) }] }) as never;
  t.notOk(health.admits(append(1)));
  t.ok(health.admits(append(0)), 'a new leader commits its first entry');
  t.notOk(health.admits({ kind: 'propose' } as never));
  for (const kind of ['heartbeat', 'requestVote', 'preVote', 'timeoutNow', 'readIndex']) {
    t.ok(health.admits({ kind } as never), kind);
  }
  t.equal(health.refusal(false)?.code, 'RAFT_NO_SPACE', 'a follower could not apply it');
  t.equal(health.refusal(true)?.code, 'RAFT_NO_SPACE');
  let attempts = 0;
  for (let tick = 0; tick < 10_000; tick++) if (health.tick(true)) attempts += 1;
  t.ok(attempts >= 6 && attempts <= 9, `${attempts} attempts in 1,000 election timeouts`);
  t.equal(new DiskHealth(options).tick(false), false, 'a follower has nothing to hand over');
  t.end();
});

t.test('a transfer is logged with its cause (R67, R68)', (t) => {
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const progress = [{ isLearner: false, isRecentlyActive: true, match: 1 }] as never;
  const core = { status: () => ({ stableIndex: 0 as Index, progress }) };
  for (const reserve of ['noSpace', 'ok'] as const) {
    const wal = { reserve, syncStuckMs: 2_000 };
    new DiskHealth({ wal, core, electionTimeoutTicks: 10, tickMs: 10, logger }).tick(true);
  }
  t.match(warnings, [/the WAL disk is full$/, /the WAL disk is too slow$/]);
  t.end();
});

t.test('without space votes go ahead of all else, with the newest hard state (R1, R67)', (t) => {
  const saves: Save[] = [];
  const released: string[] = [];
  const wal = { reserve: 'ok', save: (save: Save) => saves.push(save) };
  const options = {
    memberId: 'me' as MemberId,
    core: { status: () => ({ stableIndex: 5 }) } as never,
    wal: wal as never,
    release: (messages: readonly Message[]) => released.push(...messages.map(({ kind }) => kind)),
  };
  const pipeline = new AppendPipeline({ ...options, settings: RAFT_UP, stateMachine: {} as never });
  const ready = (hardState: unknown, kinds: string[]): never =>
    ({
      hardState,
      entries: [],
      mustSync: hardState !== undefined,
      messagesAfterAppend: kinds.map((kind) => ({ kind, to: 'other' })),
    }) as never;
  const hardState = { term: 7, vote: 'other', commitIndex: 9 };
  pipeline.push(ready(hardState, ['requestVoteResponse']));
  t.equal(saves.length, 1, 'with space nothing is special');
  t.not(saves[0]?.mayOvertake, true);
  wal.reserve = 'noSpace';
  // A repeated vote request: the vote is queued behind entries, and not yet on disk.
  pipeline.push(ready(undefined, ['requestVoteResponse', 'appendEntriesResponse']));
  t.equal(saves.length, 3);
  t.match(saves[1], { mayOvertake: true, mustSync: true, entries: { length: 0 } });
  t.same(saves[1]?.hardState, { ...hardState, commitIndex: 5 }, 'what waits is not committed here');
  saves[1]?.onDurable();
  t.same(released, ['requestVoteResponse'], 'what speaks of entries does not go along');
  saves[2]?.onDurable();
  t.same(released, ['requestVoteResponse', 'appendEntriesResponse']);
  t.end();
});
