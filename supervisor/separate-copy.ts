/**
 * Makes a copied data directory an independent cluster. It gets new ports, and a new store CA so
 * that TLS rejects any connection between the two. Its WAL and state are not rewritten: replicas
 * find each other through `redirectsOf` until `publishAddresses` has updated the membership.
 */
import { existsSync, lstatSync, realpathSync, rmSync, statSync } from 'node:fs';
import { randomHexId } from '../base/encoding/hex-id';
import { CommandError } from '../base/failure';
import { syncDirectory } from '../base/files/durable';
import { lockDirectory, lockName, parseAddress, systemRandom } from '../base/node';
import { isNoSpace } from '../base/no-space';
import type { DirectoryLock } from '../base/ports/disk';
import { findOriginal, instanceId, redirectsOf } from '../setup/data-dir/copies';
import {
  freeAddress,
  probePort,
  updateClusterFile,
  type ClusterFile,
  type ClusterMember,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { atOwnPath, confirmOwnPath } from '../setup/data-dir/own-directories';
import { peerNameOf, pkiPaths } from '../setup/pki/pki';
import { LOOPBACK } from '../setup/settings/cluster-options';
import { addressesOf } from './replica-ports';

/**
 * Makes this directory the only one that runs under its identity, separating it if it is a copy.
 * The lock decides between copies whose original is unknown, even if they start at the same time.
 */
export async function lockIdentity(
  paths: DataPaths,
  cluster: ClusterFile,
  log: (line: string) => void,
): Promise<DirectoryLock> {
  const original = findOriginal(paths, cluster);
  if (original === undefined && !(await runsElsewhere(paths, cluster))) {
    const directory = realpathSync(paths.root);
    const inode = statSync(directory).ino;
    if (cluster.directory !== directory || cluster.inode !== inode) {
      try {
        updateClusterFile(paths, (current) => ({ ...current, directory, inode }));
      } catch (error) {
        // The inode only helps clients, so a full disk must not prevent a start for it (R67).
        if (cluster.directory !== directory || !isNoSpace(error)) throw error;
      }
    }
    const lock = await lockName(`keelson-${instanceId(cluster)}`);
    if (lock !== undefined) return lock;
  }
  const separated = await separate(paths, cluster);
  log(
    `${paths.root} is a copy of ${original ?? 'a running cluster'}; it is now independent, ` +
      'with new replica ports and store certificates',
  );
  return lockIdentity(paths, separated, log);
}

/** Replaces former addresses in a running cluster's membership. Idempotent. */
export async function publishAddresses(paths: DataPaths, cluster: ClusterFile): Promise<void> {
  const redirects = redirectsOf(cluster);
  if (redirects.size === 0) return;
  // Loaded only when needed, like all users of the store client.
  const admin = require('../admin/members') as typeof import('../admin/members');
  const dataDir = paths.root;
  for (const member of (await admin.listMembers({ dataDir })).members) {
    const address = redirects.get(member.address);
    // The client finds its cluster by the path.
    confirmOwnPath(dataDir);
    if (address !== undefined) await admin.moveMember(member.name, { dataDir, address });
  }
}

/**
 * Whether a member responds from another directory. The identity lock does not show one that runs
 * without a supervisor.
 */
async function runsElsewhere(
  paths: DataPaths,
  { clusterId, members }: ClusterFile,
): Promise<boolean> {
  const taken = new Set<string>();
  for (const member of members) {
    if (await isPortTakenByOther(paths, member)) taken.add(member.address);
  }
  if (taken.size === 0) return false;
  const { clusterStatus } = require('../admin/status') as typeof import('../admin/status');
  const { storeAuthority, storeClient } = pkiPaths(paths.pki);
  const { responses } = await clusterStatus({
    dataDir: paths.root,
    endpoints: [...taken],
    ca: storeAuthority.certificate,
    cert: storeClient.certificate,
    key: storeClient.key,
    peerName: peerNameOf(clusterId),
  });
  return responses.some(({ reachable }) => reachable);
}

async function isPortTakenByOther(paths: DataPaths, member: ClusterMember): Promise<boolean> {
  const at = parseAddress(member.address);
  if (at === undefined || !existsSync(paths.member(member.name))) return false;
  if ((await probePort(at.host, at.port)) !== 'EADDRINUSE') return false;
  const lock = await atOwnPath(paths.member(member.name), lockDirectory);
  if ('heldBy' in lock) return false;
  await lock.release();
  return true;
}

/** `cluster.json` changes last, so an interrupted separation is repeated. */
async function separate(paths: DataPaths, cluster: ClusterFile): Promise<ClusterFile> {
  rejectLinks([paths.pki, ...cluster.members.map(({ name }) => paths.member(name))]);
  const { random } = systemRandom();
  const taken = new Set(cluster.members.flatMap(addressesOf));
  const members: ClusterMember[] = [];
  for (const member of cluster.members) {
    const address = await freeAddress(LOOPBACK, random, taken);
    taken.add(address);
    members.push({ ...member, address, formerAddresses: addressesOf(member) });
  }
  const { certificate, key } = pkiPaths(paths.pki).storeAuthority;
  for (const file of [certificate, key, paths.up]) {
    atOwnPath(file, (at) => rmSync(at, { force: true }));
  }
  if (existsSync(paths.pki)) await syncDirectory(paths.pki);
  const directory = realpathSync(paths.root);
  const copyId = randomHexId(random);
  return updateClusterFile(paths, (current) => ({
    ...current,
    members,
    directory,
    copyId,
    ports: {},
  }));
}

function rejectLinks(directories: readonly string[]): void {
  const link = directories.find((path) => existsSync(path) && lstatSync(path).isSymbolicLink());
  if (link === undefined) return;
  throw new CommandError(
    `${link} is a symbolic link, so this copy may share files with its original. Copy the ` +
      'directory again with cp -RL.',
  );
}
