/** Checks a log before it is opened: whether it is intact, and what state it depends on. */
import { assert } from '../../base/assert';
import type { Index, Term } from '../core';
import type { History } from '../core/history';
import { Lineage } from '../core/lineage';
import { recoverLog } from './recover';
import type { WalOptions } from './wal';

/** The bounds and hard state of a log on disk. */
export interface LogExtent {
  /** The state machine must have everything before it. */
  readonly firstIndex: Index;
  readonly lastIndex: Index;
  /** The term of the entry at `lastIndex`. */
  readonly lastTerm: Term;
  readonly term: Term;
  readonly commitIndex: Index;
  /** Whether any entry changes the membership. */
  readonly hasConfChange: boolean;
  /** @internal */
  readonly logId: string;
  /** @internal */
  readonly history: History;
}

/**
 * Reads the whole log, assuming nothing about the state machine; undefined if there is no log.
 * Fails as `openWal` would, mainly with `RAFT_LOG_DAMAGED`.
 */
export async function readLogExtent(
  options: Pick<WalOptions, 'disk' | 'directory' | 'clusterId' | 'memberId' | 'logger'>,
): Promise<LogExtent | undefined> {
  const { disk, directory, clusterId, memberId, logger } = options;
  const found = await recoverLog({
    disk,
    directory,
    clusterId,
    memberId,
    logger,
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
  // Released entries are committed, whatever the hard state says.
  const committed = Math.max(commitIndex, firstIndex - 1) as Index;
  const history = {
    term,
    isLeader: false,
    commitIndex: committed,
    commitTerm: log.termAt(committed) as Term,
    starts: new Lineage(found.termStarts).startsUpTo(lastTerm),
  };
  const logId = found.segments.at(-1)?.header.logId ?? '';
  return { firstIndex, lastIndex, lastTerm, term, commitIndex, hasConfChange, logId, history };
}
