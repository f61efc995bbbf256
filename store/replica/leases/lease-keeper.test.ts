/** A lease's end and the next lease under its id, with a stub in place of Raft. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { Proposer } from '../../../raft/service';
import type { Command, CommandBody, CommandResult } from '../../command';
import { storeError, type StoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { Lease } from '../../lease';
import { LeaseKeeper } from './lease-keeper';

const leaseId = '7';
const revision = 1 as Revision;
const timeout = storeError('STORE_TIMEOUT', 'the outcome is unknown');

/** Its term begins with `keeper.termApplied(1)`. */
function newLeader(...leases: readonly Lease[]) {
  const clock = new ManualClock();
  let recorded = new Map<string, number>();
  const proposals: { body: CommandBody; settle(error?: StoreError): void }[] = [];
  const submit = (body: CommandBody) =>
    new Promise<CommandResult>((resolve, reject) => {
      const result = { kind: 'leaseExpire', revision, expired: [] } as const;
      proposals.push({ body, settle: (error) => (error ? reject(error) : resolve(result)) });
    });
  const keeper = new LeaseKeeper({
    clock,
    logger: nullLogger,
    proposer: {
      leadership: () => ({ isLeader: true, term: 1 }),
      onLeadershipChange: () => () => undefined,
    } as unknown as Proposer,
    electionTimeoutMs: 1_000,
    checkpointMs: 300_000,
    deadlineMs: 1_000,
    leases: () => leases,
    journal: {
      recover: () => new Map(),
      begin: (_, leftMs) => void (recorded = new Map(leftMs)),
      extend: (id, leftMs) => void recorded.set(id, leftMs),
      forget: (id) => void recorded.delete(id),
      onExpiry: () => undefined,
    },
    revision: () => revision,
    confirm: () => Promise.resolve(),
    submit,
    isDiskStuck: () => false,
    fail: (error) => t.fail(String(error)),
  });
  const applyGrant = (ttlSeconds: number) => {
    const grant = { kind: 'leaseGrant', leaseId, ttlSeconds } as const;
    keeper.applied(grant as Command, { ...grant, revision });
  };
  const applyRevoke = () => {
    const command = { kind: 'leaseRevoke', leaseId } as Command;
    keeper.applied(command, { kind: 'leaseRevoke', revision, deleted: 0 });
  };
  /** Lets a second pass, and settles the proposals of that time. Returns the ids of each. */
  const expire = async (error?: StoreError) => {
    clock.advance(1_000);
    const made = proposals.splice(0);
    for (const proposal of made) proposal.settle(error);
    await setImmediate();
    return made.map(({ body }) => (body.kind === 'leaseExpire' ? body.leaseIds : body.kind));
  };
  const recordedMs = () => recorded.get(leaseId);
  return { keeper, applyGrant, applyRevoke, expire, recordedMs };
}

function startLeader() {
  const leader = newLeader();
  leader.keeper.termApplied(1);
  return leader;
}

t.test('an expiry with an unknown outcome does not end the next lease (S40)', async (t) => {
  const { keeper, applyGrant, expire } = startLeader();
  applyGrant(1);
  t.strictSame(await expire(timeout), [[leaseId]]);
  t.strictSame(await expire(timeout), [[]], 'while the log may hold the expiry and then a grant');
  const command = { kind: 'leaseExpire', leaseIds: [leaseId], term: 1 } as const;
  keeper.applied(command as unknown as Command, { ...command, revision, expired: [leaseId] });
  applyGrant(60);
  t.strictSame(await expire(), [[]]);
  t.strictSame(await expire(), [], 'nothing is proposed once the outcome is known');
  t.equal((await keeper.renew(leaseId)).ttlSeconds, 60);
});

t.test('an expiry that turns out to be lost is proposed again', async (t) => {
  const { applyGrant, expire } = startLeader();
  applyGrant(1);
  await expire(timeout);
  await expire(timeout);
  await expire(storeError('STORE_OVERLOADED', 'not proposed'));
  t.strictSame(await expire(), [[]]);
  t.strictSame(await expire(), [[leaseId]]);
});

t.test('a term records no deadline for a lease that is being revoked', (t) => {
  const lease = { leaseId, ttlSeconds: 5, remainingSeconds: 5 };
  const [revoked, kept] = [newLeader(lease), newLeader(lease)];
  revoked.keeper.revoking(leaseId);
  for (const { keeper } of [revoked, kept]) keeper.termApplied(1);
  t.strictSame([revoked.recordedMs(), kept.recordedMs()], [undefined, 6_000]);
  t.end();
});

t.test('no deadline is recorded while a revoke may free the id (S40)', async (t) => {
  const { keeper, applyGrant, applyRevoke, recordedMs } = startLeader();
  const [first, second] = [keeper.revoking(leaseId), keeper.revoking(leaseId)];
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
