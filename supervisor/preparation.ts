/**
 * What `keelson up` does before it starts a process. All that can be known to be wrong by then
 * fails here, in one sentence, with nothing started: a directory that is held or holds another
 * cluster, a port in use.
 */
import { argumentsOf } from '../base/arguments/settings';
import { requireSync } from '../base/node/disk/denial';
import { delay, type Clock } from '../base/ports/clock';
import type { DirectoryLock } from '../base/ports/disk';
import {
  formatAddress,
  parseAddress,
  RealDisk,
  systemRandom,
  type HeldDirectory,
} from '../base/node';
import { rejectUnfinishedRestore } from '../setup/data-dir/unfinished-build';
import {
  newCluster,
  probePort,
  holdsOneMember,
  readClusterFile,
  requireClusterFile,
  updateClusterFile,
  writeClusterFile,
  type ClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import { ownDirectory } from '../setup/data-dir/own-directories';
import { CommandError } from '../base/failure';
import type { SupervisedProcess } from '../setup/connect/up-file';
import { DEFAULT_REPLICAS } from '../setup/settings/cluster-settings';
import { usesExternalAuth } from '../setup/settings/external-auth-settings';
import { FEATURE_SETTINGS, WORKLOAD_SETTINGS } from '../setup/settings/settings';
import { rejectLostMajority, rejectOrphanedReplicas } from './lost-replicas';
import { rejectOldMajority } from './old-replicas';
import { readUpFile } from '../setup/connect/up-file';
import { historyOf } from '../setup/settings/history';
import { etcdOf, LOOPBACK, type ClusterOptions } from '../setup/settings/cluster-options';

/** Longer than a process gives itself to stop. */
const FORMER_END_MS = 16_000;
const FORMER_LOOK_MS = 50;

/** A locked data directory. `held` is open until the release. */
export interface TakenDirectory extends DirectoryLock {
  readonly held: HeldDirectory;
}

/** Takes the data directory for this process. */
export async function takeDirectory(paths: DataPaths, command = 'up'): Promise<TakenDirectory> {
  const disk = new RealDisk(paths.root);
  const lock = await disk.lock('');
  if ('release' in lock) {
    const disown = ownDirectory(disk.directory);
    const release = (): Promise<void> => {
      disown();
      return lock.release();
    };
    return { held: disk.directory, release };
  }
  throw new CommandError(
    `Data directory ${paths.root} is locked by another keelson ${command} ` +
      `(${lock.heldBy ?? 'unknown process'}). Stop it, or use a different --data-dir.`,
  );
}

/** Checks what can be judged only once no process of an earlier start runs. */
export async function checkBeforeStart(
  options: ClusterOptions,
  paths: DataPaths,
  waiting: Parameters<typeof awaitFormer>[1],
): Promise<void> {
  await awaitFormer(paths, waiting);
  await checkPorts(options);
  if (etcdOf(options) === undefined) await rejectOldMajority(requireClusterFile(paths), paths);
}

/**
 * Waits for what an earlier `keelson up` left behind if it was killed: its processes end by
 * themselves, and hold their ports until then.
 */
async function awaitFormer(
  paths: DataPaths,
  { clock, say }: { readonly clock: Clock; readonly say: (line: string) => void },
): Promise<void> {
  const former = readUpFile(paths.up)?.processes ?? [];
  const untilMs = clock.monotonicMs() + FORMER_END_MS;
  for (let look = 0; clock.monotonicMs() < untilMs; look++) {
    const held = await Promise.all(former.map(holdsPort));
    if (!held.includes(true)) return;
    if (look === 0) say('waiting for the processes of a previous keelson up to exit');
    await delay(clock, FORMER_LOOK_MS);
  }
}

/** A pid alone says little: it may be a zombie's, or reused by another process. */
async function holdsPort({ pid, addresses, metrics }: SupervisedProcess): Promise<boolean> {
  if (!isRunning(pid)) return false;
  for (const address of addresses.concat(metrics ?? [])) {
    const at = parseAddress(address);
    if (at !== undefined && (await probePort(at.host, at.port)) !== 'free') return true;
  }
  return false;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** The cluster of a directory; a new one if there is none yet. */
export async function ensureClusterFile(
  options: ClusterOptions,
  paths: DataPaths,
  log?: (line: string) => void,
): Promise<ClusterFile> {
  if (holdsOneMember(paths)) {
    log?.(`warning: ${paths.root} also holds a single member's data, which this cluster lacks`);
  }
  const existing = readClusterFile(paths);
  const isInEtcd = options.storage === 'etcd';
  if (existing === undefined) {
    rejectUnfinishedRestore(paths.root);
    await rejectOrphanedReplicas(paths);
    const { random } = systemRandom();
    const count = isInEtcd ? 0 : (options.replicas ?? DEFAULT_REPLICAS);
    const cluster: ClusterFile = {
      ...(await newCluster(count, LOOPBACK, random)),
      storage: isInEtcd ? 'etcd' : undefined,
    };
    writeClusterFile(paths, cluster);
    return cluster;
  }
  if (existing.machines !== undefined) {
    throw new CommandError(
      `${paths.root} belongs to a cluster on several machines. Run each of its bundles with ` +
        'keelson serve, or use a different --data-dir.',
    );
  }
  if (existing.storage === 'etcd' && options.storage === undefined) {
    throw new CommandError(
      `The cluster in ${paths.root} uses an external etcd. Pass --storage=etcd and ` +
        "--etcd-servers, or --storage=keelson to return to the replicas' old data.",
    );
  }
  if (isInEtcd) return setStorage(paths, 'etcd');
  if (existing.members.length === 0) {
    throw new CommandError(
      `The cluster in ${paths.root} was created without replicas. Use a new --data-dir, and ` +
        'copy the objects with `keelson migrate`.',
    );
  }
  const count = existing.members.length;
  if (options.replicas !== undefined && options.replicas !== count) {
    throw new CommandError(
      `--replicas ${options.replicas} does not match the cluster in ${paths.root}, which has ` +
        `${count}. Start it without --replicas. Then run ` +
        (options.replicas > count
          ? '`keelson member add NAME` and `keelson member promote NAME --wait` for each new member.'
          : '`keelson member remove NAME` for each member that is to go.'),
    );
  }
  await rejectLostMajority(existing, paths, options);
  return existing.storage === 'etcd' ? setStorage(paths, undefined) : existing;
}

/** Records where the objects are, so that the replicas' old data is not served by mistake. */
function setStorage(paths: DataPaths, storage: ClusterFile['storage']): ClusterFile {
  return updateClusterFile(paths, (cluster) => ({ ...cluster, storage }));
}

/** Fails if a port that was asked for cannot be had. */
export async function checkPorts(options: ClusterOptions): Promise<void> {
  const { port, apiservers, bindAddress } = options;
  if (apiservers === 0) return;
  const count = port === 0 ? 1 : apiservers > 1 ? apiservers + 1 : 1;
  if (port + count - 1 > 65_535) {
    throw new CommandError(`Port ${port + count - 1} is out of range: choose a lower --port.`);
  }
  for (let wanted = port; wanted < port + count; wanted++) {
    const found = await probePort(bindAddress, wanted);
    if (found === 'free') continue;
    const at = formatAddress({ host: bindAddress, port: wanted });
    throw new CommandError(
      found === 'EADDRINUSE'
        ? `Cannot listen on ${at}: address already in use. Stop the process that uses it, or ` +
            'choose another --port (0 picks a free one).'
        : `Cannot listen on ${at} (${found}): choose another --bind-address or --port.`,
    );
  }
}

/** Fails for options that a replica or an API server would reject, which no restart could fix. */
export function checkProcessOptions(
  options: ClusterOptions,
  warn?: (message: string) => void,
): void {
  requireSync();
  historyOf(options);
  const { tokenFile, encryptionProviderConfig, auditPolicyFile, auditLogPath } = options;
  const file = tokenFile ?? encryptionProviderConfig ?? auditPolicyFile ?? auditLogPath;
  // Faults need no check, and a store without API servers has them too.
  const features = { ...options, enableFaults: false };
  if (
    file === undefined &&
    !usesExternalAuth(options) &&
    argumentsOf({ ...FEATURE_SETTINGS, ...WORKLOAD_SETTINGS }, features).length === 0
  )
    return;
  // Loaded only when needed: the checks bring in most of the API server.
  const checks =
    require('../runtime/apiserver/check-options') as typeof import('../runtime/apiserver/check-options');
  checks.checkApiFeatures(options);
  checks.checkApiFiles(options, warn);
}
