/**
 * When a CronJob runs. The schedule is parsed by the code that validated it, and croner gets plain
 * lists of numbers, so that its own extensions of the syntax never apply. It does the calendar.
 */
import { Cron } from '../../../base/bundled/croner';
import { parseDuration } from '../../../apiserver/workbench-surface';
import type { CronJobSpec } from '../../../apiserver/controllers';
import { parseSchedule, type CronField } from '../../../apiserver/machinery/cron-schedule';
import { formatTime } from '../../../apiserver/machinery/time';

/** The runs of a CronJob. `sinceMs` is its last run or its creation, from which `@every` counts. */
export interface Schedule {
  /** The first run after `atMs`; Infinity if there is none, as for February 30. */
  next(atMs: number, sinceMs: number): number;
  /** The last run up to and including `atMs`; -Infinity if there is none. */
  last(atMs: number, sinceMs: number): number;
}

const NEVER: Schedule = { next: () => Infinity, last: () => -Infinity };
const ZONE_PREFIX = /^(?:CRON_)?TZ=(\S*) +/;

/** Returns the schedule or an error message. Without a time zone, times are in UTC. */
export function scheduleOf({
  schedule,
  timeZone,
}: Pick<CronJobSpec, 'schedule' | 'timeZone'>): Schedule | string {
  const zone = ZONE_PREFIX.exec(schedule)?.[1] ?? timeZone;
  const parsed = parseSchedule(schedule.replace(ZONE_PREFIX, ''));
  if (typeof parsed === 'string') return parsed;
  if (zone !== undefined && !isKnownZone(zone)) return `unknown time zone ${zone}`;
  return parsed.kind === 'every' ? interval(parsed.duration) : calendar(parsed.fields, zone);
}

/** RFC 3339 with the offset of a time zone. */
export function formatInZone(wallMs: number, timeZone = 'UTC'): string {
  const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  const [offset = '', sign, hours, minutes] =
    /([+-])(\d\d):(\d\d)$/.exec(format.format(wallMs)) ?? [];
  const offsetMs = (Number(hours ?? 0) * 60 + Number(minutes ?? 0)) * 60_000;
  if (offsetMs === 0) return formatTime(wallMs);
  return formatTime(sign === '-' ? wallMs - offsetMs : wallMs + offsetMs).replace('Z', offset);
}

function isKnownZone(timeZone: string): boolean {
  try {
    formatInZone(0, timeZone);
    return true;
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

/** As in Kubernetes, the duration counts in whole seconds, and is at least one. */
function interval(duration: string): Schedule | string {
  const nanos = parseDuration(duration)?.nanos;
  if (nanos === undefined) return `invalid duration ${duration}`;
  const periodMs = Math.max(1, Number(nanos / 1_000_000_000n)) * 1000;
  const last: Schedule['last'] = (atMs, sinceMs) =>
    sinceMs + Math.max(0, Math.floor((atMs - sinceMs) / periodMs)) * periodMs;
  return { last, next: (atMs, sinceMs) => last(atMs, sinceMs) + periodMs };
}

function calendar(fields: readonly CronField[], timezone: string | undefined): Schedule {
  const pattern = patternOf(fields);
  if (pattern === undefined) return NEVER;
  // With two seconds in the pattern, croner treats daylight saving time as Kubernetes does: a time
  // that does not exist is skipped, and one that occurs twice runs twice. Only the minute counts.
  const zone = timezone === undefined ? { utcOffset: 0 } : { timezone };
  const cron = new Cron(`0,1 ${pattern}`, zone);
  const minuteOf = (wallMs: number): number => Math.floor(wallMs / 60_000) * 60_000;
  const secondOne = (wallMs: number): string => formatTime(minuteOf(wallMs) + 1000);
  return {
    next: (atMs) => cron.nextRun(secondOne(atMs))?.getTime() ?? Infinity,
    last: (atMs) => minuteOf(cron.previousRuns(1, secondOne(atMs))[0]?.getTime() ?? -Infinity),
  };
}

/** Undefined if a field allows no value, as a lone comma does. */
function patternOf(fields: readonly CronField[]): string | undefined {
  const [minutes, hours, days, months, weekdays] = fields.map(({ isStar, values }) =>
    isStar ? '*' : values.join(','),
  );
  // Unless one of the two day fields is a star, a day has to match only one of them.
  const day = (own = '', other = ''): string =>
    own === '' && !['', '*'].includes(other) ? '*' : own;
  const lists = [minutes, hours, day(days, weekdays), months, day(weekdays, days)];
  return lists.includes('') ? undefined : lists.join(' ');
}
