/** Finds the backups that show a member without data that its cluster has run (S68). */
import { lstat, stat } from 'node:fs/promises';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node';
import { sharesHost } from '../../base/peer-address';
import { compareFoundings } from '../../store/founding';
import type { FirstStartOptions } from '../../store/replica';
import { backupFiles, readBackup, type BackupContent, type BackupFile } from './backup-files';
import { EMPTY_REVISION, supersedes } from './own-backups';

type Settings = Pick<FirstStartOptions, 'clusterId' | 'name' | 'members'>;
type Search = () => Promise<string | undefined>;

/** A backup that shows an earlier cluster. `content` is undefined if it cannot be read. */
interface Found {
  readonly path: string;
  readonly content: BackupContent | undefined;
}

/**
 * Returns a search for the file to restore, or for a text that lists those to choose from. It can
 * be repeated, since the directory may be mounted late too. It rejects after an I/O error.
 */
export function earlierBackupFinder(directory: string, settings: Settings): Search {
  const verdicts = new Map<string, Found | undefined>();
  return async () => {
    const files = await backupFiles(directory).catch((error: unknown) => {
      // The member can never have saved a backup there. The schedule reports such a directory.
      if (['ENOTDIR', 'EACCES'].includes(systemCode(error) ?? '')) return [];
      throw error;
    });
    if (files.length === 0) await rejectBrokenLink(directory);
    const own: Found[] = [];
    for (const file of files.toReversed()) {
      const found = verdicts.has(file.path)
        ? verdicts.get(file.path)
        : await ofCluster(file, settings);
      verdicts.set(file.path, found);
      if (found !== undefined) own.push(found);
    }
    return describeChoice(own.filter((each, at) => !own.slice(0, at).some(covering(each))));
  };
}

/** The newest backup may be that of a start on an empty directory, or on an old copy. */
function covering({ content: older }: Found): (newer: Found) => boolean {
  return ({ content: newer }) => {
    if (older === undefined || older.revision <= EMPTY_REVISION) return true;
    if (newer?.clusterId !== older.clusterId || newer.revision < older.revision) return false;
    // Without a lineage, the advice would otherwise list every file.
    if (older.lineage !== undefined) return supersedes(newer, older);
    return compareFoundings(newer.logs, older.logs) !== 'other';
  };
}

function describeChoice(newestFirst: readonly Found[]): string | undefined {
  if (newestFirst.length <= 1) return newestFirst[0]?.path;
  const files = newestFirst.map(({ path, content }) =>
    content === undefined
      ? `${path} (unreadable)`
      : `${path} (revision ${content.revision}, ${content.bytes} bytes)`,
  );
  return (
    'FILE. The newest backup may lack the data, as after an empty start by mistake. Compare ' +
    `these with keelson snapshot inspect, and choose FILE: ${files.join(', ')}`
  );
}

/** A missing target is probably a volume that is not mounted yet. */
async function rejectBrokenLink(directory: string): Promise<void> {
  const isLink = (await lstat(directory).catch(() => undefined))?.isSymbolicLink() === true;
  if (!isLink || (await stat(directory).catch(() => undefined)) !== undefined) return;
  throw new CommandError(`${directory} is a link whose target is missing`);
}

/** The cluster has another ID than its settings give if it has grown, or was recovered. */
async function ofCluster(
  { path, owner, isPartial }: BackupFile,
  { clusterId, name, members }: Settings,
): Promise<Found | undefined> {
  const hasClusterId = `${owner}-`.startsWith(`${clusterId}-`);
  const isOfMember = members.some((each) => owner.endsWith(`-${encodeURIComponent(each.name)}`));
  if (isPartial || !(hasClusterId || isOfMember)) return undefined;
  const content = await readBackup(path);
  // A file that cannot be read may still have the data.
  if (content === undefined) return hasClusterId ? { path, content } : undefined;
  if (content.revision <= EMPTY_REVISION) return undefined;
  const address = members.find((each) => each.name === name)?.address ?? '';
  const isOwn = hasClusterId || content.members.some((each) => sharesHost(each.address, address));
  return isOwn ? { path, content } : undefined;
}
