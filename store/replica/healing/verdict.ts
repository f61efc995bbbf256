/**
 * What a member without data concludes from its peers' responses (S68). To the member itself, a
 * first start and a lost disk look alike, so it acts only on evidence, and silence is none.
 */
import { sharesHost } from '../../../base/peer-address';
import type { MemberStatus } from '../../kv';
import type { MemberList } from '../../membership';

/** A member without data, as its settings describe it. */
export interface EmptyMember {
  readonly name: string;
  readonly address: string;
  /** The addresses of the other members. */
  readonly others: readonly string[];
  /** The ID of the cluster that it would found. */
  readonly clusterId: string;
  /** False if it knows that the cluster has run. */
  readonly mayFound: boolean;
}

/** What responded at a peer's address. */
export interface PeerReport {
  readonly address: string;
  readonly status?: MemberStatus;
  readonly list?: MemberList | undefined;
  /** Why there is no status. */
  readonly reason?: string;
}

export type Verdict =
  | { readonly kind: 'found' }
  | { readonly kind: 'replace'; readonly clusterId: string; readonly leaderAddress: string }
  | { readonly kind: 'wait' | 'stop'; readonly reason: string };

/** `emptied` has the addresses of the peers whose last response said that they have no data. */
export function judgePeers(
  own: EmptyMember,
  reports: readonly PeerReport[],
  emptied: readonly string[],
): Verdict {
  if (own.mayFound && reports.every(({ status }) => isBeforeElection(status, own.clusterId))) {
    return { kind: 'found' };
  }
  const clusterIds = new Set(
    reports.flatMap(({ status, list }) => (list && status?.clusterId) ?? []),
  );
  if (clusterIds.size > 1)
    return { kind: 'wait', reason: 'the peers belong to different clusters' };
  const [clusterId = own.clusterId] = clusterIds;
  const lists = reports.flatMap(({ list }) => list ?? []).sort((a, b) => b.term - a.term);
  const [leader] = lists.flatMap(({ members, leaderId }) =>
    members.filter((each) => each.memberId === leaderId && !sharesHost(each.address, own.address)),
  );
  if (leader !== undefined) return { kind: 'replace', clusterId, leaderAddress: leader.address };
  const loss = lostQuorum(lists[0], [own.address, ...emptied]);
  if (loss !== undefined) return { kind: 'stop', reason: loss };
  if (!own.mayFound && emptied.length === reports.length) {
    return { kind: 'stop', reason: 'no member has data, so only a backup can help' };
  }
  const peers = reports.map((each) => `${each.address} ${describe(each, own)}`);
  return { kind: 'wait', reason: peers.join('; ') };
}

/**
 * A vote or an acknowledgement leaves a term above 0 on the member that it was sent to. So if this
 * holds for all peers, no earlier life of the founder has given one that it could forget.
 */
function isBeforeElection(status: MemberStatus | undefined, clusterId: string): boolean {
  if (status?.clusterId !== clusterId || status.term > 0 || status.appliedIndex > 0) return false;
  // A learner or a rebuilding member shows that the cluster has run.
  return ['empty', 'follower', 'preCandidate'].includes(status.role);
}

/** Describes the loss if the voters that may still have data are no majority. */
function lostQuorum(list: MemberList | undefined, emptied: readonly string[]): string | undefined {
  if (list === undefined || list.term === 0) return undefined;
  const voters = list.members.filter(({ role }) => role === 'voter');
  const lost = voters.filter(({ address }) => emptied.some((each) => sharesHost(each, address)));
  if (lost.length === 0 || 2 * lost.length < voters.length) return undefined;
  const [gone, kept] = [lost, list.members.filter((each) => !lost.includes(each))].map((members) =>
    members
      .map(({ name }) => name)
      .sort()
      .join(', '),
  );
  return (
    `${lost.length} of ${voters.length} voters have lost their data (${gone}), so no quorum ` +
    `can replace them. What remains is on ${kept}, and may lack the latest writes`
  );
}

function describe({ status, reason }: PeerReport, own: EmptyMember): string {
  if (status === undefined) return `does not respond (${reason})`;
  if (status.role !== 'empty') return 'has no leader';
  return status.clusterId === own.clusterId ? 'is empty' : 'is empty, and expects another cluster';
}
