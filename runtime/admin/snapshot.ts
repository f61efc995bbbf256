/** Saves and inspects snapshot files. */
import { installNativeCrc32, RealClock } from '../../base/node';
import type { OnProgress } from '../../store/backup/progress';
import { downloadSnapshot, type CheckedSnapshot } from '../../store/backup/save';
import { checkSnapshotFile, openSnapshotFile } from '../../store/backup/snapshot-file';
import type { StoreOptions } from '../options';
import { openStoreAccess } from '../client/store-access';
import { prepareTarget } from './snapshot-target';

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
  /** The new name of the file that was there, if it may not have been a backup. */
  readonly kept?: string;
}

/** Saves a snapshot of a running store to `path`. Only `force` replaces an unrelated file. */
export async function saveSnapshot(
  path: string,
  options: StoreOptions & { readonly serializable?: boolean; readonly force?: boolean },
  onProgress?: OnProgress,
): Promise<SnapshotSummary> {
  installNativeCrc32();
  const kept = await prepareTarget(path, options.force === true);
  const { network, endpoints } = openStoreAccess(options);
  const { serializable = false } = options;
  const clock = new RealClock();
  const saved = await downloadSnapshot(path, {
    network,
    clock,
    endpoints,
    serializable,
    onProgress,
  });
  return { ...summaryOf(saved), ...(kept !== undefined && { kept }) };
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

function summaryOf({ file, check }: CheckedSnapshot): SnapshotSummary {
  const { path, bytes, madeMs } = file;
  const { header, keys } = check;
  const { revision, compactRevision } = header.applied;
  const made = new Date(madeMs).toISOString();
  const { clusterId } = header;
  return { file: path, revision, compactRevision, keys, bytes, made, clusterId };
}
