/**
 * Membership changes and the configurations they produce (Raft §4.1 single changes, §4.3 joint
 * consensus). Pure: every member computes the same result from the same log, and a change rejected
 * here is a no-op entry.
 *
 *     simple:  C ──change──> C'                           at most one voter differs
 *     joint:   C ──enter──> (C', C) ──leave──> C'         any number of voters differs
 *
 * While joint, decisions need a majority of both halves (R53), and nothing but leaving is allowed.
 * `membership.ts` decides whether a change may be proposed *now*.
 */
import { assertNever } from '../../base/assert';
import { RAFT_LIMITS } from '../limits';
import type { ConfState, MemberId } from './types';

/** The operation that a change performs on one member. */
export type ConfChangeKind =
  /** A voter: new, or promoted from learner. */
  | 'addVoter'
  /** A learner (Raft §4.2.1): new, or demoted from voter. */
  | 'addLearner'
  | 'remove';

/** One operation on one member, within a {@link ConfChange}. */
export interface MemberChange {
  readonly kind: ConfChangeKind;
  readonly memberId: MemberId;
}

/** Whether a change goes through joint consensus, and how it leaves it. */
export type ConfChangeTransition =
  /** Simple if at most one voter differs, else joint and left automatically. */
  | 'auto'
  /** Joint, left automatically as soon as it is applied. */
  | 'implicit'
  /** Joint, left by a separate change. */
  | 'explicit';

/** The content of an entry of kind `confChange`. Without `changes` it leaves joint consensus. */
export interface ConfChange {
  readonly transition: ConfChangeTransition;
  readonly changes: readonly MemberChange[];
  /** Opaque to raft: the state machine's record of the members concerned. */
  readonly context: Uint8Array;
}

/** Leaves joint consensus. */
export const LEAVE_JOINT: ConfChange = {
  transition: 'auto',
  changes: [],
  context: new Uint8Array(0),
};

/** Why a change is invalid for the current configuration. */
export type ConfStateRefusal =
  /** The configuration is joint; the only valid change is to leave it. */
  | 'joint'
  /** There is no joint configuration to leave. */
  | 'notJoint'
  /** One member is named twice. */
  | 'memberTwice'
  | 'alreadyVoter'
  | 'alreadyLearner'
  | 'notMember'
  /** The change would remove the last voter. */
  | 'noVoters'
  | 'tooManyVoters'
  | 'tooManyLearners';

/** The configuration that results from a change, or the reason for rejecting it. */
export type NextConfState =
  | { readonly kind: 'changed'; readonly confState: ConfState }
  | { readonly kind: 'refused'; readonly reason: ConfStateRefusal };

/** Whether the configuration is joint, so that decisions need two majorities (Raft §4.3). */
export function isJoint(confState: ConfState): boolean {
  return confState.votersOutgoing.length > 0;
}

/** Every member once: voters of both halves, then learners. */
export function membersOf(confState: ConfState): readonly MemberId[] {
  const { voters, votersOutgoing, learners, learnersNext } = confState;
  return [...new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext])];
}

/** The configuration after `change`. Members stay in the order in which they were added. */
export function nextConfState(confState: ConfState, change: ConfChange): NextConfState {
  if (change.changes.length === 0) return leaveJoint(confState);
  if (isJoint(confState)) return refuse('joint');
  const voters = new Set(confState.voters);
  const learners = new Set(confState.learners);
  const seen = new Set<MemberId>();
  for (const each of change.changes) {
    if (seen.has(each.memberId)) return refuse('memberTwice');
    seen.add(each.memberId);
    const reason = applyOne(voters, learners, each);
    if (reason !== undefined) return refuse(reason);
  }
  if (voters.size === 0) return refuse('noVoters');
  if (voters.size > RAFT_LIMITS.votersMax) return refuse('tooManyVoters');
  if (learners.size > RAFT_LIMITS.learnersMax) return refuse('tooManyLearners');
  const next = { voters: [...voters], learners: [...learners] };
  const isSimple =
    change.transition === 'auto' && differingVoters(confState.voters, next.voters) <= 1;
  return isSimple
    ? changed({ ...next, votersOutgoing: [], learnersNext: [], autoLeave: false })
    : enterJoint(confState, next, change.transition !== 'explicit');
}

/** Applies one operation to the sets in place, or returns why it is invalid. */
function applyOne(
  voters: Set<MemberId>,
  learners: Set<MemberId>,
  { kind, memberId }: MemberChange,
): ConfStateRefusal | undefined {
  switch (kind) {
    case 'addVoter':
      if (voters.has(memberId)) return 'alreadyVoter';
      voters.add(memberId);
      learners.delete(memberId);
      return undefined;
    case 'addLearner':
      if (learners.has(memberId)) return 'alreadyLearner';
      learners.add(memberId);
      voters.delete(memberId);
      return undefined;
    case 'remove':
      return voters.delete(memberId) || learners.delete(memberId) ? undefined : 'notMember';
    default:
      return assertNever(kind);
  }
}

/** A demoted voter still votes in the outgoing half, so it waits in `learnersNext`. */
function enterJoint(
  confState: ConfState,
  next: Pick<ConfState, 'voters' | 'learners'>,
  autoLeave: boolean,
): NextConfState {
  const outgoing = new Set(confState.voters);
  return changed({
    voters: next.voters,
    votersOutgoing: confState.voters,
    learners: next.learners.filter((id) => !outgoing.has(id)),
    learnersNext: next.learners.filter((id) => outgoing.has(id)),
    autoLeave,
  });
}

function leaveJoint(confState: ConfState): NextConfState {
  if (!isJoint(confState)) return refuse('notJoint');
  const { voters, learners, learnersNext } = confState;
  return changed({
    voters,
    votersOutgoing: [],
    learners: [...learners, ...learnersNext],
    learnersNext: [],
    autoLeave: false,
  });
}

/** The number of members that are voters in exactly one of the two configurations. */
function differingVoters(before: readonly MemberId[], after: readonly MemberId[]): number {
  const gone = before.filter((id) => !after.includes(id)).length;
  return gone + after.filter((id) => !before.includes(id)).length;
}

function changed(confState: ConfState): NextConfState {
  return { kind: 'changed', confState };
}

function refuse(reason: ConfStateRefusal): NextConfState {
  return { kind: 'refused', reason };
}
