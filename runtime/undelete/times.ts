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
  /** It is later than the members' settings call for: by a defrag, the quota, or an absent member. */
  readonly isShort: boolean;
}

/** The earliest time that a member knows. Its first period has no known start. */
export function timeOf(members: readonly Dated[], revision: number): number | undefined {
  const times = members
    .filter(({ reach }) => revision > (reach.periods[0]?.revision ?? Infinity))
    .filter(({ reach }) => !reach.untimed?.some((it) => it.from <= revision && revision <= it.to))
    .flatMap(({ reach }) => appliedBy(reach.periods, revision) ?? []);
  return times.length === 0 ? undefined : Math.min(...times);
}

/** The last revision that is known to be older than a moment; undefined if no member has times. */
export function revisionBefore(members: readonly Dated[], moment: Moment): number | undefined {
  const revisions = members.map(({ reach, aheadMs }) => {
    // A time that the user has typed may be by either clock.
    const limitMs = moment.timeMs + (moment.isOwnClock ? aheadMs : Math.min(aheadMs, 0));
    return reach.periods.findLast(({ timeMs }) => timeMs < limitMs)?.revision ?? 0;
  });
  return revisions.length === 0 ? undefined : Math.max(...revisions);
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
