/** The parts of a replica, joined around its opened log and state. */
import { nullLogger } from '../../base/ports/logger';
import { PeerTransport, RAFT_DEFAULTS, RaftNode, type MemberId } from '../../raft';
import { MemberPeers, peersOf, type Proposer } from '../../raft/service';
import { encodeHistory } from '../../raft/transport/codec';
import { PeerRuns, type PeerRun } from '../../raft/transport/peer-runs';
import { isMeantToVote } from '../member-id';
import { ClientMemory } from '../client-memory';
import { memoryBudget } from '../memory-budget';
import { KvServer } from '../wire';
import { Applier } from './applier';
import { assembleStore, requestDeadlineMs, type AssembledStore } from './assemble-store';
import { Completeness } from './completeness';
import { ProposerHealth } from './leader-health';
import { LeaderLink } from './leader-link';
import { announcedAddress } from './membership/announced-address';
import { AuthHearing } from './membership/auth-hearing';
import { AuthSpread } from './membership/auth-spread';
import { currentSeeds } from './membership/current-seeds';
import { FoundingCheck } from './membership/founding-check';
import { keysIn, sendKeys } from './membership/key-relay';
import { knownMembers } from './membership/known-members';
import { MemberAdmission } from './membership/peer-admission';
import { ReplicaMembership } from './membership/replica-membership';
import type { Opened, Parts } from './parts';
import { formerClustersOf } from './records/member-records';
import { QUOTA_BYTES, type ReplicaOptions } from './replica-options';
import { isSoleVoter } from './replica-state';
import { figuresOf } from './replica-figures';
import { memberStatus, transferLeadership } from './replica-status';
import { RaisingProposer } from './recovery/provisional-revision';
import { forgetStarts } from './recovery/unproven-starts';
import { addMemberJobs } from './maintenance/member-jobs';
import { logEraser, otherCopiesFinder } from './maintenance/other-copies';
import { guardedNetwork } from './withdrawal/guarded-network';
import { HealingOutsiders } from './withdrawal/outsiders';
import { Withdrawals } from './withdrawal/withdrawals';
import { LoadMonitor } from '../load/load-monitor';
import { watchUnsettledLog } from './snapshots/unsettled-log';

const HISTORY_KEPT_MS = 5 * 60 * 1_000;

/** Peers reject a hello that names another. Entries are the same in all layouts (S60). */
export const HELLO_SCHEMA = 1;

/** Creates and connects the Raft node, transport, store, server and maintenance. */
export function joinParts(options: ReplicaOptions, opened: Opened): Parts {
  const { config, clock, random, logger = nullLogger } = options;
  const { memberId, quotaBytes = QUOTA_BYTES, historyKeptMs = HISTORY_KEPT_MS } = config;
  const { indexBytes, heapBytes } = config.memory ?? memoryBudget();
  const { state, wal, clientUrls, keys, evidence, provisional, records } = opened;
  const settings = config.raft ?? RAFT_DEFAULTS;
  const electionTimeoutMs = settings.electionTimeoutTicks * settings.tickMs;
  const { promise: failed, reject: fail } = Promise.withResolvers<never>();
  // `run` reports the failure, even one that occurs before it is called.
  failed.catch(() => undefined);
  const applier = new Applier(state);
  const { promise: removed, resolve: leave }: PromiseWithResolvers<void> = Promise.withResolvers();
  const isRemovedMember = (id: MemberId): boolean => state.current.members().removed.has(id);
  const namesMembers = config.isMutuallyAuthenticated === true;
  const withdrawals =
    namesMembers || config.hasCertifiedPeers === true || config.isSelfHealing === true
      ? new Withdrawals({
          clock,
          logger,
          state,
          changeAuth: (it) => assembled.store.changeAuth(it),
          onlyClusterId: config.isOfBundle === true ? config.clusterId : undefined,
        })
      : undefined;
  // Only a certificate that names its member can be withdrawn.
  const withdrawn = namesMembers ? withdrawals : undefined;
  const network = withdrawn ? guardedNetwork(options.network, withdrawn, clock) : options.network;
  const outsiders =
    withdrawals === undefined || namesMembers
      ? undefined
      : new HealingOutsiders({
          withdrawals,
          membership: () => assembled.store.membership,
          table: () => state.current.members(),
          roles: () => state.current.auth().roles.keys(),
        });
  const spread = new AuthSpread({
    options,
    state,
    clientUrls,
    peers: () => transport.peers(),
    fail,
  });
  const seeds = (): typeof config.peers => currentSeeds(state.current.members(), config.peers);
  const peers = peersOf(state.current.members(), seeds());
  const mayHaveMissed = keys !== undefined && !state.current.auth().isEnabled;
  const toHear = peers.flatMap(({ id }) => (mayHaveMissed && id !== memberId ? id : []));
  const hearing = new AuthHearing(clock, toHear);
  const admission =
    keys && new MemberAdmission({ options, state, keys, evidence, spread, hearing, fail });
  const foundings = new FoundingCheck({
    name: config.announcedName ?? config.name,
    identity: wal.identity,
    table: () => state.current.members(),
    agreedLogs: opened.agreedLogs,
    size: () => ({ revision: state.current.revision(), keys: state.current.index.keys }),
    clock,
    logger,
  });
  const remembered = records.hints.value.peerRuns ?? [];
  const runs = new PeerRuns({ log: wal.log, clock, logger, remembered, onOldCopy: fail });
  const isKept = (peer: PeerRun): boolean => !isRemovedMember(peer.memberId as MemberId);

  const transport: PeerTransport = new PeerTransport({
    network,
    // The replica listens, since it takes clients' links too.
    listenAddress: undefined,
    address: config.address,
    currentAddress: announcedAddress(options, state),
    clientUrls: options.clientUrls,
    onClientUrls: (id, urls, name) => clientUrls.announce(id, urls, name),
    announcedName: config.announcedName,
    formerClusters: formerClustersOf(records, config.clusterId),
    foundings,
    runs,
    keys,
    admission,
    identity: wal.identity,
    peers,
    isRemovedMember,
    onDismissed: () => leave(),
    onApplication: (from, data) => {
      const announced = keysIn(data);
      if (announced === undefined) jobs.comparison.receive(from, data);
      else keys?.merge(announced);
    },
    onUnreachable: (id) => assembled.messagesLost(id),
    isMutuallyAuthenticated: config.isMutuallyAuthenticated ?? false,
    storeSchema: HELLO_SCHEMA,
    reconnectMaxMs: electionTimeoutMs,
    clock,
    random: random.fork('transport'),
    logger,
    ...(config.snapshotStream !== undefined && { snapshotStream: config.snapshotStream }),
  });
  if (keys !== undefined) keys.onLearned = () => sendKeys(keys, transport);

  const node = new RaftNode({
    memberId: memberId as MemberId,
    initialVoters:
      config.isJoining === true ? [] : config.peers.map((peer) => peer.memberId as MemberId),
    isRemovedMember,
    isMeantToVote,
    onFirstContact: (id, logId, starts) => memberPeers.contact(id, logId, starts),
    isPassive: (): boolean => server.connections === 0 && options.hasDirectClients?.() === false,
    settings,
    wal,
    transport,
    stateMachine: applier,
    clock,
    random: random.fork('raft'),
    logger,
    ...(config.retention !== undefined && { retention: config.retention }),
    ...(options.faults !== undefined && { faultPoint: options.faults }),
  });
  node.onLeadershipChange(({ leaderId }) => {
    if (leaderId !== undefined) hearing.onLeader();
  });
  const requestId = { memberId, incarnation: wal.identity.incarnation, counter: 0 };
  const raising =
    provisional === undefined
      ? undefined
      : new RaisingProposer({ node, state, clock, provisional, requestId, fail });
  const proposer: Proposer = raising ?? node;
  const link = new LeaderLink({
    network,
    clock,
    random: random.fork('leaderLink'),
    clusterId: config.clusterId,
    proposer,
    keys,
    deadlineMs: requestDeadlineMs(electionTimeoutMs),
    addressOf: (id) => transport.addressOf(id as MemberId),
    atLeader: () => assembled.store,
  });

  const load = new LoadMonitor(clock, logger, config.slowThresholds);
  const lastTerm = (): number => wal.log.termAt(wal.log.lastIndex()) ?? 0;
  const assembled: AssembledStore = assembleStore({
    state,
    applier,
    proposer,
    log: node.leaderLog(),
    clock,
    random: random.fork('store'),
    logger,
    memberId,
    incarnation: wal.identity.incarnation,
    electionTimeoutMs,
    historyKeptMs,
    historyKeptRevisions: config.historyKeptRevisions,
    compactEveryMs: config.compactEveryMs,
    queuedWriteBytes: config.memory?.queuedWriteBytes,
    sessionsMax: config.sessionsMax,
    undeleteKeptMs: config.undeleteKeptMs,
    limits: config.limits,
    watchProgressMs: config.watchProgressMs,
    leaseCheckpointMs: config.leaseCheckpointMs,
    leaseClock: options.leaseClock,
    leaseJournal: options.leaseJournal,
    logEnd: { index: wal.log.lastIndex(), term: lastTerm() },
    provisional,
    holdLog: (index) => node.holdLog(index),
    isInTransit: node.isInTransit,
    history: () => encodeHistory(node.guard.own()),
    hasUnsettledLog: watchUnsettledLog(node, lastTerm),
    indexCause: (): string | undefined => jobs.space.indexCause,
    askLeader: (ask) => link.ask(ask),
    status: async () => {
      const status = await memberStatus(config, node, opened, foundings);
      const authentication = spread.report(completeness.lacksUsers());
      const { indexCause } = jobs.space;
      return {
        ...status,
        ...(authentication && { authentication }),
        ...(indexCause && { indexCause }),
      };
    },
    transfer: (targetId) => transferLeadership(node, targetId),
    membership: (submit) =>
      new ReplicaMembership({
        memberId,
        raft: node,
        proposer,
        table: () => state.current.members(),
        clientUrlsOf: (id) => clientUrls.of(id),
        announcedNameOf: (id) => clientUrls.nameOf(id),
        configuration: () => state.current.applied().confState,
        peerUrlsOf: options.peerUrlsOf,
        catchUp: () => assembled.store.currentRevision(),
        submit,
        recordLogOf: (id) => memberPeers.recordLogOf(id),
        transfer: () => transferLeadership(node, undefined),
        withdrawals,
        isConnected: (id) => transport.peers().some((peer) => peer.id === id && peer.isConnected),
        isStrictReconfigOn: settings.isStrictReconfigOn,
        learnerReadyPercent: settings.learnerReadyPercent,
        maxLearners: settings.maxLearners,
      }),
    onChanges: (changes) => load.applied(changes),
    onApplied: () => {
      // No peer can resend what a sole voter takes for a torn write (S6).
      if (isSoleVoter(state.current, config.memberId)) wal.recordEndSoon();
      raising?.onApplied();
      admission?.onApplied();
      spread.onApplied();
      memberPeers.update();
      withdrawals?.update();
      jobs.comparison.applied();
    },
    fail,
  });

  const onChange = (clientUrls.onChange = (): void => void server.tellMembers().catch(fail));
  const memberPeers: MemberPeers = new MemberPeers({
    memberId,
    table: () => state.current.members(),
    get seeds() {
      return seeds();
    },
    transport,
    proposer,
    submit: (body) => assembled.submit(body),
    onChange,
    own: wal.identity,
  });
  const jobs = addMemberJobs(assembled.scheduler, {
    memberId,
    location: options.engines.location,
    state,
    clock,
    logger,
    quotaBytes,
    indexBytes,
    heapBytes,
    undeleteKeptMs: config.undeleteKeptMs ?? 0,
    otherCopies: otherCopiesFinder(options),
    eraseLog: logEraser(options, wal, node.eraseLog),
    isLeader: () => proposer.leadership().isLeader,
    hasLeader: () => node.status().leaderId !== undefined,
    commitIndex: () => node.status().commitIndex,
    clusterCommitIndex: () => node.status().clusterCommitIndex,
    submit: (body) => assembled.submit(body),
    send: (data, to) => transport.sendApplication(data, to as MemberId | undefined),
    onWhole: () => forgetStarts(records),
    fail,
  });

  const health = new ProposerHealth(proposer, clock, electionTimeoutMs);
  const read = (): Promise<unknown> => assembled.store.currentRevision();
  const completeness: Completeness = new Completeness({
    config,
    clock,
    state,
    evidence,
    hearing: mayHaveMissed && wal.log.lastIndex() > 0 ? hearing : undefined,
    read,
    fail,
  });
  const clientMemory = new ClientMemory({ bytesMax: config.memory?.clientBytes, clock, logger });
  const server = new KvServer({
    memory: clientMemory,
    load,
    gate: completeness,
    store: assembled.store,
    taps: options.tapsOf?.(assembled.store),
    clusterId: config.clusterId,
    memberId,
    health,
    elections: {
      timeoutMs: electionTimeoutMs,
      view: () => proposer.leadership(),
      onChange: (tell) => proposer.onLeadershipChange(tell),
    },
    logMarks: () => foundings.knownLogs(),
    credentials: options.credentials,
    members:
      keys &&
      knownMembers(options, transport, {
        keys,
        outsiders,
        isBehindAuthentication: () => completeness.mayLackUsers(),
      }),
    logger,
  });
  const figures = figuresOf({
    memberId,
    clock,
    node,
    wal,
    proposer,
    state,
    quotaBytes,
    indexBytes,
    assembled,
    applier,
    server,
  });
  return {
    ...opened,
    clock,
    electionTimeoutMs,
    node,
    transport,
    applier,
    assembled,
    foundings,
    notePeerRuns: () => {
      const peerRuns = runs.records().filter(isKept);
      if (peerRuns.length > 0) records.hints.note({ peerRuns });
    },
    figures,
    server,
    clientMemory,
    completeness,
    spread,
    hearing,
    network,
    withdrawals: withdrawn,
    load,
    health,
    link,
    memberPeers,
    raising,
    failed,
    fail,
    removed,
  };
}
