/** Joins the parts of a replica that know its members: their list, and the link to the leader. */
import { ADDRESS_LENGTH_MAX, hostsOf } from '../../base/peer-address';
import type { MemberId, PeerTransport, RaftNode, RaftSettings } from '../../raft';
import type { MemberKeys } from '../wire';
import { requestDeadlineMs, type AssembledStore } from './assemble-store';
import { formatGate } from './format-gate';
import { LeaderLink } from './leader-link';
import type { ClientUrls } from './membership/client-urls';
import { ReplicaMembership } from './membership/replica-membership';
import type { RaftProposer } from './proposals/raft-proposer';
import type { ReplicaOptions } from './replica-options';
import type { ReplicaState } from './replica-state';
import { transferLeadership } from './replica-status';

interface Opened {
  readonly state: ReplicaState;
  readonly clientUrls: ClientUrls;
  readonly keys: MemberKeys | undefined;
}

/** Forwards calls to wherever the leader responds. */
export function makeLeaderLink(
  parts: {
    readonly options: ReplicaOptions;
    readonly opened: Opened;
    readonly proposer: RaftProposer;
    readonly transport: PeerTransport;
    readonly electionTimeoutMs: number;
  },
  assembled: () => AssembledStore,
): LeaderLink {
  const { network, clock, random } = parts.options;
  return new LeaderLink({
    network,
    clock,
    random: random.fork('leaderLink'),
    proposer: parts.proposer,
    keys: parts.opened.keys,
    deadlineMs: requestDeadlineMs(parts.electionTimeoutMs),
    addressOf: (memberId) => parts.transport.addressOf(memberId as MemberId),
    atLeader: () => assembled().store,
  });
}

/** Lists the members, and changes them on the leader. */
export function makeMembership(
  parts: {
    readonly options: ReplicaOptions;
    readonly opened: Opened;
    readonly settings: RaftSettings;
    readonly node: RaftNode;
    readonly proposer: RaftProposer;
    readonly transport: PeerTransport;
    readonly submit: AssembledStore['submit'];
  },
  assembled: () => AssembledStore,
): ReplicaMembership {
  const { options, opened, settings, node, proposer, transport, submit } = parts;
  const { state } = opened;
  return new ReplicaMembership({
    memberId: options.config.memberId,
    raft: node,
    proposer,
    table: () => state.current.members(),
    clientUrlsOf: (memberId) => opened.clientUrls.of(memberId),
    announcedNameOf: (memberId) => opened.clientUrls.nameOf(memberId),
    configuration: () => state.current.applied().confState,
    peerUrlsOf: options.peerUrlsOf,
    schema: () => state.current.schema(),
    formatGate: formatGate({ config: options.config, state, transport }),
    catchUp: () => assembled().store.currentRevision(),
    submit,
    transfer: () => transferLeadership(node, undefined),
    isStrictReconfigOn: settings.isStrictReconfigOn,
    learnerReadyPercent: settings.learnerReadyPercent,
    maxLearners: settings.maxLearners,
  });
}

/**
 * Where a member with separate ports tells its peers to dial it (N12). After its address has
 * changed, it still listens at that of its start, unless it missed the change while it was down.
 */
export function announcedAddress(
  { config, peerUrlsOf }: ReplicaOptions,
  state: ReplicaState,
): (() => string) | undefined {
  if (peerUrlsOf === undefined) return undefined;
  const listed = (): string =>
    state.current.members().members.get(config.memberId)?.address ?? config.address;
  const atStart = listed();
  return () => {
    const address = listed();
    if (address === atStart) return address;
    const both = [...new Set([...hostsOf(atStart), address].flatMap(peerUrlsOf))].join();
    return both.length > ADDRESS_LENGTH_MAX ? address : both;
  };
}
