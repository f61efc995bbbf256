/** Which backups keep a member from starting empty, and which of them it names (S68). */
import { symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import { CLUSTER } from '../../store/state/test-support';
import { earlierBackupFinder, rejectBackupsOfUp } from './earlier-backups';
import { MEMBER, writeSnapshot } from '../test-support/small-backups';

const named = (time: string, owner: string) => `keelson-${owner}-20260131T${time}Z.snapshot`;

t.test('an empty member finds the backups of its cluster (S68)', async (t) => {
  const directory = t.testdir();
  const settings = { clusterId: CLUSTER, name: 'm1', members: [MEMBER] };
  const found = async (changes = {}) =>
    basename((await earlierBackupFinder(directory, { ...settings, ...changes })()) ?? 'none');
  await writeSnapshot(join(directory, named('130000', `${CLUSTER}-m1`)), { puts: 0 });
  await writeSnapshot(join(directory, `${named('140000', `${CLUSTER}-m1`)}.partial`));
  t.equal(await found(), 'none', 'one has no data, and one is not finished');
  const own = named('110000', `${CLUSTER}-m1`);
  await writeSnapshot(join(directory, own));
  t.equal(await found({ name: 'm2' }), own, "another member's");
  const clusterId = 'f'.repeat(16);
  t.equal(await found({ clusterId }), own, 'the cluster has grown');
  const renamed = [
    { ...MEMBER, name: 'm2' },
    { ...MEMBER, address: 'other:2380' },
  ];
  t.equal(await found({ clusterId, name: 'm2', members: renamed }), own, 'all name one file');
  const members = [{ ...MEMBER, address: 'other:2380' }];
  t.equal(await found({ clusterId, members }), 'none', 'another cluster with the same names');
  writeFileSync(join(directory, named('120000', `${CLUSTER}-m3`)), 'damaged');
  const find = () => earlierBackupFinder(directory, settings)();
  t.match(await find(), /T120000Z.snapshot \(unreadable\), .*T110000Z.snapshot \(revision 2,/);
  const link = join(directory, 'link');
  t.equal(await earlierBackupFinder(link, settings)(), undefined);
  symlinkSync('unmounted', link);
  await t.rejects(earlierBackupFinder(link, settings)(), /link whose target is missing/);
});

t.test('the backup of an empty start by mistake does not hide the earlier ones', async (t) => {
  const directory = t.testdir();
  const save = (time: string, options: Parameters<typeof writeSnapshot>[1]) =>
    writeSnapshot(join(directory, named(time, `${CLUSTER}-m1`)), options);
  const offered = async () => {
    const settings = { clusterId: CLUSTER, name: 'm1', members: [MEMBER] };
    return (await earlierBackupFinder(directory, settings)())?.match(/\d{6}(?=Z)|revision \d+/g);
  };
  await save('100000', { puts: 2 });
  await save('110000', { puts: 3 });
  t.same(await offered(), ['110000']);
  await save('120000', { puts: 1 });
  t.same(await offered(), ['120000', 'revision 2', '110000', 'revision 4'], 'an old copy');
  await save('120000', { puts: 1, logId: 'f'.repeat(16) });
  await save('130000', { puts: 5, logId: 'f'.repeat(16) });
  t.same(await offered(), ['130000', 'revision 6', '110000', 'revision 4'], 'another founding');
});

t.test('even the empty first backup of a keelson up shows that a cluster has run', async (t) => {
  const directory = t.testdir();
  await writeSnapshot(join(directory, named('100000', CLUSTER)), { puts: 0 });
  await t.rejects(rejectBackupsOfUp(directory, 'DIR'), /DIR has no cluster.* mount it/);
});
