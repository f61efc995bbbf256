/** Durations in the syntax of Go's `time.ParseDuration`, which keelson's own options extend. */

/** The length of each unit. */
export const UNIT_NANOS: Readonly<Record<string, bigint>> = {
  ns: 1n,
  us: 1_000n,
  µs: 1_000n,
  μs: 1_000n,
  ms: 1_000_000n,
  s: 1_000_000_000n,
  m: 60_000_000_000n,
  h: 3_600_000_000_000n,
};

/** Parses a Go duration such as `1h30m` or `1.5s`; undefined if it is invalid. */
export function parseDurationNanos(text: string): bigint | undefined {
  if (/^[-+]?0$/.test(text)) return 0n;
  const term = /0*(\d{0,19})(?:\.(\d*))?(ns|us|µs|μs|ms|s|m|h)/y;
  term.lastIndex = /^[-+]/.test(text) ? 1 : 0;
  let total = 0n;
  do {
    const [all = '', whole = '', fraction = '', unit = ''] = term.exec(text) ?? [];
    if (!/\d/.test(all)) return undefined;
    const size = UNIT_NANOS[unit] ?? 0n;
    // Go scales the fraction in floating point.
    const digits = fraction.slice(0, 18);
    const part = Number(digits) * (Number(size) / Number(`1e${digits.length}`));
    total += BigInt(whole) * size + BigInt(Math.trunc(part));
  } while (term.lastIndex < text.length);
  const nanos = text.startsWith('-') ? -total : total;
  return BigInt.asIntN(64, nanos) === nanos ? nanos : undefined;
}

const DAYS = /(?<![\d.])(\d+(?:\.\d+)?)d(?![a-z])/g;

/**
 * Parses a duration that a user typed: Go's syntax, with days (`1d12h`) and spaces beside a unit
 * (`5 s`). Undefined if it is invalid or negative.
 */
export function parseDurationMs(text: string): number | undefined {
  const compact = text.trim().replace(/(?<=\d) (?=\p{L})|(?<=\p{L}) (?=\d)/gu, '');
  if (compact === '' || compact.includes('-')) return undefined;
  const days = [...compact.matchAll(DAYS)].reduce((sum, [, count]) => sum + Number(count), 0);
  const nanos = parseDurationNanos(compact.replace(DAYS, '') || '0');
  return nanos === undefined ? undefined : days * 86_400_000 + Number(nanos) / 1e6;
}
