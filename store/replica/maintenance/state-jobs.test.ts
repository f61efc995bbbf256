/** Goal: the jobs on one state, alone and together, under the real scheduler. */
import t, { type Test } from 'tap';
import { delay } from '../../../base/ports/clock';
import { nullLogger } from '../../../base/ports/logger';
import { Simulator } from '../../../base/test-support/simulator';
import { storeError } from '../../errors';
import type { StateStore } from '../../state';
import { Bench, put } from '../../state/test-support';
import { DEFAULT_TUNING, tuningWith } from '../../tuning';
import { scrubJob } from './check-jobs';
import { MaintenanceScheduler } from './scheduler';
import { backlogJob, idleFlushJob, stateJobs } from './state-jobs';

const MIB = 1024 * 1024;

async function setUp(t: Test, onFailure?: (error: unknown) => void) {
  const simulator = new Simulator(t.name);
  const { clock } = simulator.process('a');
  const fail = onFailure ?? ((error: unknown): void => void t.fail(String(error)));
  const scheduler = new MaintenanceScheduler({ clock, random: simulator.random, fail });
  const storedIndex = { ...DEFAULT_TUNING.storedIndex, replayedBytesMin: MIB, stopBytesMin: 1 };
  const bench = await Bench.open(undefined, {
    tuning: tuningWith({ storedIndex }),
    onApplied: () => scheduler.wake(),
  });
  const state = { current: bench.store };
  const scrubs = { whole: 0 };
  const onWhole = () => Promise.resolve(void (scrubs.whole += 1));
  const scrub = scrubJob({ state, clock, logger: nullLogger, onWhole, onCorruption: fail });
  return { simulator, clock, scheduler, bench, state, scrub, scrubs };
}

t.test('the index is stored when that is due (S76)', async (t) => {
  const { simulator, scheduler, bench, state } = await setUp(t);
  scheduler.add(stateJobs(state));
  await bench.apply(put('a', '1'));
  await simulator.runFor(1_000);
  t.equal(bench.store.indexStore.storedBytes, 0);
  await bench.apply(put('b', 'v'.repeat(MIB)));
  await simulator.runFor(1_000);
  t.ok(bench.store.indexStore.storedBytes > 0);
});

t.test('an idle state stores its index, unless the changes are few for its size', async (t) => {
  const { simulator, scheduler, bench, state } = await setUp(t);
  const { indexStore } = bench.store;
  scheduler.add({ ...stateJobs(state), idleFlush: idleFlushJob(state) });
  const write = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      await bench.apply(put(`k${i}`, 'v'.repeat(500)));
      await simulator.runFor(200);
    }
  };
  await write(500);
  t.equal(indexStore.storedBytes, 0, 'not at five updates a second');
  await simulator.runFor(3_000);
  t.equal(indexStore.neededRevision, 502);
  await write(5);
  await simulator.runFor(10_000);
  t.equal(indexStore.neededRevision, 502, 'not for a few changes');
  await write(500);
  await simulator.runFor(3_000);
  t.equal(indexStore.neededRevision, 1_007);
});

t.test('a closed state has no work left, even in the middle of a compaction', async (t) => {
  const { bench, state } = await setUp(t);
  await bench.apply(put('a', '1'), put('a', '2'), put('a', '3'));
  await bench.apply({ kind: 'compact', revision: bench.store.revision() });
  t.ok(stateJobs(state).compaction?.isDue?.());
  await bench.store.close();
  t.notOk(stateJobs(state).compaction?.isDue?.());
});

/** Runs the scrub job on a state whose scrub is `read`. */
async function scrubbing(t: Test, read: StateStore['checks']['scrub']) {
  const parts = await setUp(t);
  parts.bench.store.checks.scrub = read;
  parts.scheduler.add({ scrub: parts.scrub });
  return parts;
}

t.test('a scrub reads 8 MiB a second, and no further after a stop', async (t) => {
  let pieces = 0;
  const { simulator, scheduler } = await scrubbing(t, async (pause) => {
    for (; pieces < 100; pieces++) await pause(8 * MIB);
    return 0;
  });
  await simulator.runFor(20_000);
  const before = pieces;
  t.ok(before >= 7 && before <= 10, `${before} pieces`);
  scheduler.stop();
  await simulator.runFor(20_000);
  t.equal(pieces, before);
});

t.test('a scrub without descriptors is repeated, and is no corruption', async (t) => {
  const failures = [
    Object.assign(new Error('cannot open a table'), { code: 'EMFILE' }),
    storeError('STORE_OVERLOADED', 'Read failed: IO error: 5.ldb: Too many open files'),
  ];
  const { simulator, scrubs } = await scrubbing(t, () => {
    const failure = failures.shift();
    return failure ? Promise.reject(failure) : Promise.resolve(0);
  });
  await simulator.runFor(15 * 60_000);
  t.same([failures.length, scrubs.whole], [0, 1]);
});

t.test('the scrub of a replaced state is repeated after minutes', async (t) => {
  let passes = 0;
  const { simulator } = await scrubbing(t, () =>
    ++passes === 1 ? Promise.reject(storeError('STORE_STOPPED', 'replaced')) : Promise.resolve(0),
  );
  await simulator.runFor(3_000_000);
  t.equal(passes, 2);
});

t.test('a scrub pauses longer for expensive data, down to a minimum rate', async (t) => {
  let passMs = 0;
  const { simulator, clock } = await scrubbing(t, async (pause) => {
    const startMs = clock.monotonicMs();
    for (let i = 0; i < 100; i++) {
      await delay(clock, 1);
      await pause(64 * 1024);
    }
    passMs = clock.monotonicMs() - startMs;
    return 0;
  });
  await simulator.runFor(60_000);
  // 64 KiB at 4 MiB/s are 15.6 ms, and timers count whole milliseconds.
  t.ok(passMs >= 1_600 && passMs < 1_750, `${passMs} ms`);
});

t.test('an idle state is flushed if that saves work at the next start', async (t) => {
  const onDamage = t.captureFn(() => undefined);
  const { simulator, scheduler, bench, state } = await setUp(t, onDamage);
  const { engine, store } = bench;
  scheduler.add({ idleFlush: idleFlushJob(state) });
  const write = async (times: number, bytes: number): Promise<void> => {
    for (let i = 0; i < times; i++) {
      await bench.apply(put(`k${store.revision()}`, 'v'.repeat(bytes)));
      await simulator.runFor(500);
    }
  };
  await write(20, 200_000);
  t.equal(store.durableAppliedIndex(), 0, 'not while a client writes');
  await simulator.runFor(2_000);
  t.equal(store.durableAppliedIndex(), 20);
  await write(1, 1_000);
  await simulator.runFor(10_000);
  t.equal(store.durableAppliedIndex(), 20, 'not for a little');
  engine.flush = () => Promise.reject(storeError('STORE_CORRUPT', 'bad block'));
  await write(1, MIB);
  await simulator.runFor(10_000);
  t.equal(onDamage.calls.length, 1, 'corruption is reported once');
});

t.test('after a snapshot, the check waits for the backlog, but not for long (S65)', async (t) => {
  /** Returns the seconds until the check begins. A quarter of a second applies one entry. */
  const waitWith = async (backlog: number, committedPerApply: number): Promise<number> => {
    const { simulator, scheduler, state } = await setUp(t);
    let commitIndex = 0;
    let begunMs: number | undefined;
    scheduler.add({ backlog: backlogJob(state, () => commitIndex) });
    const received = await Bench.open();
    state.current = received.store;
    commitIndex = received.store.applied().index + backlog;
    scheduler.add({ receivedCheck: { step: () => (begunMs ??= simulator.nowMs) } });
    while (begunMs === undefined) {
      await received.apply(put('key', 'value'));
      commitIndex += committedPerApply;
      await simulator.runFor(250);
    }
    return Math.round(begunMs / 1_000);
  };
  t.equal(await waitWith(0, 0), 1, 'its own delay');
  t.equal(await waitWith(2, 1), 1, 'a member that keeps up with the writes');
  t.equal(await waitWith(40, 0), 10);
  t.equal(await waitWith(40, 2), 60);
});
