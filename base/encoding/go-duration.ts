/** Durations in the syntax of Go's `time.ParseDuration`. */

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
