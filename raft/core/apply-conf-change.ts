/** Applies a membership change. A change takes effect on a member when it applies it (R52). */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import { maybeLeaveJoint } from './membership';
import { confirmRounds } from './read-index';
import { maybeCommit, sendAppends } from './replication';
import { becomeFollower } from './roles';
import type { RaftState } from './state';
import { abortTransfer } from './transfer';
import type { ConfState, Index } from './types';

/** Sets the configuration and advances the applied index to `index` in the same step. */
export function applyConfChange(state: RaftState, confState: ConfState, index: Index): void {
  const { log, tracker } = state;
  if (log.pendingSnapshot !== undefined) {
    // The entry was handed out before the snapshot arrived, whose configuration wins (R42).
    assert(index <= log.pendingSnapshot.index, 'what follows a snapshot is applied after it');
    log.appliedTo(index);
    return;
  }
  assert(index > log.appliedIndex, 'a change is applied once (R32)', { index });
  // A member never campaigns while it knows of a committed, unapplied change (R10). It would count
  // votes under an obsolete configuration.
  assert(state.role === 'follower' || state.role === 'leader', 'no campaign meets a change (R10)', {
    role: state.role,
  });
  // Send the commit index to the old configuration first: removed members learn of their removal,
  // and the rest learn of the commit before a removed leader steps down (R54).
  if (state.role === 'leader') sendAppends(state);
  log.appliedTo(index);
  tracker.restore(confState, (log.lastIndex + 1) as Index);
  if (state.role === 'leader') leadOn(state);
}

function leadOn(state: RaftState): void {
  const { id } = state.config;
  if (!state.tracker.isVoter(id)) {
    mark('leader removed itself');
    becomeFollower(state, state.term, undefined);
    return;
  }
  const targetId = state.transfer?.targetId;
  if (targetId !== undefined && !state.tracker.voters.incoming.includes(targetId)) {
    abortTransfer(state);
  }
  // The new quorum may already commit entries or confirm reads, and new members need appends.
  maybeCommit(state);
  confirmRounds(state);
  state.isAppendDue = true;
  maybeLeaveJoint(state);
}
