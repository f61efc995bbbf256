/** Goal: reclaiming gives way to the engine's own merges, but neither forever nor at a stop. */
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { ManualClock } from '../../base/test-support/manual-clock';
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
