/** Goal: the jobs on one state, alone and together, under the real scheduler. */
import t, { type Test } from 'tap';
import { delay, type Clock } from '../../../base/ports/clock';
import { nullLogger } from '../../../base/ports/logger';
import { Simulator } from '../../../base/test-support/simulator';
import type { CommandBody } from '../../command';
import { storeError } from '../../errors';
import type { StateStore } from '../../state';
import { at, Bench, put, remove } from '../../state/test-support';
import { tuningWith } from '../../tuning';
import { scrubJob } from './check-jobs';
import { MaintenanceScheduler } from './scheduler';
import { backlogJob, idleFlushJob, stateJobs } from './state-jobs';

const MIB = 1024 * 1024;

async function setUp(t: Test, onFailure?: (error: unknown) => void) {
  const simulator = new Simulator(t.name);
  const { clock } = simulator.process('a');
  const fail = onFailure ?? ((error: unknown): void => void t.fail(String(error)));
  const scheduler = new MaintenanceScheduler({ clock, random: simulator.random, fail });
  // Slices of 11 keys.
  const batchLimits = { keysMax: 44, bytesMax: 8 * MIB };
  const bench = await Bench.open(undefined, {
    tuning: tuningWith({ batchLimits }),
    onApplied: () => scheduler.wake(),
  });
  const state = { current: bench.store };
  const scrubs = { whole: 0 };
  const onWhole = () => Promise.resolve(void (scrubs.whole += 1));
  const scrub = scrubJob({ state, clock, logger: nullLogger, onWhole, onCorruption: fail });
  const fill = async (prefix: string, mib: number): Promise<void> => {
    const value = new Uint8Array(MIB);
    for (let i = 0; i < mib; i++)
      await bench.apply({ ...put(`${prefix}${i}`, ''), value } as CommandBody);
  };
  return { simulator, clock, scheduler, bench, state, scrub, scrubs, fill };
}

t.test('sweeps that reclaim space abort a scrub, but hurry its retry (S9)', async (t) => {
  const { simulator, scheduler, bench, state, scrub, scrubs, fill } = await setUp(t);
  const exports = t.capture(bench.store, 'export', bench.store.export.bind(bench.store));
  scheduler.add({ ...stateJobs(state), scrub });
  for (const whole of [0, 1]) {
    await fill('k', 33);
    while (exports().length === 0) await simulator.runFor(1_000);
    await bench.apply(remove('k', 'l'));
    // With its pauses, a scrub of 33 MiB takes 4 s.
    await simulator.runFor(1_000);
    t.equal(scrubs.whole, whole);
    t.notOk(bench.store.checks.pinsRemoved);
  }
  t.ok(simulator.nowMs > 300_000 && simulator.nowMs < 400_000, 'the retry comes after minutes');
});

t.test('a sweep waits for its reclaim, unless someone waits for the sweep (S9)', async (t) => {
  const { simulator, scheduler, bench, state, fill } = await setUp(t);
  const { engine, store } = bench;
  await fill('k', 66);
  let endMerges = () => {};
  const merges = new Promise<void>((resolve) => (endMerges = resolve));
  const pieces = t.capture(engine, 'reclaim', () => merges);
  scheduler.add(stateJobs(state));
  await bench.apply(remove('k', 'l'));
  await simulator.runFor(1_000);
  t.equal(pieces().length, 1);
  t.ok(store.sweeper.isDue);
  await store.sweeper.finish();
  t.notOk(store.sweeper.isDue);
  endMerges();
  await simulator.runFor(1_000);
  t.equal(pieces().length, 1, 'what it has passed meanwhile is reclaimed later');
});

t.test('compaction goes on while reclaims lag behind the sweeps of a watch (S65)', async (t) => {
  const { simulator, scheduler, bench, state, fill } = await setUp(t);
  const { engine, store } = bench;
  await fill('k', 66);
  const pieces = t.capture(engine, 'reclaim', () => new Promise<void>(() => {}));
  scheduler.add(stateJobs(state));
  await bench.apply(remove('k', 'l'));
  await store.sweeper.finish();
  await bench.apply(put('a', '1'), put('a', '2'));
  await bench.apply({ kind: 'compact', revision: store.revision() });
  await simulator.runFor(1_000);
  t.equal(pieces().length, 1);
  t.equal(store.compactor.compactDone, store.revision());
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

t.test('a start counts its keys without pauses, in slices that end early if slow', async (t) => {
  const { simulator, scheduler, bench, state } = await setUp(t);
  await bench.apply(...Array.from({ length: 3_000 }, (_, i) => put(`k${i}`, '')));
  let nowMs = 0;
  const clock = { monotonicMs: () => (nowMs += 5), wallMs: () => 0 } as Clock;
  state.current = (await Bench.open(bench.engine, { clock })).store;
  const { counter } = state.current;
  await counter.readSlice();
  // The first keys in order are `k0`, `k1`, `k10` and so on.
  const plan = counter.plan({ start: new Uint8Array(0), end: Buffer.from('k1054\0') }, at(0));
  t.equal(plan.same[0]?.counted, 64);
  const iterate = bench.engine.iterate.bind(bench.engine);
  const next = () => Promise.reject(storeError('STORE_OVERLOADED', 'Too many open files'));
  bench.engine.iterate = () => ({ next, close: () => Promise.resolve() });
  scheduler.add(stateJobs(state));
  await simulator.runFor(150);
  t.equal(counter.total, undefined, 'a lack of descriptors only postpones it');
  bench.engine.iterate = iterate;
  await simulator.runFor(100);
  t.equal(counter.total, 3_000);
  t.notOk(counter.isWanted);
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
