/** Decides which backups belong to a cluster, and which may be deleted or replaced (S69, S91). */
import { assert } from '../../base/assert';
import { compareFoundings, type LogMarks } from '../../store/founding';

/** What these decisions need to know of a backup that has the cluster's ID. */
export interface JudgedBackup {
  readonly revision: number;
  readonly logs: LogMarks;
}

/** Which state of which store a backup has. */
export interface BackupIdentity extends JudgedBackup {
  readonly clusterId: string;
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
    if (!isBlank(backup) && compareFoundings([...known], backup.logs) !== 'same') continue;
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
  // Its revision catches up, so the two backups around such a fall stay for good: the first has the
  // lost writes, and the second is the only record of the fall.
  const revisions = [...own, newest].map(({ revision }) => revision);
  const fallsAfter = (at: number): boolean => (revisions[at] ?? 0) > (revisions[at + 1] ?? 0);
  return surplus.filter(
    ({ revision }, at) => revision <= newest.revision && !fallsAfter(at) && !fallsAfter(at - 1),
  );
}

/**
 * Whether `newer` is the same or a later state of the store that `older` is from. The cluster ID
 * alone does not show that: a store that starts empty from the same settings has it again.
 */
export function supersedes(newer: BackupIdentity, older: BackupIdentity): boolean {
  if (newer.clusterId !== older.clusterId || newer.revision < older.revision) return false;
  // A store in memory has no log, and each of its saves would otherwise leave a file.
  const areInMemory = newer.logs.length === 0 && older.logs.length === 0;
  return areInMemory || isBlank(older) || compareFoundings(newer.logs, older.logs) === 'same';
}

/** Taken in a cluster's first moment. Whichever founding that was, nothing is lost with it. */
function isBlank({ revision, logs }: JudgedBackup): boolean {
  return logs.length === 0 && revision <= EMPTY_REVISION;
}
