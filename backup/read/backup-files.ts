/**
 * Finds scheduled backups, in a directory that may hold anything else.
 *
 *   keelson-OWNER-20260131T120000Z.snapshot             a verified backup
 *   keelson-OWNER-20260131T120000Z.snapshot.partial...  being written or verified
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node';
import { openSnapshotFile } from '../file/snapshot-file';
import { readSnapshotMembers } from '../file/snapshot-members';
import type { LogMarks } from '../../store/founding';
import type { MemberAddress } from '../../store/membership';
import { recordedLogs } from '../../store/replica';
import { decodeSnapshotHeader } from '../../store/state';
import type { BackupIdentity, BackupPosition } from './own-backups';

/** A regular file with the name of a backup. */
export interface BackupFile {
  readonly path: string;
  readonly owner: string;
  readonly timeMs: number;
  readonly isPartial: boolean;
}

/** What a backup says about itself. */
export interface BackupContent extends BackupIdentity, BackupPosition {
  readonly bytes: number;
  readonly members: readonly MemberAddress[];
  readonly logs: LogMarks;
}

/** The hex suffix is that of `writeSnapshotFile`. */
const PARTIAL = /\.partial(\.[0-9a-f]{16}\.partial)?$/;
const NAME = /^keelson-(.*)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.snapshot$/;

/** The name of a backup of `time`, which is in ISO 8601 to the second. */
export function backupName(owner: string, time: string): string {
  return `keelson-${owner}-${time.replace(/[-:]/g, '')}.snapshot`;
}

/** The files of all owners, oldest first. A missing directory has none. */
export async function backupFiles(directory: string): Promise<readonly BackupFile[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((error: unknown) => {
    if (systemCode(error) === 'ENOENT') return [];
    throw error;
  });
  const files = entries.flatMap((entry): BackupFile[] => {
    const name = entry.name.replace(PARTIAL, '');
    const owner = NAME.exec(name)?.[1];
    if (!entry.isFile() || owner === undefined) return [];
    const timeMs = Date.parse(name.replace(NAME, '$2-$3-$4T$5:$6:$7Z'));
    const path = join(directory, entry.name);
    const isPartial = name !== entry.name;
    return Number.isNaN(timeMs) ? [] : [{ path, owner, timeMs, isPartial }];
  });
  return files.sort((a, b) => a.timeMs - b.timeMs);
}

/** Undefined if the file is unreadable or no snapshot. */
export async function readBackup(path: string): Promise<BackupContent | undefined> {
  try {
    const file = await openSnapshotFile(path);
    const { clusterId, applied } = decodeSnapshotHeader(path, file.header);
    const members = await readSnapshotMembers(file);
    const logs = recordedLogs(members);
    const { revision, index, term } = applied;
    const { bytes, lineage } = file;
    return { clusterId, revision, index, term, lineage, bytes, members, logs };
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}
