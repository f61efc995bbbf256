/** How a member of the Raft library claims its directory. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { CommandError } from '../../../base/failure';
import { hasForeignLock } from '../../../setup/data-dir/member-file';
import type { DirectoryClaim } from '../../member/take-directory';

/** The member checks all other files itself, under the lock. */
export function claimOf(path: string): DirectoryClaim {
  const directory = resolve(path);
  const checkFiles = (at: string): void => {
    // The lock reports a directory that may not be read, in which no file seems to exist.
    const has = (name: string): boolean => existsSync(join(at, name));
    if (has('wal') || !has('lock') || !hasForeignLock(at)) return;
    throw new CommandError(
      `Cannot use the directory ${directory}: a new member needs an empty directory, but it has "lock"`,
    );
  };
  return { directory, checkFiles, lock: { waitMs: 0, remedy: 'Stop the member there first.' } };
}
