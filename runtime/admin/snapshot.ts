/** Saves and inspects snapshot files. */
import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { CommandError } from '../../base/failure';
import { installNativeCrc32, RealClock } from '../../base/node';
import type { OnProgress } from '../../store/backup/progress';
import { downloadSnapshot, type CheckedSnapshot } from '../../store/backup/save';
import {
  checkSnapshotFile,
  isKeelsonSnapshot,
  openSnapshotFile,
} from '../../store/backup/snapshot-file';
import type { StoreOptions } from '../options';
import { openStoreAccess } from '../store-access';

/** What `-o json` prints of a snapshot. */
export interface SnapshotSummary {
  readonly file: string;
  readonly revision: number;
  readonly compactRevision: number;
  readonly keys: number;
  readonly bytes: number;
  /** ISO 8601. */
  readonly made: string;
  readonly clusterId: string;
}

/** Saves a snapshot of a running store to `path`. Only `force` replaces an unrelated file. */
export async function saveSnapshot(
  path: string,
  options: StoreOptions & { readonly serializable?: boolean; readonly force?: boolean },
  onProgress?: OnProgress,
): Promise<SnapshotSummary> {
  installNativeCrc32();
  await checkTarget(path, options.force === true);
  const { network, endpoints } = openStoreAccess(options);
  const { serializable = false } = options;
  const clock = new RealClock();
  return summaryOf(
    await downloadSnapshot(path, { network, clock, endpoints, serializable, onProgress }),
  );
}

/** Verifies a whole snapshot file; throws if it is corrupt. */
export async function inspectSnapshot(
  path: string,
  onProgress?: OnProgress,
): Promise<SnapshotSummary> {
  installNativeCrc32();
  const file = await openSnapshotFile(path);
  return summaryOf({ file, check: await checkSnapshotFile(file, onProgress) });
}

/** Scripts save over their previous backup, or over the empty file that `mktemp` made. */
async function checkTarget(path: string, force: boolean): Promise<void> {
  const existing = statSync(path, { throwIfNoEntry: false });
  if (existing === undefined) {
    const directory = dirname(resolve(path));
    if (statSync(directory, { throwIfNoEntry: false }) !== undefined) return;
    throw new CommandError(`Cannot save to ${path}: directory ${directory} does not exist.`);
  }
  if (!existing.isFile()) throw new CommandError(`Cannot save to ${path}: not a regular file.`);
  if (force || existing.size === 0 || (await isKeelsonSnapshot(path))) return;
  throw new CommandError(
    `${path} exists and is not a keelson snapshot. Choose another name, or pass --force to ` +
      'replace it.',
  );
}

function summaryOf({ file, check }: CheckedSnapshot): SnapshotSummary {
  const { path, bytes, madeMs } = file;
  const { header, keys } = check;
  const { revision, compactRevision } = header.applied;
  const made = new Date(madeMs).toISOString();
  const { clusterId } = header;
  return { file: path, revision, compactRevision, keys, bytes, made, clusterId };
}
