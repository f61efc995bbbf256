/** Gives the service on a node its leader's log. */
import { assert } from '../../base/assert';
import type { RawNode } from '../core';
import type { LeaderLog } from '../service';
import type { DiskHealth } from './disk-health';

/**
 * Creates a `LeaderLog`. `whileRunning` runs its function if the node runs, and schedules a turn.
 */
export function leaderLogOf(
  core: RawNode,
  disk: Pick<DiskHealth, 'refusal'>,
  whileRunning: (run: () => void) => void,
): LeaderLog {
  const leadsIn = (term: number): boolean => {
    const status = core.status();
    return status.role === 'leader' && status.term === term;
  };
  return {
    entriesAfter: (term, index) => (leadsIn(term) ? core.entriesAfter(index) : undefined),
    append: (term, data) => {
      if (!leadsIn(term) || disk.refusal(true) !== undefined) return undefined;
      let index: number | undefined;
      whileRunning(() => {
        const result = core.propose([{ kind: 'normal', data }]);
        if (result.kind !== 'appended') return;
        index = result.lastIndex;
        assert(leadsIn(term), 'an entry is appended in the term that it names', { term });
      });
      return index;
    },
    commitIndex: () => core.status().commitIndex,
  };
}
