/**
 * A restored bundle has data, so a second copy of it does not look like a lost disk. Its peers
 * would reject it, and copies on all machines would take the cluster back to the restore (S68).
 */
import { NO_ID } from '../../base/encoding/hex-id';
import { CommandError } from '../../base/failure';
import { moveSync } from '../../base/files/durable';
import { RealDisk } from '../../base/node/disk/real-disk';
import type { Network } from '../../base/ports/network';
import { describeLossRemedy } from '../../raft/identity/loss-remedy';
import { askMembers, withLogin } from '../../store/wire';
import { backupFiles, readBackup } from '../../backup/read/backup-files';
import { searchBackups } from '../../backup/read/later-backups';
import {
  unusedPath,
  type ClusterFile,
  type ClusterMember,
} from '../../setup/data-dir/data-directory';
import { lockMemberDirectory, readMemberFile } from '../../setup/data-dir/member-file';
import { withOwnDirectory } from '../../setup/data-dir/own-directories';
import type { ServiceContext } from '../service';

const ASK_TIMEOUT_MS = 2_000;
const RESTORE_AGAIN =
  'run keelson snapshot restore with the newest backup, --members, --keep-clients and a new ' +
  '--data-dir, and start all machines from the new bundles';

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
    if ((await witnessOfRun(member, context)) === undefined) return;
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

/** Throws if the member is known to have run from another copy. Changes nothing. */
export async function rejectIfReused(
  member: BundleMember,
  replaceRemedy: string,
  context: ServiceContext,
): Promise<void> {
  const witness = await witnessOfRun(member, context);
  if (witness === undefined) return;
  throw new CommandError(
    `${member.own.name} has run or was removed since its bundle was restored, as ${witness} ` +
      `shows. So ${member.directory} lacks all later writes. ` +
      `${describeLossRemedy(replaceRemedy, RESTORE_AGAIN)} To go back on purpose, repeat the ` +
      'earlier restore with a new --data-dir.',
  );
}

/** The backup or the peer that knows the member from after the restore. */
async function witnessOfRun(
  member: BundleMember,
  context: ServiceContext,
): Promise<string | undefined> {
  const peer = await peerThatKnows(member, context);
  const { backupDir } = member;
  if (peer !== undefined || backupDir === undefined) return peer;
  return searchBackups({ ...context, backupDir }, (signal) =>
    backupThatKnows(member, backupDir, signal),
  );
}

async function peerThatKnows(
  { cluster, own, network }: BundleMember,
  { clock }: ServiceContext,
): Promise<string | undefined> {
  const asPeer = withLogin(network, { isMember: true });
  const edges = { network: asPeer, clock, expectedClusterId: cluster.clusterId };
  const peers = cluster.members.filter(({ name }) => name !== own.name);
  const lists = await Promise.all(peers.map((it) => askMembers(edges, it.address, ASK_TIMEOUT_MS)));
  const peer = peers.find((_, at) => showsRun(lists[at]?.members, own));
  return peer && `its peer ${peer.name}`;
}

/**
 * Each restore has a new cluster ID, so a backup under this one is from after it. That of another
 * member counts only by its member table, since this one may be late for its first start.
 */
async function backupThatKnows(
  { cluster, own }: BundleMember,
  backupDir: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const failures: unknown[] = [];
  const prefix = `${cluster.clusterId}-`;
  for (const { owner, path, isPartial } of (await backupFiles(backupDir)).toReversed()) {
    signal.throwIfAborted();
    if (owner === prefix + own.name) return path;
    if (isPartial || !owner.startsWith(prefix)) continue;
    const content = await readBackup(path).catch((error: unknown) => void failures.push(error));
    // A missing entry shows nothing here, since the file may be damaged.
    const entries = content?.members.filter(({ name }) => name === own.name);
    if (showsRun(entries, own)) return path;
  }
  if (failures.length > 0) throw failures[0];
  return undefined;
}

/** Whether a member table has a log for `own`, or no longer has its ID. */
function showsRun(
  members: readonly { memberId: string; logId?: string | undefined }[] | undefined,
  own: ClusterMember,
): boolean {
  if (members === undefined || members.length === 0) return false;
  const entry = members.find(({ memberId }) => memberId === own.memberId);
  return entry === undefined || (entry.logId ?? NO_ID) !== NO_ID;
}
