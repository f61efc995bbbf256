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

/** Lua's clients print a number with 14 digits, so they would round a revision from here on. */
const SHORT_REVISIONS_END = 1e14;
const EPOCH_MS = 1_672_531_200_000; // 2023-01-01T00:00:00Z
/** At this rate the 14 digits last for 25 years, until May 2048. */
const REVISIONS_PER_MS = 125;

/** A time that is over a day from the clock is mistyped, or left over from an earlier restore. */
export function isCurrentTime(restoredAtMs: number, nowMs: number): boolean {
  return Math.abs(restoredAtMs - nowMs) <= CLOCK_DISTANCE_MAX_MS;
}

/**
 * The revision that a restore at `timeMs` gives to a store that has reached `reached`. A store
 * beyond 14 digits, such as one that 0.10.0 has restored, counts the microseconds since 1970.
 */
export function revisionAtTime(timeMs: number, reached: number): number {
  const wholeMs = Math.floor(timeMs);
  return reached < SHORT_REVISIONS_END ? (wholeMs - EPOCH_MS) * REVISIONS_PER_MS : wholeMs * 1000;
}

/**
 * On average, a store makes fewer revisions than {@link revisionAtTime} counts. So that is above
 * all that the lost store has issued, even if it was itself restored from this snapshot. A clock
 * that is behind is of no use.
 */
export function firstRevision(saved: Revision, settings: RevisionSettings): Revision {
  const { bumpRevision, restoredAtMs = 0 } = settings;
  const byTime = revisionAtTime(restoredAtMs, saved);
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
