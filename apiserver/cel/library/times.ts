/** Points and lengths of time. */
import { parseTimestamp } from '../../machinery/time';
import {
  EvaluationError,
  type Duration,
  type Implementation,
  type Instant,
  type Library,
} from '../values';
import { timeText } from './texts';

const nanosOf: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1_000n,
  µs: 1_000n,
  ms: 1_000_000n,
  s: 1_000_000_000n,
  m: 60_000_000_000n,
  h: 3_600_000_000_000n,
};

/** A duration as Go writes it: `1h30m`, `1.5s`; undefined if the text is none. */
export function parseDuration(text: string): Duration | undefined {
  if (text === '0') return { kind: 'duration', nanos: 0n };
  if (!/^[-+]?((\d{1,19}(\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h))+$/.test(text)) return undefined;
  let nanos = 0n;
  for (const [, whole = '0', digits = '', unit = 's'] of text.matchAll(/(\d*)\.?(\d*)([a-zµ]+)/g)) {
    const part = digits.slice(0, 18); // Less than a nanosecond of an hour.
    const size = nanosOf[unit] ?? 0n;
    nanos += BigInt(whole) * size + (BigInt(`0${part}`) * size) / 10n ** BigInt(part.length);
  }
  return { kind: 'duration', nanos: text.startsWith('-') ? -nanos : nanos };
}

/** A point in time of RFC 3339; undefined if the text is none. */
export function parseInstant(text: string): Instant | undefined {
  const time = parseTimestamp(text);
  if (time === undefined) return undefined;
  const micros = BigInt(time.wallMs) * 1000n + BigInt(time.micros % 1000);
  return { kind: 'timestamp', nanos: micros * 1000n };
}

/** The numbers of a time that is shown as `2026-01-31T12:00:00Z`, and what is told from them. */
const parts: Readonly<Record<string, (nanos: bigint) => number>> = {
  getFullYear: (nanos) => numberOf(nanos, 0),
  getMonth: (nanos) => numberOf(nanos, 1) - 1,
  getDate: (nanos) => numberOf(nanos, 2),
  getDayOfMonth: (nanos) => numberOf(nanos, 2) - 1,
  getDayOfYear: (nanos) => {
    const start = parseInstant(`${String(numberOf(nanos, 0)).padStart(4, '0')}-01-01T00:00:00Z`);
    return Number((nanos - (start?.nanos ?? 0n)) / dayNanos);
  },
  // 1970 began on a Thursday.
  getDayOfWeek: (nanos) => (((Number(floored(nanos, dayNanos)) + 4) % 7) + 7) % 7,
  getHours: (nanos) => numberOf(nanos, 3),
  getMinutes: (nanos) => numberOf(nanos, 4),
  getSeconds: (nanos) => numberOf(nanos, 5),
  getMilliseconds: (nanos) => Number(floored(nanos, 1_000_000n) % 1000n),
};

function numberOf(nanos: bigint, index: number): number {
  return Number(timeText(nanos).split(/\D/)[index]);
}

function floored(nanos: bigint, unit: bigint): bigint {
  const rest = ((nanos % unit) + unit) % unit;
  return (nanos - rest) / unit;
}

const dayNanos = 86_400_000_000_000n;
const minuteNanos = 60_000_000_000n;

/** What clocks of a zone show is so much later: `-08:00`, or `America/New_York` at that time. */
function offsetNanos(nanos: bigint, zone: string): bigint {
  const [, sign = '', hours, minutes = '0'] = /^([-+]?)(\d\d):(\d\d)$/.exec(zone) ?? [];
  if (hours === undefined) return offsetNanos(nanos, namedOffset(nanos, zone));
  const offset = (BigInt(hours) * 60n + BigInt(minutes)) * minuteNanos;
  return sign === '-' ? -offset : offset;
}

function namedOffset(nanos: bigint, timeZone: string): string {
  try {
    const format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    const found = format.formatToParts(Number(nanos / 1_000_000n));
    const name = found.find(({ type }) => type === 'timeZoneName')?.value ?? '';
    return /[-+]\d\d:\d\d/.exec(name)?.[0] ?? '+00:00';
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new EvaluationError(`unknown time zone ${timeZone}`);
  }
}

function whole(unit: string): (duration: Duration) => bigint {
  return ({ nanos }) => nanos / (nanosOf[unit] ?? 1n);
}

/** The functions. */
export const timeFunctions: Library = {
  ...Object.fromEntries(
    Object.entries(parts).flatMap(([name, part]) => {
      const inZone = ({ nanos }: Instant, zone = '+00:00'): bigint =>
        BigInt(part(nanos + offsetNanos(nanos, zone)));
      return [`timestamp.${name}(): int`, `timestamp.${name}(string): int`].map(
        (signature): [string, Implementation] => [signature, inZone],
      );
    }),
  ),
  'duration.getHours(): int': whole('h'),
  'duration.getMinutes(): int': whole('m'),
  'duration.getSeconds(): int': whole('s'),
  'duration.getMilliseconds(): int': whole('ms'),
};
