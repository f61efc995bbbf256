/** Wires up what a member adds as a server: its ports, certificates, etcd API and metrics. */
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import { ConnectionLimit, type HeldDirectory } from '../../base/node';
import { diskSpaceAt } from '../../base/node/disk/free-bytes';
import type { SameUserOptions } from '../../base/node/network/same-user/same-user-guard';
import { RAFT_PROFILES } from '../../raft';
import { isMeantToVote } from '../../store/member-id';
import type { Replica, ReplicaConfig } from '../../store/replica';
import { tuningWith } from '../../store/tuning';
import { dataPaths } from '../../setup/data-dir/data-directory';
import { rejectLostData, REPLICA_STEPS } from '../../setup/data-dir/lost-data';
import { lacksData } from '../../setup/data-dir/member-file';
import {
  startStoreMember,
  type FirstStart,
  type StoreForm,
  type StoreSite,
} from '../member/start-store-member';
import { followMembership } from '../../setup/machines/membership';
import { addCertificateMetrics, addDiskMetrics } from '../../setup/monitoring/resource-metrics';
import type { DataOptions, SlowOptions } from '../../setup/settings/options';
import { CertificateReloader } from '../../setup/pki/certificate-reloader';
import { withLoadedFiles } from '../../setup/pki/loaded-files';
import type { RunningService, ServiceContext } from '../service';
import type * as Faults from '../store-faults/replica-taps';
import { backupCheckOf } from './backup-check';
import { BackupReport } from './backup-report';
import { bufferSizes } from '../member/buffer-sizes';
import { EtcdFace, type LoginOptions } from './etcd-api';
import { attachHarness } from './harness';
import { historyOf, UNDELETE_KEPT_MS } from '../../setup/settings/history';
import { joinLoginOf } from '../../setup/settings/join-login';
import { serveMachineMetrics } from './machine-metrics';
import { membershipOf, type IdentityOptions, type Membership } from './member-identity';
import { sharedPort, type MemberNetwork } from './member-network';
import { MetricsPorts, tryMetricsPorts } from './metrics-ports';
import { neighboursOf } from './neighbours';
import { olderCopiesBeside } from './older-copies';
import { hasCertifiedPeers } from './ports';
import { replicaPages } from './replica-listener';
import { ReplicaMetrics } from './replica-metrics';
import { SeparatePorts } from './separate-ports';
import { SlowStart } from './slow-start';

export interface StartReplicaOptions extends IdentityOptions, DataOptions, SlowOptions {
  readonly existing?: boolean;
  /** Where its scheduled backups go. No empty cluster and no old copy starts beside them. */
  readonly backupDir?: string | undefined;
  /** With which their names begin, if that is not the cluster's ID. */
  readonly backupOwnerId?: string | undefined;
  readonly tuning?: ReplicaTuning;
  /** The supervisor runs the hub of the store's faults. */
  readonly storeFaults?: boolean;
  /** Keeps other local users from a single port without TLS. */
  readonly sameUser?: SameUserOptions;
}

/** The settings that only `keelson etcd` offers. `raft` replaces the profile. */
export interface ReplicaTuning extends Pick<
  ReplicaConfig,
  'raft' | 'limits' | 'slowThresholds' | 'announcedName' | 'token' | 'awaitsAuthentication'
> {
  readonly login?: LoginOptions;
}

export interface RunningReplica extends RunningService {
  readonly replica: Replica;
}

/** Raft's timing profiles, by name. */
export const PROFILES = RAFT_PROFILES;

/** A predecessor that is still stopping holds the directory for a moment. */
const LOCK = { waitMs: 5_000, remedy: 'Stop it first.' };

/** Starts a replica in this process. Resolves once it is listening. */
export async function startReplica(
  options: StartReplicaOptions,
  context: ServiceContext,
  firstStart?: FirstStart,
): Promise<RunningReplica> {
  const { config, directory } = membershipOf(options);
  const steps = REPLICA_STEPS;
  // Before the directory is created: one that is moved back would end up inside it.
  if (!firstStart) rejectLostData(directory, config, { steps, hasRun: options.existing });
  return startServer({ directory, steps, firstStart }, () => options, context);
}

/** Like `startReplica`, with options that follow from the locked directory. */
export function startServer(
  form: Pick<StoreForm<unknown>, 'directory' | 'directoryId' | 'steps' | 'firstStart'>,
  optionsOf: (held: HeldDirectory) => StartReplicaOptions,
  context: ServiceContext,
): Promise<RunningReplica> {
  const metrics = new ReplicaMetrics(context.clock);
  const disk = { onLogSync: metrics.onLogSync };
  const identify = (held: HeldDirectory): Identity => {
    const options = optionsOf(held);
    return { ...membershipOf(options), options };
  };
  return startStoreMember(
    { ...form, disk, identify, lock: LOCK, otherFiles: 'rejected', undoes: 'store' },
    context,
    (site, identity) => assemble(site, identity, metrics, context),
  );
}

type Identity = Membership & { readonly options: StartReplicaOptions };

async function assemble(
  { held, disk, defer, open }: StoreSite,
  { options, ...membership }: Identity,
  metrics: ReplicaMetrics,
  context: ServiceContext,
): Promise<Omit<RunningReplica, 'close'>> {
  const { clock, logger } = context;
  const { config, directory, redirects, bundle } = membership;
  const isEtcdMember = options.ports !== undefined;
  const certificates = new CertificateReloader(context);
  defer(() => certificates.close());
  const etcd = new EtcdFace(clock, metrics.etcdCalls.meterCall);
  // A start that fails may have connections waiting.
  defer(() => etcd.close());
  const backups = new BackupReport({ isMetricsOnly: isEtcdMember });
  const { pki } = dataPaths(options.dataDir);
  const web = backups.extendWeb(withLoadedFiles(etcd, () => certificates.loadedFrom(pki)));
  const connections = new ConnectionLimit({ ...context, isOnlyMember: true });
  const ports = openPorts(options, membership, {
    ...context,
    certificates,
    web,
    peerWeb: etcd.forPeers,
    connections,
    clusterId: config.clusterId,
    ownAddress: config.address,
  });
  const { network, originOf, clientUrls, scheme, peerUrlsOf, holderOf, traffic } = ports;
  const { login, ...tuning } = options.tuning ?? {};
  const sizes = bufferSizes(options.retainedLogBytes);
  const { flushBytes } = sizes.memory;
  const metricsOptions = { plain: options.metricsListen, ports, connections, logger };
  // They open last, when peers may know a new member's log, which must then stay.
  if (held.useSync(lacksData)) await tryMetricsPorts(metricsOptions);
  const listenAddress = options.listen ?? config.address;
  const metricsPorts = new MetricsPorts({
    ...metricsOptions,
    ofMachine:
      bundle &&
      ((start) => serveMachineMetrics({ bundle, listenAddress, certificates, logger }, start)),
  });
  defer(() => metricsPorts.close());
  // After a failure, the call below tries again.
  const onSlow = (): void => void metricsPorts.listen().catch(() => undefined);
  // A start can wait long, for a rebuild or for disk space.
  const slow = new SlowStart({ network, address: config.address, clock, logger, onSlow });
  const site = { dataDir: options.dataDir, clusterId: config.clusterId, clock, logger, defer };
  const tapsOf = options.storeFaults === true ? loadFaults().joinHub(site) : undefined;
  const opening = open({
    config: {
      ...config,
      ...proofsOf(options, membership),
      isPeerCaShared: ports.isPeerCaShared === true,
      isLogCreationAllowed: options.existing !== true,
      ...keptBy(options),
      slowThresholds: {
        applyMs: options.warningApplyDuration,
        requestMs: options.warningUnaryRequestDuration,
      },
      ...sizes,
      ...tuning,
      tuning: tuningWith({ flushBytes, ...attachHarness() }),
      votesOnceCaughtUp: !isEtcdMember || isMeantToVote(config.memberId),
    },
    checkBackups: backupCheckOf(options, membership, context),
    olderCopies: () => olderCopiesBeside(directory),
    neighbours: options.members === undefined ? neighboursOf(membership) : [],
    network: slow.network,
    onStartStep: slow.onStep,
    originOf,
    clientUrls,
    peerUrlsOf,
    tapsOf,
    hasDirectClients: () => etcd.isUsed,
    onWrite: metrics.onWrite,
    waitsForSpace: true,
  }).catch(explainListenFailure);
  const { replica, log, ended, admit } = await opening.finally(() => slow.end());
  defer(() => etcd.close());
  const updateBundle = bundle && followMembership(bundle, logger);
  admit(({ list }) => {
    const own = list.members.find(({ memberId }) => memberId === config.memberId);
    if (own !== undefined) ports.setOwnAddress?.(own.address);
    updateBundle?.(list);
  });
  // A copy's addresses differ until `up` has published them, and `keelson etcd` has only its first.
  if ((redirects?.size ?? 0) === 0 && !isEtcdMember) {
    log.checkAddresses(await replica.kv.membership.memberList());
  }
  const scrape = metrics.attach({ replica, traffic, connections, memberId: config.memberId });
  addCertificateMetrics(metrics.registry, () => certificates.contents());
  addDiskMetrics(metrics.registry, () => held.useSync(diskSpaceAt));
  const { onHealth } = metrics;
  const shown = { replica, scrape: backups.extendScrape(scrape), isEtcdMember, onHealth };
  const pages = replicaPages(shown);
  etcd.begin({
    replica,
    scheme,
    peerUrlsOf,
    holderOf,
    taps: tapsOf?.(replica.kv),
    login,
    pages,
    disk,
    config: { ...config, ...sizes, ...tuning },
    ...context,
  });
  metricsPorts.pages = pages;
  // The ports close before the replica, whose figures they read.
  defer(() => metricsPorts.close());
  const metricsAddress = await metricsPorts.listen();
  return {
    replica,
    addresses: [replica.address],
    ...(clientUrls && { clientUrls: clientUrls() }),
    ...(metricsAddress !== undefined && { metrics: metricsAddress }),
    ended,
    renewCertificates: () => certificates.check(),
    reportBackups: backups.update,
  };
}

function loadFaults(): typeof Faults {
  return require('../store-faults/replica-taps') as typeof Faults;
}

/** How the member and its peers show who they are. */
function proofsOf(
  options: StartReplicaOptions,
  { tls, bundle }: Membership,
): Partial<ReplicaConfig> {
  return {
    isMutuallyAuthenticated: tls !== undefined,
    isOfBundle: bundle !== undefined,
    hasCertifiedPeers: options.ports !== undefined && hasCertifiedPeers(options.ports),
    isSelfHealing: options.selfHeal === true,
    joinLogin: joinLoginOf(options.joinUser),
  };
}

function openPorts(
  options: StartReplicaOptions,
  { config, tls, redirects }: Membership,
  parts: Required<ConstructorParameters<typeof SeparatePorts>[1]>,
): MemberNetwork {
  if (options.ports !== undefined) return new SeparatePorts(options.ports, parts);
  const { listen: listenAddress, clientCertOptional: isCertificateOptional } = options;
  const { web, connections } = parts;
  const port = { config, tls, redirects, listenAddress, isCertificateOptional, web, connections };
  return sharedPort(
    { ...port, sameUser: options.sameUser, logger: parts.logger },
    parts.certificates,
  );
}

const DEFAULT_WATCH_PROGRESS_MS = 5_000;

function keptBy(options: DataOptions): Partial<ReplicaConfig> {
  const { quotaBytes, watchProgressNotifyInterval } = options;
  return {
    watchProgressMs: watchProgressNotifyInterval ?? DEFAULT_WATCH_PROGRESS_MS,
    ...(quotaBytes !== undefined && { quotaBytes }),
    ...historyOf(options),
    undeleteKeptMs: options.undeleteRetention ?? UNDELETE_KEPT_MS,
  };
}

/** Throws the error, with a remedy if the member could not listen. */
export function explainListenFailure(error: unknown): never {
  if (hasCode(error, 'NETWORK_ADDRESS_UNUSABLE')) {
    throw new CommandError(`${error.message}. Behind NAT, set --listen to a local address.`);
  }
  if (!hasCode(error, 'NETWORK_ADDRESS_IN_USE')) throw error;
  throw new CommandError(
    `${error.message}. Peers expect this member at that address: stop the process that uses it.`,
  );
}
