/** Goal: a member catches up under load, and costs the others little (R112, R113). */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { nullLogger, type LogFields } from '../../base/ports/logger';
import type { MemberId } from '../core';
import { RaftCluster, type MemberLife } from '../test-support/raft-cluster';
import { Laggards } from './laggards';
import { budgetOf, DEFAULT_LOG_RETENTION } from './log-retention';
import { WritePause } from './write-pause';

async function setUp(seed: string, retainedBytes: number, size = 3) {
  const cluster = new RaftCluster(seed, size);
  const lines: string[] = [];
  const log = (text: string, { cause }: LogFields = {}) => void lines.push(`${text}: ${cause}`);
  cluster.logger = { ...nullLogger, warn: log, info: log };
  const memory = { catchUpEntries: 5, releaseEveryEntries: 10, releaseEveryBytes: 50_000 };
  cluster.retention = { ...memory, retainedBytes };
  cluster.segmentBytes = 16 * 1024;
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  await cluster.untilEqual();
  const [away, other] = cluster.ids.filter((id) => id !== idOf(leader)) as [MemberId, MemberId];
  return { cluster, leader, away, other, lines };
}

function idOf({ node }: MemberLife): MemberId {
  return node.status().id;
}

async function write(cluster: RaftCluster, life: MemberLife, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await cluster.put(life, `${cluster.simulator.nowMs}`.padEnd(500));
}

/** Proposes every `pauseMs`, unless its last proposal is still not applied. */
function keepWriting(life: MemberLife, pauseMs: number, after = 0): void {
  const { appliedIndex } = life.node.status();
  const isDue = appliedIndex > after;
  if (isDue) life.node.propose(utf8('x'.repeat(100))).catch(() => undefined);
  life.process.schedule(pauseMs, () => keepWriting(life, pauseMs, isDue ? appliedIndex : after));
}

t.test('a member that was down gets only the missed entries from any leader (R113)', async (t) => {
  const { cluster, leader, away, other } = await setUp('down', 1e6);
  cluster.powerCut(away);
  await write(cluster, leader, 150);
  for (const id of [idOf(leader), other]) cluster.powerCut(id);
  for (const id of [idOf(leader), other]) await cluster.start(id);
  const next = await cluster.untilLeader();
  await write(cluster, next, 20);
  t.ok(next.wal.log.firstIndex() > 150, 'memory has only the tail');
  await cluster.start(away);
  t.equal((await cluster.untilEqual()).length, 170);
  t.equal(cluster.list(away).installs, 0);
});

t.test("an old leader's uncommitted tail is replaced from disk, in few steps", async (t) => {
  const { cluster, leader, away, other } = await setUp('tail', 1e6);
  for (const id of [away, other]) cluster.powerCut(id);
  for (let i = 0; i < 100; i++) leader.node.propose(utf8('lost')).catch(() => undefined);
  await cluster.simulator.runFor(100);
  cluster.powerCut(idOf(leader));
  for (const id of [away, other]) await cluster.start(id);
  await write(cluster, await cluster.untilLeader(), 150);
  const { retained } = cluster.leader()!.wal;
  const reads = t.capture(retained, 'read', retained.read.bind(retained));
  await cluster.start(idOf(leader));
  const items = await cluster.untilEqual();
  t.strictSame([items.length, items.includes('lost')], [150, false]);
  t.equal(cluster.list(idOf(leader)).installs, 0);
  t.ok(reads().length < 40, 'about two reads a segment');
});

t.test('damage in the retained log costs a snapshot', async (t) => {
  const { cluster, leader, away, lines } = await setUp('damage', 1e6);
  cluster.powerCut(away);
  await write(cluster, leader, 100);
  const disk = cluster.disk(idOf(leader));
  disk.flip(disk.paths().filter((path) => path.endsWith('.retained'))[2]!, 6_000, 1);
  await cluster.start(away);
  t.equal((await cluster.untilEqual()).length, 100);
  t.equal(cluster.list(away).installs, 1);
  t.match(lines.join('\n'), /cannot read the retained log.*invalid record/);
});

t.test('the budget bounds the disk, and a member without peers keeps nothing', async (t) => {
  const { cluster, leader, away } = await setUp('dead', 50_000);
  cluster.powerCut(away);
  await cluster.simulator.runFor(1_000);
  await write(cluster, leader, 150);
  await cluster.simulator.runFor(100);
  const { bytes } = leader.wal.retained;
  t.ok(bytes > 30_000 && bytes <= 50_000, `${bytes}`);
  const alone = await setUp('alone', 50_000, 1);
  await write(alone.cluster, alone.leader, 50);
  t.equal(alone.leader.wal.retained.bytes, 0);
  const budgets = [0, 2 ** 30].map((size) => budgetOf(DEFAULT_LOG_RETENTION, size));
  t.strictSame(budgets, [2 ** 26, 2 ** 31]);
});

t.test('a hold keeps the log without a budget, until it is cancelled', async (t) => {
  const { cluster, leader } = await setUp('hold', 0);
  const cancel = leader.node.holdLog(1);
  await write(cluster, leader, 60);
  t.ok(leader.wal.retained.index <= 1);
  const cancelNext = leader.node.holdLog(30);
  cancel();
  await cluster.simulator.runFor(2_000);
  t.equal(leader.wal.retained.index, 30, 'overlapping holds move on');
  cancelNext();
  await cluster.simulator.runFor(11_000);
  t.equal(leader.wal.retained.bytes, 0);
});

t.test('an erasure waits for a member that lacks the entries (R114)', async (t) => {
  const { cluster, leader, away } = await setUp('erase', 1e6);
  await write(cluster, leader, 30);
  cluster.powerCut(away);
  await write(cluster, leader, 2);
  const index = leader.node.status().appliedIndex;
  const erase = () => cluster.simulator.runUntilSettled(leader.node.eraseLog(index));
  await erase();
  t.ok(leader.wal.retained.index <= 1);
  await cluster.start(away);
  await cluster.untilEqual();
  await cluster.simulator.runFor(100);
  await erase();
  t.same([leader.wal.retained.index, leader.wal.retained.bytes], [index, 0]);
  t.equal(cluster.list(away).installs, 0);
});

t.test('a receiver that restarts after its installation needs no second snapshot', async (t) => {
  const { cluster, leader, away } = await setUp('response lost', 0);
  cluster.powerCut(away);
  keepWriting(leader, 20);
  await cluster.simulator.runFor(2_000);
  await cluster.start(away);
  await cluster.simulator.runUntil('it installs', () => cluster.list(away).installs > 0);
  cluster.powerCut(away);
  await cluster.simulator.runFor(8_000);
  await cluster.start(away);
  await cluster.simulator.runFor(2_000);
  t.equal(cluster.list(away).installs, 1);
  t.ok(leader.node.status().appliedIndex - cluster.list(away).index < 10);
});

t.test('one that stays away loses the log, and the next snapshot is a warning', async (t) => {
  const { cluster, leader, away, lines } = await setUp('stuck', 0);
  cluster.powerCut(away);
  keepWriting(leader, 100);
  await cluster.simulator.runFor(4_000);
  await cluster.start(away);
  await cluster.simulator.runUntil('it installs', () => cluster.list(away).installs > 0);
  cluster.powerCut(away);
  await cluster.simulator.runFor(50_000);
  t.ok(leader.wal.retained.bytes > 100_000);
  await cluster.simulator.runFor(25_000);
  t.equal(leader.wal.retained.bytes, 0);
  await cluster.start(away);
  await cluster.simulator.runUntil('it installs', () => cluster.list(away).installs > 1);
  t.match(lines.join('\n'), /second snapshot in a row: it made no progress for a minute/);
});

/** The leader's rate in each second, and a follower's lag, if that one takes `workMs` an entry. */
async function withSlowMember(workMs: number, seconds: number) {
  const cluster = new RaftCluster(`paced ${workMs}`, 3);
  cluster.settings = { maxCommittedBytesPerReady: 100 };
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  await cluster.untilEqual();
  const [slow, other] = [...cluster.lives.values()].filter((life) => life !== leader);
  leader.machine.workMs = other!.machine.workMs = 18;
  slow!.machine.workMs = workMs;
  keepWriting(leader, 1);
  const rates = [] as number[];
  const lags = [] as number[];
  for (let second = 0, before = 0; second < seconds; second++) {
    await cluster.simulator.runFor(1_000);
    const { commitIndex } = leader.node.status();
    rates.push(commitIndex - before);
    lags.push((before = commitIndex) - slow!.node.status().appliedIndex);
  }
  return { cluster, leader, rates, lags };
}

t.test('writers slow down for a member that is too slow, by half at most (R112)', async (t) => {
  const { rates, lags } = await withSlowMember(28, 40);
  const best = rates[1]!;
  t.ok(Math.min(...rates) >= 0.45 * best, rates.join());
  t.ok(Math.max(...lags) < 5 * best, lags.join());
  t.ok(Math.min(...lags.slice(20)) < 1.5 * best, `caught up: ${lags.join()} at ${rates.join()}`);
});

t.test('proposals that wait in a pause go ahead of a transfer of leadership', async (t) => {
  const { cluster, leader } = await withSlowMember(28, 13);
  const lastIndex = (): number => leader.node.status().lastIndex;
  let seen = 0;
  let sinceMs = 0;
  await cluster.simulator.runUntil('the writer waits', () => {
    if (lastIndex() > seen) [seen, sinceMs] = [lastIndex(), cluster.simulator.nowMs];
    return cluster.simulator.nowMs - sinceMs > 50;
  });
  void leader.node.transferLeadership();
  t.equal(lastIndex(), seen + 1);
});

t.test('a stuck or far slower member does not slow them', async (t) => {
  for (const workMs of [200, 1e9]) {
    const { rates } = await withSlowMember(workMs, 10);
    t.ok(Math.min(...rates) >= 0.9 * rates[1]!, rates.join());
  }
});

t.test('pauses that do not help are suspended', (t) => {
  const laggards = new Laggards();
  let commitIndex = 1;
  let match = 1;
  let pausedSamples = 0;
  let warnings = 0;
  for (let sample = 0, isPaused = false; sample < 700; sample++) {
    commitIndex += isPaused ? 50 : 100;
    match += 40;
    const progress = { id: 'a', match, unapplied: 0, needsSnapshot: false };
    const { slow, tooSlow } = laggards.sample(commitIndex, [progress as never]);
    isPaused = slow.length > 0;
    pausedSamples += slow.length;
    warnings += tooSlow.length;
  }
  t.strictSame([pausedSamples, warnings], [60, 2]);
  t.end();
});

t.test('a member that advances in bursts is judged by its mean rate', (t) => {
  const laggards = new Laggards();
  const verdicts = Array.from({ length: 20 }, (_, sample) => {
    const match = 1 + 160 * Math.floor(sample / 2);
    const progress = { id: 'a', match, unapplied: 0, needsSnapshot: false };
    return laggards.sample(1_000 + 100 * sample, [progress as never]).slow.length;
  });
  t.equal(verdicts[18], 1);
  t.end();
});

t.test('an outage does not make a fast member seem slow', (t) => {
  const laggards = new Laggards();
  let match = 1;
  const verdicts = Array.from({ length: 120 }, (_, sample) => {
    if (sample < 5 || sample >= 100) match += 400;
    const progress = { id: 'a', match, unapplied: 0, needsSnapshot: false };
    return laggards.sample(10_000 + 100 * sample, [progress as never]).slow;
  });
  t.strictSame(verdicts.flat(), []);
  t.end();
});

t.test('a leader learns that a member has applied its backlog, without a write', async (t) => {
  const cluster = new RaftCluster('backlog', 3);
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  const slow = [...cluster.lives.values()].find((life) => life !== leader)!;
  const unapplied = () => Math.max(...leader.node.status().progress.map((each) => each.unapplied));
  slow.machine.workMs = 200;
  for (let i = 0; i < 1_500; i++) void leader.node.propose(utf8('x'));
  await cluster.simulator.runFor(100);
  await cluster.put(leader, 'last');
  await cluster.simulator.runUntil('it reports', () => unapplied() > 1_000);
  await cluster.untilEqual();
  await cluster.simulator.runFor(500);
  t.equal(unapplied(), 0);
});

t.test('a pause ends after 400 ms, and a leader that is mostly idle has none', (t) => {
  const pause = new WritePause();
  const pattern = (isBusy: (tick: number) => boolean): string =>
    Array.from({ length: 20 }, (_, tick) => {
      pause.pass(50, isBusy(tick));
      return pause.isOn ? '-' : 'w';
    }).join('');
  t.equal(
    pattern((tick) => tick % 2 === 0),
    'w'.repeat(20),
  );
  t.equal(
    pattern(() => true),
    'w--------wwwwwwww---',
  );
  t.end();
});
