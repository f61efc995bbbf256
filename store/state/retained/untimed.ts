/**
 * Tells which times of the timeline may be shown. A member that was down, cut off or stopped notes
 * revisions long after they were written. That time is still a bound, but says nothing of when.
 */
import type { UntimedRecord } from '../../mvcc';

/** What a member has applied at one time. */
export interface Sample {
  readonly revision: number;
  readonly retainedRevision: number;
  readonly nowMs: number;
  /** Whether it is known to have all of the cluster's writes. */
  readonly isCurrent: boolean;
}

/** A revision's time counts if it was applied this soon after the member was current. */
const LATE_MS_MAX = 10_000;
const SPANS_MAX = 100;

/** Judges the revisions that are new in a sample. */
export function withSample(record: UntimedRecord, sample: Sample): UntimedRecord {
  const { revision, retainedRevision, nowMs, isCurrent } = sample;
  const spans = record.spans.filter(({ to }) => to >= retainedRevision);
  const from = record.judgedRevision + 1;
  if (from <= revision && Math.abs(nowMs - record.currentMs) > LATE_MS_MAX) {
    const isJoined = spans.at(-1)?.to === from - 1 || spans.length === SPANS_MAX;
    const last = isJoined ? spans.pop() : undefined;
    spans.push({ from: last?.from ?? from, to: revision });
  }
  return { judgedRevision: revision, currentMs: isCurrent ? nowMs : record.currentMs, spans };
}
