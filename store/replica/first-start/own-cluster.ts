/**
 * Decides whether a running member belongs to the cluster that an empty member's settings describe
 * (S68). An address alone does not show that, because addresses are reused. Nor need the cluster
 * have the ID that follows from the settings: a recovery changes it, and so does a longer list.
 */
import { sharesHost } from '../../../base/peer-address';
import type { MemberAddress } from '../../membership';
import { ownEntry, type EmptyMember, type RunningPeer } from './settings';

/** Why the peer belongs to another cluster, as the end of a sentence. Undefined if it does not. */
export function foreignness(own: EmptyMember, peer: RunningPeer): string | undefined {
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

/** etcd's API adds a member under its ID, until it announces a name. */
export function mayBeNamed(member: Omit<MemberAddress, 'address'>, name: string): boolean {
  return member.name === name || member.name === `member-${member.memberId}`;
}

function isEntryOf(listed: MemberAddress, entry: MemberAddress): boolean {
  return sharesHost(entry.address, listed.address) && mayBeNamed(entry, listed.name);
}

/** One address can be written in several ways. */
function mayBe(listed: MemberAddress, entry: MemberAddress): boolean {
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
