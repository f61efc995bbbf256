/** The value of `--since`. */
import { InvalidArgumentError } from 'commander';
import { parseDurationMs } from '../../../base/encoding/go-duration';
import { wholeNumber } from '../../flags/parsers';

/** A revision, a time before the command's start, or a time in milliseconds since 1970. */
export type Since =
  { readonly revision: number } | { readonly ageMs: number } | { readonly timeMs: number };

const TIME =
  /^(?:(\d{4}-\d\d-\d\d)(?:[T ]|$))?(\d\d:\d\d(?::\d\d(?:\.\d+)?)?)?(Z|[+-]\d\d:?\d\d)?$/;

/** A time without a zone is local, and one without a date is on the day of `nowMs`. */
export function parseSince(text: string, nowMs: number): Since {
  if (/^\d+$/.test(text)) return { revision: wholeNumber(1, Number.MAX_SAFE_INTEGER)(text) };
  const ageMs = parseDurationMs(text) ?? 0;
  if (ageMs > 0) return { ageMs };
  const timeMs = timeIn(text.toUpperCase(), nowMs);
  if (timeMs <= nowMs) return { timeMs };
  if (timeMs > nowMs) {
    throw new InvalidArgumentError(`That is ${new Date(timeMs).toISOString()}, in the future.`);
  }
  throw new InvalidArgumentError(
    'Must be a duration such as 10m, a time such as 14:05 or 2027-01-02T14:05:00Z, or a revision.',
  );
}

function timeIn(text: string, nowMs: number): number {
  const [, date, time, zone = ''] = TIME.exec(text) ?? [];
  if (date === undefined && (time === undefined || zone !== '')) return NaN;
  const localMs = nowMs - new Date(nowMs).getTimezoneOffset() * 60_000;
  const day = date ?? new Date(localMs).toISOString().slice(0, 10);
  // `Date` takes 31 February for a day in March.
  if (new Date(day).getUTCDate() !== Number(day.slice(8))) return NaN;
  return Date.parse(`${day}T${time ?? '00:00'}${zone}`);
}
