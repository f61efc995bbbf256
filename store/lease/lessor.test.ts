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
  const lessor = new Lessor({ electionTimeoutMs: 1000, checkpointMs: 60_000 });
  lessor.promote(now, leases);
  return lessor;
}

t.test('S40 a lease expires at its TTL, and not before', (t) => {
  const lessor = leader();
  lessor.granted(500, lease(A, 10));
  t.equal(lessor.nextExpiryMs(), 10_500);
  t.same(lessor.takeExpired(10_499, 10), []);
  t.same(lessor.takeExpired(10_500, 10), [A]);
  t.same(lessor.takeExpired(99_999, 10), [], 'it is offered once');
  t.equal(lessor.nextExpiryMs(), undefined);
  t.end();
});

t.test('S41 a new leader gives the full or checkpointed time plus an election timeout', (t) => {
  const lessor = leader(100, lease(A, 10), lease(B, 1000, 3));
  t.same(lessor.takeExpired(4_099, 10), []);
  t.same(lessor.takeExpired(4_100, 10), [B]);
  t.same(lessor.takeExpired(11_099, 10), []);
  t.same(lessor.takeExpired(11_100, 10), [A]);
  t.end();
});

t.test(
  'S42, S44 a renewal restores the full TTL; an unknown lease is a result, not an error',
  (t) => {
    const lessor = leader();
    lessor.granted(0, lease(A, 10));
    t.same(lessor.renew(9_000, A), { kind: 'renewed', ttlSeconds: 10 });
    t.same(lessor.timeLeft(12_100, A), { ttlSeconds: 10, remainingSeconds: 6 }, 'at least');
    t.same(lessor.takeExpired(18_999, 10), []);
    t.same(lessor.takeExpired(19_000, 10), [A]);
    t.same(lessor.renew(0, B), { kind: 'unknown' });
    t.equal(lessor.timeLeft(0, B), undefined);
    t.end();
  },
);

t.test('S43 a renewal waits for the outcome of a proposed expiry or revoke', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 1));
  lessor.granted(0, lease(B, 100));
  lessor.takeExpired(1000, 10);
  const notRevoked = lessor.revoking(B);
  t.same(lessor.renew(1001, A), { kind: 'ending' });
  t.same(lessor.renew(1001, B), { kind: 'ending' });
  lessor.ended(A);
  t.same(lessor.renew(1002, A), { kind: 'unknown' });
  notRevoked();
  t.same(lessor.renew(1003, B), { kind: 'renewed', ttlSeconds: 100 });
  t.end();
});

t.test('S43 a failed revoke does not clear another proposed revoke or expiry', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 1));
  t.same(lessor.takeExpired(1000, 10), [A]);
  lessor.revoking(A)();
  t.same(lessor.renew(1001, A), { kind: 'ending' }, 'its time is over');
  const [first, second] = [lessor.revoking(A), lessor.revoking(A)];
  lessor.giveBack([A]);
  first();
  t.same(lessor.renew(1002, A), { kind: 'ending' }, 'one revoke is left');
  second();
  t.same(lessor.renew(1003, A), { kind: 'renewed', ttlSeconds: 1 });
  const ofBefore = lessor.revoking(A);
  lessor.promote(2000, [lease(A, 1)]);
  lessor.revoking(A);
  ofBefore();
  t.same(lessor.renew(2001, A), { kind: 'ending' }, 'nor does one of an earlier leadership');
  t.end();
});

t.test('a lease is offered for expiry again after the proposal failed', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 1));
  t.same(lessor.takeExpired(1000, 10), [A]);
  lessor.giveBack([A]);
  lessor.giveBack([A]);
  t.equal(lessor.nextExpiryMs(), 1000);
  t.same(lessor.takeExpired(1000, 10), [A]);
  t.end();
});

t.test('an expiry proposal holds at most the requested number of leases', (t) => {
  const lessor = leader();
  for (let i = 0; i < 5; i++) lessor.granted(i, lease(`00000000000000f${String(i)}`, 1));
  t.equal(lessor.takeExpired(5000, 3).length, 3);
  t.equal(lessor.takeExpired(5000, 3).length, 2);
  t.end();
});

t.test('S46 lease timers run only on the leader', (t) => {
  const lessor = leader(0, lease(A, 1));
  lessor.demote();
  t.equal(lessor.isPromoted, false);
  lessor.granted(0, lease(B, 1));
  t.same(lessor.takeExpired(99_999, 10), []);
  t.throws(() => lessor.renew(0, A), /only a leader renews/);
  lessor.promote(5000, [lease(B, 1)]);
  t.same(lessor.renew(5000, A), { kind: 'unknown' });
  t.same(lessor.takeExpired(7000, 10), [B]);
  t.end();
});

t.test('S41 long leases are checkpointed periodically, and short ones are not', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 600));
  lessor.granted(0, lease(B, 60));
  t.equal(lessor.nextCheckpointMs(), 60_000);
  t.same(lessor.takeCheckpoints(59_999, 10), []);
  const taken = lessor.takeCheckpoints(60_500, 10);
  t.same(taken, [{ leaseId: A, remainingSeconds: 540 }], 'rounded up');
  lessor.recorded(taken, true);
  t.equal(lessor.nextCheckpointMs(), 120_500);
  const next = leader(0, lease(A, 600, 540));
  t.same(next.timeLeft(0, A), { ttlSeconds: 600, remainingSeconds: 541 }, 'and an election');
  t.same(lessor.takeCheckpoints(580_000, 0), [], 'as many as asked for');
  lessor.takeCheckpoints(580_000, 10);
  t.equal(lessor.nextCheckpointMs(), undefined, 'what has little left is left alone');
  t.end();
});

t.test('S41 a lease that is being revoked gets no checkpoint', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 600));
  const failed = lessor.revoking(A);
  t.same(lessor.takeCheckpoints(60_000, 10), []);
  failed();
  t.same(lessor.takeCheckpoints(120_000, 10), [{ leaseId: A, remainingSeconds: 480 }]);
  t.end();
});

t.test('S41 the checkpoint of an overdue lease is 0, never negative', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 600));
  t.same(lessor.takeCheckpoints(603_000, 10), [{ leaseId: A, remainingSeconds: 0 }]);
  t.end();
});

t.test('S41 a renewal never promises more time than the log records', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 600));
  const taken = lessor.takeCheckpoints(100_000, 10);
  t.same(lessor.renew(100_001, A), { kind: 'recording' }, 'the checkpoint is on its way');
  lessor.recorded(taken, false);
  const full = { leaseId: A, remainingSeconds: 600 };
  t.same(lessor.renew(100_002, A), { kind: 'shortened', full }, 'in doubt it may be there');
  lessor.recording(A);
  t.same(lessor.takeCheckpoints(200_000, 10), [], 'no other one meanwhile');
  t.same(lessor.renew(200_001, A), { kind: 'recording' });
  lessor.recorded([full], true);
  t.same(lessor.renew(200_002, A), { kind: 'renewed', ttlSeconds: 600 });
  const next = leader(0, lease(A, 600, 10));
  t.same(next.renew(1, A), { kind: 'shortened', full }, 'nor does a new leader');
  t.end();
});

t.test('leases are listed by expiry, and an expiring one has 0 seconds left', (t) => {
  const lessor = leader();
  lessor.granted(0, lease(A, 100));
  lessor.granted(0, lease(B, 10));
  t.same(lessor.byExpiry(), [B, A]);
  lessor.takeExpired(10_000, 10);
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
  t.equal(queue.takeDue(10_500), B);
  t.equal(queue.takeDue(10_998), undefined);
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
  t.equal(queue.takeDue(8_000), A);
  t.equal(queue.firstMs(), 7_000);
  t.equal(queue.takeDue(8_000), B);
  t.end();
});
