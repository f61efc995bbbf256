/** The keeper's leadership and journal, with stubs in place of Raft and the state. */
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { Simulator } from '../../../base/test-support/simulator';
import type { Command, CommandBody } from '../../command';
import type { Revision } from '../../kv';
import type { Lease } from '../../lease';
import { ScriptedProposer } from '../../test-support/scripted-proposer';
import type { ServedState } from '../replica-state';
import { LeaseKeeper } from './lease-keeper';

const leaseId = '7';
const revision = 1 as Revision;
const LEASE = { leaseId, ttlSeconds: 5, remainingSeconds: 5 };

/** A leader whose timers start with `keeper.termApplied(1)`. Its log applies nothing. */
function newLeader(...initial: readonly Lease[]) {
  const simulator = new Simulator('keeper');
  const { clock } = simulator.process('member');
  const proposer = new ScriptedProposer();
  const leases = new Map(initial.map((lease) => [lease.leaseId, lease]));
  const appended: CommandBody[] = [];
  const round = { confirm: () => Promise.resolve() };
  let recorded = new Map<string, number>();
  const current = {
    applied: () => ({ index: 0 }),
    revision: () => revision,
    auth: () => ({ isEnabled: false }),
    leases: () => leases.values(),
    lease: (id: string) => leases.get(id),
    index: { keysOfLease: () => [] },
  };
  const keeper = new LeaseKeeper({
    clock,
    requestClock: clock,
    logger: nullLogger,
    proposer,
    log: { entriesAfter: () => [], append: () => 1, commitIndex: () => 0 },
    encode: (_, body) => new Uint8Array(appended.push(body)),
    state: { current } as unknown as ServedState,
    electionTimeoutMs: 1_000,
    checkpointMs: 300_000,
    graceMs: 100,
    deadlineMs: 3_000,
    journal: {
      recover: () => new Map(),
      begin: (_, leftMs) => void (recorded = new Map(leftMs)),
      extend: (id, leftMs) => void recorded.set(id, leftMs),
      forget: (id) => void recorded.delete(id),
      onExpiry: () => undefined,
    },
    confirmLeader: () => round.confirm(),
    confirmRead: () => round.confirm(),
    fail: (error) => t.fail(String(error)),
  });
  proposer.change({ term: 1, isLeader: true, leaderId: 'me' });
  const applyGrant = (ttlSeconds: number) => {
    leases.set(leaseId, { leaseId, ttlSeconds, remainingSeconds: ttlSeconds });
    const grant = { kind: 'leaseGrant', leaseId, ttlSeconds } as const;
    keeper.applied(grant as Command, { ...grant, revision });
  };
  const applyRevoke = () => {
    leases.delete(leaseId);
    const command = { kind: 'leaseRevoke', leaseId } as Command;
    keeper.applied(command, { kind: 'leaseRevoke', revision, deleted: 0 });
  };
  const recordedMs = () => recorded.get(leaseId);
  return { simulator, proposer, round, appended, keeper, applyGrant, applyRevoke, recordedMs };
}

function startLeader(...leases: readonly Lease[]) {
  const leader = newLeader(...leases);
  leader.keeper.termApplied(1);
  return leader;
}

t.test(
  'timers run only on a leader that has applied an entry of its term (S41, S46)',
  async (t) => {
    const early = newLeader(LEASE);
    const running = startLeader(LEASE);
    const deposed = startLeader(LEASE);
    deposed.proposer.change({ term: 2, isLeader: false, leaderId: 'other' });
    for (const { simulator } of [early, running, deposed]) await simulator.runFor(10_000);
    t.strictSame(running.appended, [{ kind: 'leaseExpire', leaseIds: [leaseId], term: 1 }]);
    t.equal(running.recordedMs(), undefined, 'the next lease under its id inherits no deadline');
    t.strictSame([...early.appended, ...deposed.appended], []);
    await t.rejects(early.keeper.timeLeft(leaseId), { code: 'RAFT_NOT_LEADER' });
    await t.rejects(deposed.keeper.renew(leaseId), { code: 'RAFT_NOT_LEADER' });
  },
);

t.test('a renewal needs a round of the term in which it arrived (S42)', async (t) => {
  const { keeper, proposer, round } = startLeader(LEASE);
  t.strictSame(await keeper.renew(leaseId), { revision, ttlSeconds: 5 });
  t.strictSame(await keeper.renew('8'), { revision, ttlSeconds: 0 }, 'S44');
  round.confirm = () => Promise.reject(new Error('no quorum'));
  await t.rejects(keeper.renew(leaseId), /no quorum/);
  round.confirm = () => Promise.resolve();
  const renewal = keeper.renew(leaseId);
  proposer.change({ term: 3, isLeader: true, leaderId: 'me' });
  await t.rejects(renewal, { code: 'RAFT_NOT_LEADER' });
});

t.test('renewals that never succeed hold off an expiry only for a request timeout', async (t) => {
  const { simulator, keeper, round, appended } = startLeader(LEASE);
  round.confirm = () => new Promise(() => undefined);
  void keeper.renew(leaseId);
  await simulator.runFor(8_900);
  t.equal(appended.length, 0);
  await simulator.runFor(500);
  t.equal(appended.length, 1);
});

t.test(
  'a full checkpoint that is applied after the timers have started extends them',
  async (t) => {
    const { simulator, keeper, appended } = startLeader({ ...LEASE, remainingSeconds: 1 });
    const checkpoints = [{ leaseId, remainingSeconds: 5 }];
    const command = { kind: 'leaseCheckpoint', checkpoints, term: 1 } as const;
    keeper.applied(command as unknown as Command, { kind: 'leaseCheckpoint', revision });
    await simulator.runFor(4_900);
    t.strictSame(appended, []);
  },
);

t.test('a renewal waits until the journal can record it', async (t) => {
  const { simulator, keeper, recordedMs } = newLeader(LEASE);
  const renewal = keeper.renew(leaseId);
  await simulator.runFor(1_000);
  keeper.termApplied(1);
  await simulator.runUntilSettled(renewal);
  t.equal(recordedMs(), 5_000);
});

t.test('a term records no deadline for a lease that is being revoked', (t) => {
  const revoked = newLeader(LEASE);
  const kept = newLeader(LEASE);
  revoked.keeper.revoking(leaseId);
  for (const { keeper } of [revoked, kept]) keeper.termApplied(1);
  t.strictSame([revoked.recordedMs(), kept.recordedMs()], [undefined, 6_000]);
  t.end();
});

t.test('no deadline is recorded while a revoke may free the id (S40)', async (t) => {
  const { keeper, applyGrant, applyRevoke, recordedMs } = startLeader();
  const first = keeper.revoking(leaseId);
  const second = keeper.revoking(leaseId);
  applyGrant(1);
  t.equal(recordedMs(), undefined, 'by a grant that was proposed before it');
  t.equal((await keeper.renew(leaseId)).ttlSeconds, 1);
  t.equal(recordedMs(), undefined, 'by a renewal');
  applyRevoke();
  first();
  applyGrant(2);
  t.equal(recordedMs(), undefined, 'by a grant between two revokes');
  applyRevoke();
  second();
  applyGrant(60);
  t.equal(recordedMs(), 60_000);
});

t.test('a renewal is recorded again after a revoke has failed', async (t) => {
  const { keeper, applyGrant, recordedMs } = startLeader();
  applyGrant(60);
  keeper.revoking(leaseId)();
  t.equal(recordedMs(), undefined);
  await keeper.renew(leaseId);
  t.equal(recordedMs(), 60_000);
});
