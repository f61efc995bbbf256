/** Finds the backups that show a member without data that its cluster has run (S68). */
import { lstat, stat } from 'node:fs/promises';
import { CommandError } from '../../../base/failure';
import { systemCode } from '../../../base/node';
import { sharesHost } from '../../../base/peer-address';
import type { FirstStartOptions } from '../../../store/replica';
import { backupFiles, readBackup, type BackupFile } from './backup-files';
import { EMPTY_REVISION } from './own-backups';

type Settings = Pick<FirstStartOptions, 'clusterId' | 'name' | 'members'>;
type Search = () => Promise<string | undefined>;

/** A cluster's ID, and that of a copied or moved directory. Other forms add a member's name. */
const OWNER_OF_UP = /^[0-9a-f]{16}(-[0-9a-f]{16})?$/;

/**
 * Returns a search for the newest backup with data. It can be repeated, since the directory may be
 * mounted late too. It rejects after an I/O error.
 */
export function earlierBackupFinder(directory: string, settings: Settings): Search {
  return finder(directory, (file) => isOfCluster(file, settings));
}

/**
 * Throws if `keelson up` must create no cluster in `dataDir`. A lost data directory takes the
 * cluster's ID with it, so the backups of any such cluster may be its own.
 */
export async function rejectBackupsOfUp(directory: string, dataDir: string): Promise<void> {
  const file = await finder(directory, isOfUp)();
  if (file === undefined) return;
  throw new CommandError(
    `${dataDir} has no cluster, but ${file} is the backup of one. If a volume is missing, mount ` +
      `it. If the data is lost, run keelson snapshot restore ${file} --data-dir with a new ` +
      'directory. To start empty on purpose, move the backups aside, or set another --backup-dir.',
  );
}

function finder(directory: string, isOwn: (file: BackupFile) => Promise<boolean>): Search {
  const verdicts = new Map<string, boolean>();
  return async () => {
    const files = await backupFiles(directory).catch((error: unknown) => {
      // The member can never have saved a backup there. The schedule reports such a directory.
      if (['ENOTDIR', 'EACCES'].includes(systemCode(error) ?? '')) return [];
      throw error;
    });
    if (files.length === 0) await rejectBrokenLink(directory);
    for (const file of files.toReversed()) {
      const isEarlier = verdicts.get(file.path) ?? (await isOwn(file));
      verdicts.set(file.path, isEarlier);
      if (isEarlier) return file.path;
    }
    return undefined;
  };
}

/** A missing target is probably a volume that is not mounted yet. */
async function rejectBrokenLink(directory: string): Promise<void> {
  const isLink = (await lstat(directory).catch(() => undefined))?.isSymbolicLink() === true;
  if (!isLink || (await stat(directory).catch(() => undefined)) !== undefined) return;
  throw new CommandError(`${directory} is a link whose target is missing`);
}

async function isOfUp({ path, owner, isPartial }: BackupFile): Promise<boolean> {
  if (isPartial || !OWNER_OF_UP.test(owner)) return false;
  const content = await readBackup(path);
  return content === undefined || content.revision > EMPTY_REVISION;
}

/** The cluster has another ID than its settings give if it has grown, or was recovered. */
async function isOfCluster(
  { path, owner, isPartial }: BackupFile,
  { clusterId, name, members }: Settings,
): Promise<boolean> {
  const hasClusterId = `${owner}-`.startsWith(`${clusterId}-`);
  const isOfMember = members.some((each) => owner.endsWith(`-${encodeURIComponent(each.name)}`));
  if (isPartial || !(hasClusterId || isOfMember)) return false;
  const content = await readBackup(path);
  // A file that cannot be read may still have the data.
  if (content === undefined) return hasClusterId;
  if (content.revision <= EMPTY_REVISION) return false;
  const address = members.find((each) => each.name === name)?.address ?? '';
  return hasClusterId || content.members.some((each) => sharesHost(each.address, address));
}
