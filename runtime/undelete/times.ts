/**
 * Translates between revisions and times. A member's timeline only says by when a revision was
 * written, so a time leads to the last revision that is sure to be older, and never to a later one.
 */
import type { Reach } from '../../store/retained';
import { appliedBy } from '../../store/timeline';
import { UNDELETE_KEPT_MS } from '../replica/history';

/** A member's reach, and by how much its clock is at least ahead of this machine's. */
export interface Dated {
  readonly reach: Reach;
  readonly aheadMs: number;
}

/** A time in milliseconds since 1970. With `isOwnClock`, it was read from this machine's clock. */
export interface Moment {
  readonly timeMs: number;
  readonly isOwnClock: boolean;
}

/** Where the members' history begins. */
export interface HistoryStart {
  /** The oldest revision whose events a member has; undefined if only older releases responded. */
  readonly revision?: number | undefined;
  /** The time by which all earlier revisions were written. */
  readonly timeMs?: number | undefined;
  /** Whether a defrag, the quota or an absent member makes the history shorter than configured. */
  readonly isShort: boolean;
}

/** A time that a member knows is late by at most the sum of these. */
const LATE = { ms: 20_000, ageShare: 1 / 60 } as const;

/** The earliest time that a member knows. Its first period has no known start. */
export function timeOf(members: readonly Dated[], revision: number): number | undefined {
  const times = members
    .filter(({ reach }) => revision > (reach.periods[0]?.revision ?? Infinity))
    .filter(({ reach }) => !reach.untimed?.some((it) => it.from <= revision && revision <= it.to))
    .flatMap(({ reach }) => appliedBy(reach.periods, revision) ?? []);
  return times.length === 0 ? undefined : Math.min(...times);
}

/**
 * The last revision that is known to be older than a moment; undefined if no member has times.
 * A member whose clock was set forward while it was down has times that are too early. So a
 * revision counts only if more members take it for older than for clearly younger.
 */
export function revisionBefore(members: readonly Dated[], moment: Moment): number | undefined {
  const views = members.map((member) => {
    const { reach, aheadMs } = member;
    // A time that the user has typed may be by either clock.
    const limitMs = moment.timeMs + (moment.isOwnClock ? aheadMs : Math.min(aheadMs, 0));
    const last = reach.periods.findLast(({ timeMs }) => timeMs < limitMs)?.revision ?? 0;
    return { member, limitMs, last };
  });
  const isOlder = (revision: number): boolean =>
    views.filter(({ last }) => revision <= last).length >
    views.filter(({ member, limitMs }) => earliestTimeOf(member, revision) >= limitMs).length;
  const revisions = views.map(({ last }) => last).filter(isOlder);
  return revisions.length === 0 ? undefined : Math.max(...revisions);
}

/** A time before which a revision was not written. 0.8.0 does not tell which times it knows. */
function earliestTimeOf(member: Dated, revision: number): number {
  const { nowMs } = member.reach;
  const timeMs = timeOf([member], revision);
  if (timeMs === undefined || nowMs === undefined) return -Infinity;
  return timeMs - LATE.ms - Math.max(0, nowMs - timeMs) * LATE.ageShare;
}

/** `members` begins with the one that reaches furthest. An absent one may keep the default. */
export function startOf(
  members: readonly Dated[],
  hasAbsent: boolean,
  nowMs: number,
): HistoryStart {
  const [best] = members;
  if (best === undefined) return { isShort: hasAbsent };
  const { periods, retainedRevision, eventsRevision } = best.reach;
  const timeMs = appliedBy(periods, retainedRevision);
  const settings = members.map(({ reach }) => reach.keptMs ?? 0);
  const keptMs = Math.max(hasAbsent ? UNDELETE_KEPT_MS : 0, ...settings);
  const ageMs = (best.reach.nowMs ?? nowMs) - (timeMs ?? Infinity);
  return { revision: eventsRevision, timeMs, isShort: keptMs > 0 && ageMs < keptMs };
}
