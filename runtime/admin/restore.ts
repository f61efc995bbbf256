/** Creates a cluster from a snapshot: a local data directory, or bundles for several machines. */
import { randomHexId } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import { installNativeCrc32, RealClock, RealDisk, systemRandom } from '../../base/node';
import { createLog } from '../../raft';
import { walOptions } from '../../store/backup/offline-member';
import type { OnProgress } from '../../store/backup/progress';
import { planRestore, restoreState } from '../../store/backup/restore';
import { deferLog } from '../../store/replica';
import { LOOPBACK } from '../cluster/options';
import { buildDirectory } from '../data-dir/build-directory';
import {
  dataPaths,
  makePrivateDirectory,
  newCluster,
  writeClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../data-dir/data-directory';
import { writeMemberFile } from '../data-dir/member-file';
import { withKeelsonSnapshot } from '../etcd/snapshot/convert';
import { bundleDirectory, createAdminDirectory } from '../cluster/machines/admin-directory';
import { planCluster, type MachinesOptions } from '../cluster/machines/plan';
import { withMemberStorage } from './offline-member';

/** Options of {@link restoreCluster}. */
export interface RestoreOptions extends Partial<MachinesOptions> {
  readonly dataDir: string;
  /** Of a local cluster; unused with `members`. */
  readonly replicas: number;
  readonly bumpRevision: number;
}

/** The new cluster. */
export interface RestoredCluster {
  readonly root: string;
  readonly cluster: ClusterFile;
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
  const cluster = await restoredCluster(options);
  const isLocal = cluster.machines === undefined;
  const restore = async (file: string, building: DataPaths): Promise<RestoredCluster> => {
    const plan = await planRestore(file, options.bumpRevision, onProgress);
    if (isLocal) writeClusterFile(building, cluster);
    else await createAdminDirectory(building, cluster, new RealClock().wallMs());
    for (const { memberId, name } of cluster.members) {
      const parent = isLocal ? building : dataPaths(bundleDirectory(building.root, name));
      const directory = parent.member(name);
      const identity = { clusterId: cluster.clusterId, memberId, name };
      makePrivateDirectory(directory);
      await withMemberStorage(directory, identity, async (member) => {
        const position = await restoreState(member, plan, cluster.members, (step, bytes) =>
          onProgress?.(`${step} ${name}`, bytes),
        );
        await (isLocal ? createLog(walOptions(member), position) : deferLog(member.disk));
      });
      writeMemberFile(directory, identity);
      await new RealDisk(parent.root).syncDirectory('');
    }
    return { root, cluster, keys: plan.keys, revision: plan.revision };
  };
  return buildDirectory(root, 'restore', (building) =>
    withKeelsonSnapshot(path, (file) => restore(file, building), onProgress),
  );
}

async function restoredCluster(options: RestoreOptions): Promise<ClusterFile> {
  const { members, apiPort, tlsSan, loadBalancer } = options;
  if (members === undefined && (apiPort ?? tlsSan ?? loadBalancer) !== undefined) {
    throw new CommandError('--api-port, --load-balancer and --tls-san require --members.');
  }
  const { random } = systemRandom();
  const cluster =
    members === undefined
      ? await newCluster(options.replicas, LOOPBACK, random)
      : planCluster(randomHexId(random), { ...options, members });
  // They have their logs: an empty directory from now on is lost data (R66).
  return { ...cluster, members: cluster.members.map((each) => ({ ...each, hasStarted: true })) };
}
