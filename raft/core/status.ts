/** A member's status, for `keelson status`, metrics and tests. The protocol never reads it. */
import { assert } from '../../base/assert';
import type { RaftState } from './state';
import type { ConfState, Index, MemberId, Role, Term } from './types';

/** How a leader sees one member. */
export interface ProgressStatus {
  readonly id: MemberId;
  /** See `progress.ts`. */
  readonly state: 'probe' | 'replicate' | 'snapshotting';
  readonly match: Index;
  readonly next: Index;
  /** Committed entries up to `match` that it has yet to apply; 0 unless they are many. */
  readonly unapplied: number;
  readonly isLearner: boolean;
  /** Responded since the last quorum check but one: within one to two election timeouts. */
  readonly isRecentlyActive: boolean;
  /** The member needs entries that the log no longer has, so only a snapshot can help it. */
  readonly needsSnapshot: boolean;
}

/** A point-in-time copy of a member's Raft state. */
export interface RaftStatus {
  readonly id: MemberId;
  readonly term: Term;
  readonly vote: MemberId | undefined;
  readonly role: Role;
  readonly leaderId: MemberId | undefined;
  readonly commitIndex: Index;
  /** How far the cluster is known to have committed. Above `commitIndex` during a catch-up. */
  readonly clusterCommitIndex: Index;
  /** Handed to apply and acknowledged by it. */
  readonly appliedIndex: Index;
  readonly lastIndex: Index;
  /** The last index that is durable locally. */
  readonly stableIndex: Index;
  readonly confState: ConfState;
  /** Empty unless this member leads. */
  readonly progress: readonly ProgressStatus[];
}

/** Copies the status out of the core's state. */
export function statusOf(state: RaftState): RaftStatus {
  const { config, log, role, tracker } = state;
  return {
    id: config.id,
    term: state.term,
    vote: state.vote,
    role,
    leaderId: state.leaderId,
    commitIndex: log.commitIndex,
    clusterCommitIndex: Math.max(log.commitIndex, state.heardCommitIndex) as Index,
    appliedIndex: log.appliedIndex,
    lastIndex: log.lastIndex,
    stableIndex: log.stableIndex,
    confState: tracker.confState,
    progress: role === 'leader' ? tracker.memberIds.map((id) => progressStatus(state, id)) : [],
  };
}

function progressStatus({ tracker }: RaftState, id: MemberId): ProgressStatus {
  const progress = tracker.progressOf(id);
  assert(progress !== undefined, 'every member has a progress', { id });
  return {
    id,
    state: progress.flow.kind,
    match: progress.match,
    next: progress.next,
    unapplied: progress.unapplied,
    isLearner: tracker.isLearner(id),
    isRecentlyActive: progress.isRecentlyActive || progress.wasRecentlyActive,
    needsSnapshot: progress.flow.kind === 'snapshotting',
  };
}
