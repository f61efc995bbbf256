/** Goal: no reader keeps a tight disk from recovering, or a `defrag` from erasing (S78). */
import t, { type Test } from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { Simulator } from '../../../base/test-support/simulator';
import { MemoryEngine } from '../../engine';
import { Bench, put } from '../../state/test-support';
import { DEFAULT_TUNING, tuningWith } from '../../tuning';
import { scrubJob } from './check-jobs';
import { FillMeter } from './fill-meter';
import { OvertakeJob } from './overtake-job';
import { MaintenanceScheduler } from './scheduler';
import { stateJobs } from './state-jobs';

async function setUp(t: Test, quotaBytes = Infinity) {
  const simulator = new Simulator(t.name);
  const { clock } = simulator.process('a');
  const disk = { spareBytes: Infinity };
  const engine = Object.assign(new MemoryEngine(), {
    space: { spareBytes: () => Promise.resolve(disk.spareBytes - 50_000), jobsBytes: 50_000 },
  });
  const fail = (error: unknown) => void t.error(error);
  const scheduler = new MaintenanceScheduler({ clock, random: simulator.random, fail });
  const reclaim = { ...DEFAULT_TUNING.reclaim, spareBytes: 16_000 };
  const tuning = tuningWith({ spareBytes: 128_000, reclaim });
  const bench = await Bench.open(engine, { tuning, clock, onApplied: () => scheduler.wake() });
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const { store } = bench;
  const state = { current: store };
  const meter = new FillMeter(state, { quotaBytes: Infinity, indexBytes: Infinity });
  const options = { memberId: 'a', quotaBytes, state, meter, alarms: () => [], clock, logger };
  scheduler.add({ ...stateJobs(state), overtake: new OvertakeJob(options) });
  /** Compacts so many more versions of 1,000 bytes. */
  const churn = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) await bench.apply(put('k', 'v'.repeat(960)));
    await bench.apply({ kind: 'compact', revision: store.revision() });
    await simulator.runFor(2_000);
  };
  await bench.apply(put('large', 'v'.repeat(100_000)));
  return { simulator, scheduler, disk, bench, store, options, warnings, churn, fail };
}

t.test('a backup ends only once it keeps more than is left', async (t) => {
  const { simulator, disk, store, warnings, churn } = await setUp(t);
  const backup = store.export('backup');
  const transfer = store.export();
  const readWith = async (spareBytes: number) => {
    disk.spareBytes = spareBytes;
    await simulator.runFor(2_000);
    return backup.next(100);
  };
  await churn(15);
  t.ok(await readWith(-1), 'a full disk still allows a backup');
  disk.spareBytes = Infinity;
  await churn(85);
  t.ok(await readWith(110_000));
  disk.spareBytes = Infinity;
  await churn(100);
  t.ok(await readWith(128_000), 'the disk is not tight');
  const later = store.export('backup');
  await t.rejects(readWith(110_000), { code: 'STORE_STOPPED', message: /nearly full/ });
  t.same(warnings, ['ended a backup, scan or transfer']);
  t.ok(await transfer.next(100), 'a transfer goes on while writes have their share');
  await t.rejects(readWith(-1));
  await t.rejects(transfer.next(100), { message: /nearly full/ });
  t.ok(await later.next(100), 'a backup that keeps nothing goes on');
  t.equal(store.compactor.compactDone, store.compactRevision());
});

for (const cause of ['a defrag', 'the quota']) {
  t.test(`a scrub gives way to ${cause} at once, and is repeated`, async (t) => {
    const { simulator, scheduler, bench, store, options, churn, fail } = await setUp(t, 20_000);
    for (let i = 0; i < 64; i++) await bench.apply(put(`k${i}`, 'v'.repeat(1_000_000)));
    const onWhole = t.captureFn(() => Promise.resolve());
    scheduler.add({ scrub: scrubJob({ ...options, onWhole, onCorruption: fail }) });
    const exports = t.capture(store, 'export', store.export.bind(store));
    while (exports().length === 0) await simulator.runFor(100);
    await churn(10);
    t.ok(store.compactor.compactDone < store.compactRevision());
    await (cause === 'a defrag' ? store.retainer.erase() : churn(20));
    await simulator.runFor(1_100);
    t.same([store.compactor.compactDone, onWhole.calls.length], [store.compactRevision(), 0]);
    await simulator.runFor(400_000);
    t.equal(onWhole.calls.length, 1);
  });
}

t.test('a defrag waits five minutes for a backup', async (t) => {
  const { simulator, store, churn } = await setUp(t);
  const backup = store.export('backup');
  await churn(3);
  await simulator.runFor(400_000);
  await store.retainer.erase();
  await simulator.runFor(299_000);
  t.ok(await backup.next(100));
  await simulator.runFor(3_000);
  await t.rejects(backup.next(100), { message: /keeps a defrag from erasing/ });
  t.equal(store.compactor.compactDone, store.compactRevision());
});
