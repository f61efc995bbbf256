/**
 * Keeps the processes of `keelson up` on ports that they can use. A port is chosen long before it
 * is bound, and is free while its process is stopped, so another cluster or program may have it.
 */
import { existsSync } from 'node:fs';
import { formatAddress, lockName, parseAddress, systemRandom } from '../base/node';
import { holderOf } from '../base/node/disk/directory-lock';
import type { DirectoryLock } from '../base/ports/disk';
import {
  freeAddress,
  isChosenPort,
  probePort,
  requireClusterFile,
  updateClusterFile,
  type ClusterMember,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { apiPorts, LOOPBACK, type ClusterOptions } from '../setup/settings/cluster-options';

/**
 * Reserves each replica's port against other supervisors, and gives a replica whose port is taken
 * a new one. Its peers find it through `redirectsOf`, until `publishAddresses` has run.
 */
export async function reserveReplicaPorts(
  paths: DataPaths,
  options: ClusterOptions,
  log: (line: string) => void,
): Promise<DirectoryLock> {
  const { members } = requireClusterFile(paths);
  const apiAddresses = apiPorts(options).map((port) => formatAddress({ host: LOOPBACK, port }));
  const taken = new Set([...apiAddresses, ...members.flatMap(addressesOf)]);
  const locks: DirectoryLock[] = [];
  const release = (): Promise<void> => releaseAll(locks);
  const reserve = async (address: string): Promise<boolean> => {
    const at = parseAddress(address);
    // Any other address is the user's choice, and stays.
    if (at?.host !== LOOPBACK || !isChosenPort(at.port)) return true;
    const lock = await lockPort(at.port);
    if (lock === undefined) return false;
    const isFree =
      !apiAddresses.includes(address) && (await probePort(at.host, at.port)) !== 'EADDRINUSE';
    if (isFree) locks.push(lock);
    else await lock.release();
    return isFree;
  };
  try {
    for (const member of members) {
      if ((await reserve(member.address)) || (await isRunning(paths, member))) continue;
      let address: string;
      do address = await freeAddress(LOOPBACK, systemRandom().random, taken);
      while (!(await reserve(address)));
      move(paths, member, address);
      log(`${member.address} is in use, so ${member.name} moves to ${address}`);
    }
  } catch (error) {
    await release();
    throw error;
  }
  return { release };
}

/** Undefined if a supervisor has reserved the port. */
export function lockPort(port: number): Promise<DirectoryLock | undefined> {
  return lockName(`keelson-port-${port}`);
}

/** Releases the locks of ports. */
export async function releaseAll(locks: readonly DirectoryLock[]): Promise<void> {
  await Promise.all(locks.map((lock) => lock.release()));
}

/** A member's addresses, the current one last. */
export function addressesOf({ address, formerAddresses = [] }: ClusterMember): string[] {
  return [...formerAddresses, address];
}

async function isRunning(paths: DataPaths, { name }: ClusterMember): Promise<boolean> {
  return existsSync(paths.member(name)) && (await holderOf(paths.member(name))) !== undefined;
}

function move(paths: DataPaths, { memberId }: ClusterMember, address: string): void {
  updateClusterFile(paths, (cluster) => ({
    ...cluster,
    members: cluster.members.map((each) =>
      each.memberId === memberId ? { ...each, address, formerAddresses: addressesOf(each) } : each,
    ),
  }));
}
