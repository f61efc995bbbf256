/**
 * Runs one machine of a cluster from its bundle: a replica and usually an API server, each in its
 * own process and restarted if it exits. The machine is ready once its API server is and its own
 * replica has joined a quorum; the API server alone could be served by the other replicas.
 */
import { CommandError } from '../../base/failure';
import { formatAddress, type HeldDirectory, type HostPort } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { storeError } from '../../store';
import { createKvClient } from '../../store/wire';
import { apiFileSummary } from '../api-file-summary';
import { planBackups } from '../../backup/schedule/backup-plan';
import { startPlannedBackups } from '../../backup/schedule/start-planned';
import { describeBackupFailure, whyUnwritable } from '../../backup/schedule/unwritable';
import { reachable } from '../../setup/settings/cluster-options';
import { checkProcessOptions, takeDirectory } from '../preparation';
import type { RememberSettings } from '../../setup/data-dir/settings-file';
import { updateClusterFile, type DataPaths } from '../../setup/data-dir/data-directory';
import {
  startService,
  type Defer,
  type RunningService,
  type ServiceContext,
} from '../../runtime/service';
import { openStoreAccess } from '../../setup/connect/store-access';
import type { ChildSpec } from '../children/child-process';
import { Supervisor } from '../children/supervisor';
import { checkBundle } from '../../setup/machines/check-bundle';
import {
  machineApiServer,
  machineContext,
  machineReplica,
  type MachineContext,
  type MachineOptions,
} from './machine-processes';

/** The two grace periods together fit in the 15 s that a service has to stop. */
const API_GRACE_MS = 11_000;
const REPLICA_GRACE_MS = 3_500;
const LEADER_POLL_MS = 250;

/** Resolves when ready, however long the other machines take. `nodeArgs` run the keelson CLI. */
export function startMachine(
  options: MachineOptions,
  nodeArgs: readonly string[],
  context: ServiceContext,
  remember: RememberSettings,
): Promise<RunningService> {
  const machine = machineContext(options, nodeArgs);
  return startService(context.logger, (defer) => assemble(machine, context, defer, remember));
}

async function assemble(
  given: MachineContext,
  context: ServiceContext,
  defer: Defer,
  remember: RememberSettings,
): Promise<Omit<RunningService, 'close'>> {
  const { paths } = given;
  // Before the lock, which would leave a file in a directory that is no bundle.
  checkBundle(paths, context.clock.wallMs());
  const warn = (message: string): void => context.logger.warn(message);
  checkProcessOptions(given.options, warn);
  const lock = await takeDirectory(paths, 'serve');
  defer(() => lock.release());
  const { held } = lock;
  defer(() => held.confirm());
  const member = checkBundle(paths, context.clock.wallMs());
  const plan = planBackups(given.options.dataDir, given.options);
  plan.remember(warn);
  const undoSettings = remember(warn);
  const options = { ...given.options, backupDir: plan.schedule?.directory };
  for (const line of [plan.summary, ...apiFileSummary(options)]) context.logger.info(line);
  // Not awaited, since the volume may hang.
  if (options.backupDir !== undefined) void reportUnwritable(options.backupDir, context);
  const machine = { ...given, options, directoryId: held.id };
  const { supervisor, ended } = supervise(held, context, defer);
  const start = async (spec: ChildSpec): Promise<string> => {
    const { failure } = await Promise.race([ended, supervisor.start(spec, [])]);
    if (failure !== undefined) throw new CommandError(`${spec.name} failed to start: ${failure}`);
    return supervisor.addressesOf(spec.name).join();
  };
  const closed = new AbortController();
  defer(() => closed.abort());
  let { hasStarted } = member;
  const startMember = async (): Promise<string> => {
    const address = await start(machineReplica(machine, member, () => hasStarted));
    if (!hasStarted) noteStarted(paths);
    hasStarted = true;
    await Promise.race([ended, awaitLeader(paths, address, context, closed.signal)]);
    return address;
  };
  const apiServers = machine.options.apiservers === 0 ? [] : [machineApiServer(machine, member)];
  const addresses = await Promise.all([startMember(), ...apiServers.map(start)]).catch(
    (error: unknown) => {
      undoSettings();
      throw error;
    },
  );
  const replica = reachable(addresses[0]);
  const backups = startPlannedBackups({
    plan,
    paths,
    clock: context.clock,
    ...(replica && { preferredEndpoint: formatAddress(replica) }),
    log: (level, line) => context.logger[level](line),
    onStatus: (status) => supervisor.reportBackups(status),
  });
  defer(async () => backups?.close());
  return { addresses, ended, renewCertificates: () => supervisor.renewCertificates() };
}

/** `ended` rejects when the replica is no longer a member, or a directory is lost. */
function supervise(
  held: HeldDirectory,
  { clock, logger }: ServiceContext,
  defer: Defer,
): { readonly supervisor: Supervisor; readonly ended: Promise<never> } {
  const { promise: ended, reject } = Promise.withResolvers<never>();
  held.watch(clock, reject);
  const supervisor = new Supervisor({
    clock,
    restart: true,
    say: (line) => logger.warn(line),
    onFinalExit: ({ isRemoved = false, lastMessage, how }) =>
      reject(
        isRemoved
          ? storeError('STORE_MEMBER_REMOVED', 'This machine was removed from the cluster')
          : new CommandError(lastMessage ?? how),
      ),
  });
  defer(() => supervisor.stop('replica', REPLICA_GRACE_MS));
  defer(() => supervisor.stop('apiserver', API_GRACE_MS));
  return { supervisor, ended };
}

/** The schedule itself begins only once there is a quorum, which may take long. */
async function reportUnwritable(directory: string, { logger }: ServiceContext): Promise<void> {
  const error = await whyUnwritable(directory);
  if (error === undefined) return;
  logger.error(`cannot write backups to ${directory}: ${describeBackupFailure(error, directory)}`);
}

function noteStarted(paths: DataPaths): void {
  updateClusterFile(paths, (cluster) => ({
    ...cluster,
    members: cluster.members.map((each) =>
      each.name === cluster.bundleOf ? { ...each, hasStarted: true } : each,
    ),
  }));
}

/** Waits until the local replica knows a leader. The replica itself logs what it is waiting for. */
async function awaitLeader(
  paths: DataPaths,
  listenAddress: string,
  { clock, random }: ServiceContext,
  signal: AbortSignal,
): Promise<void> {
  const { network } = openStoreAccess({ dataDir: paths.root });
  const endpoints = [formatAddress(reachable(listenAddress) as HostPort)];
  const client = createKvClient({ network, endpoints, clock, random });
  try {
    while (!signal.aborted) {
      const [own] = await client.endpointStatus();
      if (own?.reachable === true && own.status.leaderId !== undefined) return;
      await delay(clock, LEADER_POLL_MS, signal);
    }
  } finally {
    client.close();
  }
}
