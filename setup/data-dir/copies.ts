/** Recognizes a copied data directory, whose addresses and certificates lead to the original. */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { mayBeHeld } from '../../base/node/disk/directory-lock';
import { dataPaths, readClusterFile, type ClusterFile, type DataPaths } from './data-directory';

/** What a directory shares with its copies until they are separated from it. */
export function instanceId({ clusterId, copyId }: ClusterFile): string {
  return copyId ?? clusterId;
}

/** The directory that this one is a copy of. A moved directory has none. */
export function findOriginal(paths: DataPaths, cluster: ClusterFile): string | undefined {
  const { directory = paths.root } = cluster;
  if (directory === paths.root) return undefined;
  let original: ClusterFile | undefined;
  try {
    original = readClusterFile(dataPaths(directory));
  } catch {
    // Unreadable, as another user's is: it is recognized only while it runs.
    return undefined;
  }
  if (original === undefined || instanceId(original) !== instanceId(cluster)) return undefined;
  const here = statSync(paths.root, { bigint: true });
  const there = statSync(directory, { bigint: true });
  return here.dev === there.dev && here.ino === there.ino ? undefined : directory;
}

/** Throws for a copy that was not separated yet. One without member data is a client's set-up. */
export function rejectCopy(paths: DataPaths, cluster: ClusterFile): void {
  const original = findOriginal(paths, cluster);
  if (original === undefined) return;
  if (!cluster.members.some(({ name }) => existsSync(paths.member(name)))) return;
  throw new CommandError(
    `${paths.root} is a copy of ${original} and still has its addresses. Run \`keelson up\` on ` +
      'it first, which makes it an independent cluster.',
  );
}

/**
 * Keeps clients away from a copy or an original that has the same addresses and certificates. A
 * member whose data is here but unlocked is not running, so a replica at its local address belongs
 * to another directory.
 */
export async function foreignReplicaAt(
  paths: DataPaths,
  cluster: ClusterFile,
  address: string,
): Promise<string | undefined> {
  const member = cluster.members.find((each) => each.address === address);
  if (member === undefined || !address.startsWith('127.0.0.1:')) return undefined;
  const directory = paths.member(member.name);
  // A client's set-up may have no member data, and another user's directory cannot be examined.
  const isOwn = await mayBeOwn(paths, cluster, directory).catch(() => true);
  return isOwn ? undefined : `no replica is running in ${directory}`;
}

/**
 * Only the directory that `up` has run in must hold the member's lock. A copy may be a client's
 * set-up, as in a container: it is one if it has the original's path, or was made while that ran.
 */
async function mayBeOwn(paths: DataPaths, cluster: ClusterFile, member: string): Promise<boolean> {
  const hasSameInode = cluster.inode === statSync(paths.root).ino;
  const hasSamePath = cluster.directory === realpathSync(paths.root);
  if (hasSamePath ? !hasSameInode : existsSync(join(member, 'lock'))) return true;
  return mayBeHeld(member);
}

/** Current addresses by former address: a copy's WAL and state still name the original's. */
export function redirectsOf({ members }: ClusterFile): ReadonlyMap<string, string> {
  const redirects = new Map<string, string>();
  for (const { address, formerAddresses = [] } of members) {
    for (const former of formerAddresses) redirects.set(former, address);
  }
  for (const { address } of members) redirects.delete(address);
  return redirects;
}
