/**
 * What a restore onto machines takes over from the old admin directory. It keeps every CA and the
 * key that signs tokens, so the old bundles would still be trusted. Members reject those that name
 * another cluster, and the restored state withdraws the certificates that do not show it (S89).
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import {
  dataPaths,
  readClusterFile,
  type ClusterFile,
  type DataPaths,
  type MachineSettings,
} from '../../setup/data-dir/data-directory';
import { bundleDirectory, rejectBundle } from '../../setup/machines/admin-directory';
import { withName } from '../../setup/machines/names';
import { apiAddressOf, type MachinesOptions } from '../../setup/machines/plan';
import { unnamedSerialNumbers } from '../../setup/machines/unnamed-certificates';
import type { Predecessors } from '../../store/replica/withdrawal/records';
import { readCredentials, type KeptCredentials } from './kept-clients';

/** An old cluster on several machines, read and checked. */
export interface KeptMachines extends KeptCredentials {
  readonly root: string;
  readonly old: ClusterFile;
  readonly predecessors: Predecessors;
}

/** Changes nothing. */
export async function readKeptMachines(directory: string, nowMs: number): Promise<KeptMachines> {
  const paths = dataPaths(directory);
  const old = readClusterFile(paths);
  if (old?.machines === undefined) {
    throw new CommandError(
      `With --members, --keep-clients needs the directory that keelson init or a restore onto ` +
        `machines has created. ${paths.root} has no cluster.json of one.`,
    );
  }
  rejectBundle(paths, old);
  const authorities = ['storeAuthority', 'apiAuthority', 'frontProxyAuthority'] as const;
  const credentials = await readCredentials(paths, authorities, nowMs);
  const bundles = bundlesIn(paths);
  const members = [old, ...bundles.map((each) => readClusterFile(dataPaths(each)))].flatMap(
    (cluster) => cluster?.members ?? [],
  );
  const { clusterIds = [], memberIds = [], serialNumbers = [] } = old.predecessors ?? {};
  const predecessors = {
    clusterIds: [...new Set([old.clusterId, ...clusterIds])],
    memberIds: [...new Set([...members.map(({ memberId }) => memberId), ...memberIds])],
    serialNumbers: [...new Set([...bundles.flatMap(unnamedSerialNumbers), ...serialNumbers])],
  };
  return { ...credentials, root: paths.root, old, predecessors };
}

/** The old port and names, and those of the flags. A replaced load balancer keeps its name. */
export function withOldNames(given: MachinesOptions, { machines }: ClusterFile): MachinesOptions {
  const { members, apiPort, tlsSan = [], loadBalancer } = given;
  const names = tlsSan.reduce((all, name) => withName(all, name, { isDefault: false }), {
    ...(machines as MachineSettings),
    ...(apiPort !== undefined && { apiPort }),
  });
  if (loadBalancer === undefined) return { ...names, members };
  return { ...withName(names, loadBalancer, { isDefault: true }), members };
}

/** The backup may be of a cluster that was itself restored from the old directory. */
export function withSavedCluster(known: Predecessors, savedId: string | undefined): Predecessors {
  if (savedId === undefined || known.clusterIds.includes(savedId)) return known;
  return { ...known, clusterIds: [...known.clusterIds, savedId] };
}

/**
 * Warns of a backup that may be of an unrelated cluster. That is no error, because a directory
 * knows neither its successors, nor a cluster from which it was restored without its clients.
 */
export function originWarnings(
  { root, old, predecessors }: KeptMachines,
  savedId: string | undefined,
): readonly string[] {
  if (savedId === undefined || predecessors.clusterIds.includes(savedId)) return [];
  return [
    `The backup is of cluster ${savedId}, which ${root} (cluster ${old.clusterId}) has no ` +
      "record of. That directory's clients get access to the backup's data. If it is the wrong " +
      'one, delete the new directory and restore again.',
  ];
}

/** Names the old addresses that clients may dial, and that the new cluster lacks. */
export function addressWarnings(old: ClusterFile, restored: ClusterFile): readonly string[] {
  const addressesOf = ({ members }: ClusterFile): Set<string> =>
    new Set(members.flatMap((member) => [member.address, apiAddressOf(member)]));
  const gone = [...addressesOf(old).difference(addressesOf(restored))];
  if (gone.length === 0) return [];
  return [
    `No machine serves at ${gone.join(', ')} any more. Update the load balancers, DNS names ` +
      'and clients that lead there.',
  ];
}

/** The certificates of removed members stay, under another name once a new member has theirs. */
function bundlesIn({ root }: DataPaths): readonly string[] {
  const foldersIn = (parent: string): string[] =>
    (existsSync(parent) ? readdirSync(parent) : []).filter((name) =>
      existsSync(join(parent, name, 'cluster.json')),
    );
  const setAside = foldersIn(root).filter((name) => name.startsWith('removed-'));
  return [
    ...foldersIn(bundleDirectory(root, '')).map((name) => bundleDirectory(root, name)),
    ...setAside.map((name) => join(root, name)),
  ];
}
