/**
 * Error messages for rejected membership changes. Each names the change, the rule and values that
 * prevent it, and the remedy.
 */
import { hostsOf } from '../../../base/peer-address';
import { storeError, type StoreError } from '../../errors';
import { isMeantToVote } from '../../member-id';
import type { MemberInfo, MemberList } from '../../membership';
import type { ConfChangeRefusal } from '../../../raft';
import type { ChangeVerdict, MemberChange } from '../../../raft/service';

/** The requested change. */
export interface WantedChange {
  readonly verb: 'add' | 'promote' | 'remove';
  readonly member: { readonly memberId: string; readonly name: string };
}

/** The members and limits that the rules were checked against. */
export interface RefusalContext {
  readonly list: MemberList;
  readonly learnerReadyPercent: number;
  readonly maxLearners: number;
}

/** Describes a member's replication progress, for errors and progress output. */
export function describeLag({ lastIndex }: MemberList, { matchIndex = 0 }: MemberInfo): string {
  const percent = lastIndex === 0 ? 100 : Math.floor((matchIndex / lastIndex) * 100);
  return `it has ${matchIndex} of ${lastIndex} entries (${percent} %)`;
}

/** Why the member table or the address does not allow a change; undefined if they do. */
export function conflictOf(verdict: ChangeVerdict, change: MemberChange): string | undefined {
  switch (verdict.kind) {
    case 'inEffect':
      return undefined;
    case 'allowed':
      // All members dial it as soon as the change is applied.
      return 'address' in change && !hostsOf(change.address).every(isDialable)
        ? `the address must be host:port, got ${change.address}`
        : undefined;
    case 'notMember':
      return 'member not found';
    case 'removed':
      return change.kind === 'add'
        ? `ID ${change.memberId} belonged to the removed member ${verdict.other.name} and ` +
            'cannot be reused. Add it with a new ID and a new directory'
        : 'it was removed, and its ID cannot be reused';
    case 'idTaken':
      return `ID ${change.memberId} belongs to another member`;
    case 'nameTaken':
      return `a member with that name already exists (ID ${verdict.other.memberId})`;
    case 'addressTaken':
      return `${verdict.other.name} already has the address ${verdict.other.address}`;
  }
}

function isDialable(address: string): boolean {
  return /^[^/?#@]+:\d+$/.test(address) && URL.canParse(`ws://${address}/`);
}

/** The store error for a change that Raft rejected. */
export function refusalError(
  reason: ConfChangeRefusal,
  wanted: WantedChange,
  context: RefusalContext,
): StoreError {
  const { verb, member } = wanted;
  const condition = conditionOf(reason, wanted, context);
  const passes = reason === 'inheritedEntries' || reason === 'unappliedChange';
  return storeError(
    passes ? 'STORE_MEMBER_BUSY' : 'STORE_MEMBER_REFUSED',
    `Cannot ${verb} ${member.name}: ${condition}`,
    { details: { reason, memberId: member.memberId } },
  );
}

function conditionOf(
  reason: ConfChangeRefusal,
  { member }: WantedChange,
  context: RefusalContext,
): string {
  switch (reason) {
    case 'inheritedEntries':
      return 'the new leader is still applying entries of earlier terms; try again shortly';
    case 'unappliedChange':
    case 'joint':
    case 'notJoint':
      return 'another membership change is in progress; try again shortly';
    case 'memberIdUsed':
      return `member ID ${member.memberId} cannot be reused; add it with a new ID`;
    case 'quorumUnreachable':
      return quorumCondition(context.list);
    case 'notCaughtUp':
      return lagCondition(context, member.memberId);
    case 'noVoters':
      return 'it is the last voter';
    case 'tooManyVoters':
      return `there are already ${votersOf(context.list).length} voters; remove one first`;
    case 'tooManyLearners':
      return learnersCondition(context);
    case 'memberTwice':
    case 'alreadyVoter':
    case 'alreadyLearner':
    case 'notMember':
      return `its role does not allow this (${reason}); see keelson member list`;
  }
}

function quorumCondition(list: MemberList): string {
  const voters = votersOf(list);
  const heard = voters.filter(({ isActive }) => isActive);
  const silent = voters.filter(({ isActive }) => !isActive).map(({ name }) => name);
  return (
    `the cluster would lose quorum. ${heard.length} of ${voters.length} voters are active ` +
    `(unreachable: ${silent.join(', ')}). Restart or remove an unreachable member first`
  );
}

function lagCondition({ list, learnerReadyPercent }: RefusalContext, memberId: string): string {
  const member = list.members.find((each) => each.memberId === memberId);
  const lag =
    member === undefined ? 'its replication progress is unknown' : describeLag(list, member);
  if ((member?.matchIndex ?? 0) * 100 >= list.lastIndex * learnerReadyPercent) {
    return 'writes would have to wait for its backlog; wait until it has caught up';
  }
  const snapshot = member?.isSnapshotting === true ? ' and is receiving a snapshot' : '';
  return (
    `${lag}${snapshot}, and promotion requires ${learnerReadyPercent} %; wait until it has ` +
    'caught up'
  );
}

function learnersCondition({ list, maxLearners }: RefusalContext): string {
  const names = list.members
    .filter(({ role, memberId }) => role === 'learner' && !isMeantToVote(memberId))
    .map(({ name }) => name);
  return (
    `there are already ${names.length} learners (${names.join(', ')}) and the limit is ` +
    `${maxLearners}; promote or remove one first`
  );
}

function votersOf({ members }: MemberList): readonly MemberInfo[] {
  return members.filter(({ role }) => role === 'voter');
}
