/**
 * Runs scheduled backups. A supervisor downloads snapshots like any client, so checksums, a slow
 * backup disk and failures stay out of the replicas' processes. `keelson etcd` has no supervisor.
 */
import { assert } from '../../base/assert';
import { systemRandom } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { downloadSnapshot, saveOwnReading } from '../state/save';
import type { LogMarks } from '../../store/founding';
import type { Replica } from '../../store/replica';
import { askEndpoint, createKvClient, type EndpointStatus } from '../../store/wire';
import { instanceId } from '../../setup/data-dir/copies';
import { requireClusterFile, type DataPaths } from '../../setup/data-dir/data-directory';
import { confirmOwnPath } from '../../setup/data-dir/own-directories';
import { openStoreAccess, type StoreAccess } from '../../setup/connect/store-access';
import { etcdPaths } from '../../setup/data-dir/etcd/identity';
import { BackupDirectory, type BackupDirectoryOptions } from './backup-directory';
import type { BackupPlan } from './backup-plan';
import { leavingRoom } from './leave-room';
import { BackupScheduler, type BackupSchedulerOptions } from './scheduler';
import { whyUnwritable } from './unwritable';

/** What the schedule needs in every command. */
export interface ScheduleOptions extends Omit<
  BackupSchedulerOptions,
  'files' | 'schedule' | 'seemsUnwritable'
> {
  /** A plan that has a schedule. */
  readonly plan: BackupPlan;
}

export interface StartBackupsOptions extends ScheduleOptions {
  readonly paths: DataPaths;
  /** The replica to try first: on several machines, the local one. */
  readonly preferredEndpoint?: string;
}

export interface RunningBackups {
  /** Interrupts a running backup, and briefly waits for its partial file to be removed. */
  close(): Promise<void>;
}

/** A hung backup disk must not delay a shutdown. The next start removes the partial file. */
const STOP_WAIT_MS = 500;
const STATUS_TIMEOUT_MS = 5_000;

/** Starts the schedule for the cluster in a data directory that the caller has locked. */
export function startBackups(options: StartBackupsOptions): RunningBackups {
  const { paths, clock, preferredEndpoint } = options;
  const cluster = requireClusterFile(paths);
  const { bundleOf, clusterId } = cluster;
  // Read for each call, because members and certificates change.
  const access = async (): Promise<Pick<StoreAccess, 'network' | 'endpoints'>> => {
    const { network, endpoints } = openStoreAccess({ dataDir: paths.root, program: 'backups' });
    // Another directory would lead to another cluster, whose data is no backup of this one.
    confirmOwnPath(paths.root);
    if (preferredEndpoint === undefined) return { network, endpoints };
    const own = await askEndpoint({ network, clock }, preferredEndpoint, STATUS_TIMEOUT_MS);
    return { network, endpoints: backupSources(own, endpoints) };
  };
  const withClient = async <T>(ask: (store: AskedStore) => Promise<T>): Promise<T> => {
    const client = createKvClient({ ...(await access()), clock, random: systemRandom().random });
    return ask(client).finally(() => client.close());
  };
  return runScheduler(options, {
    owner:
      bundleOf === undefined ? instanceId(cluster) : ownerOf(clusterId, options.plan, bundleOf),
    clusterId,
    logs: () => withClient(logsOf),
    revision: () => withClient((client) => client.currentRevision()),
    download: async (path, onProgress) => {
      // A member's directory may be a link or a mount point.
      const members = requireClusterFile(paths).members.map(({ name }) => paths.member(name));
      const write = leavingRoom([paths.root, ...members]);
      const saving = { clock, serializable: false, onProgress, write };
      return downloadSnapshot(path, { ...(await access()), ...saving });
    },
  });
}

/** A machine's own replica comes first. No other stands in while it may be of another founding. */
export function backupSources(own: EndpointStatus, all: readonly string[]): readonly string[] {
  const hasConflict = own.reachable && (own.status.founding?.conflicts.length ?? 0) > 0;
  return hasConflict ? [own.address] : [...new Set([own.address, ...all])];
}

/** A member of `keelson etcd`. */
export interface BackedUpMember {
  readonly replica: Replica;
  readonly clusterId: string;
  readonly name: string;
  readonly dataDir: string;
}

/** Starts the schedule in a member's own process, where it needs no certificate or password. */
export function startMemberBackups(
  { replica, clusterId, name, dataDir }: BackedUpMember,
  options: ScheduleOptions,
): RunningBackups {
  return runScheduler(options, {
    // etcd allows a slash in a member's name.
    owner: ownerOf(clusterId, options.plan, encodeURIComponent(name)),
    clusterId,
    logs: () => logsOf(replica.kv),
    revision: () => replica.kv.currentRevision(),
    download: async (path, onProgress) => {
      const reading = await replica.kv.openSnapshot({ serializable: false });
      const write = leavingRoom([etcdPaths({ dataDir }).directory]);
      return saveOwnReading(reading, path, { clock: options.clock, onProgress, write });
    },
  });
}

/** Copies of a data directory, and the members of one cluster, may share a backup directory. */
function ownerOf(clusterId: string, { copyId }: BackupPlan, member: string): string {
  return [clusterId, copyId, member].filter((part) => part !== undefined).join('-');
}

type AskedStore = Pick<Replica['kv'], 'currentRevision' | 'status'>;

/** A member that lags, or a cluster in its first moment, may not have recorded a log yet. */
async function logsOf(store: AskedStore): Promise<LogMarks | undefined> {
  await store.currentRevision();
  return (await store.status()).founding?.logs;
}

function runScheduler(
  { plan, clock, log, onStatus }: ScheduleOptions,
  source: Omit<BackupDirectoryOptions, 'directory' | 'warn'>,
): RunningBackups {
  const { schedule } = plan;
  assert(schedule !== undefined, 'only a plan with a schedule is started');
  const warn = (line: string): void => log('warn', line);
  const files = new BackupDirectory({ ...source, directory: schedule.directory, warn });
  const scheduler = new BackupScheduler({
    schedule,
    files,
    seemsUnwritable: async () => (await whyUnwritable(schedule.directory)) !== undefined,
    clock,
    log,
    onStatus: (status) => {
      // The disk may have been full at the start.
      plan.remember(warn);
      onStatus(status);
    },
  });
  const stop = new AbortController();
  const ended = scheduler.run(stop.signal);
  return {
    close: async () => {
      stop.abort();
      const waiting = new AbortController();
      await Promise.race([ended, delay(clock, STOP_WAIT_MS, waiting.signal)]);
      waiting.abort();
    },
  };
}
