/** The frozen directories and backups of `openStore` and `startRaftNode`. */
import { join } from 'node:path';
import t from 'tap';
import { restoreStore } from '../../../runtime/store-entry';
import { isAtLeast } from './forms/form';
import { LIBRARIES } from './forms/libraries';
import { backupsIn, expectListing, recordedListing, testForm } from './test-form';

t.setTimeout(28 * 60_000);

const ALONE = LIBRARIES.find(({ name }) => name === 'store')!;

for (const form of LIBRARIES) {
  testForm(t, form, async (t, opening) => {
    const backups = backupsIn(opening.folder);
    const canSave = form.name !== 'raft' && isAtLeast(opening.release, '0.7.0');
    t.equal(backups.length, canSave && opening.ending === 'stopped' ? 1 : 0);
    for (const file of backups) {
      const folder = join(opening.folder, 'restored');
      await restoreStore(file, { directory: join(folder, 'data') }, { bumpRevision: 0 });
      // A sole store has no port, at which users could log in.
      const recorded = recordedListing(opening.folder) as { access?: unknown };
      delete recorded.access;
      expectListing(t, await ALONE.list({ ...opening, folder }), recorded);
    }
  });
}
