/** Goal: writes slow down step by step before LevelDB stops them. */
import { Level } from 'level';
import t from 'tap';
import { utf8 } from '../../../../base/encoding/bytes';
import { Simulator } from '../../../../base/test-support/simulator';
import { DEFAULT_TUNING } from '../../../tuning';
import { openLevelEngine } from '../level-engine';
import { WritePace } from './write-pace';

async function pauseMs(tables: number, writes: readonly number[]): Promise<number> {
  const simulator = new Simulator('pace');
  const pace = new WritePace(simulator.process('a').clock, () => tables, DEFAULT_TUNING.pace);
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

t.test('an engine pauses after a write, by the tables that LevelDB reports', async (t) => {
  const simulator = new Simulator('paced engine');
  const { clock } = simulator.process('a');
  const engine = await openLevelEngine({ directory: t.testdir(), clock });
  t.teardown(() => engine.close());
  const level = Level.prototype as unknown as { getProperty: (name: string) => string };
  const { getProperty } = level;
  let onCount: (tables: string) => unknown = () => t.fail('a bulk write is not paced');
  t.capture(level, 'getProperty', function (this: unknown, name: string) {
    const value = getProperty.call(this, name);
    if (!name.endsWith('level0')) return value;
    onCount(value);
    return '9';
  });
  const write = (key: string, isBulk: boolean) => {
    const batch = engine.batch();
    batch.put(utf8(key), new Uint8Array(1_200_000));
    return batch.write({ isBulk });
  };
  await write('bulk', true);
  const counted = new Promise((resolve) => (onCount = resolve));
  const written = write('paced', false);
  t.equal(await counted, '0', 'LevelDB knows the property');
  t.ok(engine.getSync(utf8('paced')), 'the value is readable during the pause');
  await simulator.runUntilSettled(written);
  t.equal(Math.round(simulator.nowMs), 200);
});
