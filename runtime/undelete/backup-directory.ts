/**
 * Reads a directory of backups. A newer file often has some keys of the prefix too, and every older
 * one has keys that were deleted on purpose. So each file counts by the keys that it is the last to
 * have.
 */
import { isUtf8 } from 'node:buffer';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { bytesId } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import { isEtcdSnapshot, openSnapshotFile } from '../../store/backup/snapshot-file';
import { backupKindOf } from '../admin/backup-kind';
import type { BackupVersions } from '../admin/backup-versions';
import { headOf, isGzip } from '../admin/gzipped-backup';
import { readBackup } from '../cluster/backups/backup-files';
import { BackupPast, spanOf } from './backup';
import { isNoise, weightOf, type Removal } from './deletions';
import { parentOf, type Scope } from './kubernetes';
import type { LeaseObstacle } from './leases';
import type { Span } from './past';
import { roleOf, survey, type Survey } from './survey';

/** Verifies a backup, and runs `use` on it. */
export type OpenBackup = <T>(
  path: string,
  use: (backup: BackupVersions) => Promise<T>,
) => Promise<T>;

/** Keys that no newer backup has: among a file's last keys, or `deleted` in its history. */
export interface Loss {
  readonly file: string;
  readonly madeMs: number;
  readonly deleted?: Span;
  readonly ids: readonly string[];
  /** Without the keys that go by themselves. */
  readonly weight: number;
  /** Whether one of the keys is not back. */
  readonly isMissing: boolean;
  readonly hasParent: boolean;
}

export interface DirectorySearch {
  readonly scope: Scope;
  /** The survey of the running store. */
  readonly found: Survey;
  readonly needsParent: boolean;
  readonly obstacleOf: LeaseObstacle;
  readonly open: OpenBackup;
}

/** A file, and the revisions that it has. */
export interface BackupFile extends Span {
  readonly path: string;
}

/** What was read of a directory. Files and losses are in order, the latest first. */
export interface Directory {
  readonly files: readonly BackupFile[];
  readonly losses: readonly Loss[];
  /** Why a file may be missing from that order, or misplaced in it. */
  readonly doubts: readonly string[];
}

type Key = Pick<Removal, 'id' | 'createRevision' | 'role'>;

const BACKUP_NAME = /\.(snapshot|snap|db|gz)$/;

/** Whether a path is a directory of backups. etcd's data directory is itself one backup. */
export function isBackupDirectory(path: string): boolean {
  const hasDatabase = ['member/snap/db', 'snap/db', 'db'].some((it) => existsSync(join(path, it)));
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true && !hasDatabase;
}

/** Reads the backups from the newest on, until the end or the one that `isLast` accepts. */
export async function readDirectory(
  directory: string,
  search: DirectorySearch,
  isLast: (file: BackupFile, losses: readonly Loss[]) => boolean,
): Promise<Directory> {
  const { files: listed, doubts } = await listBackups(directory, search);
  const seen = new Set<string>();
  const losses: Loss[] = [];
  const files: BackupFile[] = [];
  for (const { path } of listed) {
    const read = async (backup: BackupVersions): Promise<boolean> => {
      const file = { ...spanOf(backup), path };
      const found = await lossesOf(path, backup, seen, search);
      files.push(file);
      for (const loss of found) losses.push(loss);
      return isLast(file, found);
    };
    if (await search.open(path, read).catch(noteIn(doubts))) break;
  }
  return { files, losses, doubts };
}

/** `seen` has the keys of later losses. A restored key stays a loss, so a repeat chooses alike. */
async function lossesOf(
  file: string,
  backup: BackupVersions,
  seen: Set<string>,
  { scope, found, obstacleOf }: DirectorySearch,
): Promise<Loss[]> {
  const past = new BackupPast(backup, scope);
  const { deletions, terminations } = await survey(past, spanOf(backup), obstacleOf);
  const parentId = parentOf(scope)?.key;
  const lossOf = (all: readonly Key[], deleted?: Span): Loss => {
    const keys = all.filter(
      ({ id, createRevision, role }) =>
        !isNoise({ role }) && !seen.has(id) && found.present.get(id) !== createRevision,
    );
    for (const { id } of keys) seen.add(id);
    return {
      file,
      madeMs: backup.madeMs,
      ...(deleted && { deleted: { from: deleted.from, to: deleted.to } }),
      ids: keys.map(({ id }) => id),
      weight: weightOf(keys),
      isMissing: keys.some(({ id }) => !found.present.has(id)),
      hasParent: keys.some(({ id }) => id === parentId),
    };
  };
  // A file that has only the end of a deletion must not hide an older one with all of its keys.
  if (terminations.at(-1)?.isCutOff === true) return [];
  const last: Key[] = [];
  for await (const { keyValue } of past.keysAt(backup.revision)) {
    const { key, createRevision } = keyValue;
    last.push({
      id: bytesId(key),
      createRevision,
      role: await roleOf(scope, keyValue, backup.revision, obstacleOf),
    });
  }
  const losses = [lossOf(last), ...deletions.toReversed().map((it) => lossOf(it.removals, it))];
  return losses.filter(({ ids }) => ids.length > 0);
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
  { open, found: live }: DirectorySearch,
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
  const ahead = found.find(({ revision }) => revision > live.to);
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

/** Only text and hidden files are known to be something else. */
async function mayBeBackup(directory: string, name: string): Promise<boolean> {
  if (BACKUP_NAME.test(name)) return true;
  const path = join(directory, name);
  const head = await headOf(path);
  const isHidden = name.startsWith('.');
  if (head.length === 0) return !isHidden;
  if (isGzip(head) || backupKindOf(head) !== 'other' || (await isEtcdSnapshot(path))) return true;
  // The head may end within a character.
  const isText = !head.includes(0) && isUtf8(head.subarray(0, head.lastIndexOf('\n') + 1));
  return !isHidden && !isText;
}

/** A backup that cannot be read may be the one with the last values. */
function noteIn(doubts: string[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof CommandError)) throw error;
    doubts.push(`A backup was left out: ${error.message}`);
    return undefined;
  };
}
