/** The rules of leases on the leader (S40 to S46). */
import t from 'tap';
import { Lessor } from '.';
import { LeaseQueue } from './lease-queue';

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

t.test('a deadline keeps one heap entry however often it is postponed', (t) => {
  const queue = new LeaseQueue();
  for (let i = 0; i < 1_000; i++) queue.set(A, 10_000 + i);
  queue.set(B, 10_500);
  t.equal(queue.places, 2);
  t.equal(queue.firstMs(), 10_500);
  t.same(queue.takeDue(10_500, 1), [B]);
  t.same(queue.takeDue(10_998, 1), []);
  queue.set(A, 5_000);
  t.equal(queue.firstMs(), 5_000, 'it may also come nearer');
  queue.delete(A);
  t.equal(queue.firstMs(), undefined);
  t.equal(queue.places, 0);
  t.end();
});

t.test('leases revoked long before their deadline do not leak heap entries', (t) => {
  const queue = new LeaseQueue();
  queue.set(A, 1_000);
  queue.set(B, 5_000);
  queue.set(B, 7_000);
  for (let i = 0; i < 10_000; i++) {
    queue.set(`lease ${String(i)}`, 1e9);
    queue.delete(`lease ${String(i)}`);
  }
  t.ok(queue.places < 200, String(queue.places));
  t.same(queue.takeDue(8_000, 1), [A]);
  t.equal(queue.firstMs(), 7_000);
  t.same(queue.takeDue(8_000, 1), [B]);
  t.end();
});
