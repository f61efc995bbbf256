/** Runs a member's first start in its directory, for every form of the store. */
import { CommandError } from '../../base/failure';
import type { HeldDirectory } from '../../base/node/disk/held-directory';
import { RealDisk } from '../../base/node/disk/real-disk';
import { systemRandom } from '../../base/node/crypto/real-random';
import {
  firstStart,
  type FirstIdentity,
  type FirstStartOptions,
  type FirstStartPorts,
} from '../../store/replica';
import {
  checkMemberDirectory,
  lacksData,
  lockMemberDirectory,
  readMemberFile,
} from '../../setup/data-dir/member-file';

export interface EmptyStartOptions extends FirstStartOptions {
  readonly otherFiles: Parameters<typeof checkMemberDirectory>[1];
  /** Where the member's scheduled backups go. */
  readonly backupDir?: string | undefined;
}

export type EmptyStartPorts = Omit<FirstStartPorts, 'disk' | 'requireEmpty' | 'findBackup'>;

/**
 * Locks `directory`, which has no data, and finds the member's identity. `store` records that while
 * the lock is held, and gets the path to write to.
 */
export async function startEmpty<T>(
  directory: HeldDirectory,
  options: EmptyStartOptions,
  ports: EmptyStartPorts,
  store: (identity: FirstIdentity, anchored: string) => T,
): Promise<T> {
  const identityText = (): string => JSON.stringify(directory.useSync(readMemberFile));
  const before = identityText();
  const requireEmpty = (): void => {
    if (directory.useSync(lacksData) && identityText() === before) return;
    throw new CommandError(
      `Data has appeared in ${directory.path} while the member was starting without any. Nothing ` +
        'there was changed. Start the member again.',
    );
  };
  // Before the cluster is changed for a member that could not start, and before the lock, which
  // would overwrite a foreign file of its name.
  directory.useSync((anchored) => checkMemberDirectory(anchored, options.otherFiles));
  requireEmpty();
  const disk = RealDisk.on(directory);
  const lock = await lockMemberDirectory(disk, directory.path, 'start in');
  try {
    const identity = await firstStart(options, {
      ...ports,
      disk,
      logRandom: systemRandom().random,
      requireEmpty,
      findBackup: backupFinder(options),
    });
    requireEmpty();
    return directory.useSync((anchored) => store(identity, anchored));
  } finally {
    await lock.release();
  }
}

function backupFinder(options: EmptyStartOptions): FirstStartPorts['findBackup'] {
  const { backupDir, intent } = options;
  if (backupDir === undefined || (intent !== 'heal' && intent !== 'found')) return undefined;
  const { earlierBackupFinder } =
    require('../../backup/read/earlier-backups') as typeof import('../../backup/read/earlier-backups');
  return earlierBackupFinder(backupDir, options);
}
