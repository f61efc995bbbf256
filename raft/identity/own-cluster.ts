/**
 * Decides whether a running member belongs to the cluster that an empty member's settings describe
 * (S68). An address alone does not show that, because addresses are reused. Nor need the cluster
 * have the ID that follows from the settings: a recovery changes it, and so does a longer list.
 */
import { sharesHost } from '../../base/peer-address';
import type { PeerAddress } from '../service/member-table';
import { founderIdOf } from './founder-id';
import { ownEntry, type EmptyMember, type RunningPeer } from './claims';

/** Why the peer belongs to another cluster, as the end of a sentence. Undefined if it does not. */
export function whyForeign(own: EmptyMember, peer: RunningPeer): string | undefined {
  const { status, list, listed } = peer;
  if (status.clusterId === (own.knownClusterId ?? own.clusterId)) return undefined;
  const other = `belongs to another cluster, ${status.clusterId}`;
  if (own.knownClusterId !== undefined) return other;
  if (status.clusterId === own.healingClusterId) return undefined;
  const isListed = list.members.some((each) => isEntryOf(ownEntry(own), each));
  const token = compareTokens(own.token, status.founding?.token);
  // An added member may lack its cluster's token, or name one to no effect. Its entry shows that.
  const isOneSided = token === 'missing' || (token === 'unnamed' && own.intent === 'heal');
  if (token === 'other' || (isOneSided && !isListed)) {
    return `${other}, and has another --initial-cluster-token or "cluster"`;
  }
  if (!mayBeNamed(status, listed.name)) return `${other}, and is named ${status.name}`;
  // A member that is told to join needs no more than one peer in its list.
  if (isListed || token === 'same' || own.intent === 'join') return undefined;
  // The settings may lack newer members, or list some that have yet to join, but not both.
  const others = own.members.filter(({ name }) => name !== own.name);
  const hasUnlisted = list.members.some((it) => !own.members.some((each) => mayBe(each, it)));
  const lacksListed = others.some((each) => !list.members.some((it) => mayBe(each, it)));
  if (!hasUnlisted || !lacksListed) return undefined;
  return `${other}, whose members are ${list.members.map(({ name }) => name).join(', ')}`;
}

/**
 * Why a healer without a token may not replace the member that `peer` lists in its place. Only an
 * added member can have run without its cluster's token, and its settings forbid a founding.
 * `peers` are all that belong to that cluster, since an added one may not show the token either.
 */
export function missingToken(
  own: EmptyMember,
  { status: { clusterId }, list, listed }: RunningPeer,
  peers: readonly RunningPeer[],
): string | undefined {
  const isKnown = [own.knownClusterId, own.clusterId, own.healingClusterId].includes(clusterId);
  if (own.token !== undefined || isKnown) return undefined;
  const tokens = peers.flatMap(({ status }) => status.founding?.token ?? []);
  if (tokens.length === 0 || tokens.includes('')) return undefined;
  const entry = list.members.find((each) => isEntryOf(ownEntry(own), each));
  if (entry !== undefined) {
    const isAdded = entry.memberId !== founderIdOf(clusterId, entry.name);
    if (isAdded && (entry.logId === undefined || !own.mayFound)) return undefined;
  }
  return (
    `${listed.address} belongs to cluster ${clusterId}, which has a token, and ${own.name} has ` +
    'none. If that is its cluster, give it the same --initial-cluster-token or "cluster"'
  );
}

/** etcd's API adds a member under its ID, until it announces a name. */
export function mayBeNamed(member: Omit<PeerAddress, 'address'>, name: string): boolean {
  return member.name === name || member.name === `member-${member.memberId}`;
}

function isEntryOf(listed: PeerAddress, entry: PeerAddress): boolean {
  return sharesHost(entry.address, listed.address) && mayBeNamed(entry, listed.name);
}

/** One address can be written in several ways. */
function mayBe(listed: PeerAddress, entry: PeerAddress): boolean {
  return entry.name === listed.name || isEntryOf(listed, entry);
}

function compareTokens(
  own: string | undefined,
  theirs: string | undefined,
): 'same' | 'other' | 'missing' | 'unnamed' | 'unknown' {
  if (theirs === undefined) return 'unknown';
  if (own === undefined) return theirs === '' ? 'unknown' : 'unnamed';
  if (theirs === '') return 'missing';
  return own === theirs ? 'same' : 'other';
}
