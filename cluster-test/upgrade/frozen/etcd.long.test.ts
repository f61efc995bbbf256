/** The frozen directories and backups of `keelson etcd`. They share their ports. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { ALARMS } from './forms/alarms';
import { ETCD, RESTORED } from './forms/etcd';
import { ROOT, withClient } from './forms/etcd-client';
import { MEMBERS, restoreMembers, withMembers } from './forms/etcd-members';
import type { Opening } from './forms/form';
import type { Listing } from './listing';
import { backupsIn, checkBackupsWithUsers, recordedListing, testForm } from './test-form';

t.setTimeout(28 * 60_000);

/** Clients of the lost store have seen its revision, so a further restore must not go below it. */
async function checkRestoreRaises(t: Test, { build, folder }: Opening): Promise<void> {
  const { revision } = recordedListing(folder) as Listing;
  const [member] = MEMBERS;
  for (const [index, file] of backupsIn(folder).entries()) {
    const place = { build, folder: join(folder, `raised-${index}`) };
    await restoreMembers(file, place, [member]);
    const raised = await withMembers(place, [member], () =>
      withClient(member, ROOT, (client) => client.revision()),
    );
    t.ok(raised > revision, `a restore raises ${revision} to ${raised}`);
  }
}

testForm(t, ETCD, checkBackupsWithUsers);

testForm(t, RESTORED, async (t, opening) => {
  const { revision } = recordedListing(opening.folder) as Listing;
  if (opening.release === '0.10.0') t.match(String(revision), /^\d{16}$/);
  await checkBackupsWithUsers(t, opening);
  await checkRestoreRaises(t, opening);
});

testForm(t, ALARMS, (t, { folder }) => {
  t.match(recordedListing(folder), { alarms: { length: 3 }, lastingAlarms: { length: 2 } });
});
