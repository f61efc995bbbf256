/**
 * Goal: overload costs latency, and never the service (R110). Method: a tracker on a model of a
 * cluster, which applies proposals in order at a fixed rate, in virtual time.
 */
import t from 'tap';
import { KeelsonError } from '../../base/error';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { RaftError } from '../errors';
import { ProposalTracker, type Demand } from '.';
import { FairQueue } from '../../base/async/fair-queue';

const STEP_MS = 10;

function model({ perSecond = 100 } = {}) {
  const clock = new ManualClock(0);
  const log: { counter: number; dueMs: number }[] = [];
  const applied: number[] = [];
  const ends: { counter: number; end: string; tookMs: number; atMs: number }[] = [];
  const cluster = {
    perSecond,
    latencyMs: 10,
    isLosing: false,
    isInTransit: false,
    refusal: undefined as RaftError | undefined,
    leaderId: 'a' as string | undefined,
    logMax: 0,
  };
  const createError = (kind: string, message: string) =>
    new KeelsonError(kind, message, { retriable: true });
  const tracker = new ProposalTracker<void>({
    clock,
    deadlineMs: 6_000,
    createError,
    convertError: (error) =>
      error.code === 'RAFT_NO_LEADER' ? createError('noLeader', '') : error,
    isInTransit: () => cluster.isInTransit,
    proposer: {
      offer: (data, onOffered) => {
        const { counter } = data as unknown as { counter: number };
        if (cluster.refusal) {
          onOffered(cluster.refusal);
          return;
        }
        if (!cluster.isLosing)
          log.push({ counter, dueMs: clock.monotonicMs() + cluster.latencyMs });
        cluster.logMax = Math.max(cluster.logMax, log.length);
        onOffered(undefined);
      },
      readIndex: () => Promise.resolve(0),
      leadership: () => ({ term: 1, isLeader: false, leaderId: cluster.leaderId }),
      onLeadershipChange: () => () => undefined,
    },
  });
  const write = async (length: number, demand: Demand | undefined) => {
    const startMs = clock.monotonicMs();
    let counter = 0;
    const encode = (_fence: number, next: number) =>
      ({ length, counter: (counter = next) }) as never;
    const end = await tracker.track(encode, { demand }).then(
      () => 'ok',
      (error: unknown) => (error as KeelsonError).code,
    );
    const atMs = clock.monotonicMs();
    ends.push({ counter, end, atMs, tookMs: atMs - startMs });
    return ends.at(-1)!;
  };
  const run = async (ms: number, eachStep = (): void => undefined) => {
    for (let left = ms; left > 0; left -= STEP_MS) {
      eachStep();
      await new Promise(setImmediate);
      clock.advance(STEP_MS);
      let room = (cluster.perSecond * STEP_MS) / 1_000;
      while (room-- > 0 && (log[0]?.dueMs ?? Infinity) <= clock.monotonicMs()) {
        applied.push(log.shift()!.counter);
        tracker.resolve(applied.at(-1)!);
      }
    }
    await new Promise(setImmediate);
  };
  const burst = (count: number, length: number, demand: Demand = { flow: 'flood' }) => {
    for (let i = 0; i < count; i++) void write(length, demand);
  };
  const count = (end: string) => ends.filter((each) => each.end === end).length;
  return { cluster, tracker, applied, ends, write, burst, run, count };
}

for (const timeoutMs of [undefined, 1_000]) {
  t.test(
    `at ten times its capacity, all that a cluster applies is in time (${timeoutMs})`,
    async (t) => {
      const { cluster, applied, ends, burst, run, count } = model();
      await run(20_000, () => burst(10, 100_000, { flow: 'flood', timeoutMs }));
      await run(6_000);
      const inTime = ends.filter(
        ({ end, tookMs }) => end === 'ok' && tookMs <= (timeoutMs ?? 6_000),
      );
      t.strictSame(
        applied,
        inTime.map(({ counter }) => counter),
      );
      t.ok(applied.length >= 2_000, `${applied.length} writes in 20 s`);
      t.equal(count('ok') + count('overloaded'), 20_000);
      t.ok(cluster.logMax <= 50, `${cluster.logMax} writes were in the log at once`);
      const late = ends.filter(({ end, atMs }) => end === 'overloaded' && atMs > 10_000);
      t.ok(late.filter(({ tookMs }) => tookMs === 0).length > 0.95 * late.length, 'at once');
    },
  );
}

t.test(
  'a write with less time than any takes is rejected, unless the member is idle',
  async (t) => {
    const { cluster, write, run } = model();
    cluster.latencyMs = 200;
    await run(1_050, () => void write(100, { flow: 1 }));
    t.match(await write(100, { flow: 2, timeoutMs: 100 }), { end: 'overloaded', tookMs: 0 });
    await run(1_000);
    cluster.latencyMs = 10;
    const later = write(100, { flow: 2, timeoutMs: 100 });
    await run(100);
    t.match(await later, { end: 'ok' });
  },
);

t.test('a burst that can finish in time succeeds whole and in order (R110)', async (t) => {
  const { applied, burst, run, count } = model({ perSecond: 10_000 });
  burst(50_000, 100);
  await run(6_000);
  t.equal(count('ok'), 50_000);
  t.ok(applied.every((counter, i) => counter === i + 1));
});

t.test("another client, and the member's own commands, pass a flood", async (t) => {
  const { write, burst, run } = model();
  const flood = () => burst(10, 100_000);
  await run(8_000, flood);
  const others = [write(100, { flow: 'other' }), write(100_000, { flow: 'large' })];
  others.push(write(100, undefined));
  await run(600, flood);
  for (const { end, tookMs } of await Promise.all(others)) t.ok(end === 'ok' && tookMs < 600);
});

t.test('a disk that turns slow under load gets a window that keeps the rate', async (t) => {
  for (const [latencyMs, perStep] of [
    [200, 50],
    [500, 10],
  ] as const) {
    const { cluster, burst, run, count } = model({ perSecond: 100_000 });
    await run(1_000, () => burst(perStep, 100));
    cluster.latencyMs = latencyMs;
    await run(15_000, () => burst(perStep, 100));
    await run(3_000);
    t.equal(count('ok'), 1_600 * perStep, `${latencyMs} ms`);
  }
});

t.test('a stall within the timeout rejects nothing', async (t) => {
  const { cluster, burst, run, count } = model({ perSecond: 10_000 });
  const load = () => burst(10, 1_000);
  await run(500, load);
  cluster.perSecond = 0;
  await run(5_500, load);
  cluster.perSecond = 10_000;
  await run(2_000, load);
  await run(100);
  t.equal(count('ok'), 8_000);
});

t.test('withdrawn writes make room when they are applied', async (t) => {
  const { tracker, write, burst, run } = model({ perSecond: 1_000 });
  burst(21, 100_000);
  for (let counter = 1; counter <= 21; counter++) tracker.withdraw(counter);
  const next = write(100, { flow: 'flood' });
  await run(1_000);
  t.ok((await next).tookMs < 100);
});

t.test('many small writers do not starve a large write', async (t) => {
  const { write, run, tracker } = model({ perSecond: 3_000 });
  for (let i = 0; i < 2_000; i++) {
    void (async () => {
      while ((await write(1_000, { flow: i % 200 })).end === 'ok');
    })();
  }
  await run(1_000);
  const large = write(1_000_000, { flow: 'large' });
  await run(1_500);
  tracker.stop();
  t.match(await large, { end: 'ok' });
});

t.test('writes that time out keep their room, so a stuck cluster gets little more', async (t) => {
  const { cluster, burst, run, count } = model({ perSecond: 0 });
  await run(30_000, () => burst(1, 100_000));
  t.ok(cluster.logMax <= 21 + 60, `${cluster.logMax} were proposed`);
  t.ok(count('stalled') > 2_300);
});

t.test('a lost window delays later writes for half a second', async (t) => {
  const { cluster, burst, run, count } = model();
  cluster.isLosing = true;
  burst(30, 100_000);
  cluster.isLosing = false;
  await run(1_000);
  t.equal(count('ok'), 30 - 21);
});

t.test('without a leader, a queued write fails for that reason', async (t) => {
  const { cluster, burst, run, count } = model();
  cluster.leaderId = undefined;
  burst(100, 100_000);
  await run(6_100);
  t.equal(count('noLeader'), 100);
});

t.test('on a full disk every write fails at once, however many there are', async (t) => {
  const { cluster, burst, run, count } = model();
  cluster.refusal = new KeelsonError('RAFT_NO_SPACE', 'full', { retriable: true });
  burst(100, 100_000);
  await run(10);
  t.equal(count('RAFT_NO_SPACE'), 100);
});

t.test('a queued write that is withdrawn or stopped is never proposed', async (t) => {
  const { tracker, applied, burst, run, count } = model();
  burst(3, 3_000_000);
  t.equal(tracker.withdraw(2), false);
  await run(100);
  t.strictSame(applied, [1, 3]);
  burst(3, 9_000_000);
  tracker.stop();
  await run(1_000);
  t.strictSame(applied, [1, 3, 4]);
  t.equal(count('stopped'), 2);
});

t.test('N8 a write outlasts its timeout only by its size, and while bytes move', async (t) => {
  for (const [length, isInTransit, end] of [
    [1_000_000, true, 'ok'],
    [1_000_000, false, 'unknownOutcome'],
    [1_000, true, 'unknownOutcome'],
  ] as const) {
    const { cluster, write, run } = model();
    Object.assign(cluster, { latencyMs: 10_000, isInTransit });
    const written = write(length, { flow: 'one' });
    await run(11_000);
    t.equal((await written).end, end);
  }
});

t.test('flows share the queue by cost, and each keeps its order', (t) => {
  const queue = new FairQueue<string>();
  const large = ['A1', 'A2', 'A3'].map((value) => queue.push('a', 25, value));
  for (const value of ['b1', 'b2', 'b3', 'b4', 'b5', 'b6']) queue.push('b', 10, value);
  t.strictSame([queue.costAhead('c', 1), queue.costAhead('a', 1)], [2, 135]);
  queue.remove(large[0]!);
  const served = Array.from({ length: 8 }, () => queue.shift());
  t.strictSame(served.slice(0, 5), ['b1', 'b2', 'A2', 'b3', 'b4']);
  t.strictSame(served.slice(5).sort(), ['A3', 'b5', 'b6']);
  t.ok(queue.isEmpty && queue.shift() === undefined);
  t.end();
});
