/** Goal: writes slow down step by step before LevelDB stops them. */
import t from 'tap';
import { Simulator } from '../../base/test-support/simulator';
import { WritePace } from './level-pace';

async function pauseMs(tables: number, writes: readonly number[]): Promise<number> {
  const simulator = new Simulator('pace');
  const pace = new WritePace(simulator.process('a').clock, () => tables);
  for (const bytes of writes) await simulator.runUntilSettled(Promise.resolve(pace.after(bytes)));
  return Math.round(simulator.nowMs);
}

t.test('each table from the eighth on halves the rate', async (t) => {
  const pauses = await Promise.all([7, 8, 9, 11].map((tables) => pauseMs(tables, [1_200_000])));
  t.same(pauses, [0, 100, 200, 800]);
});

t.test('small writes add up, and a huge one waits for a second at most', async (t) => {
  t.equal(await pauseMs(8, [60_000]), 0);
  t.equal(await pauseMs(8, [60_000, 60_000, 60_000]), 10);
  t.equal(await pauseMs(12, [50_000_000]), 1_000);
});
