/**
 * When a member applied its revisions, and how much each added to the history. Both are coarse:
 * revisions are grouped in periods, which grow with their age, so a year takes some hundred.
 */
import { assert } from '../base/assert';

/** The revisions after the previous period, up to and including `revision`. */
export interface Period {
  readonly revision: number;
  /** The time by which they were all applied, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The uncompressed size of the versions that they ended, and of their deletes. */
  readonly bytes: number;
}

/** Oldest first. The first period has no known start, and its `bytes` do not count. */
export type Timeline = readonly [Period, ...Period[]];

/** A period may cover this share of its age, and of the bytes that are newer. */
const PERIOD_SHARE = 1 / 60;
/** A period may always cover so much. */
const PERIOD_MIN = { ms: 10_000, bytes: 256 * 1024 } as const;

/** The time by which a revision was applied; undefined if it is after the last period. */
export function appliedBy(
  periods: readonly Omit<Period, 'bytes'>[],
  revision: number,
): number | undefined {
  return periods.find((period) => period.revision >= revision)?.timeMs;
}

/** The last revision that is known to have been applied by `timeMs`; 0 if there is none. */
export function revisionBy(timeline: Timeline, timeMs: number): number {
  return timeline.findLast((period) => period.timeMs <= timeMs)?.revision ?? 0;
}

/** Appends a period. If the clock was set back, no earlier period stays in the future. */
export function withPeriod(timeline: Timeline, period: Period): Timeline {
  const last = timeline.at(-1) as Period;
  assert(period.revision > last.revision, 'a period has a revision', { revision: last.revision });
  const [first, ...rest] = notAfter(timeline, period.timeMs);
  return [first, ...rest, period];
}

/** Lowers the times that are after `nowMs`. */
export function notAfter(timeline: Timeline, nowMs: number): Timeline {
  if ((timeline.at(-1) as Period).timeMs <= nowMs) return timeline;
  return mapped(timeline, (period) => ({ ...period, timeMs: Math.min(period.timeMs, nowMs) }));
}

/** Moves all times, so that a step of the clock changes no period's age. */
export function shifted(timeline: Timeline, stepMs: number): Timeline {
  return mapped(timeline, (period) => ({ ...period, timeMs: Math.max(0, period.timeMs + stepMs) }));
}

/** Drops the periods that are no longer needed once the history starts after `revision`. */
export function startingAfter(timeline: Timeline, revision: number): Timeline {
  const at = timeline.findLastIndex((period) => period.revision <= revision);
  return at <= 0 ? timeline : [timeline[at] as Period, ...timeline.slice(at + 1)];
}

/** Joins neighbours that are short and small for their age. A period that ends at `kept` stays. */
export function thinned(timeline: Timeline, nowMs: number, kept: number): Timeline {
  const [first, ...rest] = timeline;
  const periods: Period[] = [];
  let newerBytes = rest.reduce((sum, { bytes }) => sum + bytes, 0);
  for (const period of rest) {
    newerBytes -= period.bytes;
    const previous = periods.at(-1);
    const joined = { ...period, bytes: period.bytes + (previous?.bytes ?? 0) };
    const lengthMs = period.timeMs - (periods.at(-2) ?? first).timeMs;
    const isShort = lengthMs <= Math.max(PERIOD_MIN.ms, (nowMs - period.timeMs) * PERIOD_SHARE);
    const isSmall = joined.bytes <= Math.max(PERIOD_MIN.bytes, newerBytes * PERIOD_SHARE);
    if (previous === undefined || previous.revision === kept || !isShort || !isSmall) {
      periods.push(period);
    } else periods[periods.length - 1] = joined;
  }
  return [first, ...periods];
}

function mapped([first, ...rest]: Timeline, change: (period: Period) => Period): Timeline {
  return [change(first), ...rest.map(change)];
}
