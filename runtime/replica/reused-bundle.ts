/**
 * A restored bundle has data, so a second copy of it does not look like a lost disk. Its peers
 * would reject it, and copies on all machines would take the cluster back to the restore (S68).
 */
import { moveSync } from '../../base/files/durable';
import { RealDisk } from '../../base/node/disk/real-disk';
import type { Network } from '../../base/ports/network';
import { askMembers, withLogin } from '../../store/wire';
import { backupFiles } from '../../backup/read/backup-files';
import {
  unusedPath,
  type ClusterFile,
  type ClusterMember,
} from '../../setup/data-dir/data-directory';
import { lockMemberDirectory, readMemberFile } from '../../setup/data-dir/member-file';
import { withOwnDirectory } from '../../setup/data-dir/own-directories';
import type { ServiceContext } from '../service';

const ASK_TIMEOUT_MS = 2_000;

/** A member of a bundle, before its start. */
export interface BundleMember {
  readonly cluster: ClusterFile;
  readonly own: ClusterMember;
  readonly directory: string;
  readonly backupDir: string | undefined;
  readonly network: Network;
}

/** Whether the directory has a restored state, and has never run. */
export function isUnusedRestore(directory: string): boolean {
  const found = readMemberFile(directory);
  return typeof found === 'object' && found.phase === 'restored';
}

/** Moves an unused restore aside if the member is known to have run from another copy. */
export async function setAsideIfReused(
  member: BundleMember,
  context: ServiceContext,
): Promise<void> {
  const { directory } = member;
  await withOwnDirectory(directory, async (held) => {
    if (!(await isKnownToPeers(member, context)) && !(await hasOwnBackup(member))) return;
    const lock = await lockMemberDirectory(RealDisk.on(held), directory, 'start in');
    try {
      if (!held.useSync(isUnusedRestore)) return;
      const keptAt = unusedPath(`${directory}.unused`);
      moveSync(directory, keptAt);
      context.logger.warn('this member has run since its bundle was restored, so it starts empty', {
        keptAt,
      });
    } finally {
      await lock.release();
    }
  });
}

async function isKnownToPeers(
  { cluster, own, network }: BundleMember,
  { clock }: ServiceContext,
): Promise<boolean> {
  const asPeer = withLogin(network, { isMember: true });
  const edges = { network: asPeer, clock, expectedClusterId: cluster.clusterId };
  const peers = cluster.members.filter(({ name }) => name !== own.name);
  const lists = await Promise.all(peers.map((it) => askMembers(edges, it.address, ASK_TIMEOUT_MS)));
  return lists.some((list) => {
    if (list === undefined || list.members.length === 0) return false;
    const entry = list.members.find(({ memberId }) => memberId === own.memberId);
    return entry === undefined || entry.logId !== undefined;
  });
}

/** Each restore has a new cluster ID, so a backup under this one is from after it. */
async function hasOwnBackup({ cluster, own, backupDir }: BundleMember): Promise<boolean> {
  // The schedule reports a directory that cannot be read.
  const files = backupDir === undefined ? [] : await backupFiles(backupDir).catch(() => []);
  return files.some(({ owner }) => owner === `${cluster.clusterId}-${own.name}`);
}
