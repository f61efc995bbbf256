/**
 * Creates a cluster's data directory from a snapshot. It is built under a temporary name and
 * renamed at the end, so an interrupted restore leaves nothing that looks like a cluster.
 */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { CommandError } from '../../base/failure';
import { installNativeCrc32, RealDisk, systemRandom } from '../../base/node';
import type { OnProgress } from '../../store/backup/progress';
import { planRestore, restoreMember } from '../../store/backup/restore';
import { LOOPBACK } from '../cluster/options';
import {
  dataPaths,
  makePrivateDirectory,
  newCluster,
  writeClusterFile,
} from '../data-dir/data-directory';
import { writeMemberFile } from '../data-dir/member-file';
import { withMemberStorage } from './offline-member';

/** Options of {@link restoreCluster}. */
export interface RestoreOptions {
  readonly dataDir: string;
  readonly replicas: number;
  readonly bumpRevision: number;
}

/** The new cluster. */
export interface RestoredCluster {
  readonly root: string;
  readonly clusterId: string;
  readonly keys: number;
  readonly revision: number;
}

/** Restores a file into a directory that is empty or not there. */
export async function restoreCluster(
  path: string,
  options: RestoreOptions,
  onProgress?: OnProgress,
): Promise<RestoredCluster> {
  installNativeCrc32();
  const { root } = dataPaths(options.dataDir);
  const building = dataPaths(`${root}.restoring`);
  checkTarget(root, building.root);
  const plan = await planRestore(path, options.bumpRevision, onProgress);
  const cluster = await newCluster(options.replicas, LOOPBACK, systemRandom().random);
  makePrivateDirectory(building.root);
  try {
    for (const { memberId, name } of cluster.members) {
      const directory = building.member(name);
      const identity = { clusterId: cluster.clusterId, memberId, name };
      makePrivateDirectory(directory);
      await withMemberStorage(directory, identity, (member) =>
        restoreMember(member, plan, cluster.members, (step, bytes) =>
          onProgress?.(`${step} ${name}`, bytes),
        ),
      );
      writeMemberFile(directory, identity);
    }
    // They have their logs: an empty directory from now on is lost data (R66).
    const members = cluster.members.map((member) => ({ ...member, hasStarted: true }));
    writeClusterFile(building, { ...cluster, members });
    await new RealDisk(building.root).syncDirectory('');
    renameSync(building.root, root);
    await new RealDisk(dirname(root)).syncDirectory('');
  } catch (error) {
    rmSync(building.root, { recursive: true, force: true });
    throw error;
  }
  return { root, clusterId: cluster.clusterId, keys: plan.keys, revision: plan.revision };
}

function checkTarget(root: string, building: string): void {
  if (existsSync(building)) {
    throw new CommandError(
      `Cannot restore into ${root}: ${building} exists, so another restore is running or was ` +
        'interrupted. If none is running, delete that directory.',
    );
  }
  if (!existsSync(root) || readdirSync(root).length === 0) return;
  throw new CommandError(
    `Data directory ${root} is not empty; nothing was changed. Restore into a new --data-dir.`,
  );
}
