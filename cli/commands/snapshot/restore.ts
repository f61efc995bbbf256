/**
 * `keelson snapshot restore`: makes a new cluster of a snapshot, in a directory that `keelson up`
 * then starts. Everything is built beside it and gets its name in one step, so that an interrupted
 * restore leaves nothing that looks like a cluster.
 */
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { nullLogger } from '../../../base/ports/logger';
import { installNativeCrc32, RealClock, RealDisk, systemRandom } from '../../../base/node';
import { createLog, type SnapshotMeta } from '../../../raft';
import { LevelHome } from '../../../store/engine/level-home';
import type { Revision } from '../../../store/kv';
import { StateRestore } from '../../../store/state';
import {
  dataPaths,
  makePrivateDirectory,
  newCluster,
  writeClusterFile,
  type ClusterFile,
  type ClusterMember,
} from '../../../runtime/data-dir/data-directory';
import { CommandError } from '../../../base/failure';
import { writeMemberFile } from '../../../runtime/data-dir/member-file';
import {
  checkSnapshotFile,
  openSnapshotFile,
  readState,
  type SnapshotFile,
} from '../../../store/backup/snapshot-file';
import { LOOPBACK } from '../../../runtime/cluster/options';

/** The flags of `keelson snapshot restore`. */
export interface SnapshotRestoreFlags {
  readonly dataDir: string;
  readonly replicas: number;
  readonly bumpRevision: number;
}

/** Restores a file into a directory that is empty or not there. */
export async function runSnapshotRestore(path: string, flags: SnapshotRestoreFlags): Promise<void> {
  installNativeCrc32();
  const { root } = dataPaths(flags.dataDir);
  const building = dataPaths(`${root}.restoring`);
  checkTarget(root, building.root);
  const file = await openSnapshotFile(path);
  const { header, keys } = await checkSnapshotFile(file);
  const revision = header.applied.revision + flags.bumpRevision;
  if (!Number.isSafeInteger(revision)) {
    throw new CommandError(
      `Cannot move revision ${header.applied.revision} forward by ${flags.bumpRevision} as no ` +
        'revision is that high: choose a lower --bump-revision.',
    );
  }
  const cluster = await newCluster(flags.replicas, LOOPBACK, systemRandom().random);
  makePrivateDirectory(building.root);
  try {
    for (const member of cluster.members) {
      await restoreMember(building.member(member.name), { file, cluster, member, revision });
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
  process.stdout.write(
    `${root} holds a new cluster (${cluster.clusterId}) of ${flags.replicas} with ${keys} keys at ` +
      `revision ${revision}.\nStart it: keelson up --data-dir ${flags.dataDir}\n`,
  );
}

function checkTarget(root: string, building: string): void {
  if (existsSync(building)) {
    throw new CommandError(
      `Cannot restore into ${root} as ${building} is there: another restore runs, or one was ` +
        'interrupted. Delete that directory if none runs.',
    );
  }
  if (!existsSync(root) || readdirSync(root).length === 0) return;
  throw new CommandError(
    `Cannot restore into ${root} as it is not empty: nothing was changed. Name a new directory ` +
      'with --data-dir.',
  );
}

async function restoreMember(
  directory: string,
  parts: {
    readonly file: SnapshotFile;
    readonly cluster: ClusterFile;
    readonly member: ClusterMember;
    readonly revision: number;
  },
): Promise<void> {
  const { file, cluster, member, revision } = parts;
  const { clusterId, members } = cluster;
  const { memberId, name } = member;
  makePrivateDirectory(directory);
  const disk = new RealDisk(directory);
  const home = new LevelHome({ disk, root: directory });
  try {
    const restore = new StateRestore({
      engine: await home.open(),
      header: file.header,
      clusterId,
      members,
      revision: revision as Revision,
    });
    for await (const piece of readState(file)) await restore.write(piece);
    const position = (await restore.finish()) as SnapshotMeta;
    const { random } = systemRandom();
    const clock = new RealClock();
    const log = { disk, directory: 'wal', clusterId, memberId, clock, random, logger: nullLogger };
    await createLog(log, position);
    writeMemberFile(directory, { clusterId, memberId, name });
  } finally {
    await home.close();
    await disk.close();
  }
}
