/** Decides from the leader's own responses how a healing member changes the cluster (S68). */
import { sharesHost } from '../../../base/peer-address';
import { compareFoundings } from '../../founding';
import { isMeantToVote } from '../../member-id';
import {
  cannotHeal,
  CONFIRM_MS,
  logsOf,
  mayBeNamed,
  ownEntry,
  whyForeign,
  type Condition,
  type EmptyMember,
  type ListedMember,
  type RunningPeer,
} from '../../../raft/identity';

export type Replacement = { readonly once?: Condition } & (
  | { readonly kind: 'wait' | 'stop'; readonly reason: string }
  /** Remove the former entry, if there is one, and add a learner for this role. */
  | {
      readonly kind: 'change';
      readonly former: ListedMember | undefined;
      readonly role: 'voter' | 'learner';
    }
);

/**
 * `leader` responded at the address that `peer` gave. `healingId` is the ID of an earlier attempt,
 * which may have removed the entry that had the member's role.
 */
export function decideReplacement(
  own: EmptyMember,
  { peer, leader }: { readonly peer: RunningPeer; readonly leader: RunningPeer },
  healingId: string | undefined,
): Replacement {
  const { list } = leader;
  if (list.leaderId !== list.memberId) return { kind: 'wait', reason: 'the leader has changed' };
  const isOther = compareFoundings(logsOf(peer), logsOf(leader)) === 'other';
  const foreign = isOther ? 'belongs to another founding' : whyForeign(own, leader);
  if (foreign !== undefined) return { kind: 'wait', reason: `${leader.listed.address} ${foreign}` };
  const { address } = ownEntry(own);
  const former = list.members.find((each) => sharesHost(each.address, address));
  const other = list.members.find((each) =>
    each === former ? !mayBeNamed(each, own.name) : each.name === own.name,
  );
  if (other !== undefined) {
    return cannotHeal(
      own,
      `it has the address ${address}, but the cluster lists ${other.name} at ${other.address}. ` +
        `Check that ${leader.listed.address} is a member of its own cluster. Then correct the ` +
        `settings, or remove member ${other.memberId}`,
    );
  }
  const lastId = former?.memberId ?? healingId;
  const wasVoter = former !== undefined && former.role !== 'learner';
  const role = wasVoter || lastId === undefined || isMeantToVote(lastId) ? 'voter' : 'learner';
  if (former === undefined) return { kind: 'change', former, role };
  const reason = `member ${former.memberId} has this name, and may still be running`;
  if (former.isActive) return { kind: 'wait', reason };
  const fact = `${former.memberId} is silent in term ${list.term}`;
  return { kind: 'change', former, role, once: { fact, forMs: CONFIRM_MS, reason } };
}
