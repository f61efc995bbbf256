/**
 * Finds the newest backup in a directory that has the deleted keys. A newer one often has some keys
 * of the prefix too, and every older one has keys that were deleted on purpose. So each file counts
 * by the keys that it is the last to have, and these losses are judged as deletions are.
 */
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
import { ROUTINE_FACTOR } from './choice';
import { weightOf, type Removal } from './deletions';
import type { Scope } from './kubernetes';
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
  readonly keys: number;
  /** Without the keys that go by themselves. */
  readonly weight: number;
  /** Whether one of the keys that count for `weight` is not back. */
  readonly isMissing: boolean;
  readonly sample: readonly string[];
  readonly hasNamespace: boolean;
}

export interface DirectorySearch {
  readonly scope: Scope;
  /** The survey of the running store. */
  readonly found: Survey;
  readonly needsNamespace: boolean;
  readonly obstacleOf: LeaseObstacle;
  readonly open: OpenBackup;
}

/** The losses are in order, the latest first. The choice is plain if there is no doubt. */
export interface DirectoryChoice {
  readonly losses: readonly Loss[];
  readonly chosen: Loss | undefined;
  /** The files that were read, the newest first. */
  readonly files: readonly string[];
  readonly doubts: readonly string[];
}

type Key = Pick<Removal, 'id' | 'createRevision' | 'role'>;

const BACKUP_NAME = /\.(snapshot|snap|db|gz)$/;
const SAMPLE_KEYS = 3;

/** Whether a path is a directory of backups. etcd's data directory is itself one backup. */
export function isBackupDirectory(path: string): boolean {
  const hasDatabase = ['member/snap/db', 'snap/db', 'db'].some((it) => existsSync(join(path, it)));
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true && !hasDatabase;
}

/** The newest backup that has these revisions, and the files that are newer, the newest first. */
export async function backupWith(
  directory: string,
  span: Span,
  search: DirectorySearch,
): Promise<{ readonly file: string; readonly newer: readonly string[] }> {
  const { files, doubts } = await listBackups(directory, search);
  if (doubts.length > 0) throw new CommandError(`${doubts.join(' ')} Pass one file as --backup.`);
  for (const [i, file] of files.entries()) {
    const kept = await search.open(file, (backup) => Promise.resolve(spanOf(backup)));
    if (kept.from <= span.from && span.to <= kept.to) return { file, newer: files.slice(0, i) };
  }
  throw new CommandError(`No backup in ${directory} has these revisions.`);
}

/** Reads the backups from the newest on. For a missing namespace, it stops at the first with it. */
export async function searchDirectory(
  directory: string,
  search: DirectorySearch,
): Promise<DirectoryChoice> {
  const { files: listed, doubts } = await listBackups(directory, search);
  const seen = new Set<string>();
  const losses: Loss[] = [];
  const files: string[] = [];
  for (const file of listed) {
    const read = (backup: BackupVersions) => lossesOf(file, backup, seen, search);
    const found = await search.open(file, read).catch(noteIn(doubts));
    if (found === undefined) continue;
    files.push(file);
    for (const loss of found) losses.push(loss);
    const namespace = search.needsNamespace && losses.find((each) => each.hasNamespace);
    if (namespace) return { losses, chosen: namespace, files, doubts };
  }
  const largest = losses.reduce((most, { weight }) => Math.max(most, weight), 0);
  const isLarge = ({ weight }: Loss): boolean => weight * ROUTINE_FACTOR >= largest;
  const at = losses.findIndex(isLarge);
  const chosen = search.needsNamespace ? undefined : losses[at];
  if (chosen === undefined) return { losses, chosen, files, doubts };
  if (losses.slice(0, at).some(({ keys, isMissing }) => keys > 1 || isMissing)) {
    doubts.push('Other keys were lost later.');
  }
  // A backup from during the accident splits it into two losses.
  if (losses.slice(at + 1).some((each) => isLarge(each) || each.keys >= chosen.keys)) {
    doubts.push('Too many keys to be routine were lost earlier.');
  }
  return { losses, chosen, files, doubts };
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
  const namespaceId = `${scope.registry}namespaces/${scope.namespace}`;
  const lossOf = (all: readonly Key[], deleted?: Span): Loss => {
    const keys = all.filter(
      ({ id, createRevision, role }) =>
        role !== 'noise' && !seen.has(id) && found.present.get(id) !== createRevision,
    );
    for (const { id } of keys) seen.add(id);
    return {
      file,
      madeMs: backup.madeMs,
      ...(deleted && { deleted: { from: deleted.from, to: deleted.to } }),
      keys: keys.length,
      weight: weightOf(keys),
      isMissing: keys.some(({ id, role }) => role === 'data' && !found.present.has(id)),
      sample: keys.slice(0, SAMPLE_KEYS).map(({ id }) => id),
      hasNamespace: keys.some(({ id }) => id === namespaceId),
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
      role: await roleOf(scope, keyValue, obstacleOf),
    });
  }
  const losses = [lossOf(last), ...deletions.toReversed().map((it) => lossOf(it.removals, it))];
  return losses.filter(({ keys }) => keys > 0);
}

/** The backups, newest first, and what speaks against trusting that order. */
async function listBackups(
  directory: string,
  { open, found: live }: DirectorySearch,
): Promise<{ readonly files: readonly string[]; readonly doubts: string[] }> {
  const doubts: string[] = [];
  const found: { path: string; revision: number; clusterId: string; timeMs: number }[] = [];
  for (const name of readdirSync(directory).sort()) {
    const path = join(directory, name);
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isFile() !== true || name.endsWith('.partial') || !(await mayBeBackup(path)))
      continue;
    const head = await headerOf(path, open).catch(noteIn(doubts));
    // A copy changes a file's time, so that counts only if the backup records none.
    if (head !== undefined) found.push({ ...head, path, timeMs: head.madeMs || stats.mtimeMs });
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
  return { files: found.map(({ path }) => path), doubts };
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

async function mayBeBackup(path: string): Promise<boolean> {
  if (BACKUP_NAME.test(path)) return true;
  const head = await headOf(path);
  if (head.length === 0) return false;
  return isGzip(head) || backupKindOf(head) !== 'other' || isEtcdSnapshot(path);
}

/** A backup that cannot be read may be the one with the last values. */
function noteIn(doubts: string[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof CommandError)) throw error;
    doubts.push(`A backup was left out: ${error.message}`);
    return undefined;
  };
}
