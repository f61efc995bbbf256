/** The parts of a replica, joined around its opened log and state. */
import { deferred } from '../../base/async/deferred';
import type { Clock } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import {
  PeerTransport,
  RAFT_DEFAULTS,
  RaftNode,
  type MemberId,
  type PeerTransportOptions,
  type RaftNodeOptions,
  type RaftSettings,
  type Wal,
} from '../../raft';
import { MemberPeers, peersOf } from '../../raft/service';
import { isMeantToVote } from '../member-id';
import { SCHEMA_VERSION } from '../mvcc';
import { KvServer, type Elections, type MemberKeys } from '../wire';
import { Applier } from './applier';
import { assembleStore, type AssembledStore, type AssemblyOptions } from './assemble-store';
import { announcedFormat, formatGate } from './format-gate';
import { ProposerHealth } from './leader-health';
import { announcedAddress, makeLeaderLink, makeMembership } from './join-membership';
import type { LeaderLink } from './leader-link';
import { RaftProposer } from './proposals/raft-proposer';
import type { AuthEvidence } from './membership/auth-evidence';
import type { ClientUrls } from './membership/client-urls';
import { keysIn, sendKeys } from './membership/key-relay';
import { knownMembers } from './membership/known-members';
import { MemberAdmission } from './membership/peer-admission';
import type { ReplicaConfig, ReplicaOptions } from './replica-options';
import type { ReplicaState } from './replica-state';
import { figuresOf, type ReplicaFigures } from './replica-figures';
import { memberStatus, transferLeadership } from './replica-status';
import { forgetStarts } from './recovery/unproven-starts';
import { addMemberJobs, type MemberJobs } from './maintenance/member-jobs';

const HISTORY_KEPT_MS = 5 * 60 * 1_000;
/** The default quota, which is etcd's. */
export const QUOTA_BYTES = 2 * 1024 ** 3;

/** What a running replica holds. */
export interface Parts {
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  readonly node: RaftNode;
  readonly transport: PeerTransport;
  readonly state: ReplicaState;
  readonly applier: Applier;
  readonly assembled: AssembledStore;
  readonly server: KvServer;
  readonly health: ProposerHealth;
  readonly link: LeaderLink;
  readonly memberPeers: MemberPeers;
  readonly clientUrls: ClientUrls;
  readonly keys: MemberKeys | undefined;
  readonly evidence: AuthEvidence;
  readonly figures: () => ReplicaFigures;
  readonly jobs: MemberJobs;
  readonly failed: Promise<never>;
  readonly fail: (error: unknown) => void;
  /** Resolves when a peer reports that this member was removed from the cluster. */
  readonly removed: Promise<void>;
}

/** The storage that was opened for a replica. */
export interface Opened {
  readonly state: ReplicaState;
  readonly wal: Wal;
  /** See `MemberStatus.rebuiltMs`. */
  readonly rebuiltMs: number;
  readonly clientUrls: ClientUrls;
  readonly keys: MemberKeys | undefined;
  readonly evidence: AuthEvidence;
}

/** Creates and connects the Raft node, transport, store, server and maintenance. */
export function joinParts(options: ReplicaOptions, opened: Opened): Parts {
  const { config, clock, random, logger = nullLogger } = options;
  const { state, wal, clientUrls } = opened;
  const settings = config.raft ?? RAFT_DEFAULTS;
  const electionTimeoutMs = settings.electionTimeoutTicks * settings.tickMs;
  const { promise: failed, reject: fail } = deferred<never>();
  // `run` reports the failure, even one that occurs before it is called.
  failed.catch(() => undefined);
  const applier = new Applier(state);
  const { promise: removed, resolve: leave } = deferred();
  const onApplication = (from: MemberId, data: Uint8Array): void =>
    jobs.comparison.receive(from, data);
  const onUnreachable = (id: MemberId): void => assembled.messagesLost(id);
  const admission = makeAdmission(options, opened, fail);
  const callbacks = { leave, onApplication, onUnreachable };
  const transport = makeTransport({ options, opened, settings, admission, ...callbacks });
  const node = makeNode({
    options,
    opened,
    applier,
    settings,
    transport,
    onFirstContact: (id, logId, starts) => memberPeers.contact(id, logId, starts),
    isPassive: (): boolean => server.connections === 0 && options.hasDirectClients?.() === false,
  });
  const proposer = new RaftProposer(node);
  const joined = { options, opened, settings, node, proposer, transport, electionTimeoutMs };
  const link = makeLeaderLink(joined, () => assembled);
  const assembled = assembleStore({
    state,
    applier,
    proposer,
    log: node.leaderLog(),
    clock,
    random: random.fork('store'),
    logger,
    memberId: config.memberId,
    incarnation: wal.identity.incarnation,
    electionTimeoutMs,
    ...storeSettingsOf(config),
    leaseClock: options.leaseClock,
    leaseJournal: options.leaseJournal,
    formatGate: formatGate({ config, state, transport, keys: opened.keys }),
    logEnd: logEndOf(wal),
    holdLog: (index) => node.holdLog(index),
    askLeader: (ask) => link.ask(ask),
    status: () => memberStatus(config, node, opened),
    transfer: (targetId) => transferLeadership(node, targetId),
    membership: (submit) => makeMembership({ ...joined, submit }, () => assembled),
    onApplied: () => {
      admission?.onApplied();
      memberPeers.update();
      jobs.comparison.applied();
    },
    fail: markingCorruption(state, fail),
    onDamage: (error) => jobs.damaged(error),
  });
  const onChange = (clientUrls.onChange = (): void => void server.tellMembers().catch(fail));
  const memberPeers = makeMemberPeers({ opened, transport, proposer, assembled, onChange }, config);
  const jobs = makeJobs({ options, state, proposer, transport, assembled, fail });
  const health = new ProposerHealth(proposer, clock, electionTimeoutMs);
  const served = { options, assembled, health, proposer, transport, electionTimeoutMs };
  const server = makeServer(served, opened);
  const { memberId, quotaBytes = QUOTA_BYTES } = config;
  const figures = figuresOf({ ...opened, ...served, memberId, node, applier, server, quotaBytes });
  const ends = { figures, server, health, link, memberPeers, jobs, failed, fail, removed };
  return { ...opened, clock, electionTimeoutMs, node, transport, applier, assembled, ...ends };
}

/** Records corruption that background work has met, so that the next start rebuilds (S7). */
function markingCorruption(state: ReplicaState, fail: Parts['fail']): Parts['fail'] {
  return (error) => void state.markIfCorrupt(error).then(() => fail(error));
}

function logEndOf({ log }: Wal): NonNullable<AssemblyOptions['logEnd']> {
  const index = log.lastIndex();
  return { index, term: log.termAt(index) ?? 0 };
}

function makeServer(
  parts: {
    readonly options: ReplicaOptions;
    readonly assembled: AssembledStore;
    readonly health: ProposerHealth;
    readonly proposer: RaftProposer;
    readonly transport: PeerTransport;
    readonly electionTimeoutMs: number;
  },
  { keys, state, evidence }: Opened,
): KvServer {
  const { options, assembled, health, proposer, transport, electionTimeoutMs } = parts;
  const { config, credentials, logger = nullLogger } = options;
  const elections: Elections = {
    timeoutMs: electionTimeoutMs,
    view: () => proposer.leadership(),
    onChange: (tell) => proposer.onLeadershipChange(tell),
  };
  const { clusterId, memberId } = config;
  const isBehindAuthentication = (): boolean => evidence.isAheadOf(state.current);
  const awaitsAuthentication = (): boolean => evidence.isAwaiting(state.current);
  return new KvServer({
    store: assembled.store,
    clusterId,
    memberId,
    health,
    elections,
    credentials,
    members:
      keys &&
      knownMembers(options, transport, { keys, isBehindAuthentication, awaitsAuthentication }),
    logger,
  });
}

function makeMemberPeers(
  parts: {
    readonly opened: Opened;
    readonly transport: PeerTransport;
    readonly proposer: RaftProposer;
    readonly assembled: AssembledStore;
    readonly onChange: () => void;
  },
  { memberId, peers }: ReplicaConfig,
): MemberPeers {
  const { transport, proposer, assembled, onChange } = parts;
  const { state, wal } = parts.opened;
  return new MemberPeers({
    memberId,
    table: () => state.current.members(),
    seeds: peers,
    transport,
    proposer,
    submit: (body) => assembled.submit(body),
    onChange,
    own: wal.identity,
  });
}

function makeJobs(parts: {
  readonly options: ReplicaOptions;
  readonly state: ReplicaState;
  readonly proposer: RaftProposer;
  readonly transport: PeerTransport;
  readonly assembled: AssembledStore;
  readonly fail: (error: unknown) => void;
}): MemberJobs {
  const { config, engines, clock, disk, logger = nullLogger } = parts.options;
  const { state, proposer, transport, assembled, fail } = parts;
  return addMemberJobs(assembled.scheduler, {
    memberId: config.memberId,
    location: engines.location,
    state,
    clock,
    logger,
    quotaBytes: config.quotaBytes ?? QUOTA_BYTES,
    isLeader: () => proposer.leadership().isLeader,
    submit: (body) => assembled.submit(body),
    send: (data, to) => transport.sendApplication(data, to as MemberId | undefined),
    onWhole: () => forgetStarts(disk),
    // Clients move on to another member, if there is one.
    onDamage: (error) => {
      if (config.peers.length > 1 || state.current.applied().confState.voters.length > 1)
        fail(error);
    },
    fail,
  });
}

/** The intervals that the configuration does not set keep their defaults. */
function storeSettingsOf(
  config: ReplicaConfig,
): Pick<AssemblyOptions, 'historyKeptMs'> & Partial<AssemblyOptions> {
  const { historyKeptMs = HISTORY_KEPT_MS, historyKeptRevisions, sessionsMax } = config;
  const { watchProgressMs, leaseCheckpointMs } = config;
  return {
    historyKeptMs,
    historyKeptRevisions,
    compactEveryMs: config.compactEveryMs,
    sessionsMax,
    limits: config.limits,
    ...(watchProgressMs !== undefined && { watchProgressMs }),
    ...(leaseCheckpointMs !== undefined && { leaseCheckpointMs }),
  };
}

function makeAdmission(
  options: ReplicaOptions,
  { state, keys, evidence }: Opened,
  fail: Parts['fail'],
): MemberAdmission | undefined {
  return keys && new MemberAdmission({ options, state, keys, evidence, fail });
}

function makeTransport(parts: {
  readonly options: ReplicaOptions;
  readonly opened: Opened;
  readonly settings: RaftSettings;
  readonly leave: () => void;
  readonly admission: MemberAdmission | undefined;
  readonly onApplication: NonNullable<PeerTransportOptions['onApplication']>;
  readonly onUnreachable: (id: MemberId) => void;
}): PeerTransport {
  const { config, network, clock, random, logger = nullLogger } = parts.options;
  const { state, wal, keys } = parts.opened;
  const { settings, leave, admission, onApplication, onUnreachable } = parts;
  const transport = new PeerTransport({
    network,
    // The replica listens, since it takes clients' links too.
    listenAddress: undefined,
    address: config.address,
    currentAddress: announcedAddress(parts.options, state),
    clientUrls: parts.options.clientUrls,
    onClientUrls: (id, urls, name) => parts.opened.clientUrls.announce(id, urls, name),
    announcedName: config.announcedName,
    formerClusters: config.formerClusters,
    keys,
    admission,
    identity: wal.identity,
    peers: peersOf(state.current.members(), config.peers),
    isRemovedMember: (id) => state.current.members().removed.has(id),
    onDismissed: leave,
    onApplication: (from, data) => {
      const announced = keysIn(data);
      if (announced === undefined) onApplication(from, data);
      else keys?.merge(announced);
    },
    onUnreachable,
    isMutuallyAuthenticated: config.isMutuallyAuthenticated ?? false,
    storeSchema: SCHEMA_VERSION,
    storeSchemaMax: announcedFormat(config, state),
    reconnectMaxMs: settings.electionTimeoutTicks * settings.tickMs,
    clock,
    random: random.fork('transport'),
    logger,
    ...(config.snapshotStream !== undefined && { snapshotStream: config.snapshotStream }),
  });
  if (keys !== undefined) keys.onLearned = () => sendKeys(keys, transport);
  return transport;
}

function makeNode(parts: {
  readonly options: ReplicaOptions;
  readonly opened: Opened;
  readonly applier: Applier;
  readonly settings: RaftSettings;
  readonly transport: PeerTransport;
  readonly onFirstContact: NonNullable<RaftNodeOptions['onFirstContact']>;
  readonly isPassive: () => boolean;
}): RaftNode {
  const { config, clock, random, logger = nullLogger, faults } = parts.options;
  const { opened, applier, settings, transport, onFirstContact, isPassive } = parts;
  const { wal, state } = opened;
  return new RaftNode({
    memberId: config.memberId as MemberId,
    initialVoters:
      config.isJoining === true ? [] : config.peers.map(({ memberId }) => memberId as MemberId),
    isRemovedMember: (id) => state.current.members().removed.has(id),
    isMeantToVote,
    onFirstContact,
    isPassive,
    settings,
    wal,
    transport,
    stateMachine: applier,
    clock,
    random: random.fork('raft'),
    logger,
    ...(config.retention !== undefined && { retention: config.retention }),
    ...(faults !== undefined && { faultPoint: faults }),
  });
}
