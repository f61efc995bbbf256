/** Lease reads against the clock: a leader that is paused between request and response (R84). */
import t from 'tap';
import { ManualClock } from '../../base/test-support/manual-clock';
import { CoreNetwork, marksOf, memberIds } from '../test-support';
import { RAFT_DEFAULTS, type MemberId } from '../core';
import { LeaseReads } from './lease-reads';
import { PendingReads } from './reads';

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
    pending.tick(() => core.readIndex());
  }
  const first = pending.add(undefined);
  pending.ask(() => {
    throw new Error('Cannot be asked as there is a lease: received a question');
  });
  t.equal(await first, 1);
  t.same(pending.leaseUse, { answers: 1, holds: true }, 'whoever has an answer looks again');
  clock.stall(ELECTION_MS);
  t.same(pending.leaseUse, { answers: 1, holds: false });
  const second = pending.add(undefined);
  pending.ask(() => core.readIndex());
  network.checker.onAsked(network.member(ONE), { incarnation: 1, counter: 1 });
  network.run();
  for (const state of network.reads.get(ONE) ?? []) pending.settle(state);
  t.equal(await second, 1, 'confirmed by a round');
  t.equal(pending.leaseUse.answers, 1, 'which is told apart');
});
