/** Members that stall or are paused serve no stale read. */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { RaftCluster } from '../test-support/raft-cluster';
import { RAFT_DEFAULTS, type MemberId } from '../core';
import { CoreNetwork, marksOf, memberIds } from '../test-support';
import { LeaseReads } from './lease-reads';
import { PendingReads } from './reads';
import { Ticker } from './ticker';

// A member whose event loop stalls: elapsed time counts once, and it serves no stale read.

t.test('late ticks count in part, and only after pending input (R11, R92)', (t) => {
  const clock = new ManualClock(0);
  // Ticks must not depend on the wall clock.
  clock.wallMs = () => 0;
  const fireAt = (ms: number): void => {
    clock.stall(ms - clock.monotonicMs());
    clock.runNext();
  };
  const told: string[] = [];
  const stalls: number[] = [];
  const logger = { ...nullLogger, warn: () => stalls.push(clock.monotonicMs()) };
  const ticker = new Ticker({
    clock,
    tickMs: 10,
    stallMs: 250,
    logger,
    onTick: () => told.push('tick'),
    onMissed: (ticks) => told.push(`missed ${ticks}`),
  });
  fireAt(10);
  fireAt(20);
  fireAt(39);
  t.same(told.splice(0), ['tick', 'tick', 'tick'], 'a little late is in time');
  fireAt(65);
  t.same(told.splice(0), ['missed 2'], 'a late one says at once what is owed');
  t.equal(clock.nextDueMs, 65, 'and lets others go first');
  fireAt(66);
  t.same(told.splice(0), ['tick'], 'then it counts, once');
  fireAt(70);
  t.same(told.splice(0), ['tick'], 'and the next one is in time');
  t.same(stalls, []);
  fireAt(60_000);
  fireAt(60_000);
  t.same(
    told.splice(0),
    ['missed 5980', ...Array<string>(13).fill('tick')],
    'a minute counts as a quarter of an election timeout',
  );
  t.equal(stalls.length, 1, 'but worth a line');
  ticker.stop();
  t.equal(clock.pending, 0);
  t.end();
});

t.test('members that get the CPU only now and then keep their leader (R92)', async (t) => {
  const cluster = new RaftCluster('starved', 3);
  await cluster.startAll();
  const leader = await cluster.untilLeader();
  await cluster.put(leader, 'before');
  const { term } = leader.node.leadership();
  const { simulator } = cluster;
  const lives = [...cluster.lives.values()];
  const followers = lives.filter((life) => life !== leader);
  // Turns of a few milliseconds, as on a machine that others keep busy. The leader has the fewest:
  // from one to the next is more than the longest election timeout.
  const turns = [...followers, ...followers, ...followers, leader];
  for (const { process } of lives) process.pause();
  for (let round = 0; round < 30; round++) {
    for (const { process } of turns) {
      await simulator.runFor(100);
      process.resume();
      await simulator.runFor(3);
      process.pause();
    }
  }
  for (const { process } of lives) process.resume();
  t.ok(await cluster.put(leader, 'after'));
  t.equal(leader.node.leadership().term, term);
  t.ok(leader.node.leadership().isLeader);
});

t.test('a leader that was stalled confirms a read with its quorum (R84, R92)', async (t) => {
  const cluster = new RaftCluster('stall', 3);
  await cluster.startAll();
  const old = await cluster.untilLeader();
  await cluster.put(old, 'before');
  old.process.pause();
  const id = old.node.status().id;
  const others = [...cluster.lives.values()].filter((life) => life !== old);
  await cluster.simulator.runUntil('another member leads', () =>
    others.some(({ node }) => node.leadership().isLeader),
  );
  const next = others.find(({ node }) => node.leadership().isLeader)!;
  t.ok(await cluster.put(next, 'meanwhile'));
  const written = next.node.status().commitIndex;
  t.equal(old.node.leadership().isLeader, true, 'it does not know yet');
  // The read arrives in the turn in which it resumes, before it reads pending input.
  const read = old.node.readIndex().then(
    (index) => index,
    () => 'refused' as const,
  );
  old.process.resume();
  const answer = await cluster.simulator.runUntilSettled(read);
  t.ok(answer === 'refused' || answer >= written, `answered ${answer}, written at ${written}`);
  await cluster.simulator.runUntil('it follows', () => !old.node.leadership().isLeader);
  t.ok((await cluster.untilEqual()).includes('meanwhile'));
  t.equal(cluster.lives.get(id), old, 'it was not restarted');
});

// Lease reads against the clock: a leader that is paused between request and response (R84).

const [ONE, TWO] = memberIds(3) as [MemberId, MemberId];
const SETTINGS = { ...RAFT_DEFAULTS, readMode: 'lease' as const };
const ELECTION_MS = SETTINGS.electionTimeoutTicks * SETTINGS.tickMs;

/** ONE leads; `pass` ticks all members on time. */
function leading() {
  const network = new CoreNetwork({ ids: memberIds(3), settings: SETTINGS });
  const clock = new ManualClock();
  const core = network.member(ONE).node;
  const reads = new LeaseReads({ core, clock, settings: SETTINGS });
  network.campaign(ONE);
  const pass = (ticks: number): void => {
    for (let tick = 0; tick < ticks; tick++) {
      clock.stall(SETTINGS.tickMs);
      for (const member of network.members.values()) member.node.tick();
      reads.noteTicks();
      network.run();
    }
  };
  pass(SETTINGS.heartbeatTicks);
  return { network, clock, core, reads, pass };
}

t.test('while heartbeats are acknowledged reads need no round (R84)', (t) => {
  const { reads, pass, network } = leading();
  t.equal(reads.readIndex(), 1);
  pass(500);
  t.ok(reads.holds);
  network.propose(ONE, 'a');
  t.equal(reads.readIndex(), 2);
  t.end();
});

t.test('a leader that was paused for two election timeouts serves no lease read (R84)', (t) => {
  const { reads, core, clock } = leading();
  t.ok(reads.holds, 'before');
  clock.stall(2 * ELECTION_MS);
  t.ok(core.lease(), 'no tick has come yet, so the core knows nothing of it');
  const marks = marksOf(() => t.equal(reads.readIndex(), undefined));
  t.ok(marks.has('lease over by the clock alone'));
  core.tick();
  reads.noteTicks();
  t.equal(reads.readIndex(), undefined, 'a tick now says nothing about a lease of before');
  t.end();
});

t.test('a wall clock that is set back during a pause does not extend the lease (R84)', (t) => {
  const { reads, clock } = leading();
  const wallMs = clock.wallMs();
  t.ok(reads.holds, 'before');
  clock.stall(2 * ELECTION_MS);
  clock.wallMs = () => wallMs;
  t.equal(reads.readIndex(), undefined);
  t.end();
});

t.test('another leader wins meanwhile: the old one has no lease when it wakes (R84)', (t) => {
  const { network, reads, clock } = leading();
  network.isolate(ONE);
  for (let tick = 0; network.leaderId !== TWO && tick < 1_000; tick++) {
    clock.stall(SETTINGS.tickMs);
    for (const [id, member] of network.members) if (id !== ONE) member.node.tick();
    if (tick === SETTINGS.electionTimeoutTicks) network.campaign(TWO);
    network.run();
  }
  t.equal(network.leaderId, TWO);
  network.propose(TWO, 'newer');
  t.equal(network.status(ONE).role, 'leader', 'it does not know');
  t.equal(reads.readIndex(), undefined);
  t.end();
});

t.test('waiting reads use the lease, or else start a round (R84)', async (t) => {
  const { network, clock, core, pass } = leading();
  const pending = new PendingReads(100, { core, clock, settings: SETTINGS });
  for (let tick = 0; tick < 2 * SETTINGS.heartbeatTicks; tick++) {
    pass(1);
    pending.tick();
  }
  const first = pending.add(undefined);
  pending.ask();
  t.notOk(core.hasReady, 'no round begins');
  t.equal(await first, 1);
  t.same(pending.leaseUse, { answers: 1, holds: true }, 'a read with a result checks again');
  clock.stall(ELECTION_MS);
  t.same(pending.leaseUse, { answers: 1, holds: false });
  const second = pending.add(undefined);
  pending.ask();
  network.checker.onAsked(network.member(ONE), { incarnation: 1, counter: 1 });
  network.run();
  for (const state of network.reads.get(ONE) ?? []) pending.settle(state);
  t.equal(await second, 1, 'confirmed by a round');
  t.equal(pending.leaseUse.answers, 1, 'which is told apart');
});
