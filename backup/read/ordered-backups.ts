/** Finds the backups in a directory, and puts them in order. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import { isEtcdSnapshot, openSnapshotFile } from '../file/snapshot-file';
import { headOf, isGzip, isSnapshot } from './backup-kind';
import type { BackupVersions } from './backup-versions';
import { readBackup } from './backup-files';

/** Verifies a backup, and runs `use` on it. */
export type OpenBackup = <T>(
  path: string,
  use: (backup: BackupVersions) => Promise<T>,
) => Promise<T>;

/** With the suffixes of encryption, whose output may be text. */
const BACKUP_NAME = /\.(snapshot|snap|db|gz|age|asc|enc|gpg)$/;

/** Whether a path is a directory of backups. etcd's data directory is itself one backup. */
export function isBackupDirectory(path: string): boolean {
  const hasDatabase = ['member/snap/db', 'snap/db', 'db'].some((it) => existsSync(join(path, it)));
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true && !hasDatabase;
}

/** A backup, before it is read. It was taken by `timeMs`. */
export interface Head {
  readonly path: string;
  readonly revision: number;
  readonly clusterId: string;
  readonly timeMs: number;
}

/** A directory's backups or one file, newest first, and what speaks against trusting that order. */
export async function listBackups(
  directory: string,
  open: OpenBackup,
  storeRevision: number,
): Promise<{ readonly files: readonly Head[]; readonly doubts: string[] }> {
  const doubts: string[] = [];
  const found: Head[] = [];
  for (const path of isBackupDirectory(directory) ? await candidatesIn(directory) : [directory]) {
    const mtimeMs = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
    const head = await headerOf(path, open).catch(noteIn(doubts));
    // A copy changes a file's time, so that counts only if the backup records none.
    if (head !== undefined) found.push({ ...head, path, timeMs: head.madeMs || mtimeMs });
  }
  if (found.length === 0) {
    throw new CommandError([`${directory} has no backup that can be read.`, ...doubts].join(' '));
  }
  if (new Set(found.map(({ clusterId }) => clusterId).filter((id) => id !== NO_ID)).size > 1) {
    doubts.push(`${directory} has backups of several clusters.`);
  }
  found.sort((a, b) => b.revision - a.revision || b.timeMs - a.timeMs);
  // etcd's format has no cluster ID, and a restore changes the ID, so these show a foreign file.
  const ahead = found.find(({ revision }) => revision > storeRevision);
  if (ahead) doubts.push(`${ahead.path} has a higher revision than the store.`);
  const early = found.find(({ timeMs }, i) => timeMs < (found[i + 1]?.timeMs ?? 0));
  if (early) doubts.push(`${early.path} is older than a backup with a lower revision.`);
  return { files: found, doubts };
}

/** Reads only the start of a file in keelson's format. Others must be converted. */
async function headerOf(
  path: string,
  open: OpenBackup,
): Promise<{ readonly revision: number; readonly clusterId: string; readonly madeMs: number }> {
  const own = await readBackup(path);
  if (own === undefined) return open(path, (backup) => Promise.resolve(backup));
  return { ...own, madeMs: (await openSnapshotFile(path)).madeMs };
}

/** The files that are backups, or may have been meant as one and are damaged. */
async function candidatesIn(directory: string): Promise<string[]> {
  const isFile = (name: string): boolean =>
    statSync(join(directory, name), { throwIfNoEntry: false })?.isFile() === true;
  const names = readdirSync(directory).filter((it) => !it.endsWith('.partial') && isFile(it));
  const patternOf = (name: string): string => name.replace(/\d+/g, '0');
  const patterns = new Set<string>();
  for (const name of names) if (await mayBeBackup(directory, name)) patterns.add(patternOf(name));
  // A failed job may have written its error message under the name of the next backup.
  const inSeries = names.filter((name) => patterns.has(patternOf(name)));
  return inSeries.sort().map((name) => join(directory, name));
}

/** Only hidden files, and text, which has no NUL, are known to be something else. */
async function mayBeBackup(directory: string, name: string): Promise<boolean> {
  if (BACKUP_NAME.test(name)) return true;
  const path = join(directory, name);
  const head = await headOf(path);
  const isHidden = name.startsWith('.');
  if (head.length === 0) return !isHidden;
  if (isGzip(head) || isSnapshot(head) || (await isEtcdSnapshot(path))) return true;
  return !isHidden && head.includes(0);
}

/** A backup that cannot be read may be the one with the last values. */
function noteIn(doubts: string[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof CommandError)) throw error;
    doubts.push(`A backup was left out: ${error.message}`);
    return undefined;
  };
}
