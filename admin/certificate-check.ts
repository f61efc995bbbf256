/** Asks every process of a cluster whether it uses the certificates and keys issued for it. */
import { join } from 'node:path';
import { CommandError } from '../base/failure';
import { NodeHttpsClient, RealClock, systemCode, type HostPort } from '../base/node';
import { delay } from '../base/ports/clock';
import { reachable } from '../setup/settings/cluster-options';
import { readUpFile } from '../setup/connect/up-file';
import { rejectCopy } from '../setup/data-dir/copies';
import {
  dataPaths,
  readOptionalFile,
  requireClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { bundleDirectory, rejectBundle } from '../setup/machines/admin-directory';
import { apiAddressOf, apiServerNameOf } from '../setup/machines/plan';
import { digestOf, LOADED_FILES_ROUTE, type LoadedFiles } from '../setup/pki/loaded-files';
import { peerNameOf, pkiPaths, readPem } from '../setup/pki/pki';
import { listMembers } from './members';
import { askForSuccessor } from './successor';

/** A row of `keelson certs check`. */
export interface ProcessCheck {
  readonly process: string;
  readonly address: string;
  /** A `stopped` process reads the current files when it starts. */
  readonly status: 'current' | 'stopped' | 'outdated' | 'unknown';
  readonly reason: string | null;
}

export interface CheckOptions {
  readonly dataDir: string;
  /** How long processes may take to reload. The default covers several of their polls. */
  readonly waitMs?: number;
}

interface Target {
  readonly process: string;
  readonly role: 'replica' | 'apiserver';
  readonly address: string;
  /** The directory whose files it should be using. */
  readonly pki: string;
}

const WAIT_MS = 10_000;
const POLL_MS = 250;
const REQUEST_TIMEOUT_MS = 5_000;
const RESPONSE_BYTES_MAX = 64 * 1024;

/** Whether the next step of a rotation could cut this process off. */
export function isBehind({ status }: ProcessCheck): boolean {
  return status === 'outdated' || status === 'unknown';
}

/** Resolves as soon as no process is behind, or when the wait is over. */
export async function checkCertificates(options: CheckOptions): Promise<readonly ProcessCheck[]> {
  const { dataDir, waitMs = WAIT_MS } = options;
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  rejectBundle(paths, cluster);
  rejectCopy(paths, cluster);
  await askForSuccessor(dataDir);
  const targets = targetsOf(paths, cluster);
  const clock = new RealClock();
  const deadlineMs = clock.monotonicMs() + waitMs;
  for (;;) {
    const rows = await Promise.all(targets.map((target) => checkProcess(target, paths, cluster)));
    if (!rows.some(isBehind)) return [...rows, ...(await unlistedMembers(paths, cluster))];
    if (clock.monotonicMs() >= deadlineMs) return rows;
    await delay(clock, POLL_MS);
  }
}

function targetsOf(paths: DataPaths, { members, machines, storage }: ClusterFile): Target[] {
  if (machines !== undefined) {
    return members.flatMap((member): Target[] => {
      const { pki } = dataPaths(bundleDirectory(paths.root, member.name));
      return [
        { process: member.name, role: 'replica', address: member.address, pki },
        { process: apiServerNameOf(member), role: 'apiserver', address: apiAddressOf(member), pki },
      ];
    });
  }
  const { pki } = paths;
  const replicas = (storage === 'etcd' ? [] : members).map(({ name, address }): Target => ({
    process: name,
    role: 'replica',
    address,
    pki,
  }));
  const apiServers = (readUpFile(paths.up)?.processes ?? []).flatMap(
    ({ name, role, addresses: [address] }): Target[] =>
      role === 'apiserver' && address !== undefined ? [{ process: name, role, address, pki }] : [],
  );
  return [...replicas, ...apiServers];
}

async function checkProcess(
  target: Target,
  paths: DataPaths,
  cluster: ClusterFile,
): Promise<ProcessCheck> {
  const { process, address, pki } = target;
  let loaded: LoadedFiles;
  try {
    loaded = await askProcess(target, paths, cluster);
  } catch (error) {
    const { message: reason, cause } = error as Error;
    // An API server shares its files with its machine's replica, whose own row covers them.
    const mayBeStopped = cluster.machines === undefined || target.role === 'apiserver';
    return mayBeStopped && systemCode(cause) === 'ECONNREFUSED'
      ? { process, address, status: 'stopped', reason: null }
      : { process, address, status: 'unknown', reason };
  }
  const outdated = loaded.files
    .filter(({ name, sha256 }) => digestOf(readOptionalFile(join(pki, name)) ?? '') !== sha256)
    .map(({ name }) => name);
  return outdated.length === 0
    ? { process, address, status: 'current', reason: null }
    : { process, address, status: 'outdated', reason: `uses another ${outdated.join(', ')}` };
}

async function askProcess(
  { role, address }: Target,
  paths: DataPaths,
  { clusterId }: ClusterFile,
): Promise<LoadedFiles> {
  const pki = pkiPaths(paths.pki);
  const [authority, client, serverName] =
    role === 'replica'
      ? [pki.storeAuthority, pki.storeClient, peerNameOf(clusterId)]
      : [pki.apiAuthority, pki.admin, 'kubernetes'];
  const https = new NodeHttpsClient();
  try {
    const response = await https.request({
      ...(reachable(address) as HostPort),
      serverName,
      method: 'GET',
      path: `/keelson/v1/${LOADED_FILES_ROUTE}`,
      headers: {},
      trust: {
        caBundle: readPem(authority.certificate),
        clientCertificate: { certificate: readPem(client.certificate), key: readPem(client.key) },
      },
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    });
    const body = Buffer.from(await response.readBody(RESPONSE_BYTES_MAX)).toString();
    if (response.status !== 200) throw new CommandError(`responded with ${response.status}`);
    const loaded = JSON.parse(body) as LoadedFiles;
    if (loaded.files.length > 0) return loaded;
    throw new CommandError('is still starting, or has its certificates from flags');
  } finally {
    https.close();
  }
}

/** Members that were added without this directory, which therefore issues nothing for them. */
async function unlistedMembers(paths: DataPaths, cluster: ClusterFile): Promise<ProcessCheck[]> {
  if (cluster.machines === undefined) return [];
  const { members } = await listMembers({ dataDir: paths.root });
  return members
    .filter(({ memberId }) => !cluster.members.some((known) => known.memberId === memberId))
    .map(({ name, address }) => ({
      process: name,
      address,
      status: 'unknown',
      reason: `is a member, but not in ${paths.cluster}`,
    }));
}
