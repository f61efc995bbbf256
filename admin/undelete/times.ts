/**
 * Translates between revisions and times. A member's timeline only says by when a revision was
 * written, so a time leads to the last revision that is sure to be older, and never to a later one.
 */
import type { Reach } from '../../store/retained';
import { appliedBy } from '../../store/timeline';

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
 * The last revision that is known to be older than a moment; 0 if there is none.
 * A member whose clock was set forward while it was down has times that are too early. So a
 * revision counts only if more members take it for older than for clearly younger.
 */
export function revisionBefore(members: readonly Dated[], moment: Moment): number {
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
  return Math.max(0, ...revisions);
}

/** A time before which a revision was not written. */
function earliestTimeOf(member: Dated, revision: number): number {
  const { nowMs } = member.reach;
  const timeMs = timeOf([member], revision);
  if (timeMs === undefined) return -Infinity;
  return timeMs - LATE.ms - Math.max(0, nowMs - timeMs) * LATE.ageShare;
}
