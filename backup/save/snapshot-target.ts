/** Decides what becomes of a file that has the name of a new backup (S91). */
import type { Stats } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { CommandError } from '../../base/failure';
import { linkOrCopy } from '../../base/files/durable';
import { systemCode } from '../../base/node/errors';
import type { DirectoryLock } from '../../base/ports/disk';
import type { SnapshotFileHead, writeSnapshotFile } from '../file/snapshot-file';
import { decodeSnapshotHeader } from '../../store/state';
import { supersedes } from '../read/own-backups';
import { readBackupIdentity } from '../read/backup-identity';
import { headOf, isSnapshot } from '../read/backup-kind';
import { lockFileName } from './name-lock';

/** Another save holds the lock only for a comparison and a rename. */
const LOCK_WAIT_MS = 10_000;

/** A path that a backup may be saved to. */
export interface SnapshotTarget {
  /** Makes a writer keep the file that it replaces, if that may be the better backup. */
  keeping(write: typeof writeSnapshotFile): typeof writeSnapshotFile;
  /** The new name of the file that was kept, if one was. */
  kept(): { readonly kept?: string };
}

/**
 * Scripts save over their previous backup, which they may have compressed with gzip, or over the
 * empty file that `mktemp` made. Throws for any other file. `force` discards such a file, but
 * never a better backup, nor one that is too damaged to compare: a nightly job may always pass it.
 */
export async function prepareTarget(
  path: string,
  force: boolean,
  remedy = 'pass --force to replace it',
): Promise<SnapshotTarget> {
  const existing = await statIfPresent(path);
  const directory = dirname(resolve(path));
  if (existing === undefined && (await statIfPresent(directory)) === undefined) {
    throw new CommandError(`Cannot save to ${path}: directory ${directory} does not exist.`);
  }
  if (existing?.isFile() === false) {
    throw new CommandError(`Cannot save to ${path}: not a regular file.`);
  }
  const head = await headOf(path);
  if (!force && head.length > 0 && !isSnapshot(head)) {
    throw new CommandError(
      `${path} exists and is not a keelson snapshot. Choose another name, or ${remedy}.`,
    );
  }
  let kept: string | undefined;
  return {
    keeping: (write) => (to, head, pieces) => {
      let lock: DirectoryLock | undefined;
      return write(to, head, pieces, async () => {
        // Until the rename, or this could replace a file that another save has just put there.
        const patience = AbortSignal.timeout(LOCK_WAIT_MS);
        lock = await lockFileName(path, patience).catch((error: unknown) => {
          if (!patience.aborted) throw error;
          return undefined;
        });
        // The holder may be suspended, and replace the file later, so the one here stays.
        const isUnsafe = lock === undefined && (await statIfPresent(path)) !== undefined;
        if (isUnsafe || (await mustKeep(path, head, force))) kept = await keep(path);
      }).finally(() => lock?.release());
    },
    kept: () => (kept === undefined ? {} : { kept }),
  };
}

/** Looks at `path` again, because another save may have ended during this one. */
async function mustKeep(path: string, head: SnapshotFileHead, force: boolean): Promise<boolean> {
  if (((await statIfPresent(path))?.size ?? 0) === 0) return false;
  const older = await readBackupIdentity(path);
  if (older === undefined) return !force || isSnapshot(await headOf(path));
  const { clusterId } = decodeSnapshotHeader('a snapshot', head.header);
  return !supersedes({ clusterId, lineage: head.lineage }, older);
}

/** Gives the file an unused second name. Any file that was kept before may be the last good one. */
async function keep(path: string): Promise<string> {
  for (let number = 1; ; number++) {
    const kept = number === 1 ? `${path}.replaced` : `${path}.replaced.${number}`;
    try {
      await linkOrCopy(path, kept);
      return kept;
    } catch (error) {
      if (systemCode(error) !== 'EEXIST') throw error;
    }
  }
}

function statIfPresent(path: string): Promise<Stats | undefined> {
  return stat(path).catch((error: unknown) => {
    if (['ENOENT', 'ENOTDIR'].includes(systemCode(error) ?? '')) return undefined;
    throw error;
  });
}
