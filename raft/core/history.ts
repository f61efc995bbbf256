/**
 * Compares two members' logs by their summaries, also where the entries are long released (R72).
 * Two logs have diverged only if a member has lost durable state. These prove it:
 *
 *   - Both have entries of one term, but from different elections. Even uncommitted ones count,
 *     since Raft would take them for the same entries, and never replace them.
 *   - One lacks the other's last committed entry, although it has committed as far, or leads a term
 *     that is at least the other's (Raft §3.6.3).
 *
 * Other uncommitted entries prove nothing, and a leader replaces them as usual.
 */
import { RAFT_LIMITS } from '../limits';
import type { TermStart } from './lineage';
import type { Position } from './position';
import type { RaftState } from './state';
import type { Index, Term } from './types';

/** A summary of a member's log at some moment. It may be compared at any later time. */
export interface History {
  /** The member's current term. */
  readonly term: Term;
  readonly isLeader: boolean;
  readonly commitIndex: Index;
  readonly commitTerm: Term;
  /** Newest first, from the term of the last entry on, without a gap. Older ones are unknown. */
  readonly starts: readonly TermStart[];
}

/** Summarizes the log, including the entries that are not stored yet. */
export function historyOf({ term, role, log, lineage }: RaftState): History {
  return {
    term,
    isLeader: role === 'leader',
    commitIndex: log.commitIndex,
    commitTerm: log.termAt(log.commitIndex) as Term,
    starts: lineage?.startsUpTo(log.lastPosition.term) ?? [],
  };
}

/** The proof that two logs have diverged, in a few words; undefined without one. */
export function findSplit(a: History, b: History): string | undefined {
  const ids = new Map(a.starts.map(({ term, id }) => [term, id]));
  const twice = b.starts.findLast(({ term, id }) => (ids.get(term) ?? id) !== id);
  if (twice !== undefined) return `term ${twice.term} has two leaders`;
  return findLostCommit(a, b) ?? findLostCommit(b, a);
}

/**
 * Whether `other` has gone through so many terms that it has forgotten that of the last entry
 * which `own` has committed. Nothing then shows whether it has that entry. A member that does not
 * know that term's start either, as with a log of 0.9.0 or older, never had such a proof.
 */
export function isBeyondRecall(own: History, other: History): boolean {
  const recalls = ({ starts }: History): boolean =>
    starts.some(({ term }) => term <= own.commitTerm);
  const termsSince = (other.starts[0]?.term ?? 0) - own.commitTerm;
  return termsSince >= RAFT_LIMITS.termStartsMax && recalls(own) && !recalls(other);
}

function findLostCommit(keeper: History, other: History): string | undefined {
  const { commitIndex: index, commitTerm: term } = keeper;
  const mustHaveIt = index <= other.commitIndex || (other.isLeader && other.term >= keeper.term);
  if (!mustHaveIt || mayHave(other, { index, term })) return undefined;
  return `only one of them has committed entry ${index} of term ${term}`;
}

/** For a committed index, or any index of a leader, whose last term has no end yet. */
function mayHave(history: History, { index, term }: Position): boolean {
  const { commitIndex, commitTerm, starts } = history;
  if (index === commitIndex) return term === commitTerm;
  const start = starts.find((each) => each.index <= index);
  if (start !== undefined) return term === start.term;
  // The entry is older than all known starts, so only the order of terms is left to check.
  const oldest = starts.at(-1);
  if (oldest === undefined) return index > commitIndex || term <= commitTerm;
  return index === oldest.index - 1 ? term === oldest.previousTerm : term <= oldest.previousTerm;
}
