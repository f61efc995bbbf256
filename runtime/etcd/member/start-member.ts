/** Starts a replica from etcd's settings. */
import { CommandError } from '../../../base/failure';
import { realCredentials } from '../../../base/node';
import { requireSync } from '../../../base/node/disk/denial';
import { markIn } from '../../../store/founding';
import { planBackups, type BackupPlan } from '../../../backup/schedule/backup-plan';
import type { BackupOptions } from '../../../setup/settings/backup-options';
import type { RunningBackups } from '../../../backup/schedule/start-backups';
import { ETCD_STEPS } from '../../../setup/data-dir/lost-data';
import {
  readMemberFile,
  requireMemberFile,
  updateMemberFile,
  type MemberFile,
} from '../../../setup/data-dir/member-file';
import { atOwnPath } from '../../../setup/data-dir/own-directories';
import type { DataOptions } from '../../../setup/settings/options';
import type { ReplicaPorts } from '../../replica/ports';
import {
  startServer,
  type ReplicaTuning,
  type RunningReplica,
  type StartReplicaOptions,
} from '../../replica/start-replica';
import type { RunningService, ServiceContext } from '../../service';
import { prepareCertificates, prepareCertificateUndo } from './certificates';
import {
  recordDismissal,
  rejectDismissed,
  tryToRecord,
} from '../../../setup/data-dir/etcd/dismissal';
import { shownToken } from './empty-start';
import { establishIdentity, type Bootstrap, type IdentitySource } from './establish-identity';
import { DEFAULT_NAME, etcdPaths } from '../../../setup/data-dir/etcd/identity';
import { storedAccess, type PeerAccess } from './peer-access';
import { enterService } from '../../../store/replica/membership/promotion';
import { hasNotice, retireEtcd, warnIfWiped } from '../../../setup/data-dir/etcd/retire-etcd';
import { enableAuthentication, withRootPassword } from './root-password';
import { notifySystemd } from './systemd';

export interface EtcdMemberOptions extends DataOptions {
  readonly bootstrap: Bootstrap;
  readonly ports: ReplicaPorts;
  readonly tuning: ReplicaTuning;
  /** `NAME:PASSWORD`, or empty. */
  readonly joinUser?: string;
  /** The member serves no client until authentication is enabled, which it does itself. */
  readonly rootPassword?: string | undefined;
  readonly backups?: BackupOptions | undefined;
}

/** The options, with the backups that they and the data directory ask for. */
type PlannedOptions = Omit<EtcdMemberOptions, 'backups'> & { readonly backups: BackupPlan };

/** Resolves once it is listening. As in etcd, systemd is notified only when it has a quorum. */
export async function startEtcdMember(
  options: EtcdMemberOptions,
  context: ServiceContext,
): Promise<RunningService> {
  requireSync();
  const backups = planBackups(etcdPaths(options.bootstrap).dataDir, options.backups ?? {});
  const given = { ...options, backups };
  const { directory } = etcdPaths(given.bootstrap);
  const undo = prepareCertificateUndo(given.ports);
  let service: RunningReplica;
  try {
    const { held, firstStart } = await prepareMember(given, context);
    service = await startServer(
      { directory, directoryId: held?.id, steps: ETCD_STEPS, firstStart },
      (locked) => takeOver(locked.useSync(requireMemberFile), given, context),
      context,
    ).finally(() => held?.close());
  } catch (error) {
    // Another process may have started in the directory, with these files.
    if (readMemberFile(directory) === 'missing') undo();
    throw error;
  }
  return serve(service, given, context).catch(async (error: unknown) => {
    await Promise.allSettled([service.close()]);
    throw error;
  });
}

/** Keeps etcd out of the data directory, and returns the options of the stored identity. */
function takeOver(
  identity: MemberFile,
  { bootstrap, rootPassword, ...options }: PlannedOptions,
  context: ServiceContext,
): StartReplicaOptions {
  const { dataDir, directory: memberDir } = etcdPaths(bootstrap);
  const { clusterId, name, members, joins: join = false } = identity;
  if (members === undefined) {
    throw new CommandError(`${memberDir} belongs to keelson replica or keelson envtest.`);
  }
  if (identity.hasNotice === true) warnIfWiped(dataDir, context.logger);
  retireEtcd(dataDir, context.logger);
  if (identity.hasNotice !== true && hasNotice(dataDir)) {
    tryToRecord('the takeover of the data directory', context.logger, () =>
      updateMemberFile(memberDir, { hasNotice: true }),
    );
  }
  const token = shownToken(bootstrap, identity);
  const tuning = { ...options.tuning, token, announcedName: bootstrap.name };
  const ports = { ...options.ports, peer: peerPortsOf(options.ports, identity) };
  const settings = withRootPassword({ ...options, ports, tuning, join }, rootPassword);
  const backupDir = options.backups.schedule?.directory;
  return {
    ...settings,
    backupDir,
    clusterId,
    name,
    members,
    dataDir,
    memberDir,
    profile: 'default',
  };
}

function peerPortsOf({ peer }: ReplicaPorts, { members = [] }: MemberFile): ReplicaPorts['peer'] {
  const urls = members.flatMap((it) => (it.urls ? [[it.address, it.urls] as const] : []));
  return { ...peer, firstUrls: Object.fromEntries(urls) };
}

/** Records what later starts and commands need, and takes the member into service. */
async function serve(
  { replica, ...service }: RunningReplica,
  given: PlannedOptions,
  context: ServiceContext,
): Promise<RunningService> {
  const { ports, tuning, rootPassword } = given;
  const { directory: memberDir } = etcdPaths(given.bootstrap);
  const identity = atOwnPath(memberDir, requireMemberFile);
  const { clusterId, members = [] } = identity;
  given.backups.remember((line) => context.logger.warn(line));
  context.logger.info(given.backups.summary);
  // This handler precedes the caller's, which ends the process.
  service.ended?.catch((error: unknown) => recordDismissal(memberDir, error, context.logger));
  const peer = peerPortsOf(ports, identity);
  const client = { ...ports.client, advertiseUrls: service.clientUrls };
  const recordAccess = (): Promise<void> => recordPeerAccess(replica, { peer, client, members });
  await recordAccess();
  const stop = new AbortController();
  const credentials = realCredentials(tuning.login?.bcryptCost);
  const setUp =
    rootPassword === undefined
      ? undefined
      : () => enableAuthentication(replica, rootPassword, credentials, context.logger);
  let backups: RunningBackups | undefined;
  // A rejection is a bug, and ends the process.
  void enterService(replica, context, stop.signal, setUp).then(async () => {
    if (stop.signal.aborted) return;
    backups = maybeStartBackups({ replica, ...service }, clusterId, given, context);
    // It may have missed a change while it was down.
    await recordAccess();
    context.logger.info('serving clients', { urls: service.clientUrls?.join(',') });
    notifySystemd(context.logger);
  });
  return {
    ...service,
    close: async () => {
      stop.abort();
      await backups?.close();
      return service.close();
    },
  };
}

/** Gives the member its certificates, and finds out where its identity comes from. */
async function prepareMember(
  { bootstrap, ports, joinUser = '', rootPassword, selfHeal, backups, tuning }: PlannedOptions,
  context: ServiceContext,
): Promise<IdentitySource> {
  await prepareCertificates(bootstrap, ports, context.clock.wallMs());
  rejectDismissed(etcdPaths(bootstrap).directory);
  const login = withRootPassword({ joinUser, join: true }, rootPassword);
  const healing = selfHeal === true ? login : undefined;
  const backupDir = backups.schedule?.directory;
  const settings = { ...bootstrap, selfHeal: healing, backupDir, raft: tuning.raft };
  return establishIdentity(settings, ports, context);
}

/** The given members count until the replica knows any. */
async function recordPeerAccess(
  { membership, logMarks, hints }: RunningReplica['replica'],
  given: Omit<PeerAccess, 'memberId'>,
): Promise<void> {
  const { memberId, members } = await membership.memberList();
  const logMark = markIn(logMarks, memberId);
  const access = { ...given, memberId, logMark, ...(members.length > 0 && { members }) };
  hints.note({ access: storedAccess(access) });
  await hints.settled();
}

/** Call this once the member serves: an earlier backup could lack the root password. */
function maybeStartBackups(
  service: RunningReplica,
  clusterId: string,
  { backups: plan, bootstrap }: PlannedOptions,
  { clock, logger }: ServiceContext,
): RunningBackups | undefined {
  if (plan.schedule === undefined) return undefined;
  const { startMemberBackups } =
    require('../../../backup/schedule/start-backups') as typeof import('../../../backup/schedule/start-backups');
  const { name = DEFAULT_NAME } = bootstrap;
  return startMemberBackups(
    { replica: service.replica, clusterId, name, dataDir: etcdPaths(bootstrap).dataDir },
    {
      plan,
      clock,
      log: (level, line) => logger[level](line),
      onStatus: (status) => service.reportBackups?.(status),
    },
  );
}
