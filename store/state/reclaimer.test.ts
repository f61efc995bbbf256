/** Goal: reclaiming gives way to the engine's own merges, but neither forever nor at a stop. */
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { Serial } from '../../base/async/serial';
import { ManualClock } from '../../base/test-support/manual-clock';
import { betweenFlushes } from './between-flushes';
import { Reclaimer } from './reclaimer';
import { Bench, put } from './test-support';

async function startBehind(t: Test) {
  const clock = new ManualClock();
  const bench = await Bench.open(undefined, { clock });
  const { engine, store } = bench;
  engine.hasMergeBacklog = () => true;
  const pieces = t.capture(engine, 'reclaim', engine.reclaim.bind(engine));
  const pass = store.upkeep.reclaim();
  const advance = async (seconds: number) => {
    for (let step = 0; step < 10 * seconds; step++) {
      await setImmediate();
      clock.advance(100);
    }
  };
  await advance(10);
  t.equal(pieces().length, 0, 'it waits');
  return { bench, engine, store, pieces, pass, advance };
}

t.test('a pass goes on when the merges have caught up', async (t) => {
  const { bench, engine, pieces, pass, advance } = await startBehind(t);
  await t.resolves(bench.apply(put('a', '1')), 'applies do not wait');
  engine.hasMergeBacklog = () => false;
  await advance(1);
  await pass;
  t.equal(pieces().length, 3);
});

t.test('merges that never catch up only slow a pass', async (t) => {
  const { pieces, advance } = await startBehind(t);
  await advance(60);
  t.equal(pieces().length, 2);
});

t.test('closing the state ends the wait', async (t) => {
  const { store, pieces, pass, advance } = await startBehind(t);
  await store.close();
  await advance(1);
  await pass;
  t.equal(pieces().length, 0);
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
    flushes.push(bench.store.upkeep.flush(), bench.store.upkeep.flush());
    await setImmediate();
  }
  endFlush();
  await Promise.all(flushes);
  t.equal(bench.store.durableAppliedIndex(), bench.store.applied().index);
});

t.test('readers that close together share one flush', async (t) => {
  const begin = t.captureFn(() => Promise.resolve());
  const reclaimer = new Reclaimer({
    serial: new Serial(),
    flusher: { begin, idle: () => Promise.resolve() },
    views: { close: () => undefined },
    applied: () => undefined,
    isClosed: () => false,
  } as never);
  for (const flushes of [1, 2]) {
    for (let readers = 0; readers < 5; readers++) reclaimer.freeUnpinned();
    await setImmediate();
    t.equal(begin.calls.length, flushes);
  }
});

t.test('flushes without a pause do not starve a background flush', async (t) => {
  const flusher = { begunCount: 0, idle: () => Promise.resolve(flusher.begunCount++) };
  const state = { serial: new Serial(), flusher, isClosed: () => flusher.begunCount > 100 };
  const job = t.captureFn(() => Promise.resolve());
  await betweenFlushes(state as never, job);
  t.equal(job.calls.length, 1);
});
