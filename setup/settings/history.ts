/** Turns the compaction settings into the history that a replica keeps. */
import { parseDurationNanos } from '../../base/encoding/go-duration';
import { CommandError } from '../../base/failure';
import type { ReplicaConfig } from '../../store/replica';
import type { DataOptions } from './options';

type History = Pick<ReplicaConfig, 'historyKeptMs' | 'historyKeptRevisions' | 'compactEveryMs'>;

const HOUR_MS = 3_600_000;
const REVISION_MODE_EVERY_MS = 300_000;
/** The compactor wakes ten times per period. */
const KEPT_MS_MIN = 1_000;

/** The default of `--undelete-retention`. */
export const UNDELETE_KEPT_MS = HOUR_MS;

/** Reads mode and retention as etcd does. Throws a `CommandError` if the settings conflict. */
export function historyOf(options: DataOptions): History {
  const { autoCompactionMode: mode, autoCompactionRetention: retention } = options;
  const { compactionKeepRevisions } = options;
  if (retention === undefined) {
    if (mode !== undefined) {
      throw new CommandError('--auto-compaction-mode requires --auto-compaction-retention.');
    }
    return compactionKeepRevisions === undefined
      ? {}
      : { historyKeptRevisions: compactionKeepRevisions };
  }
  if (compactionKeepRevisions !== undefined) {
    throw new CommandError(
      'Set --auto-compaction-retention or --compaction-keep-revisions, not both.',
    );
  }
  const count = /^\d{1,15}$/.test(retention) ? Number(retention) : undefined;
  if (count === 0) return { historyKeptMs: 0 };
  if (mode === 'revision') {
    if (count !== undefined)
      return { historyKeptRevisions: count, compactEveryMs: REVISION_MODE_EVERY_MS };
    throw invalid('a number of revisions in the mode revision', retention);
  }
  const ms = count === undefined ? Number(parseDurationNanos(retention)) / 1e6 : count * HOUR_MS;
  if (!(ms >= 0)) throw invalid('a number of hours or a time such as 30m', retention);
  if (ms === 0) return { historyKeptMs: 0 };
  const historyKeptMs = Math.max(ms, KEPT_MS_MIN);
  return { historyKeptMs, compactEveryMs: Math.min(historyKeptMs, HOUR_MS) };
}

function invalid(expected: string, retention: string): CommandError {
  return new CommandError(`--auto-compaction-retention must be ${expected}, got "${retention}".`);
}
