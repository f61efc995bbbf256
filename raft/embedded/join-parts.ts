/**
 * The parts of an embedded member, joined around its open directory.
 *
 *   propose -> ProposalTracker --+                    +-- ProgramMachine -> the program's apply
 *   read ----> LinearizableRead -+---- RaftNode ------+   Agreement, AgreementGate
 *   members -> MemberChanges ----+                    +-- WAL, PeerTransport
 */
import { KeelsonError } from '../../base/error';
import type { MemberId } from '../core';
import { raftError, type RaftError, type RaftErrorCode } from '../errors';
import { DEFAULT_LOG_RETENTION, RaftNode } from '../node';
import {
  LinearizableRead,
  MemberPeers,
  peersOf,
  ProposalTracker,
  type CreateError,
  type FailureKind,
  type Proposer,
} from '../service';
import type { PeerOptions, PeerTransport, PeerTransportOptions } from '../transport';
import { PeerRuns } from '../transport/peer-runs';
import { describeDispute } from './dispute-text';
import { FoundingGate, GatedTransport } from './founding-gate';
import { joinState, type StateParts } from './join-state';
import { MemberChanges } from './member-changes';
import { configuredMembers, type OpenDirectory } from './open-directory';
import type { EmbeddedOptions } from './options';
import { isOutcomeReport } from './outcomes';
import { submit } from './submit';
import { decodeValue, encodeValue } from './value-codec';

/** The format of entries. It differs from the store's, so that the two never talk. */
const SCHEMA = 1001;

/** What a running member holds. */
export interface Parts extends StateParts {
  readonly node: RaftNode;
  readonly transport: PeerTransport;
  readonly proposals: ProposalTracker<unknown>;
  readonly reads: LinearizableRead;
  readonly changes: MemberChanges;
  readonly peers: MemberPeers;
  readonly founding: FoundingGate;
  /** Call it once the node has closed. */
  readonly savePeerRuns: () => Promise<void>;
  /** Calls `query` on a state that is current, and that a majority has. */
  readonly read: <Value>(query: () => Value) => Promise<Value>;
}

/** How a member ends without being stopped. */
export interface Endings {
  readonly onFailure: (error: unknown) => void;
  readonly onDismissed: () => void;
}

/** Creates and connects the parts. Nothing runs before `node.run`. */
export function joinParts(
  options: EmbeddedOptions,
  opened: OpenDirectory,
  endings: Endings,
): Parts {
  const { clock, logger, settings, requestTimeoutMs: deadlineMs } = options;
  const { identity } = opened.wal;
  const electionTimeoutMs = settings.electionTimeoutTicks * settings.tickMs;
  const explain = (message: string): string =>
    `${message}${likelyCause(transport, state, founding)}`;
  const createError: CreateError = (kind, message) =>
    kind === 'stopped' ? stoppedError(message) : raftError(CODES[kind], explain(message));
  const state: StateParts = joinState(options, opened, {
    transport: () => transport,
    proposals: () => proposals,
    onApplied: (index) => {
      reads.applied(index);
      peers.update();
    },
    createError,
    onFailure: endings.onFailure,
  });
  const { machine, gate } = state;
  const founding: FoundingGate = new FoundingGate(options, opened, {
    transport: () => transport,
    table: () => machine.table,
    term: () => node.leadership().term,
  });
  const { wal, hints } = opened;
  const { peerRuns: remembered = [] } = hints.value;
  const runs = new PeerRuns({ log: wal.log, clock, logger, remembered });
  const savePeerRuns = (): Promise<void> => {
    const kept = runs.records().filter(({ memberId }) => !machine.table.removed.has(memberId));
    if (kept.length > 0) hints.note({ peerRuns: kept });
    return hints.settled();
  };
  const transport = createTransport(
    options,
    opened,
    { machine, founding, runs },
    {
      onDismissed: endings.onDismissed,
      onApplication: (from, data) => route({ ...state, changes, founding }, from, data),
    },
  );
  const node = createNode(options, opened, state, transport, () => peers);
  const convertError = (error: RaftError): KeelsonError =>
    refusalError(error, explain(error.message));
  const shared = { proposer: node, clock, deadlineMs, createError, convertError };
  const proposals = new ProposalTracker<unknown>(shared);
  const reads = new LinearizableRead({
    ...shared,
    appliedIndex: () => machine.applied().index,
    roundTimeoutMs: electionTimeoutMs,
  });
  const read = async <Value>(query: () => Value): Promise<Value> => {
    const giveUpMs = clock.monotonicMs() + deadlineMs;
    await reads.confirm();
    return gate.whenAgreed(query, giveUpMs);
  };
  const peers = createPeers(options, opened, { machine, transport, proposals }, node);
  const changes = new MemberChanges({
    ...shared,
    node,
    agreement: state.agreement,
    identity,
    table: () => machine.table,
    // A leader whose state is disputed must not choose the voters that decide the dispute.
    confirm: () => read(() => undefined),
    recordLogOf: (id) => peers.recordLogOf(id),
    attemptMs: 2 * electionTimeoutMs,
    send: (data, to) => transport.sendApplication(data, to),
    onFailure: endings.onFailure,
  });
  return {
    ...state,
    node,
    transport,
    proposals,
    reads,
    changes,
    peers,
    founding,
    read,
    savePeerRuns,
  };
}

/** Dispatches a peer's message. A malformed one is dropped (R93), and its sender times out. */
function route(
  { agreement, gate, changes, founding }: StateParts & Pick<Parts, 'changes' | 'founding'>,
  from: MemberId,
  data: Uint8Array,
): void {
  let message: unknown;
  try {
    message = decodeValue(data);
  } catch {
    return;
  }
  if (isOutcomeReport(message)) {
    agreement.receive(from, message);
    gate.update();
  } else {
    changes.receive(from, message);
    founding.receive(from, message);
  }
}

/** The error of a request that a stopped member did not begin. The member never runs again. */
export function stoppedError(message: string): KeelsonError {
  return new KeelsonError('RAFT_STOPPED', message, { retriable: false, outcome: 'none' });
}

function createPeers(
  options: EmbeddedOptions,
  { wal: { identity } }: OpenDirectory,
  { machine, transport, proposals }: Pick<Parts, 'machine' | 'transport' | 'proposals'>,
  proposer: Proposer,
): MemberPeers {
  return new MemberPeers({
    memberId: identity.memberId,
    table: () => machine.table,
    seeds: configuredMembers(options),
    transport: { setPeers: (all) => transport.setPeers(withConfiguredAddresses(options, all)) },
    proposer,
    submit: (record) => {
      const value = encodeValue({ ...record, founders: machine.table.founders }, 'record');
      return submit(proposals, { ...identity, kind: 'logId', value });
    },
    onChange: () => undefined,
    own: identity,
  });
}

function createTransport(
  options: EmbeddedOptions,
  { wal }: OpenDirectory,
  { machine, founding, runs }: Pick<Parts, 'machine' | 'founding'> & { readonly runs: PeerRuns },
  listeners: Pick<Endings, 'onDismissed'> & {
    readonly onApplication: (from: MemberId, data: Uint8Array) => void;
  },
): PeerTransport {
  const { network, clock, random, logger, settings, isMutuallyAuthenticated } = options;
  const given: PeerTransportOptions = {
    ...listeners,
    network,
    // The owner listens, so that a port in use fails the start.
    listenAddress: undefined,
    address: options.members.get(options.name) ?? '',
    identity: wal.identity,
    runs,
    peers: withConfiguredAddresses(options, peersOf(machine.table, configuredMembers(options))),
    isRemovedMember: (id) => machine.table.removed.has(id),
    // One that also names a present member is shared, and a new member may have it too.
    isRemovedCertificate: (names) => {
      const ids = names.map(options.idOf);
      const { members, removed } = machine.table;
      return ids.some((id) => removed.has(id)) && !ids.some((id) => members.has(id));
    },
    isMutuallyAuthenticated,
    storeSchema: SCHEMA,
    snapshotStream: options.snapshotStream ?? {},
    reconnectMaxMs: settings.electionTimeoutTicks * settings.tickMs,
    clock,
    random: random.fork('transport'),
    logger,
  };
  return new GatedTransport(given, founding);
}

function createNode(
  options: EmbeddedOptions,
  { wal }: OpenDirectory,
  { machine, agreement, gate }: StateParts,
  transport: PeerTransport,
  peers: () => MemberPeers,
): RaftNode {
  const { settings, clock, random, logger, retainedLogBytes: retainedBytes = 'auto' } = options;
  const half = Math.ceil(options.snapshotEveryEntries / 2);
  return new RaftNode({
    memberId: options.idOf(options.name),
    // The snapshot has the founders.
    initialVoters: [],
    settings,
    wal,
    transport,
    stateMachine: machine,
    retention: {
      catchUpEntries: half,
      releaseEveryEntries: half,
      releaseEveryBytes: options.memoryLogBytes ?? DEFAULT_LOG_RETENTION.releaseEveryBytes,
      retainedBytes,
    },
    isRemovedMember: (id) => machine.table.removed.has(id),
    onFirstContact: (id, logId, incarnation) => {
      agreement.restarted(id);
      gate.update();
      peers().contact(id, logId, incarnation);
    },
    clock,
    random: random.fork('raft'),
    logger,
  });
}

function withConfiguredAddresses(
  { members }: EmbeddedOptions,
  peers: readonly PeerOptions[],
): readonly PeerOptions[] {
  return peers.map((peer) => ({ ...peer, address: members.get(peer.name) ?? peer.address }));
}

/** Whatever its code, the node's rejection of a proposal or a read has changed nothing. */
function refusalError({ code }: RaftError, message: string): KeelsonError {
  return new KeelsonError(code, message, { retriable: code !== 'RAFT_STOPPED', outcome: 'none' });
}

const CODES: Readonly<Record<Exclude<FailureKind, 'stopped'>, RaftErrorCode>> = {
  noLeader: 'RAFT_NO_LEADER',
  overloaded: 'RAFT_PROPOSAL_DROPPED',
  stalled: 'RAFT_PROPOSAL_DROPPED',
  readTimeout: 'RAFT_READ_TIMEOUT',
  unknownOutcome: 'RAFT_OUTCOME_UNKNOWN',
};

/** What a user should check first when requests time out. */
function likelyCause(
  transport: PeerTransport,
  { machine, agreement }: StateParts,
  { obstacle }: FoundingGate,
): string {
  if (obstacle !== undefined) return `. This member waits to found the cluster: ${obstacle}`;
  const { table } = machine;
  const dispute = agreement.dispute();
  if (dispute !== undefined) return `. Members disagree: ${describeDispute(dispute, table)}`;
  if (table.members.size === 0) return '. This member is waiting to be added with addMember';
  const unreachable = transport.peers().flatMap(({ id, address, reason }) => {
    const name = table.members.get(id)?.name;
    return name === undefined || reason === undefined ? [] : [`${name} at ${address}: ${reason}`];
  });
  if (unreachable.length === 0) return '';
  const { voters } = machine.applied().confState;
  const lost = transport.peers().filter(({ id, reason }) => voters.includes(id) && reason);
  const quorum = lost.length * 2 >= voters.length ? '. No quorum is reachable' : '';
  return `${quorum}. Not connected to ${unreachable.join('; ')}`;
}
