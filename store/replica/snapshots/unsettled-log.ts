/**
 * Tells whether a member's state may lack acknowledged writes that are in its own log. A follower
 * learns of a commit after the leader's client does, and without a leader it never does (S90).
 */
import type { RaftNode } from '../../../raft';

/** `lastTerm` gives the term of the log's last entry. Call this before the node starts. */
export function watchUnsettledLog(
  node: Pick<RaftNode, 'status' | 'onLeadershipChange'>,
  lastTerm: () => number,
): () => boolean {
  let ledTerm: number | undefined;
  node.onLeadershipChange(() => {
    const { role, term } = node.status();
    if (role === 'leader') ledTerm = term;
  });
  return () => {
    const { leaderId, lastIndex, appliedIndex } = node.status();
    // The last leader has acknowledged only what it has applied.
    return leaderId === undefined && lastIndex > appliedIndex && lastTerm() !== ledTerm;
  };
}
