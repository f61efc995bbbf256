/** Chooses the revision at which a restored store starts. */
import { CommandError } from '../../base/failure';
import type { Revision } from '..';
import { BUMP_REVISION } from '../limits';

/** Without either, the revision is raised by {@link BUMP_REVISION}. */
export interface RevisionSettings {
  /** What to add to the snapshot's revision. 0 continues at it, with its history. */
  readonly bumpRevision?: number | undefined;
  /** The time of the restore, which must be the same for all members. */
  readonly restoredAtMs?: number | undefined;
}

/**
 * No store makes a revision per microsecond. So the time is above all that the lost store has
 * issued, even if that was itself restored from this snapshot. A clock that is behind is of no use.
 */
export function firstRevision(saved: Revision, settings: RevisionSettings): Revision {
  const { bumpRevision, restoredAtMs = 0 } = settings;
  const byTime = Math.floor(restoredAtMs) * 1000;
  const isByTime = bumpRevision === undefined && byTime > saved;
  const revision = isByTime ? byTime : saved + (bumpRevision ?? BUMP_REVISION);
  if (Number.isSafeInteger(revision)) return revision as Revision;
  throw new CommandError(
    isByTime
      ? `${new Date(restoredAtMs).toISOString()} is too far in the future for a restore.`
      : `Revision ${saved} plus ${bumpRevision ?? BUMP_REVISION} exceeds the maximum revision: ` +
          'choose a smaller bump.',
  );
}
