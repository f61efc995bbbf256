/** Goal: the scheduler does what each row of its table says, and nothing else (S65). */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { storeError } from '../../errors';
import type { JobName } from './schedule';
import { MaintenanceScheduler, type Job, type StepControl } from './scheduler';

/** Written out, so that a change to the table is made twice. In the order of priority. */
const ROWS: Record<JobName, { ms: number; nextMs?: number; retryMs?: number; waitsFor?: JobName }> =
  {
    quota: { ms: 1_000 },
    alarmCompaction: { ms: 1_000 },
    comparison: { ms: 1_000 },
    release: { ms: 1_000 },
    overtake: { ms: 1_000 },
    verification: { ms: 0, retryMs: 1_000 },
    compaction: { ms: 0 },
    reclaim: { ms: 0 },
    erasure: { ms: 0 },
    backlog: { ms: 0 },
    storedIndex: { ms: 0, waitsFor: 'backlog' },
    idleFlush: { ms: 1_000 },
    damageSearch: { ms: 0, retryMs: 5_000 },
    receivedCheck: { ms: 1_000, retryMs: 10_000, waitsFor: 'backlog' },
    // With half of the jitter.
    scrub: { ms: 11_250, nextMs: 4_050_000, retryMs: 337_500 },
  };
const NAMES = Object.keys(ROWS) as JobName[];
const ABORTED = storeError('STORE_STOPPED', 'aborted');

/** A job whose steps last until the test ends them. */
class Probe implements Job {
  isWanted = false;
  steps = 0;
  control!: StepControl;
  #settle: (error?: Error) => void = () => undefined;

  isDue = (): boolean => this.isWanted;

  step(control: StepControl): Promise<void> {
    this.steps += 1;
    this.control = control;
    return new Promise((resolve, reject) => {
      this.#settle = (error) => (error ? reject(error) : resolve());
    });
  }

  end(error?: Error): Promise<void> {
    this.#settle(error);
    return setImmediate();
  }
}

function setUp() {
  const clock = new ManualClock();
  const failures: unknown[] = [];
  const random = Object.assign(new SeededRandom('jitter'), { unit: () => 0.5 });
  const scheduler = new MaintenanceScheduler({
    clock,
    random,
    fail: (error) => failures.push(error),
  });
  const jobs = Object.fromEntries(NAMES.map((name) => [name, new Probe()])) as Record<
    JobName,
    Probe
  >;
  scheduler.add(jobs);
  const want = (...names: JobName[]): void => {
    for (const name of names) jobs[name].isWanted = true;
    scheduler.wake();
  };
  const start = (name: JobName): Probe => {
    want(name);
    clock.advance(ROWS[name].ms);
    return jobs[name];
  };
  const nextMs = (): number => clock.nextDueMs - clock.monotonicMs();
  return { clock, failures, scheduler, jobs, want, start, nextMs };
}

for (const name of NAMES) {
  const { ms, nextMs: laterMs = ms, retryMs, waitsFor } = ROWS[name];

  t.test(`${name} runs after its delay, one step at a time (S65)`, async (t) => {
    const { clock, jobs, want, nextMs } = setUp();
    const job = jobs[name];
    t.equal(nextMs(), Infinity, 'no timer while nothing is due');
    want(name);
    for (const [done, delayMs] of [ms, laterMs].entries()) {
      t.same([job.steps, nextMs()], delayMs === 0 ? [done + 1, Infinity] : [done, delayMs]);
      clock.advance(delayMs);
      want(name);
      t.same([job.steps, nextMs()], [done + 1, Infinity]);
      job.isWanted = done === 0;
      await job.end();
    }
    t.same([job.steps, nextMs()], [2, Infinity]);
  });

  t.test(`${name} waits for ${waitsFor ?? 'no other job'} (S65)`, async (t) => {
    for (const other of NAMES.filter((each) => each !== name)) {
      const { start } = setUp();
      const running = start(other);
      const job = start(name);
      t.equal(job.steps, other === waitsFor ? 0 : 1, `beside ${other}`);
      running.isWanted = false;
      await running.end();
      t.equal(job.steps, 1);
    }
  });

  t.test(`an error of ${name} is fatal, but only before a stop (R95)`, async (t) => {
    for (const error of [new Error('EIO'), ABORTED]) {
      const { start, failures, nextMs } = setUp();
      const job = start(name);
      await job.end(error);
      const isRetried = error === ABORTED && retryMs !== undefined;
      t.strictSame([failures, nextMs()], isRetried ? [[], retryMs] : [[error], Infinity]);
      t.equal(job.steps, 1);
    }
    const { start, failures, scheduler } = setUp();
    const job = start(name);
    scheduler.stop();
    await t.rejects(job.control.pause(1_000), { code: 'STORE_STOPPED' });
    await job.end(new Error('the engine is closed'));
    t.strictSame(failures, []);
  });
}

t.test('of two jobs that fall due together, the higher goes first (S65)', (t) => {
  const { jobs, want } = setUp();
  want('storedIndex', 'backlog');
  t.same(
    NAMES.filter((name) => jobs[name].steps > 0),
    ['backlog'],
  );
  t.end();
});

t.test('a stop leaves no timer, and nothing starts after it', async (t) => {
  const { scheduler, jobs, want, nextMs } = setUp();
  want(...NAMES);
  scheduler.stop();
  for (const name of NAMES) await jobs[name].end();
  scheduler.wake();
  t.equal(nextMs(), Infinity);
  t.same(
    NAMES.filter((name) => jobs[name].steps > 0),
    ['verification', 'compaction', 'reclaim', 'erasure', 'backlog', 'damageSearch'],
  );
});
