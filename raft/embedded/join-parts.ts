/**
 * The parts of an embedded member, joined around its open directory.
 *
 *   propose -> ProposalTracker --+                    +-- ProgramMachine -> the program's apply
 *   read ----> LinearizableRead -+---- RaftNode ------+
 *   members -> MemberChanges ----+                    +-- WAL, PeerTransport
 */
import { KeelsonError } from '../../base/error';
import type { MemberId } from '../core';
import { isRaftError, raftError, type RaftErrorCode } from '../errors';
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
import { PeerTransport, type PeerOptions } from '../transport';
import { encodeEntry, type ProposalEntry } from './entry-codec';
import { MemberChanges } from './member-changes';
import { configuredMembers, type OpenDirectory } from './open-directory';
import type { EmbeddedOptions } from './options';
import { ProgramMachine } from './program-machine';
import { encodeValue } from './value-codec';

/** The format of entries and snapshots. It differs from the store's, so that the two never talk. */
const SCHEMA = 1001;

/** What a running member holds. */
export interface Parts {
  readonly node: RaftNode;
  readonly transport: PeerTransport;
  readonly machine: ProgramMachine;
  readonly proposals: ProposalTracker<unknown>;
  readonly reads: LinearizableRead;
  readonly changes: MemberChanges;
  readonly peers: MemberPeers;
  /** Replicates an encoded value; resolves with the result of applying it. */
  readonly submit: (kind: ProposalEntry['kind'], value: Uint8Array) => Promise<unknown>;
}

/** How a member ends without being stopped. */
export interface Endings {
  readonly onFailure: (error: unknown) => void;
  readonly onDismissed: () => void;
}

/** Nothing runs before `node.run`. */
export function joinParts(
  options: EmbeddedOptions,
  opened: OpenDirectory,
  endings: Endings,
): Parts {
  const { clock, settings, requestTimeoutMs: deadlineMs } = options;
  const { identity } = opened.wal;
  const electionTimeoutMs = settings.electionTimeoutTicks * settings.tickMs;
  const machine: ProgramMachine = new ProgramMachine(options, opened.snapshot, {
    identity,
    proposals: () => proposals,
    onApplied: (index) => {
      reads.applied(index);
      peers.update();
    },
    onFailure: endings.onFailure,
  });
  const transport = createTransport(options, opened, machine, {
    onDismissed: endings.onDismissed,
    onApplication: (from, data) => changes.receive(from, data),
  });
  const node = createNode(options, opened, machine, transport, () => peers);
  const explain = (message: string): string => `${message}${likelyCause(transport, machine)}`;
  const proposer = proposerOf(node, explain);
  const createError: CreateError = (kind, message) =>
    kind === 'stopped' ? stoppedError(message) : raftError(CODES[kind], explain(message));
  const shared = { proposer, clock, deadlineMs, createError };
  const proposals = new ProposalTracker<unknown>(shared);
  const reads = new LinearizableRead({
    ...shared,
    appliedIndex: () => machine.applied().index,
    roundTimeoutMs: electionTimeoutMs,
  });
  const { memberId, incarnation } = identity;
  const submit: Parts['submit'] = (kind, value) =>
    proposals.track((fence, counter) =>
      encodeEntry({ fence, memberId, incarnation, counter, kind, value }),
    );
  const peers = new MemberPeers({
    memberId,
    table: () => machine.table,
    seeds: configuredMembers(options),
    transport: { setPeers: (all) => transport.setPeers(withConfiguredAddresses(options, all)) },
    proposer,
    submit: (record) =>
      submit('logId', encodeValue({ ...record, founders: machine.table.founders }, 'record')),
    onChange: () => undefined,
    own: identity,
  });
  const changes = new MemberChanges({
    ...shared,
    node,
    identity,
    table: () => machine.table,
    confirm: () => reads.confirm(),
    attemptMs: 2 * electionTimeoutMs,
    send: (data, to) => transport.sendApplication(data, to),
    onFailure: endings.onFailure,
  });
  return { node, transport, machine, proposals, reads, changes, peers, submit };
}

/** The error of a request that a stopped member did not begin. */
export function stoppedError(message: string): KeelsonError {
  return new KeelsonError('RAFT_STOPPED', message, { retriable: true, outcome: 'none' });
}

function createTransport(
  options: EmbeddedOptions,
  { wal }: OpenDirectory,
  machine: ProgramMachine,
  listeners: Pick<Endings, 'onDismissed'> & {
    readonly onApplication: (from: MemberId, data: Uint8Array) => void;
  },
): PeerTransport {
  const { network, clock, random, logger, settings, isMutuallyAuthenticated } = options;
  return new PeerTransport({
    ...listeners,
    network,
    // The owner listens, so that a port in use fails the start.
    listenAddress: undefined,
    address: options.members.get(options.name) ?? '',
    identity: wal.identity,
    peers: withConfiguredAddresses(options, peersOf(machine.table, configuredMembers(options))),
    isRemovedMember: (id) => machine.table.removed.has(id),
    isMutuallyAuthenticated,
    storeSchema: SCHEMA,
    reconnectMaxMs: settings.electionTimeoutTicks * settings.tickMs,
    clock,
    random: random.fork('transport'),
    logger,
  });
}

function createNode(
  options: EmbeddedOptions,
  { wal }: OpenDirectory,
  machine: ProgramMachine,
  transport: PeerTransport,
  peers: () => MemberPeers,
): RaftNode {
  const { settings, clock, random, logger } = options;
  const half = Math.ceil(options.snapshotEveryEntries / 2);
  return new RaftNode({
    memberId: options.idOf(options.name),
    // The snapshot has the founders.
    initialVoters: [],
    settings,
    wal,
    transport,
    stateMachine: machine,
    retention: { ...DEFAULT_LOG_RETENTION, catchUpEntries: half, releaseEveryEntries: half },
    isRemovedMember: (id) => machine.table.removed.has(id),
    onFirstContact: (id, logId, incarnation) => peers().contact(id, logId, incarnation),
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

/** `propose` and `readIndex` reject only if they changed nothing, whatever the code says. */
function proposerOf(node: RaftNode, explain: (message: string) => string): Proposer {
  const rethrow = (error: unknown): never => {
    if (!isRaftError(error)) throw error;
    const facts = { retriable: true, outcome: 'none' } as const;
    throw new KeelsonError(error.code, explain(error.message), facts);
  };
  return {
    propose: (data) => node.propose(data).catch(rethrow),
    readIndex: (signal) => node.readIndex(signal).catch(rethrow),
    leadership: () => node.leadership(),
    onLeadershipChange: (listener) => node.onLeadershipChange(listener),
  };
}

const CODES: Readonly<Record<Exclude<FailureKind, 'stopped'>, RaftErrorCode>> = {
  noLeader: 'RAFT_NO_LEADER',
  termEnded: 'RAFT_NOT_LEADER',
  readTimeout: 'RAFT_READ_TIMEOUT',
  unknownOutcome: 'RAFT_OUTCOME_UNKNOWN',
};

/** What a user should check first when requests time out. */
function likelyCause(transport: PeerTransport, { table }: ProgramMachine): string {
  if (table.members.size === 0) return '. This member is waiting to be added with addMember';
  const unreachable = transport.peers().flatMap(({ id, address, reason }) => {
    const name = table.members.get(id)?.name;
    return name === undefined || reason === undefined ? [] : [`${name} at ${address}: ${reason}`];
  });
  return unreachable.length === 0 ? '' : `. Not connected to ${unreachable.join('; ')}`;
}
