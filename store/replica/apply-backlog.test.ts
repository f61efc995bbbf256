/** Goal: an overloaded member still acknowledges most of what it applies. Method: a model queue. */
import t from 'tap';
import { ManualClock } from '../../base/test-support/manual-clock';
import { ApplyBacklog } from './apply-backlog';
import { ClientWrites } from './proposals/client-writes';

const deadlineMs = 7_000;

/** Offers 250 writes a second for five minutes. */
function run(appliedPerStep: (nowMs: number) => number) {
  const clock = new ManualClock(0);
  const committedMs: number[] = [];
  const seen = { applied: 0, inTime: 0, rejected: 0, rejectedReads: 0 };
  const status = () => ({ commitIndex: committedMs.length, appliedIndex: seen.applied });
  const backlog = new ApplyBacklog({ status, clock, deadlineMs });
  while (clock.monotonicMs() < 300_000) {
    const nowMs = clock.monotonicMs();
    if (backlog.overload()) seen.rejectedReads += 1;
    if (backlog.overload(true)) seen.rejected += 5;
    else committedMs.push(...Array<number>(5).fill(nowMs));
    const applied = committedMs.slice(seen.applied, seen.applied + appliedPerStep(nowMs));
    seen.applied += applied.length;
    seen.inTime += applied.filter((atMs) => nowMs - atMs < deadlineMs).length;
    clock.advance(20);
  }
  return seen;
}

t.test('a backlog that outlasts the timeout is drained', (t) => {
  const { applied, inTime, rejectedReads } = run(() => 4);
  t.ok(inTime > 0.6 * applied && applied > 59_000, `${inTime} of ${applied}`);
  t.equal(rejectedReads, 0);
  t.end();
});

t.test('stalls within the timeout reject nothing', (t) => {
  const seen = run((nowMs) => (nowMs % 10_000 < 6_500 ? 0 : 100));
  t.match(seen, { rejected: 0, inTime: 75_000 });
  t.end();
});

t.test('a late member rejects only transactions without a write id', async (t) => {
  const writes = new ClientWrites({
    overload: (rejectsIfLate: boolean) => (rejectsIfLate ? new Error('late') : undefined),
    state: { sessionCount: () => 1, alarms: () => [], members: () => ({ members: new Map() }) },
    proposals: { submit: () => Promise.resolve({ kind: 'txn' }) },
  } as never);
  const body = { kind: 'txn', txn: { compare: [], success: [], failure: [] } } as const;
  await t.rejects(writes.submit(body), /late/);
  await t.resolves(writes.submit(body, { writeId: {} as never }));
  await t.resolves(writes.submit({ kind: 'compact', revision: 1 as never }));
});
