/**
 * Decides when a membership change may be proposed. A change takes effect when it is *applied*
 * (R52), at a different time on each member. Quorums still overlap, because the log never holds a
 * second change until the first is known to be committed:
 *
 *   - A leader proposes a change only after applying the previous one (R51) and all inherited
 *     entries (R50). So the append that carries a change also commits the previous one.
 *   - A member does not campaign while it knows of a committed, unapplied change (R10). So a
 *     candidate is at most one step behind the newest configuration in use.
 *
 * The other guards protect availability (R57, R58). The leader runs all of them. A forwarded change
 * that fails one becomes an empty entry, since forwarded proposals get no response.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import {
  isJoint,
  LEAVE_JOINT,
  nextConfState,
  type ConfChange,
  type ConfStateRefusal,
} from './conf-change';
import { decodeConfChange, encodeConfChange } from './conf-change-codec';
import type { Proposal } from './message';
import { isQuorum, type VoterSets } from './quorum';
import { hasCommittedInTerm } from './read-index';
import { appendProposals } from './replication';
import type { RaftState } from './state';
import type { ConfState, MemberId } from './types';

/** Why a change was not proposed. The first two reasons are transient. */
export type ConfChangeRefusal =
  /** The leader has yet to apply its inherited entries or to commit one of its own (R50). */
  | 'inheritedEntries'
  /**
   * The previous change is not applied yet (R51). Two changes at once could have disjoint quorums.
   */
  | 'unappliedChange'
  /**
   * The id of a removed member cannot be reused (R56). The new member would not know that id's
   * votes.
   */
  | 'memberIdUsed'
  /** The recently active voters are no quorum of the old or of the new configuration (R57). */
  | 'quorumUnreachable'
  /** A new voter lacks too much of the log (R58): add it as a learner first, then wait. */
  | 'notCaughtUp'
  | ConfStateRefusal;

/** Why this leader may not propose the change now; undefined if it may. */
export function confChangeRefusal(
  state: RaftState,
  change: ConfChange,
): ConfChangeRefusal | undefined {
  assert(state.role === 'leader', 'a leader judges changes', { role: state.role });
  if (!hasAppliedInherited(state)) return 'inheritedEntries';
  if (hasUnappliedChange(state)) return 'unappliedChange';
  const { confState } = state.tracker;
  const next = nextConfState(confState, change);
  if (next.kind === 'refused') return next.reason;
  if (learnersOf(state, next.confState) > state.config.maxLearners) {
    // A lowered `maxLearners` must not block changes that add no learner.
    if (learnersOf(state, next.confState) > learnersOf(state, confState)) return 'tooManyLearners';
  }
  for (const { kind, memberId } of change.changes) {
    if (kind !== 'remove' && state.isRemovedMember(memberId)) return 'memberIdUsed';
  }
  const reason = state.config.isStrictReconfigOn
    ? strictRefusal(state, change, next.confState)
    : undefined;
  if (reason === undefined) markPromotion(state, change);
  return reason;
}

/** Checks that the cluster would stay available after the change (R57, R58). */
function strictRefusal(
  state: RaftState,
  change: ConfChange,
  next: ConfState,
): ConfChangeRefusal | undefined {
  for (const { kind, memberId } of change.changes) {
    if (kind === 'addVoter' && !isCaughtUp(state, memberId)) return 'notCaughtUp';
  }
  return isReachable(state, state.tracker.confState) && isReachable(state, next)
    ? undefined
    : 'quorumUnreachable';
}

function markPromotion(state: RaftState, change: ConfChange): void {
  if (!change.changes.some(({ kind }) => kind === 'addVoter')) return;
  const isSilent = (id: MemberId): boolean => !isHeard(state, id);
  if (state.tracker.confState.voters.some(isSilent)) mark('promote while partitioned');
}

/** Replaces each forwarded membership change that is not allowed with an empty entry (R51). */
export function admitForwarded(
  state: RaftState,
  proposals: readonly Proposal[],
): readonly Proposal[] {
  let changes = 0;
  return proposals.map((proposal) => {
    if (proposal.kind !== 'confChange') return proposal;
    if (changes === 0 && forwardedRefusal(state, proposal.data) === undefined) {
      changes += 1;
      return proposal;
    }
    mark('forwarded configuration change became an empty entry');
    return { kind: 'normal', data: new Uint8Array(0) };
  });
}

/**
 * Proposes leaving a joint configuration with `autoLeave`, even if an earlier leader entered it
 * (R52, etcd issue 12136). Exempt from the uncommitted limit (R30), since the cluster may need this
 * entry to commit again.
 */
export function maybeLeaveJoint(state: RaftState): void {
  const { confState } = state.tracker;
  if (state.role !== 'leader' || !confState.autoLeave || !isJoint(confState)) return;
  // The entry would delay the transfer, and the next leader can append it.
  if (state.transfer !== undefined) return;
  if (!hasAppliedInherited(state) || hasUnappliedChange(state)) return;
  if (state.confChangeIndex === 0) mark('automatic leave after leader change');
  appendProposals(state, [{ kind: 'confChange', data: encodeConfChange(LEAVE_JOINT) }]);
}

/** Guards against the single-server change bug (Ongaro, 2015), adapted to apply time (R50). */
function hasAppliedInherited(state: RaftState): boolean {
  return state.log.appliedIndex >= state.termStartIndex - 1 && hasCommittedInTerm(state);
}

/** Whether the leader has yet to apply the last change that it appended (R51). */
function hasUnappliedChange(state: RaftState): boolean {
  return state.confChangeIndex > state.log.appliedIndex;
}

function forwardedRefusal(
  state: RaftState,
  data: Uint8Array,
): ConfChangeRefusal | 'malformed' | undefined {
  try {
    return confChangeRefusal(state, decodeConfChange(data));
  } catch (error) {
    if (error instanceof RangeError) return 'malformed';
    throw error;
  }
}

/** Counts permanent learners. With future voters, one learner could block every replacement. */
function learnersOf(state: RaftState, { learners, learnersNext }: ConfState): number {
  return [...learners, ...learnersNext].filter((id) => !state.isMeantToVote(id)).length;
}

/** Whether `id` has enough of the log to vote without stalling the quorum (R58). */
function isCaughtUp(state: RaftState, id: MemberId): boolean {
  const match = state.tracker.progressOf(id)?.match ?? 0;
  return match * 100 >= state.log.lastIndex * state.config.learnerReadyPercent;
}

/** Whether the voters active within the last two quorum checks form a quorum (R57). */
function isReachable(state: RaftState, confState: ConfState): boolean {
  const voters: VoterSets = { incoming: confState.voters, outgoing: confState.votersOutgoing };
  return isQuorum(voters, (id) => isHeard(state, id));
}

function isHeard(state: RaftState, id: MemberId): boolean {
  const progress = state.tracker.progressOf(id);
  return (
    id === state.config.id ||
    progress?.isRecentlyActive === true ||
    progress?.wasRecentlyActive === true
  );
}
