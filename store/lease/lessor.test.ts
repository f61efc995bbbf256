/** The rules of leases on the leader (S40 to S46). */
import { deepEqual, equal } from 'node:assert/strict';
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { Lessor } from '.';

const A = '000000000000000a';
const B = '000000000000000b';

const lease = (leaseId: string, ttlSeconds: number, remainingSeconds = ttlSeconds) => ({
  leaseId,
  ttlSeconds,
  remainingSeconds,
});

function leader(now = 0, ...leases: readonly ReturnType<typeof lease>[]): Lessor {
  return new Lessor({ electionTimeoutMs: 1000, checkpointMs: 60_000 }, now, leases);
}

t.test('S40 a lease is due at its TTL, and not before', (t) => {
  const lessor = leader();
  lessor.restart(500, A, 10);
  t.equal(lessor.nextExpiryMs(), 10_500);
  t.same(lessor.takeDue(10_499, 10), []);
  t.same(lessor.takeDue(10_500, 10), [A]);
  t.same(lessor.takeDue(99_999, 10), [], 'it is offered once');
  t.equal(lessor.nextExpiryMs(), undefined);
  t.end();
});

t.test('S41 a new leader gives the full or checkpointed time plus an election timeout', (t) => {
  const lessor = leader(100, lease(A, 10), lease(B, 1000, 3));
  t.same(lessor.takeDue(4_099, 10), []);
  t.same(lessor.takeDue(4_100, 10), [B]);
  t.same(lessor.takeDue(11_099, 10), []);
  t.same(lessor.takeDue(11_100, 10), [A]);
  t.end();
});

t.test('a renewal restores the full TTL', (t) => {
  const lessor = leader();
  lessor.restart(0, A, 10);
  lessor.restart(9_000, A, 10);
  t.same(lessor.timeLeft(12_100, A), { ttlSeconds: 10, remainingSeconds: 6 }, 'at least');
  t.same(lessor.takeDue(18_999, 10), []);
  t.same(lessor.takeDue(19_000, 10), [A]);
  t.equal(lessor.timeLeft(0, B), undefined);
  t.end();
});

t.test('a postponed lease is due again, unless it was renewed or has ended', (t) => {
  const lessor = leader(0, lease(A, 1), lease(B, 1), lease('c', 1));
  t.equal(lessor.takeDue(2000, 2).length, 2, 'as many as asked for');
  t.equal(lessor.takeDue(2000, 2).length, 1);
  lessor.restart(2000, B, 1);
  lessor.ended('c');
  for (const leaseId of [A, B, 'c']) lessor.postpone(leaseId, 2100);
  t.equal(lessor.deadlineMs(A), 2000);
  t.same(lessor.takeDue(2099, 10), []);
  t.same(lessor.takeDue(2999, 10), [A]);
  t.same(lessor.takeDue(3000, 10), [B]);
  t.end();
});

t.test('S41 long leases are checkpointed periodically, and short ones are not', (t) => {
  const lessor = leader();
  lessor.restart(0, A, 600);
  lessor.restart(0, B, 60);
  t.equal(lessor.nextCheckpointMs(), 60_000);
  t.same(lessor.takeCheckpoints(59_999, 10), []);
  t.same(lessor.takeCheckpoints(60_500, 10), [{ leaseId: A, remainingSeconds: 540 }], 'rounded up');
  t.equal(lessor.nextCheckpointMs(), 120_500);
  const next = leader(0, lease(A, 600, 540));
  t.same(next.timeLeft(0, A), { ttlSeconds: 600, remainingSeconds: 541 }, 'and an election');
  t.same(lessor.takeCheckpoints(580_000, 0), [], 'as many as asked for');
  lessor.takeCheckpoints(580_000, 10);
  t.equal(lessor.nextCheckpointMs(), undefined, 'what has little left is left alone');
  t.end();
});

t.test('S41 the checkpoint of an overdue lease is 0, never negative', (t) => {
  const lessor = leader();
  lessor.restart(0, A, 600);
  t.same(lessor.takeCheckpoints(603_000, 10), [{ leaseId: A, remainingSeconds: 0 }]);
  t.end();
});

t.test('leases are listed by expiry, and an overdue one has 0 seconds left', (t) => {
  const lessor = leader();
  lessor.restart(0, A, 100);
  lessor.restart(0, B, 10);
  t.same(lessor.byExpiry(), [B, A]);
  lessor.takeDue(10_000, 10);
  t.same(lessor.timeLeft(20_000, B), { ttlSeconds: 10, remainingSeconds: 0 }, 'as good as over');
  t.same(lessor.byExpiry(), [B, A]);
  t.end();
});

t.test('random grants, renewals and ends leave each lease its own times', (t) => {
  const random = new SeededRandom('lessor');
  const lessor = leader();
  const model = new Map<string, { ttlSeconds: number; deadlineMs: number; checkpointMs: number }>();
  const first = (times: number[]): number | undefined => times.toSorted((a, b) => a - b)[0];
  for (let step = 0; step < 5_000; step++) {
    // No two times are equal.
    const nowMs = 100 * step + step / 8_192;
    const leaseId = `lease ${random.below(60)}`;
    if (random.below(3) === 0) {
      lessor.ended(leaseId);
      model.delete(leaseId);
    } else {
      const ttlSeconds = random.pick([1, 5, 30, 600]);
      lessor.restart(nowMs, leaseId, ttlSeconds);
      const deadlineMs = nowMs + 1_000 * ttlSeconds;
      model.set(leaseId, { ttlSeconds, deadlineMs, checkpointMs: nowMs + 60_000 });
    }
    const sorted = [...model].sort(([, a], [, b]) => a.deadlineMs - b.deadlineMs);
    const long = [...model.values()].filter(({ ttlSeconds }) => ttlSeconds > 60);
    equal(lessor.nextCheckpointMs(), first(long.map(({ checkpointMs }) => checkpointMs)));
    equal(lessor.nextExpiryMs(), sorted[0]?.[1].deadlineMs);
    for (const [id, { ttlSeconds }] of model) equal(lessor.timeLeft(0, id)?.ttlSeconds, ttlSeconds);
    const due = sorted.filter(([, each]) => each.deadlineMs <= nowMs).map(([id]) => id);
    deepEqual(lessor.takeDue(nowMs, Infinity), due);
    for (const id of due) {
      lessor.ended(id);
      model.delete(id);
    }
  }
  t.strictSame(lessor.byExpiry().toSorted(), [...model.keys()].sort());
  t.end();
});
