/**
 * Formats and parses the API's timestamps (RFC 3339 in UTC, in whole seconds or microseconds), and
 * formats durations for tables.
 */

const dayMs = 86_400_000;
/** The calendar repeats after this many days, which are 400 years. */
const eraDays = 146_097;

/** Caches the last formatted second, which each write in that second needs more than once. */
let lastFormatted = { second: NaN, text: '' };

/** `2026-01-31T12:00:00Z` of milliseconds since 1970; fractions are cut off. */
export function formatTime(wallMs: number): string {
  const second = Math.floor(wallMs / 1000);
  if (second === lastFormatted.second) return lastFormatted.text;
  const days = Math.floor(wallMs / dayMs);
  const seconds = Math.floor((wallMs - days * dayMs) / 1000);
  lastFormatted = { second, text: `${dateText(days)}T${timeText(seconds)}Z` };
  return lastFormatted.text;
}

/** `2026-01-31T12:00:00.000000Z`; `micros` are the millionths of the second. */
export function formatMicroTime(wallMs: number, micros?: number): string {
  const fraction = micros ?? (((wallMs % 1000) + 1000) % 1000) * 1000;
  return `${formatTime(wallMs).slice(0, -1)}.${pad(Math.floor(fraction), 6)}Z`;
}

/** A point in time, exact to the microsecond. */
export interface ParsedTime {
  readonly wallMs: number;
  /** Millionths of the second. */
  readonly micros: number;
}

const pattern =
  /^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)(?:[.,](\d+))?(?:Z|([+-])(\d\d):(\d\d))$/;

/** Parses RFC 3339 with any offset; undefined if the text is invalid. */
export function parseTimestamp(text: string): ParsedTime | undefined {
  const match = pattern.exec(text);
  if (match === null) return undefined;
  const [year = 0, month = 0, day = 0, hour = 0, minute = 0, second = 0] = match
    .slice(1, 7)
    .map(Number);
  // eslint-disable-next-line no-restricted-globals -- converts a given time, and reads no clock
  const date = new Date(0);
  // Unlike `Date.UTC`, it keeps years below 100. A day or month out of range changes the month.
  date.setUTCFullYear(year, month - 1, day);
  const isDate = date.getUTCMonth() === month - 1;
  if (!isDate || hour > 23 || minute > 59 || second > 59) return undefined;
  const offsetHours = Number(match[9] ?? 0);
  const offsetMinutes = Number(match[10] ?? 0);
  if (offsetHours > 24 || offsetMinutes > 59) return undefined;
  const sign = match[8] === '-' ? -1 : 1;
  const offset = sign * (offsetHours * 60 + offsetMinutes) * 60;
  const seconds = hour * 3600 + minute * 60 + second - offset;
  const micros = Number((match[7] ?? '').slice(0, 6).padEnd(6, '0'));
  const wholeMs = date.getTime() + seconds * 1000;
  return { wallMs: wholeMs + Math.floor(micros / 1000), micros };
}

/** Milliseconds since 1970; undefined if the text is invalid. */
export function parseTime(text: string): number | undefined {
  return parseTimestamp(text)?.wallMs;
}

/** Most times are canonical already: a day that every year has, and a time of day in UTC. */
const plainDate =
  /^\d{4}-(?!02-29|02-3|(?:0[469]|11)-31)(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])T/;
const plainClock = /^.{11}(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\dZ$/;
const plainMicroClock = /^.{11}(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{6}Z$/;

/** The form in which k8s `metav1.Time` is stored: UTC, whole seconds. */
export function canonicalTime(text: string): string | undefined {
  if (plainDate.test(text) && plainClock.test(text)) return text;
  const time = parseTimestamp(text);
  return time && withinYears(formatTime(time.wallMs));
}

/** The form in which k8s `metav1.MicroTime` is stored: UTC. It must have six fractional digits. */
export function canonicalMicroTime(text: string): string | undefined {
  if (plainDate.test(text) && plainMicroClock.test(text)) return text;
  const time = /[.,]\d{6}[Z+-]/.test(text) ? parseTimestamp(text) : undefined;
  return time && withinYears(formatMicroTime(time.wallMs, time.micros));
}

/** An offset can move a time out of the years 0000 to 9999, and no client could read it back. */
function withinYears(text: string): string | undefined {
  return pattern.test(text) ? text : undefined;
}

/** The error message of Go's `time.Parse` for an invalid time. */
export function timeProblem(text: string, layout: 'seconds' | 'micros'): string {
  const fraction = layout === 'micros' ? '.000000' : '';
  const shape = `2006-01-02T15:04:05${fraction}Z07:00`;
  const head = `parsing time ${JSON.stringify(text)}`;
  let rest = text;
  const elements = ['2006', '-', '01', '-', '02', 'T', '15', ':', '04', ':', '05'];
  for (const element of elements) {
    const isDigits = /^\d/.test(element);
    const found = isDigits
      ? new RegExp(`^\\d{${String(element.length)}}`).exec(rest)?.[0]
      : element;
    if (found === undefined || !rest.startsWith(found)) {
      return `${head} as "${shape}": cannot parse ${JSON.stringify(rest)} as "${element}"`;
    }
    rest = rest.slice(found.length);
  }
  if (layout === 'micros' && !/^[.,]\d{6}/.test(rest)) {
    return `${head} as "${shape}": cannot parse ${JSON.stringify(rest)} as "${fraction}"`;
  }
  rest = rest.replace(layout === 'micros' ? /^[.,]\d{6}/ : /^[.,]\d+/, '');
  const zone = /^(?:Z|[+-]\d\d:\d\d)/.exec(rest)?.[0];
  if (zone === undefined) {
    return `${head} as "${shape}": cannot parse ${JSON.stringify(rest)} as "Z07:00"`;
  }
  if (rest.length > zone.length) {
    return `${head}: extra text: ${JSON.stringify(rest.slice(zone.length))}`;
  }
  return `${head}: ${rangeProblem(text)} out of range`;
}

function rangeProblem(text: string): string {
  if (parseTimestamp(text) !== undefined) return 'year';
  const [, month = 0, , hour = 0, minute = 0, second = 0] = text.split(/[-T:.,Z+]/).map(Number);
  if (month < 1 || month > 12) return 'month';
  if (hour > 23) return 'hour';
  if (minute > 59) return 'minute';
  return second > 59 ? 'second' : 'day';
}

/** How long something took or is old, as tables show it: `5m`, `3d4h` (k8s: HumanDuration). */
export function humanDuration(ms: number): string {
  const seconds = Math.trunc(ms / 1000);
  // Tolerates a second of clock skew; a time further in the future is invalid.
  if (seconds < -1) return '<invalid>';
  if (seconds < 0) return '0s';
  if (seconds < 120) return `${String(seconds)}s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 10) return twoParts(minutes, 'm', seconds % 60, 's');
  if (minutes < 180) return `${String(minutes)}m`;
  const hours = Math.floor(minutes / 60);
  if (hours < 8) return twoParts(hours, 'h', minutes % 60, 'm');
  if (hours < 48) return `${String(hours)}h`;
  const days = Math.floor(hours / 24);
  if (hours < 192) return twoParts(days, 'd', hours % 24, 'h');
  if (days < 730) return `${String(days)}d`;
  const years = Math.floor(days / 365);
  return days < 2920 ? twoParts(years, 'y', days % 365, 'd') : `${String(years)}y`;
}

function twoParts(large: number, largeUnit: string, small: number, smallUnit: string): string {
  const tail = small === 0 ? '' : `${String(small)}${smallUnit}`;
  return `${String(large)}${largeUnit}${tail}`;
}

/** Formats days since 1970. Eras are counted apart: a long grace period exceeds `Date`'s range. */
function dateText(days: number): string {
  const era = Math.floor(days / eraDays);
  // eslint-disable-next-line no-restricted-globals -- converts a given time, and reads no clock
  const date = new Date((days - era * eraDays) * dayMs);
  const year = date.getUTCFullYear() + era * 400;
  return `${pad(year, 4)}-${pad(date.getUTCMonth() + 1, 2)}-${pad(date.getUTCDate(), 2)}`;
}

function timeText(seconds: number): string {
  const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return parts.map((part) => pad(part, 2)).join(':');
}

function pad(value: number, length: number): string {
  return String(value).padStart(length, '0');
}
