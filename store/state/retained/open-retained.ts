/** Reads at a start what a member has retained, and trusts no more of it than is still there. */
import { EMPTY_BYTES, equalBytes, utf8 } from '../../../base/encoding/bytes';
import type { Clock } from '../../../base/ports/clock';
import type { KvEngine } from '../../engine';
import {
  decodeRetained,
  FIRST_REVISION,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  revisionLogKey,
  type Bounds,
  type RetainedRecord,
  type SweepQueue,
} from '../../mvcc';
import { notAfter, withPeriod, type Period } from '../../timeline';
import type { SweepPosition } from '../sweep/sweep-slice';

/** The revision log and the history, which are neighbours. */
export const PAST_BOUNDS: Bounds = {
  start: namespaceBounds(NAMESPACE.revisionLog).start,
  end: namespaceBounds(NAMESPACE.history).end,
};

/** The time as a timeline stores it. */
export function wholeMs(clock: Clock | undefined): number {
  return Math.max(0, Math.floor(clock?.wallMs() ?? 0));
}

/** Names the position of the sweeps. Every slice changes it. */
export function sweepMarkOf({ sweeps, cursor, staleCrcs }: SweepQueue): Uint8Array {
  const stage = sweeps[0]?.main === staleCrcs?.main ? 'keys' : 'log';
  return staleCrcs === undefined
    ? EMPTY_BYTES
    : Buffer.concat([utf8(`${staleCrcs.main} ${staleCrcs.sub} ${stage} `), cursor.key]);
}

/**
 * A state without the record was written by an older release, or received as a snapshot. Below its
 * compact revision, records may be missing and deleted values may have been dropped.
 */
export async function openRetained(
  engine: KvEngine,
  { applied: { revision, compactRevision }, sweeps }: SweepPosition,
  clock: Clock | undefined,
): Promise<RetainedRecord> {
  const nowMs = wholeMs(clock);
  const sweepMark = sweepMarkOf(sweeps);
  const value = engine.getSync(META_KEYS.retention);
  if (value === undefined) {
    const timeline = [{ revision, timeMs: nowMs, bytes: 0 }] as const;
    return { releasedRevision: revision, timeline, sweepMark };
  }
  const stored = decodeRetained(engine.location, value);
  // An older release may have run since. It removes in order, so this record would be gone.
  const oldest = Math.max(stored.releasedRevision, FIRST_REVISION) + 1;
  const hasOldest = engine.getSync(revisionLogKey(oldest, 0)) !== undefined;
  // A large delete has no records until its sweep writes them.
  const isOldestUnswept = sweeps.sweeps[0]?.main === oldest;
  // Its removal waits only for a sweep, which drops the values of a delete that is compacted.
  const isSweptByOther = !equalBytes(sweepMark, stored.sweepMark);
  const isWhole = !isSweptByOther && (hasOldest || isOldestUnswept);
  const releasedRevision = Math.max(stored.releasedRevision, isWhole ? 0 : compactRevision);
  const unnoted = revision - (stored.timeline.at(-1) as Period).revision;
  if (unnoted <= 0)
    return { releasedRevision, sweepMark, timeline: notAfter(stored.timeline, nowMs) };
  // The bytes of the last revisions were not stored, so they get their share of the files.
  const held = revision - Math.min(releasedRevision, compactRevision);
  const bytes = Math.ceil(
    (await engine.sizeBytes(PAST_BOUNDS)) * Math.min(1, unnoted / (held + 1)),
  );
  const timeline = withPeriod(stored.timeline, { revision, timeMs: nowMs, bytes });
  return { releasedRevision, sweepMark, timeline };
}
