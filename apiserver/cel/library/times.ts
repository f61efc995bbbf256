/** Timestamps and durations. */
import { parseDurationNanos, UNIT_NANOS } from '../../../base/encoding/go-duration';
import { parseTime, parseTimestamp } from '../../machinery/time';
import {
  EvaluationError,
  type Duration,
  type Instant,
  type Library,
  type Metered,
  type Spend,
} from '../values';
import { timeText } from './texts';

/** Parses a Go duration such as `1h30m` or `1.5s`; undefined if it is invalid. */
export function parseDuration(text: string): Duration | undefined {
  const nanos = parseDurationNanos(text);
  return nanos === undefined ? undefined : { kind: 'duration', nanos };
}

/** Parses an RFC 3339 timestamp as Go does; undefined if it is invalid. */
export function parseInstant(text: string): Instant | undefined {
  const [, date = '', hour = '', rest = '', fraction = '', zone = ''] =
    /^(.{11})(\d\d?)(:\d\d:\d\d)(?:[.,](\d+))?(Z|[-+]\d\d:\d\d)$/.exec(text) ?? [];
  const local = parseTimestamp(`${date}${hour.padStart(2, '0')}${rest}Z`);
  if (local === undefined || Number(zone.slice(1, 3)) > 24 || Number(zone.slice(4)) > 60) {
    return undefined;
  }
  const offsetMinutes = zone === 'Z' ? 0 : minutesOf(zone);
  const wholeMs = BigInt(local.wallMs - offsetMinutes * 60_000);
  const nanos = wholeMs * 1_000_000n + BigInt(fraction.slice(0, 9).padEnd(9, '0'));
  return { kind: 'timestamp', nanos, offsetMinutes };
}

/** The parts of a time in UTC. */
const parts: Readonly<Record<string, (nanos: bigint) => number>> = {
  getFullYear: (nanos) => numberOf(nanos, 0),
  getMonth: (nanos) => numberOf(nanos, 1) - 1,
  getDate: (nanos) => numberOf(nanos, 2),
  getDayOfMonth: (nanos) => numberOf(nanos, 2) - 1,
  getDayOfYear: (nanos) => {
    // The calendar repeats after 400 years, and such a year always has four digits.
    const year = 2000 + (numberOf(nanos, 0) % 400);
    const dayOf = (date: string): number =>
      (parseTime(`${year}${date}T00:00:00Z`) ?? 0) / 86_400_000;
    return dayOf(/-\d\d-\d\d(?=T)/.exec(timeText(nanos))?.[0] ?? '') - dayOf('-01-01');
  },
  // 1970 began on a Thursday.
  getDayOfWeek: (nanos) => (((Number(floored(nanos, dayNanos)) + 4) % 7) + 7) % 7,
  getHours: (nanos) => numberOf(nanos, 3),
  getMinutes: (nanos) => numberOf(nanos, 4),
  getSeconds: (nanos) => numberOf(nanos, 5),
  getMilliseconds: (nanos) =>
    Number(floored(nanos, 1_000_000n) - floored(nanos, secondNanos) * 1000n),
};

function numberOf(nanos: bigint, index: number): number {
  return Number(timeText(nanos).split(/\D/)[index]);
}

function floored(nanos: bigint, unit: bigint): bigint {
  const rest = ((nanos % unit) + unit) % unit;
  return (nanos - rest) / unit;
}

const dayNanos = 86_400_000_000_000n;
const secondNanos = 1_000_000_000n;

/** The minutes of an offset such as `-08:00`. Go takes any two integers. */
function minutesOf(offset: string): number {
  const colon = offset.indexOf(':');
  const [hours = 0, minutes = 0] = [offset.slice(0, colon), offset.slice(colon + 1)].map((text) => {
    if (/^[-+]?\d{1,6}$/.test(text)) return Number(text);
    throw new EvaluationError(`strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`);
  });
  return hours * 60 + (offset.startsWith('-') ? -minutes : minutes);
}

/** How far the clocks of a zone are ahead of UTC at a time: `-08:00`, or `America/New_York`. */
function offsetSeconds(nanos: bigint, zone: string, spend: Spend): number {
  spend(CALENDAR_WORK);
  if (zone.includes(':')) return minutesOf(zone) * 60;
  if (['', 'UTC', 'Local'].includes(zone)) return 0;
  spend(ZONE_LOOKUP_WORK);
  const shown = zoneFormat(zone, spend).format(Number(floored(nanos, 1_000_000n)));
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /GMT([-+])(\d\d):(\d\d)(?::(\d\d))?/.exec(shown) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
}

const CALENDAR_WORK = 30;
const ZONE_LOOKUP_WORK = 100;
const ZONE_LOAD_WORK = 2000;
const ZONES_CACHED_MAX = 100;
const zoneFormats = new Map<string, Intl.DateTimeFormat>();

function zoneFormat(timeZone: string, spend: Spend): Intl.DateTimeFormat {
  const known = zoneFormats.get(timeZone);
  if (known !== undefined) return known;
  spend(ZONE_LOAD_WORK);
  const unknown = new EvaluationError(`unknown time zone ${timeZone}`);
  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch (error) {
    throw error instanceof RangeError ? unknown : error;
  }
  // Intl ignores case and takes offsets without a colon, which Go does not.
  const { timeZone: name } = format.resolvedOptions();
  const isMiscased = name !== timeZone && name.toLowerCase() === timeZone.toLowerCase();
  if (isMiscased || !/^[A-Z]/.test(timeZone)) throw unknown;
  if (zoneFormats.size >= ZONES_CACHED_MAX) zoneFormats.clear();
  zoneFormats.set(timeZone, format);
  return format;
}

function whole(unit: string): (duration: Duration) => bigint {
  return ({ nanos }) => nanos / (UNIT_NANOS[unit] ?? 1n);
}

/** The accessors of timestamps and durations, such as `getHours`. */
export const timeFunctions: Library = {
  ...Object.fromEntries(
    Object.entries(parts).flatMap(([name, part]) => {
      const inZone: Metered = {
        metered:
          (spend) =>
          ({ nanos }: Instant, zone = '') =>
            BigInt(part(nanos + BigInt(offsetSeconds(nanos, zone, spend)) * secondNanos)),
      };
      return [`timestamp.${name}(): int`, `timestamp.${name}(string): int`].map(
        (signature): [string, Metered] => [signature, inZone],
      );
    }),
  ),
  'duration.getHours(): int': whole('h'),
  'duration.getMinutes(): int': whole('m'),
  'duration.getSeconds(): int': whole('s'),
  'duration.getMilliseconds(): int': whole('ms'),
};
