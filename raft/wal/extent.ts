/** Looks at a log before it is opened: is it whole, and what does it need of the state machine? */
import { assert } from '../../base/assert';
import type { Index, Term } from '../core';
import { recoverLog } from './recover';
import type { WalOptions } from './wal';

/** What a log says of itself. */
export interface LogExtent {
  /** The state machine must have everything before it. */
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  /** Of the entry there. */
  readonly lastTerm: Term;
  readonly term: Term;
  readonly commitIndex: Index;
  /** Whether any entry changes the membership. */
  readonly hasConfChange: boolean;
}

/**
 * Reads a log to its end, as an opening does that may not count on the state machine; undefined if
 * there is none. Fails as the opening would, with `RAFT_LOG_DAMAGED` above all.
 */
export async function readLogExtent(
  options: Pick<WalOptions, 'disk' | 'directory' | 'clusterId' | 'memberId' | 'logger'>,
): Promise<LogExtent | undefined> {
  const { disk, directory, clusterId, memberId, logger } = options;
  const found = await recoverLog({
    ...{ disk, directory, clusterId, memberId, logger },
    releasedIndex: 0 as Index,
    durableAppliedIndex: 0 as Index,
    catchUpBytes: 0,
  });
  if (found === undefined) return undefined;
  const { log, hardState } = found;
  const { term, commitIndex } = hardState;
  const lastIndex = log.lastIndex();
  const lastTerm = log.termAt(lastIndex);
  assert(lastTerm !== undefined, 'a log knows the term of its end', { lastIndex });
  const firstIndex = log.firstIndex();
  const hasConfChange =
    firstIndex <= lastIndex &&
    log
      .entries(firstIndex, (lastIndex + 1) as Index, Infinity)
      .some(({ kind }) => kind === 'confChange');
  return { firstIndex, lastIndex, lastTerm, term, commitIndex, hasConfChange };
}
