/** What a sole voter has before it begins a term. Its backups are judged by that (S91). */
import type { Index, Wal } from '../../../raft';
import type { TermStart } from '../../../raft/core/lineage';
import { logMark } from '../membership/log-mark';

export interface SoleLog {
  readonly logMark: string;
  /** The state's revision. The state may have yet to apply the end of the log. */
  readonly revision: number;
  readonly lastIndex: number;
  /** Newest first. */
  readonly starts: readonly TermStart[];
  readonly termAt: (index: number) => number | undefined;
}

export function soleLogOf({ identity, log, lineage }: Wal, revision: number): SoleLog {
  const lastIndex = log.lastIndex();
  const lastTerm = log.termAt(lastIndex);
  return {
    logMark: logMark(identity),
    revision,
    lastIndex,
    starts: lastTerm === undefined ? [] : lineage.startsUpTo(lastTerm),
    termAt: (index) => log.termAt(index as Index),
  };
}
