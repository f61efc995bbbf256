/**
 * One supervisor's backup files, in a directory that may hold anything else.
 *
 *   keelson-OWNER-20260131T120000Z.snapshot             a verified backup
 *   keelson-OWNER-20260131T120000Z.snapshot.partial...  being written or verified
 *
 * A file counts as a backup only if it is a regular file with such a name, and its header is that
 * of a snapshot of this cluster.
 */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import { makeDirectory, move } from '../../../base/files/durable';
import { systemCode } from '../../../base/node';
import type { OnProgress } from '../../../store/backup/progress';
import { checkSnapshotFile, openSnapshotFile } from '../../../store/backup/snapshot-file';
import { SnapshotCheck } from '../../../store/state';
import type { SavedBackup } from './status';

export interface BackupDirectoryOptions {
  readonly directory: string;
  /** Part of each file name. No other running supervisor has the same one. */
  readonly owner: string;
  readonly clusterId: string;
  /** Writes a snapshot of the store to a file. An error from `onProgress` must end it. */
  readonly download: (path: string, onProgress: OnProgress) => Promise<unknown>;
}

interface OwnFile {
  readonly path: string;
  readonly timeMs: number;
  readonly isPartial: boolean;
}

/** What follows the owner in a name. The hex suffix is that of `writeSnapshotFile`. */
const NAME_END =
  /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z\.snapshot(\.partial(?:\.[0-9a-f]{16}\.partial)?)?$/;

/** Creates, lists and deletes backups. Calls must not overlap. */
export class BackupDirectory {
  readonly #options: BackupDirectoryOptions;
  readonly #prefix: string;

  constructor(options: BackupDirectoryOptions) {
    this.#options = options;
    this.#prefix = `keelson-${options.owner}-`;
  }

  /**
   * The backups up to `nowMs`, oldest first. Later ones come from a wrong clock: counting them
   * would postpone new backups, and displace them once they are taken.
   */
  async list(nowMs: number): Promise<readonly SavedBackup[]> {
    const backups: SavedBackup[] = [];
    for (const { path, timeMs, isPartial } of await this.#ownFiles()) {
      if (isPartial || timeMs > nowMs) continue;
      const bytes = (await this.#readIfOwn(path))?.bytes;
      if (bytes !== undefined) backups.push({ file: path, time: isoSeconds(timeMs), bytes });
    }
    return backups;
  }

  /** Takes a backup. It gets its name only after it was read back and verified. */
  async save(nowMs: number, signal: AbortSignal): Promise<SavedBackup> {
    const { directory, download } = this.#options;
    await makeDirectory(directory);
    // Left by a supervisor that was killed.
    for (const { path, isPartial } of await this.#ownFiles()) {
      if (isPartial) await rm(path, { force: true });
    }
    const time = isoSeconds(nowMs);
    const file = join(directory, `${this.#prefix}${time.replace(/[-:]/g, '')}.snapshot`);
    const partial = `${file}.partial`;
    const stopIfAborted = (): void => signal.throwIfAborted();
    try {
      await download(partial, stopIfAborted);
      const written = await openSnapshotFile(partial);
      await checkSnapshotFile(written, stopIfAborted);
      await move(partial, file);
      return { file, time, bytes: written.bytes };
    } finally {
      await rm(partial, { force: true });
    }
  }

  /** Deletes the oldest backups, so that `keep` remain with `newest` among them. */
  async prune(newest: SavedBackup, keep: number): Promise<void> {
    const backups = await this.list(Date.parse(newest.time));
    const { revision = 0 } = (await this.#readIfOwn(newest.file)) ?? {};
    for (const { file } of backups.slice(0, -keep)) {
      // Members of `keelson etcd` that all lose their data start again under the same cluster ID.
      // Backups of that empty store must not displace those of the lost one.
      const old = await this.#readIfOwn(file);
      if (old !== undefined && old.revision <= revision) await rm(file, { force: true });
    }
  }

  async #ownFiles(): Promise<readonly OwnFile[]> {
    const { directory } = this.#options;
    const entries = await readdir(directory, { withFileTypes: true }).catch((error: unknown) => {
      if (systemCode(error) === 'ENOENT') return [];
      throw error;
    });
    const files = entries.flatMap((entry): OwnFile[] => {
      if (!entry.isFile() || !entry.name.startsWith(this.#prefix)) return [];
      const end = entry.name.slice(this.#prefix.length);
      if (!NAME_END.test(end)) return [];
      const timeMs = Date.parse(end.replace(NAME_END, '$1-$2-$3T$4:$5:$6Z'));
      const path = join(directory, entry.name);
      return Number.isNaN(timeMs) ? [] : [{ path, timeMs, isPartial: end.endsWith('.partial') }];
    });
    return files.sort((a, b) => a.timeMs - b.timeMs);
  }

  async #readIfOwn(path: string): Promise<{ bytes: number; revision: number } | undefined> {
    try {
      const { header, bytes } = await openSnapshotFile(path);
      const { clusterId, applied } = new SnapshotCheck(header).header;
      if (clusterId !== this.#options.clusterId) return undefined;
      return { bytes, revision: applied.revision };
    } catch (error) {
      // Unreadable or not a snapshot, so nothing shows that it is ours.
      if (error instanceof CommandError) return undefined;
      throw error;
    }
  }
}

function isoSeconds(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+Z$/, 'Z');
}
