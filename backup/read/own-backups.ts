/** Decides which backups may be deleted or replaced, and which a member lacks (S91). */
import { assert } from '../../base/assert';
import type { SoleLog } from '../../store/replica';
import { isAncestor, lineageAt, shareElection, type BackupLineage } from '../file/lineage';

/** What these decisions need to know of a backup that has the cluster's ID. */
export interface JudgedBackup {
  /** Absent up to 0.10.0. Nothing then shows which history it is of. */
  readonly lineage?: BackupLineage | undefined;
}

/** Which state of which store a backup has. */
export interface BackupIdentity extends JudgedBackup {
  readonly clusterId: string;
}

/** The last entry that a backup includes. */
export interface BackupPosition extends JudgedBackup {
  readonly revision: number;
  readonly index: number;
  readonly term: number;
}

/** A store that has never been written to is at this revision. */
export const EMPTY_REVISION = 1;

/** Whether `newer` is known to be the same or a later state of the history that `older` is from. */
export function supersedes(newer: BackupIdentity, older: BackupIdentity): boolean {
  return newer.clusterId === older.clusterId && continues(newer, older);
}

function continues({ lineage: newer }: JudgedBackup, { lineage: older }: JudgedBackup): boolean {
  return newer !== undefined && older !== undefined && isAncestor(older, newer);
}

/**
 * The backups to delete, so that `keep` of the history of `newest` remain. `older` has the oldest
 * first. A lineage has only the last terms, so an ancestor may be known only to a later one.
 */
export function displacedBy<T extends JudgedBackup>(
  newest: JudgedBackup,
  older: readonly T[],
  keep: number,
): readonly T[] {
  assert(keep >= 1, 'the newest backup is kept', { keep });
  const own: T[] = [];
  for (const backup of older.toReversed()) {
    if ([newest, ...own].some((later) => continues(later, backup))) own.push(backup);
  }
  return own.slice(keep - 1).reverse();
}

/**
 * Whether a backup of a sole member's own log shows that the member is on an old copy. After a
 * fork, each side has writes of its own, as a copy has that runs beside its original.
 */
export function isAheadOf(backup: BackupPosition, member: SoleLog): boolean {
  const own = lineageAt(member.lastIndex, member.starts);
  const { lineage } = backup;
  if (own !== undefined && lineage !== undefined && shareElection(own, lineage)) {
    return own.index < lineage.index && isAncestor(own, lineage);
  }
  // One of them has no lineage, too many terms lie between them, or a repair has begun a new log.
  if (backup.revision <= member.revision) return false;
  const isOtherElection =
    lineage !== undefined && member.starts.some((it) => it.term === backup.term);
  // After a crash, the state may have yet to apply what the backup has.
  return isOtherElection || member.termAt(backup.index) !== backup.term;
}
