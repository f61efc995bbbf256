/** Decides which backups belong to a running cluster, and which of those may be deleted (S69). */
import { assert } from '../../../base/assert';
import { compareFoundings, type LogMarks } from '../../../store/founding';

/** What these decisions need to know of a backup that has the cluster's ID. */
export interface JudgedBackup {
  readonly revision: number;
  readonly logs: LogMarks;
}

/** A store that has never been written to is at this revision. */
export const EMPTY_REVISION = 1;

/**
 * The backups of the founding with `logs`, from a list that has the oldest first. Members are
 * replaced over time, so a backup may share a log only with a later one of the same founding.
 */
export function ofFounding<T extends JudgedBackup>(
  logs: LogMarks,
  backups: readonly T[],
): readonly T[] {
  const known = new Set(logs);
  const own: T[] = [];
  for (const backup of backups.toReversed()) {
    // Taken in a cluster's first moment. Whichever that was, nothing is lost with it.
    const isBlank = backup.logs.length === 0 && backup.revision <= EMPTY_REVISION;
    if (!isBlank && compareFoundings([...known], backup.logs) !== 'same') continue;
    for (const mark of backup.logs) known.add(mark);
    own.unshift(backup);
  }
  return own;
}

/** The backups to delete, so that `keep` of the founding remain with `newest` among them. */
export function displacedBy<T extends JudgedBackup>(
  newest: JudgedBackup,
  older: readonly T[],
  keep: number,
): readonly T[] {
  assert(keep >= 1, 'the newest backup is kept', { keep });
  const own = ofFounding(newest.logs, older);
  const surplus = own.slice(0, Math.max(0, own.length + 1 - keep));
  // A cluster that was started from old copies of its directories has the same logs, but less data.
  return surplus.filter(({ revision }) => revision <= newest.revision);
}
