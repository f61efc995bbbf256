/** The launcher of the real etcd, on loopback, for tests and benchmarks. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { freePorts } from '../../base/test-support/free-ports';
import { Workspace, type Program } from './workspace';

/** The name and addresses of a member. */
export interface EtcdMember {
  readonly name: string;
  /** For clients. */
  readonly port: number;
  readonly peerUrl: string;
  /** Serves `/health` without TLS, for a member whose clients need it. */
  readonly healthUrl: string;
}

/** A running member. */
export interface EtcdProcess extends EtcdMember {
  readonly url: string;
  readonly dataDir: string;
  readonly process: Program;
  /** Kills it and removes its data. */
  close(signal?: NodeJS.Signals): Promise<void>;
}

/** How members run. */
export interface EtcdOptions {
  readonly command: string;
  /** Before all flags, for a command that is not etcd itself. */
  readonly leadingArgs?: readonly string[];
  readonly flags?: readonly string[];
  /** Keeps the data on disk. By default it is in memory, where syncs cost nothing. */
  readonly isOnDisk?: boolean;
  /** Where a member listens for peers, if a relay holds its advertised URL. */
  readonly listenPeerUrl?: string;
}

/** Starts an empty cluster of one member, and resolves when it serves. */
export async function startEtcd(
  command: string,
  flags: readonly string[] = [],
): Promise<EtcdProcess> {
  return startMember(await planEtcdCluster(1), 0, { command, flags });
}

/** Starts an empty cluster of several members. */
export async function startEtcdCluster(
  command: string,
  count: number,
  options: Partial<EtcdOptions> = {},
): Promise<readonly EtcdProcess[]> {
  const cluster = await planEtcdCluster(count);
  return Promise.all(cluster.map((_, i) => startMember(cluster, i, { command, ...options })));
}

/** Names the members of a cluster and finds free ports for them. */
export async function planEtcdCluster(count: number): Promise<readonly EtcdMember[]> {
  const ports = await freePorts(count * 3);
  return Array.from({ length: count }, (_, i) => {
    const [port = 0, peer = 0, health = 0] = ports.slice(i * 3);
    return { name: `m${i}`, port, peerUrl: urlOf(peer), healthUrl: urlOf(health) };
  });
}

/** Starts one member of a planned cluster. Resolves when it serves, which needs a quorum. */
export async function startMember(
  cluster: readonly EtcdMember[],
  index: number,
  { command, leadingArgs = [], flags = [], isOnDisk = false, listenPeerUrl }: EtcdOptions,
): Promise<EtcdProcess> {
  const member = cluster[index] as EtcdMember;
  const workspace = new Workspace(
    'etcd',
    !isOnDisk && existsSync('/dev/shm') ? '/dev/shm' : tmpdir(),
  );
  const hasTls = flags.includes('--cert-file');
  const url = urlOf(member.port, hasTls ? 'https' : 'http');
  const program = workspace.run(command.includes('/') ? resolve(command) : command, [
    ...leadingArgs,
    `--name=${member.name}`,
    '--data-dir=data',
    `--initial-cluster=${cluster.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${listenPeerUrl ?? member.peerUrl}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
    ...(hasTls ? [`--listen-metrics-urls=${member.healthUrl}`] : []),
    ...flags,
  ]);
  try {
    await program.ready(() => checkHealth(hasTls ? member.healthUrl : url));
  } catch (error) {
    await workspace.close();
    throw error;
  }
  const dataDir = resolve(workspace.directory, 'data');
  return { ...member, url, dataDir, process: program, close: (signal) => workspace.close(signal) };
}

async function checkHealth(url: string): Promise<void> {
  const response = await fetch(`${url}/health`);
  const text = await response.text();
  if (!response.ok) throw new Error(`GET /health returned ${text}`);
}

function urlOf(port: number, scheme = 'http'): string {
  return `${scheme}://127.0.0.1:${port}`;
}
