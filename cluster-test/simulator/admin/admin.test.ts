/** Runs fixed seeds in which an administrator mixes up disks, machines and addresses (S68, S69). */
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { runAdminSeed } from './run-admin-seed';

/** Few seeds that have each kind of event between them, and detect the mutants. */
const QUICK_SEEDS = [1, 5, 10, 11, 12, 13, 14, 15, 17, 20, 21, 25, 29, 31, 33, 47, 58, 62];
const SEEDS = isLongRun ? Array.from({ length: 150 }, (_, i) => i) : QUICK_SEEDS;
const EXPECTED = [
  'crash',
  'partition',
  'crashAtFirstWrites',
  'healBeforeRemove',
  'healBeforeAdd',
  'healAfterAdd',
  'healAfterIdentity',
  'healBeforePromote',
  'founded',
  'healed',
  'adopted',
  'refusedToStartEmpty',
  'dismissed',
  'lostDisk',
  'oneWipedWithoutHealing',
  'majorityWipedWithoutHealing',
  'allButOneWipedWithoutHealing',
  'diskDuringFirstStart',
  'diskAtStep',
  'diskUnderMember',
  'diskReturns',
  'twinFounder',
  'twin',
  'neighbourWithSameNames',
  'neighbourWithOtherNames',
  'allDisksLost',
  'allDisksLostWithBackups',
  'backupsMovedAside',
  'backupPruned',
  'restartWithFewerFlags',
  'olderFoundingsBackupKept',
  'twoFoundingsReported',
  'twoClustersReported',
  'oldCopies',
  'twoHistoriesReported',
  'flippedBit',
  'cutFile',
  'olderFile',
  'stoppedAtDamage',
  'restore',
  'restoreBesideOldMember',
  'secondRestore',
  'crashBeforeRaise',
  'crashDuringRaise',
  'crashAfterRaise',
];

t.setTimeout(isLongRun ? 1_500_000 : 580_000);

t.test('no mistake harms data, changes a foreign cluster or hides a founding', async (t) => {
  const seen = new Set<string>();
  for (const i of SEEDS) {
    const { seed, violations, faults } = await runAdminSeed(`admin.${i}`);
    t.strictSame(violations, [], seed);
    for (const kind of Object.keys(faults)) seen.add(kind);
  }
  t.strictSame(
    EXPECTED.filter((kind) => !seen.has(kind)),
    [],
    'every kind of event has occurred',
  );
});

t.test('a seed replays exactly', async (t) => {
  const run = async (): Promise<string> =>
    (await runAdminSeed('admin.0', { untilEvent: 5_000 })).digest;
  t.equal(await run(), await run());
});
