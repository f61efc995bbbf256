/** Wires up one member of the store, Raft and all, on its own data directory. */
import { hasCode } from '../../base/error';
import { CommandError } from '../../base/failure';
import {
  ConnectionLimit,
  openFilesLimit,
  realCredentials,
  RealDisk,
  systemRandom,
} from '../../base/node';
import { requireSync } from '../../base/node/disk/denial';
import type { SameUserOptions } from '../../base/node/network/same-user/same-user-guard';
import { delay, type Cancel, type Clock } from '../../base/ports/clock';
import type { DirectoryLock } from '../../base/ports/disk';
import { RAFT_PROFILES } from '../../raft';
import { LevelEngineSet } from '../../store/engine/level/level-engine-set';
import { isMeantToVote } from '../../store/member-id';
import type { Replica, ReplicaConfig } from '../../store/replica';
import { tuningWith } from '../../store/tuning';
import { dataPaths, holdDirectory } from '../../setup/data-dir/data-directory';
import { ETCD_STEPS, hasHadLog, noteLogCreated } from '../../setup/data-dir/lost-data';
import { rejectLostData, REPLICA_STEPS } from '../../setup/data-dir/lost-data';
import { checkMemberFile, lacksData } from '../../setup/data-dir/member-file';
import { ownDirectory } from '../../setup/data-dir/own-directories';
import { followMembership } from '../../setup/machines/membership';
import { prepareUndo } from '../../setup/data-dir/undo-first-start';
import type { DataOptions, SlowOptions } from '../../setup/settings/options';
import { CertificateReloader } from '../../setup/pki/certificate-reloader';
import { withLoadedFiles } from '../../setup/pki/loaded-files';
import { startService, type Defer, type RunningService, type ServiceContext } from '../service';
import { BackupReport } from './backup-report';
import { bufferSizes } from './buffer-sizes';
import { ClusterLog } from './cluster-log';
import { EtcdFace, type LoginOptions } from './etcd-api';
import { attachHarness } from './harness';
import { historyOf, UNDELETE_KEPT_MS } from './history';
import { joinLoginOf } from './join-login';
import { KnownPeers } from './known-peers';
import { membershipOf, type IdentityOptions, type Membership } from './member-identity';
import { sharedPort, type MemberNetwork } from './member-network';
import { MetricsPorts, tryMetricsPorts } from './metrics-ports';
import { neighboursOf } from './neighbours';
import { observeCluster } from './observe-cluster';
import { olderCopiesBeside } from './older-copies';
import { openOnFullDisk } from './open-on-full-disk';
import { hasCertifiedPeers } from './ports';
import { probeLevel } from './probe-level';
import { replicaPages } from './replica-listener';
import { ReplicaMetrics } from './replica-metrics';
import { SeparatePorts } from './separate-ports';
import { SlowStart } from './slow-start';

export interface StartReplicaOptions extends IdentityOptions, DataOptions, SlowOptions {
  readonly existing?: boolean;
  /** The `id` of the member's directory, if the caller has looked at it and still holds it. */
  readonly directoryId?: string | undefined;
  readonly tuning?: ReplicaTuning;
  /** Keeps other local users from a single port without TLS. */
  readonly sameUser?: SameUserOptions;
}

/** The settings that only `keelson etcd` offers. `raft` replaces the profile. */
export interface ReplicaTuning extends Pick<
  ReplicaConfig,
  | 'raft'
  | 'limits'
  | 'slowThresholds'
  | 'announcedName'
  | 'formerClusters'
  | 'token'
  | 'awaitsAuthentication'
> {
  readonly login?: LoginOptions;
}

export interface RunningReplica extends RunningService {
  readonly replica: Replica;
}

/** Raft's timing profiles, by name. */
export const PROFILES = RAFT_PROFILES;

/** A predecessor that is still stopping holds the directory for a moment. */
const LOCK_WAIT_MS = 5_000;
const LOCK_RETRY_MS = 50;

/** Starts a replica in this process. Resolves once it is listening. */
export function startReplica(
  options: StartReplicaOptions,
  context: ServiceContext,
): Promise<RunningReplica> {
  return startService(context.logger, (defer) => assemble(options, context, defer));
}

async function assemble(
  options: StartReplicaOptions,
  context: ServiceContext,
  defer: Defer,
): Promise<Omit<RunningReplica, 'close'>> {
  const { clock, random, logger } = context;
  requireSync();
  const membership = membershipOf(options);
  const { config, directory } = membership;
  const metrics = new ReplicaMetrics(clock);
  const isEtcdMember = options.ports !== undefined;
  const steps = isEtcdMember ? ETCD_STEPS : REPLICA_STEPS;
  // Before the directory is created: one that is moved back would end up inside it.
  rejectLostData(directory, config, { steps, hasRun: options.existing });
  const held = holdDirectory(directory, options.directoryId);
  defer(() => held.close());
  defer(ownDirectory(held));
  // A stop just after a loss must not pass for a clean one.
  defer(() => held.confirm());
  const disk = RealDisk.on(held, { onLogSync: metrics.onLogSync });
  await disk.makeDirectory('');
  const lock = await takeMemberDirectory(disk, directory, clock);
  defer(() => lock.release());
  defer(() => disk.close());
  const undo = prepareUndo(held, 'store');
  let hasListened = false;
  defer(() => {
    if (!hasListened) undo();
  });
  held.useSync((at) => checkMemberFile(at, config));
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
  const { quotaBytes } = options;
  const sizes = bufferSizes(options.retainedLogBytes);
  const { flushBytes } = sizes.memory;
  const thresholds = tuningWith({ flushBytes, ...attachHarness() });
  const filesLimit = openFilesLimit();
  const known = new KnownPeers(directory, config.peers, logger);
  const metricsOptions = { plain: options.metricsListen, ports, connections };
  // They open last, when peers may know a new member's log, which must then stay.
  if (held.useSync(lacksData)) await tryMetricsPorts(metricsOptions);
  const metricsPorts = new MetricsPorts(metricsOptions);
  defer(() => metricsPorts.close());
  // After a failure, the call below tries again.
  const onSlow = (): void => void metricsPorts.listen().catch(() => undefined);
  // A start can wait long, for a rebuild or for disk space.
  const slow = new SlowStart({ network, address: config.address, clock, logger, onSlow });
  const lost = held.whenLost(clock);
  const opening = openOnFullDisk({
    config: {
      ...config,
      ...proofsOf(options, membership),
      // Its votes were in the log, even if state and log are gone together (R66).
      isLogCreationAllowed: options.existing !== true && !held.useSync(hasHadLog),
      ...keptBy(options),
      slowThresholds: {
        applyMs: options.warningApplyDuration,
        requestMs: options.warningUnaryRequestDuration,
      },
      ...sizes,
      ...tuning,
      tuning: thresholds,
      rememberedPeers: known.remembered,
      votesOnceCaughtUp: !isEtcdMember || isMeantToVote(config.memberId),
    },
    clock,
    random,
    logRandom: systemRandom().random,
    disk,
    directory,
    olderCopies: () => olderCopiesBeside(directory),
    neighbours: options.members === undefined ? neighboursOf(membership) : [],
    network: slow.network,
    onStartStep: slow.onStep,
    originOf,
    clientUrls,
    peerUrlsOf,
    credentials: realCredentials(),
    hasDirectClients: () => etcd.isUsed,
    createEngines: () =>
      new LevelEngineSet({
        disk,
        root: directory,
        clock,
        logger,
        quotaBytes,
        tuning: thresholds,
        onWrite: metrics.onWrite,
        openFilesLimit: filesLimit,
        probe: probeLevel,
      }),
    waitsForSpace: true,
    logger,
  }).catch(explainListenFailure);
  const replica = await unlessLostFirst(opening, lost).finally(() => slow.end());
  hasListened = true;
  defer(() => replica.close());
  held.useSync(noteLogCreated);
  defer(disk.waitForDescriptors(context));
  defer(() => etcd.close());
  defer(await followCluster(replica, membership, ports, known, context));
  const scrape = metrics.attach({ replica, traffic, connections, memberId: config.memberId });
  const { onHealth } = metrics;
  const shown = { replica, scrape: backups.extendScrape(scrape), isEtcdMember, onHealth };
  const pages = replicaPages(shown);
  etcd.begin({
    replica,
    scheme,
    peerUrlsOf,
    holderOf,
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
    ended: Promise.race([replica.run(), lost]),
    renewCertificates: () => certificates.check(),
    reportBackups: backups.update,
  };
}

/** How the member and its peers show who they are. */
function proofsOf(options: StartReplicaOptions, { tls }: Membership): Partial<ReplicaConfig> {
  return {
    isMutuallyAuthenticated: tls !== undefined,
    hasCertifiedPeers: options.ports !== undefined && hasCertifiedPeers(options.ports),
    isSelfHealing: options.selfHeal === true,
    joinLogin: joinLoginOf(options.joinUser),
  };
}

async function followCluster(
  replica: Replica,
  { config, redirects, bundle }: Membership,
  { setOwnAddress }: MemberNetwork,
  known: KnownPeers,
  { clock, logger }: ServiceContext,
): Promise<Cancel> {
  const log = new ClusterLog(logger, config.peers);
  // A copy's addresses differ until `up` has published them, and `keelson etcd` has only its first.
  const isConfigured = (redirects?.size ?? 0) === 0 && setOwnAddress === undefined;
  if (isConfigured) log.checkAddresses(await replica.kv.membership.memberList());
  const updateBundle = bundle && followMembership(bundle, logger);
  return observeCluster(replica, clock, (view) => {
    log.observe(view);
    const own = view.list.members.find(({ memberId }) => memberId === config.memberId);
    if (own !== undefined) setOwnAddress?.(own.address);
    known.update(view.list.members);
    updateBundle?.(view.list);
  });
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
  return sharedPort({ ...port, sameUser: options.sameUser }, parts.certificates);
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

/** A start cannot be interrupted, so a replica that opens after the loss is closed then. */
function unlessLostFirst(opening: Promise<Replica>, lost: Promise<never>): Promise<Replica> {
  return Promise.race([opening, lost]).catch((error: unknown) => {
    // The caller reports the first error.
    opening.then((replica) => replica.close()).catch(() => undefined);
    throw error;
  });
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

async function takeMemberDirectory(
  disk: RealDisk,
  directory: string,
  clock: Clock,
): Promise<DirectoryLock> {
  const deadlineMs = clock.monotonicMs() + LOCK_WAIT_MS;
  for (;;) {
    const lock = await disk.lock('');
    if ('release' in lock) return lock;
    if (clock.monotonicMs() >= deadlineMs) {
      throw new CommandError(
        `Data directory ${directory} is locked by another replica ` +
          `(${lock.heldBy ?? 'unknown process'}). Stop it first.`,
      );
    }
    await delay(clock, LOCK_RETRY_MS);
  }
}
