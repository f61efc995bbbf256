/** Saves, converts and inspects snapshot files. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { CommandError } from '../../base/failure';
import { RealClock } from '../../base/node';
import type { StoreAccess } from '../../setup/connect/store-access';
import type { OnProgress } from '../file/progress';
import { downloadSnapshot, type CheckedSnapshot } from '../state/save';
import {
  checkSnapshotFile,
  isEtcdSnapshot,
  openSnapshotFile,
  readState,
  writeSnapshotFile,
} from '../file/snapshot-file';
import { writeEtcdFile } from '../etcd/etcd-file';
import { checkOrigin } from '../etcd/etcd-file-check';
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
  /** The new name of the file that was there, if that may be the better backup. */
  readonly kept?: string;
}

export interface SaveSettings {
  readonly serializable?: boolean;
  readonly force?: boolean;
  readonly format?: 'keelson' | 'etcd';
}

/** Runs `use` with a way to the store. */
export type WithAccess = <T>(use: (access: StoreAccess) => Promise<T>) => Promise<T>;

/** Saves a snapshot of a store to `path`. Only `force` replaces an unrelated file. */
export async function saveSnapshot(
  path: string,
  withAccess: WithAccess,
  options: SaveSettings,
  onProgress?: OnProgress,
): Promise<SnapshotSummary> {
  const target = await prepareTarget(path, options.force === true);
  const { serializable = false } = options;
  const clock = new RealClock();
  const saved = await withAccess(({ network, endpoints, isCopy }) =>
    downloadSnapshot(path, {
      network,
      clock,
      endpoints,
      isCopy,
      serializable,
      onProgress,
      write: target.keeping(options.format === 'etcd' ? writeEtcdFile : writeSnapshotFile),
    }),
  );
  return { ...summaryOf(saved), ...target.kept() };
}

/** Writes the keelson snapshot `source` to `path` in etcd's format. */
export async function convertSnapshot(
  source: string,
  path: string,
  { force = false }: Pick<SaveSettings, 'force'>,
  onProgress?: OnProgress,
): Promise<SnapshotSummary> {
  if (await isEtcdSnapshot(source)) {
    throw new CommandError(`${source} is already in etcd's format.`);
  }
  if (!force && existsSync(path) && realpathSync(path) === realpathSync(source)) {
    throw new CommandError(`${path} is the source. Choose another name, or pass --force.`);
  }
  const file = await openSnapshotFile(source);
  const check = await checkSnapshotFile(file, onProgress);
  const target = await prepareTarget(path, force);
  onProgress?.('converting', file.bytes);
  const bytes = await target.keeping(writeEtcdFile)(path, file, readState(file));
  const summary = summaryOf({ file: { ...file, path, bytes }, check });
  return { ...summary, ...target.kept() };
}

/** Verifies a whole snapshot file; throws if it is corrupt. */
export async function inspectSnapshot(
  path: string,
  onProgress?: OnProgress,
): Promise<SnapshotSummary> {
  const origin = await checkOrigin(path, { onProgress });
  if (origin !== undefined) {
    const { revision, compactRevision, keys, madeMs, clusterId } = origin;
    const bytes = statSync(path).size;
    const made = new Date(madeMs).toISOString();
    return { file: path, revision, compactRevision, keys, bytes, made, clusterId };
  }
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
