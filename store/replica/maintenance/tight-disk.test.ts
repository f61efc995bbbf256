/** Goal: on a tight disk, background work leaves the space to clients' writes (S78). */
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { nullLogger } from '../../../base/ports/logger';
import { Simulator } from '../../../base/test-support/simulator';
import { MemoryEngine } from '../../engine';
import type { Revision } from '../../kv';
import { Bench, put, remove } from '../../state/test-support';
import { SimReplicas } from '../../test-support/sim-replicas';
import { tuningWith } from '../../tuning';
import { MaintenanceScheduler } from './scheduler';
import { stateJobs } from './state-jobs';
import { TightDiskJob } from './tight-disk-job';

const MIB = 1024 * 1024;
const PLAIN = { withPrevious: false };

/** 200 values of 1,000 bytes. */
async function setUp(t: Test, spareBytes: number) {
  const simulator = new Simulator(t.name);
  const { clock } = simulator.process('a');
  const disk = { spareBytes, pinnedBytes: 0 };
  const engine = Object.assign(new MemoryEngine(), {
    space: { spareBytes: () => Promise.resolve(disk.spareBytes - 50_000), jobsBytes: 50_000 },
    checkMergedFiles: t.captureFn(() => Promise.resolve(disk.pinnedBytes)),
  });
  const fail = (error: unknown) => t.error(error);
  const scheduler = new MaintenanceScheduler({ clock, random: simulator.random, fail });
  const tuning = tuningWith({ batchLimits: { keysMax: 20, bytesMax: 40_000 } });
  const bench = await Bench.open(engine, { tuning, clock, onApplied: () => scheduler.wake() });
  for (let i = 100; i < 300; i++) await bench.apply(put(`k${i}`, 'v'.repeat(1_000)));
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const state = { current: bench.store };
  scheduler.add({ ...stateJobs(state), tightDisk: new TightDiskJob(state, logger) });
  const removeUpTo = (end: string) => bench.apply(Object.assign(remove('k', end), PLAIN));
  return { simulator, engine, disk, bench, store: bench.store, warnings, removeUpTo };
}

t.test('a large delete and its watch wait for room, while writes go on', async (t) => {
  const { simulator, disk, bench, store, warnings, removeUpTo } = await setUp(t, 300_000);
  await removeUpTo('l');
  const reached = store.sweeper.reach(store.revision());
  await simulator.runFor(10_000);
  await bench.apply(put('a', '1'));
  t.same([store.sweeper.count, await bench.keys()], [1, 'a=1']);
  t.match(store.sweeper.obstacle, /needs \d+ more free bytes/);
  t.same(warnings, ['postponed the cleanup of a large delete: compact, or free disk space']);
  disk.spareBytes = 500_000;
  await simulator.runFor(2_000);
  await reached;
  t.notOk(store.sweeper.isDue);
});

t.test('a delete that is compacted, or small, needs no room', async (t) => {
  const { simulator, bench, store, removeUpTo } = await setUp(t, -MIB);
  await removeUpTo('k130');
  await simulator.runFor(2_000);
  t.notOk(store.sweeper.isDue);
  await removeUpTo('l');
  await simulator.runFor(2_000);
  t.ok(store.sweeper.isDue);
  await bench.apply(put('a', '1'));
  await bench.apply({ kind: 'compact', revision: store.revision() });
  await simulator.runFor(2_000);
  t.notOk(store.sweeper.isDue);
});

t.test('a sweep pauses for merges outside the queue, unless sweeps pile up (S77)', async (t) => {
  const { simulator, engine, bench, store, removeUpTo } = await setUp(t, Infinity);
  Object.assign(engine, { isBehind: true });
  await removeUpTo('k130');
  await simulator.runFor(1_000);
  await bench.apply(put('a', '1'));
  t.equal(store.sweeper.count, 1);
  for (const end of ['k160', 'k190', 'k220', 'k250', 'k280']) await removeUpTo(end);
  await simulator.runFor(600);
  t.equal(store.sweeper.count, 4);
});

t.test('a backup ends only once it pins more than is left', async (t) => {
  const { simulator, engine, disk, store, warnings } = await setUp(t, 200 * MIB);
  const backup = store.export('backup');
  const transfer = store.export();
  const readAfter = async (spareMib: number, pinnedMib: number) => {
    Object.assign(disk, { spareBytes: spareMib * MIB, pinnedBytes: pinnedMib * MIB });
    await simulator.runFor(2_000);
    return backup.next(100);
  };
  t.ok(await readAfter(200, 500));
  t.equal(engine.checkMergedFiles.calls.length, 0, 'a roomy disk is left to the table check');
  t.ok(await readAfter(-1, 16), 'a full disk still allows a backup');
  t.ok(await readAfter(100, 100));
  await t.rejects(readAfter(99, 100), { code: 'STORE_STOPPED', message: /nearly full/ });
  t.same(warnings, ['ended a backup, scan or transfer']);
  t.ok(await transfer.next(100), 'a transfer goes on while writes have their share');
  await t.rejects(readAfter(-1, 100));
  await t.rejects(transfer.next(100), { message: /nearly full/ });
});

t.test('large leases expire as far as there is room, and a lock always does', async (t) => {
  const cluster = new SimReplicas(t.name, 1);
  await cluster.startAll();
  const member = await cluster.leader();
  const { kv } = member.replica!;
  const { simulator } = cluster;
  const run = <T>(promise: Promise<T>) => simulator.runUntilSettled(promise);
  const warnings: unknown[] = [];
  member.onWarn = (_, fields) => warnings.push(fields);
  const disk = { spareBytes: 0 };
  const space = { spareBytes: () => Promise.resolve(disk.spareBytes), jobsBytes: 0 };
  Object.assign(member.engines.current, { space });
  for (const [key, bytes] of Object.entries({ lock: 60_000, a: 100_000, b: 100_000 })) {
    const { leaseId } = await run(kv.grantLease(2));
    await run(kv.optimisticPut(utf8(key), new Uint8Array(bytes), 0 as Revision, { leaseId }));
  }
  const keysAfter = async (ms: number) => {
    await simulator.runFor(ms);
    return (await run(kv.count({ start: utf8('a'), end: undefined }))).count;
  };
  t.equal(await keysAfter(18_000), 2);
  t.match(warnings, [{ error: /waits for room/ }]);
  disk.spareBytes = 32 * MIB + 300_000;
  t.equal(await keysAfter(5_000), 1);
  t.equal(await keysAfter(5_000), 0);
});
