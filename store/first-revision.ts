/** Chooses the revision at which a restored store starts. */
import { CommandError } from '../base/failure';
import type { Revision } from './kv';
import { BUMP_REVISION } from './limits';

/** Without either, the revision is raised by {@link BUMP_REVISION}. */
export interface RevisionSettings {
  /** What to add to the snapshot's revision. 0 continues at it, with its history. */
  readonly bumpRevision?: number | undefined;
  /** The time of the restore, which must be the same for all members. */
  readonly restoredAtMs?: number | undefined;
}

const CLOCK_DISTANCE_MAX_MS = 24 * 3_600_000;

/** A time that is over a day from the clock is mistyped, or left over from an earlier restore. */
export function isCurrentTime(restoredAtMs: number, nowMs: number): boolean {
  return Math.abs(restoredAtMs - nowMs) <= CLOCK_DISTANCE_MAX_MS;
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
      ? "This machine's clock is too far in the future for a restore. Correct it."
      : `Revision ${saved} plus ${bumpRevision ?? BUMP_REVISION} exceeds the maximum revision: ` +
          'choose a smaller bump.',
  );
}
