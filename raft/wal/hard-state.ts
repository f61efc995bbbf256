/** Merges hard states from different times, so that term and commit never decrease (R1). */
import type { HardState, Index, SnapshotMeta } from '../core';

/** The newer of the two, even if `given` is older and was overtaken by `held` (R67). */
export function newerHardState(held: HardState, given: HardState | undefined): HardState {
  if (given === undefined) return held;
  const commitIndex = Math.max(held.commitIndex, given.commitIndex) as Index;
  if (given.term < held.term) return { ...held, commitIndex };
  const vote = given.term > held.term ? given.vote : (given.vote ?? held.vote);
  return { term: given.term, vote, commitIndex };
}

/** Raises the commit index and term to a snapshot's. A higher term starts without a vote. */
export function coveringHardState(held: HardState, { index, term }: SnapshotMeta): HardState {
  const commitIndex = Math.max(held.commitIndex, index) as Index;
  return term > held.term ? { term, vote: undefined, commitIndex } : { ...held, commitIndex };
}
