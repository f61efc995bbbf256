/** Runs fixed seeds in which members must catch up while the writes go on. */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { runSeed } from './run-seed';

const SEEDS = isLongRun ? 100 : 8;

t.setTimeout(isLongRun ? 1_500_000 : 280_000);

t.test('every member catches up under writes, with at most one snapshot', async (t) => {
  const transfers = { snapshots: 0, rebuilds: 0 };
  for (let i = 0; i < SEEDS; i++) {
    const { seed, violations, marks, snapshots } = await runSeed(`catch-up.${i}`);
    t.strictSame(violations, [], seed);
    const isRebuilt = 'state rebuilt from a peer' in marks;
    transfers[isRebuilt ? 'rebuilds' : 'snapshots'] += snapshots;
  }
  t.ok(transfers.snapshots > 0 && transfers.rebuilds > 0, JSON.stringify(transfers));
});
