/** Goal: applies never wait for a background flush or a merge, and no flush is starved or lost. */
import { setImmediate } from 'node:timers/promises';
import { Level } from 'level';
import t from 'tap';
import { RealClock, RealDisk } from '../../base/node';
import { OverlayEngine } from '../engine';
import { openLevelEngine } from '../engine/level/level-engine';
import { LevelFiles } from '../engine/level/level-files';
import { tuningWith } from '../tuning';
import { StateStore } from './state-store';
import { ALL, Bench, CLUSTER, put, seeded } from './test-support';

t.test('writes go on however many flushes fall due during one merge (S4)', async (t) => {
  // As during a merge, LevelDB writes the table but keeps the caller's thread.
  const level = Level.prototype as unknown as { compactRange: (...keys: unknown[]) => unknown };
  const { compactRange } = level;
  let endMerge = () => {};
  const merge = new Promise<void>((resolve) => (endMerge = resolve));
  let threads = 0;
  t.teardown(() => (level.compactRange = compactRange));
  level.compactRange = function (...keys) {
    threads += 1;
    return Promise.all([compactRange.apply(this, keys), merge]);
  };
  const root = t.testdir();
  const directory = `${root}/state`;
  const clock = new RealClock();
  const flushBytes = 128 * 1024;
  const files = new LevelFiles({ disk: new RealDisk(root), directory: 'state', location: root });
  const open = async () => {
    const writeBufferBytes = 2 * flushBytes;
    const base = await openLevelEngine({ directory, files, clock, writeBufferBytes });
    const engine = new OverlayEngine(base, { clock });
    return new Bench(
      engine,
      await StateStore.open({ engine, clusterId: CLUSTER, tuning: tuningWith({ flushBytes }) }),
    );
  };
  const bench = await open();
  const { engine, store } = bench;
  for (let i = 0; i < 60; i++) {
    const reading = store.ranges.list(ALL);
    await bench.apply(put(`k${i % 20}`, `${i}`.repeat(i % 2 === 0 ? 30_000 : 100)));
    t.equal((await reading).keyValues.length, Math.min(i, 20));
  }
  t.equal(threads, 3, "one of libuv's four threads stays free");
  t.ok(engine.unflushedBytes > 8 * flushBytes, 'LevelDB has switched logs by itself');
  // A layer that is being drained counts twice.
  await engine.settle();
  t.ok((await store.sizeBytes()) < engine.unflushedBytes, 'its tables are not counted twice');
  t.ok(store.durableAppliedIndex() < 30, 'so the Raft log is kept');
  const flushed = store.flush();
  await setImmediate();
  await bench.apply(put('last', '1'));
  endMerge();
  await flushed;
  t.equal(store.durableAppliedIndex(), 61);
  const keys = await bench.keys();
  await engine.close();
  const again = await open();
  t.ok((await again.keys()) === keys, 'nothing is lost');
  await again.engine.close();
});

t.test('a background flush that waits for an earlier one lets applies pass', async (t) => {
  const bench = await Bench.open();
  let endFlush = () => {};
  const flushed = new Promise<void>((resolve) => (endFlush = resolve));
  bench.engine.flush = (onRoom) => {
    onRoom?.();
    return flushed;
  };
  const flushes = [];
  for (const key of ['a', 'b', 'c']) {
    await t.resolves(bench.apply(put(key, '1')));
    flushes.push(bench.store.flush(), bench.store.flush());
    await setImmediate();
  }
  endFlush();
  await Promise.all(flushes);
  t.equal(bench.store.durableAppliedIndex(), bench.store.applied().index);
});

t.test('requests that wait together share one flush', async (t) => {
  const { engine, store } = await seeded();
  const flushes = t.capture(engine, 'flush', engine.flush.bind(engine));
  for (let round = 0; round < 2; round++) {
    await Promise.all(Array.from({ length: 5 }, () => store.reclaimer.deleteUnpinned()));
    t.equal(flushes().length, 1);
  }
});

t.test('flushes without a pause do not starve a background flush', async (t) => {
  const bench = await Bench.open(undefined, { tuning: tuningWith({ flushEntries: 1 }) });
  const { engine, store } = bench;
  const pieces = t.capture(engine, 'reclaim', engine.reclaim.bind(engine));
  let applies = 0;
  let isDone = false;
  const write = async () => {
    while (!isDone && ++applies < 100) await bench.apply(put('a', '1'));
  };
  await Promise.all([write(), store.reclaimer.pass('reclaim').then(() => (isDone = true))]);
  t.equal(pieces().length, 2);
  t.ok(applies < 100, `after ${applies} applies`);
});

t.test('the flush at shutdown begins no reclaim that was waiting', async (t) => {
  const { engine, store } = await seeded();
  const flush = t.captureFn(() => Promise.resolve());
  let unblock = () => {};
  Object.assign(engine, { flushBlocker: new Promise<void>((resolve) => (unblock = resolve)) });
  const requested = store.flusher.request(flush);
  await store.close();
  unblock();
  await requested;
  t.equal(flush.calls.length, 0);
  t.equal(store.durableAppliedIndex(), 3);
});
