/**
 * The files of a cluster that `keelson up` runs, all under one directory:
 *
 *   cluster.json       who the members are; keelson member changes it, keelson up follows it
 *   keelson-settings.json   the flags that it remembers
 *   keelson-monitoring/     what Prometheus needs
 *   pki/               authorities, certificates and keys (0600)
 *   kubeconfig         for kubectl
 *   up.json            what runs now; only while `keelson up` runs
 *   replica-N/         a member's own: member.json, wal/, state/
 *   removed-NAME-ID/   what a removed member has left
 *   logs/              what each process says
 *   lock               who holds the directory
 */
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { basename, dirname, join, resolve } from 'node:path';
import { isHexId, randomHexId } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import { makeDirectorySync, replaceFileSync } from '../../base/files/durable';
import { formatAddress } from '../../base/node/network/address';
import { systemCode } from '../../base/node/errors';
import { withFileLock } from '../../base/node/disk/file-lock';
import { HeldDirectory } from '../../base/node/disk/held-directory';
import type { Random } from '../../base/ports/random';
import { CommandError } from '../../base/failure';
import { founderIdOf } from '../../raft/identity/founder-id';
import type { Predecessors } from '../../store/replica/withdrawal/records';
import { removeAbandonedFiles, temporaryOf } from './abandoned-files';
import { atOwnPath, confirmOwnPath } from './own-directories';
import { rejectUnfinishedRestore } from './unfinished-build';

/** A member as `cluster.json` names it. */
export interface ClusterMember {
  readonly name: string;
  readonly memberId: string;
  /** `host:port`, for peers and clients alike. */
  readonly address: string;
  /** The member was ready once, so an empty directory is lost data, not a new member (R66). */
  readonly hasStarted: boolean;
  /** The member was added to a running cluster, and begins with a snapshot. */
  readonly joins?: boolean;
  /** The member's addresses before this directory was copied, or before its port was taken. */
  readonly formerAddresses?: readonly string[];
  /** On several machines: the port of the API server on its host. */
  readonly apiPort?: number;
  /** On several machines: the port of the replica's metrics over TLS. Absent up to 0.10.0. */
  readonly metricsPort?: number;
}

/** How the API servers of a cluster on several machines are reached. */
export interface MachineSettings {
  readonly apiPort: number;
  readonly tlsSan: readonly string[];
  /** The `host:port` that kubeconfigs use: a load balancer, or a name of all machines. */
  readonly loadBalancer?: string;
}

/** `cluster.json`. */
export interface ClusterFile {
  readonly clusterId: string;
  readonly members: readonly ClusterMember[];
  /** Where `keelson up` last ran its replicas. A copy still has the original's path. */
  readonly directory?: string;
  /** The inode of `directory`, which tells it from a copy at the same path. Absent up to 0.5.0. */
  readonly inode?: number;
  /** Set when a copy became a cluster of its own; it keeps the original's cluster id. */
  readonly copyId?: string;
  /**
   * Set once the cluster's objects are in an etcd. The data of its replicas, if any, is then old.
   */
  readonly storage?: 'etcd' | undefined;
  /** A copy of the store's record, as an API server last read it. */
  readonly kubernetesVersion?: string;
  /** The ports that `keelson up` has chosen, other than the members' own, by their use. */
  readonly ports?: Readonly<Record<string, number>>;
  /** Set for a cluster on several machines, in its admin directory and its bundles. */
  readonly machines?: MachineSettings;
  /** Set if a restore onto machines has kept the clients, and with them the store's CA. */
  readonly predecessors?: Predecessors;
  /** In a bundle: the name of the member that it runs. */
  readonly bundleOf?: string;
}

/** Where things are in a data directory. */
export interface DataPaths {
  readonly root: string;
  readonly cluster: string;
  readonly pki: string;
  readonly kubeconfig: string;
  readonly up: string;
  readonly logs: string;
  readonly monitoring: string;
  member(name: string): string;
  /** Where the data of a member is kept once it was removed. */
  removed(member: Pick<ClusterMember, 'name' | 'memberId'>): string;
}

/** The paths under a data directory; absolute, so that they mean the same in every process. */
export function dataPaths(directory: string): DataPaths {
  const root = resolve(directory);
  return {
    root,
    cluster: join(root, 'cluster.json'),
    pki: join(root, 'pki'),
    kubeconfig: join(root, 'kubeconfig'),
    up: join(root, 'up.json'),
    logs: join(root, 'logs'),
    monitoring: join(root, 'keelson-monitoring'),
    member: (name) => join(root, name),
    removed: ({ name, memberId }) => join(root, `removed-${name}-${memberId}`),
  };
}

/** Throws for a name that a file in the data directory, or an API server, already has. */
export function checkMemberName(name: string): void {
  if (!/^(pki|logs|kubeconfig|lock|keelson-monitoring|apiserver-\d+)$/.test(name)) return;
  throw new CommandError(`Member name ${name} is reserved: choose another.`);
}

/** Makes a durable directory that only its owner can enter. */
export function makePrivateDirectory(path: string): void {
  try {
    atOwnPath(path, makeDirectorySync);
  } catch (error) {
    if (hasCode(error, 'DIRECTORY_LOST')) throw error;
    throw new CommandError(describeUncreatable(path, error as Error));
  }
}

/** The message for a directory that cannot be created. */
export function describeUncreatable(path: string, cause: Error): string {
  return `Cannot create directory ${path}: ${cause.message}. Use a different directory.`;
}

/** Holds a directory, which it makes if it is missing. */
export function holdDirectory(path: string): HeldDirectory {
  makePrivateDirectory(path);
  const held = HeldDirectory.hold(path);
  try {
    // It must be inside the directory that this thread has locked, if its path is.
    confirmOwnPath(path);
    return held;
  } catch (error) {
    held.close();
    throw error;
  }
}

/**
 * Replaces a file in one step, readable by its owner alone. It is on the disk before it has its
 * name: else a power cut could leave the name with nothing behind it.
 */
export function writePrivateFile(path: string, text: string | Uint8Array): void {
  atOwnPath(path, (at) => {
    removeAbandonedFiles(dirname(at), basename(at));
    replaceFileSync(at, temporaryOf(at), text);
  });
}

/** `path`, with a number appended if that name is taken. */
export function unusedPath(path: string): string {
  let unused = path;
  for (let number = 2; existsSync(unused); number++) unused = `${path}-${number}`;
  return unused;
}

/** Reads a file; undefined if it does not exist. An unreadable file is an error. */
export function readOptionalFile(path: string): string | undefined {
  return readOptionalBytes(path)?.toString();
}

/** Like {@link readOptionalFile}, without decoding. */
export function readOptionalBytes(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return undefined;
    throw new CommandError(`Cannot read ${path}: ${(error as Error).message}`);
  }
}

/** Reads `cluster.json`; undefined if there is none. */
export function readClusterFile(paths: DataPaths): ClusterFile | undefined {
  const text = readOptionalFile(paths.cluster);
  if (text === undefined) return undefined;
  const cluster = parseClusterFile(text);
  if (cluster instanceof Error) {
    throw new CommandError(
      `${paths.cluster} is corrupt (${cluster.message}): correct it, restore it from a backup, ` +
        'or use a different --data-dir.',
    );
  }
  return cluster;
}

/** Whether it is a member's own directory, mistaken for that of a cluster. */
export function holdsOneMember(paths: DataPaths): boolean {
  return existsSync(join(paths.root, 'member.json'));
}

/** Creates a cluster's directory with `logs/`, unless a restore needs it to stay empty. */
export function makeDataDirectory(paths: DataPaths): void {
  if (!existsSync(paths.cluster)) rejectUnfinishedRestore(paths.root);
  makePrivateDirectory(paths.root);
  makePrivateDirectory(paths.logs);
}

/** Reads `cluster.json` of a directory that must have one. */
export function requireClusterFile(paths: DataPaths): ClusterFile {
  const cluster = readClusterFile(paths);
  if (cluster !== undefined) return cluster;
  if (readOptionalFile(paths.up) !== undefined) {
    throw new CommandError(
      `${paths.root} belongs to \`keelson up --memory\`, which has no replicas. This command ` +
        'needs a durable cluster.',
    );
  }
  if (holdsOneMember(paths)) {
    throw new CommandError(
      `${paths.root} is the directory of one member, such as openStore creates. ` +
        'To copy it into a cluster, close it, and pass it to `keelson snapshot restore`.',
    );
  }
  if (existsSync(join(paths.root, 'keelson', 'lock'))) {
    throw new CommandError(
      `${paths.root} belongs to \`keelson etcd\`. If its member has yet to finish its first start, ` +
        'its log names what it waits for.',
    );
  }
  throw new CommandError(
    `No cluster found in ${paths.root} (no cluster.json). Run \`keelson up\` first, or set ` +
      '--data-dir.',
  );
}

/** Changes `cluster.json` under a lock: `keelson up` and `keelson member` both write it. */
export function updateClusterFile(
  paths: DataPaths,
  change: (cluster: ClusterFile) => ClusterFile,
): ClusterFile {
  return atOwnPath(`${paths.cluster}.lock`, (lockFile) =>
    withFileLock(lockFile, () => {
      const cluster = change(requireClusterFile(paths));
      writeClusterFile(paths, cluster);
      return cluster;
    }),
  );
}

/** Writes the first `cluster.json`; changes go through {@link updateClusterFile}. */
export function writeClusterFile(paths: DataPaths, cluster: ClusterFile): void {
  writePrivateFile(paths.cluster, `${JSON.stringify(cluster, undefined, 2)}\n`);
}

/** A new cluster of `count` members on free ports of `host`, which they keep. */
export async function newCluster(
  count: number,
  host: string,
  random: Random,
): Promise<ClusterFile> {
  const clusterId = randomHexId(random);
  const members: ClusterMember[] = [];
  for (let number = 1; number <= count; number++) {
    const name = `replica-${number}`;
    const taken = new Set(members.map((member) => member.address));
    const address = await freeAddress(host, random, taken);
    members.push({ name, memberId: memberIdOf(clusterId, name), address, hasStarted: false });
  }
  return { clusterId, members };
}

/** The id of one of the first members, given by name alone: the same wherever it is computed. */
export const memberIdOf = founderIdOf;

const CHOSEN_PORTS = { first: 20_000, count: 12_000 } as const;

/** Whether {@link freeAddress} may have chosen this port. */
export function isChosenPort(port: number): boolean {
  return port >= CHOSEN_PORTS.first && port < CHOSEN_PORTS.first + CHOSEN_PORTS.count;
}

/**
 * A port that is free and stays out of the way: below the ranges that Linux (from 32768) and macOS
 * (from 49152) give to outgoing connections, one of which could hold it at the next start.
 */
export async function freeAddress(
  host: string,
  random: Random,
  taken: ReadonlySet<string>,
): Promise<string> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const port = CHOSEN_PORTS.first + random.below(CHOSEN_PORTS.count);
    const address = formatAddress({ host, port });
    if (!taken.has(address) && (await probePort(host, port)) === 'free') return address;
  }
  throw new CommandError(`Cannot find a free port on ${host}.`);
}

/** Whether a port could be bound now, or the system's code why not. */
export function probePort(host: string, port: number): Promise<string> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error) => resolve(systemCode(error) ?? error.message));
    server.listen({ host, port, exclusive: true }, () => {
      const { port: bound } = server.address() as AddressInfo;
      server.close(() => resolve(bound === port || port === 0 ? 'free' : 'EADDRINUSE'));
    });
  });
}

function parseClusterFile(text: string): ClusterFile | Error {
  try {
    const value = JSON.parse(text) as Partial<ClusterFile>;
    const isWhole =
      isHexId(value.clusterId) &&
      typeof (value.directory ?? '') === 'string' &&
      (value.copyId === undefined || isHexId(value.copyId)) &&
      (value.machines === undefined || Array.isArray(value.machines.tlsSan)) &&
      (value.predecessors === undefined || arePredecessors(value.predecessors)) &&
      Object.values(value.ports ?? {}).every((it) => Number.isInteger(it) && isChosenPort(it)) &&
      Array.isArray(value.members) &&
      (value.members.length > 0 || value.storage === 'etcd') &&
      [undefined, 'etcd'].includes(value.storage) &&
      value.members.every((member: Partial<ClusterMember>) => {
        return (
          typeof member.name === 'string' &&
          isHexId(member.memberId) &&
          typeof member.address === 'string' &&
          typeof member.hasStarted === 'boolean' &&
          Number.isInteger(member.apiPort ?? 0) &&
          Number.isInteger(member.metricsPort ?? 0) &&
          Array.isArray(member.formerAddresses ?? []) &&
          (member.joins === undefined || typeof member.joins === 'boolean')
        );
      });
    return isWhole ? (value as ClusterFile) : new Error('a field is missing or invalid');
  } catch (error) {
    return error as Error;
  }
}

function arePredecessors({ clusterIds, memberIds, serialNumbers }: Predecessors): boolean {
  return [...clusterIds, ...memberIds].every(isHexId) && Array.isArray(serialNumbers);
}
