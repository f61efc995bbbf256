/**
 * Keeps a quorum from depending on a learner that is far behind (R58). The core's share of the log
 * cannot tell that: a snapshot gives a learner 90 % of an old log at once, and a member takes no
 * more entries while it has a backlog to apply.
 */
import type { ConfChange, MemberId, ProgressStatus, RaftStatus } from '../core';

/** A member that lacks no more entries is current, even before the next sample shows that. */
const CURRENT_LAG_MAX = 1_000;

/** Whether the change promotes a member that is far behind, so that writes would wait for it. */
export function wouldStall(
  { changes }: ConfChange,
  status: Pick<RaftStatus, 'id' | 'commitIndex' | 'confState' | 'progress'>,
  keepsUp: (id: MemberId) => boolean,
): boolean {
  const voters = new Set(status.confState.voters);
  for (const { kind, memberId } of changes) {
    if (kind === 'addVoter') voters.add(memberId);
    else voters.delete(memberId);
  }
  const isBehind = ({ id, match, unapplied }: ProgressStatus): boolean =>
    !keepsUp(id) && (unapplied > 0 || status.commitIndex - match > CURRENT_LAG_MAX);
  const next = status.progress.filter(({ id }) => voters.has(id));
  const able = next.filter(
    (each) => each.id === status.id || (each.isRecentlyActive && !isBehind(each)),
  );
  return next.some((each) => each.isLearner && isBehind(each)) && 2 * able.length <= voters.size;
}
