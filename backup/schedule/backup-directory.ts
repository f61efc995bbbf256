/**
 * One supervisor's backup files. A file counts as its backup only if it has its name, and is a
 * snapshot of this cluster. Only an ancestor of the newest is ever deleted (S91).
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { makeDirectory, move } from '../../base/files/durable';
import { lockFileName } from '../save/name-lock';
import type { OnProgress } from '../file/progress';
import { openSnapshotFile, verifiedDigest } from '../file/snapshot-file';
import { revisionAtTime } from '../../store/first-revision';
import { compareFoundings, type LogMarks } from '../../store/founding';
import { backupFiles, backupName, readBackup } from '../read/backup-files';
import type { BackupContent, BackupFile } from '../read/backup-files';
import { displacedBy, EMPTY_REVISION, supersedes } from '../read/own-backups';
import type { SavedBackup } from './status';

export interface BackupDirectoryOptions {
  readonly directory: string;
  /** Part of each file name. Only a copy of the data directory may have the same one. */
  readonly owner: string;
  readonly clusterId: string;
  /** The logs of the running cluster. Undefined while the responding member is being rebuilt. */
  readonly logs: () => Promise<LogMarks | undefined>;
  /** Writes a snapshot of the store to a file. An error from `onProgress` must end it. */
  readonly download: (path: string, onProgress: OnProgress) => Promise<unknown>;
  /** The cluster's current revision. */
  readonly revision: () => Promise<number>;
  readonly warn: (line: string) => void;
}

type Backup = BackupFile & BackupContent;

/** Creates, lists and deletes backups. Calls must not overlap. */
export class BackupDirectory {
  readonly #options: BackupDirectoryOptions;

  constructor(options: BackupDirectoryOptions) {
    this.#options = options;
  }

  /**
   * The backups up to `nowMs`, oldest first. Warns of those of another founding. If the cluster has
   * gone back behind the newest, none counts, so that its own history gets a backup at once.
   */
  async list(nowMs: number): Promise<readonly SavedBackup[]> {
    const all = await this.#backupsUpTo(nowMs);
    const logs = all.length === 0 ? undefined : await this.#options.logs();
    const own = all.filter((each) => compareFoundings(logs ?? [], each.logs) !== 'other');
    const other = all.findLast((each) => each.revision > EMPTY_REVISION && !own.includes(each));
    if (other !== undefined) {
      this.#options.warn(
        `${other.path} is a backup of another founding of this cluster, at revision ` +
          `${other.revision}. Such backups are never deleted. If this cluster has started empty ` +
          'by mistake, stop it, and run keelson snapshot restore with that file',
      );
    }
    if (all.length === 0) await this.#warnOfOtherCluster();
    const newest = own.at(-1);
    if (newest !== undefined && (await this.#options.revision()) < newest.revision) {
      this.#options.warn(
        `${newest.path} has writes that this cluster lacks, as after a start on an old copy. ` +
          'That backup is kept. To get them back, stop the cluster, and run keelson snapshot ' +
          'restore with that file',
      );
      return [];
    }
    return own.map(({ path, timeMs, bytes }) => ({ file: path, time: isoSeconds(timeMs), bytes }));
  }

  /** Takes a backup. It gets its name only after it was read back and verified. */
  async save(nowMs: number, signal: AbortSignal): Promise<SavedBackup> {
    const { directory, owner } = this.#options;
    await makeDirectory(directory);
    const lock = await lockFileName(join(directory, owner), signal);
    return this.#save(nowMs, signal).finally(() => lock.release());
  }

  async #save(nowMs: number, signal: AbortSignal): Promise<SavedBackup> {
    const { directory, owner, download } = this.#options;
    // Left by a supervisor that was killed.
    for (const { path, isPartial } of await this.#ownFiles()) {
      if (isPartial) await rm(path, { force: true });
    }
    const time = isoSeconds(nowMs);
    const file = join(directory, backupName(owner, time));
    const partial = `${file}.partial`;
    const stopIfAborted = (): void => signal.throwIfAborted();
    try {
      await download(partial, stopIfAborted);
      const written = await openSnapshotFile(partial);
      // The download has verified the records that this checksum covers.
      await verifiedDigest(written, stopIfAborted);
      await rejectOverwriting(file, partial);
      await move(partial, file);
      return { file, time, bytes: written.bytes };
    } finally {
      await rm(partial, { force: true });
    }
  }

  /** Deletes the oldest backups, so that `keep` remain with `newest` among them. */
  async prune(newest: SavedBackup, keep: number): Promise<void> {
    const backups = await this.#backupsUpTo(Date.parse(newest.time));
    const saved = backups.find(({ path }) => path === newest.file);
    // The path leads to another directory by now.
    if (saved === undefined) return;
    const older = backups.filter((each) => each !== saved);
    for (const { path } of displacedBy(saved, older, keep)) await rm(path, { force: true });
  }

  /**
   * Later ones come from a wrong clock: counting them would postpone new backups, and displace them
   * once they are taken.
   */
  async #backupsUpTo(nowMs: number): Promise<readonly Backup[]> {
    const backups: Backup[] = [];
    for (const file of await this.#ownFiles()) {
      if (file.isPartial || file.timeMs > nowMs) continue;
      const content = await readBackup(file.path);
      if (content?.clusterId === this.#options.clusterId) backups.push({ ...file, ...content });
    }
    return backups;
  }

  /** `keelson up` gets a new ID with a new data directory, so no file can show that it has run. */
  async #warnOfOtherCluster(): Promise<void> {
    const { directory, owner, clusterId, warn } = this.#options;
    if (owner !== clusterId) return;
    const files = await backupFiles(directory);
    const other = files.findLast((each) => !each.isPartial && each.owner !== owner);
    if (other === undefined) return;
    const revision = await this.#options.revision();
    // Only a restore after that backup gives such a revision.
    if (revision >= revisionAtTime(other.timeMs, revision)) return;
    warn(
      `this cluster has no backup yet, but ${other.path} is one of another. If this one has ` +
        'started empty by mistake, stop it, and mount its volume or restore that file',
    );
  }

  async #ownFiles(): Promise<readonly BackupFile[]> {
    const { directory, owner } = this.#options;
    return (await backupFiles(directory)).filter((each) => each.owner === owner);
  }
}

/** Another founding has the same names, and a wrong clock can repeat a time. */
async function rejectOverwriting(file: string, partial: string): Promise<void> {
  const present = await readBackup(file);
  if (present === undefined) return;
  const written = await readBackup(partial);
  if (written !== undefined && supersedes(written, present)) return;
  throw new CommandError(`${file} exists, and is not an earlier backup of this cluster`);
}

function isoSeconds(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
