/** Runs fixed seeds in which members lose their disks, and no operator helps (S68). */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { runSeed } from './run-seed';

const SEEDS = isLongRun ? 75 : 10;
const EXPECTED = [
  'founded',
  'healed',
  'lostDisk',
  'lostWhileHealing',
  'oldProcessReturns',
  'duplicate',
  'majorityLost',
  'majorityLostUnseen',
  'stoppedWithoutQuorum',
  'healBeforeRemove',
  'healBeforeAdd',
  'healAfterAdd',
  'healAfterIdentity',
  'healBeforePromote',
];

t.setTimeout(isLongRun ? 1_500_000 : 280_000);

t.test('emptied members heal under faults, and break no invariant', async (t) => {
  const seen = new Set<string>();
  for (let i = 0; i < SEEDS; i++) {
    const { seed, violations, faults } = await runSeed(`heal.${i}`);
    t.strictSame(violations, [], seed);
    for (const kind of Object.keys(faults)) seen.add(kind);
  }
  t.strictSame(
    EXPECTED.filter((kind) => !seen.has(kind)),
    [],
    'every case has occurred',
  );
});
