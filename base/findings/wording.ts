/** The phrases that all findings share. Each result is a bounded copy: clients choose the input. */

const TEXT_LENGTH_MAX = 256;

/** A copy of at most `lengthMax` characters. A substring would keep the whole original alive. */
export function clipped(text: string, lengthMax = TEXT_LENGTH_MAX): string {
  // The cut may split a surrogate pair, which UTF-8 replaces.
  if (text.length > lengthMax) return Buffer.from(`${text.slice(0, lengthMax)}...`).toString();
  // Slicing a concatenation copies it first.
  return ` ${text}`.slice(1);
}

/** Starts with the time of day in UTC. */
export function evidenceLine(timeMs: number, text: string): string {
  const part = (unitMs: number, count: number, digits = 2): string =>
    String(Math.floor(timeMs / unitMs) % count).padStart(digits, '0');
  const time = `${part(3_600_000, 24)}:${part(60_000, 60)}:${part(1000, 60)}.${part(1, 1000, 3)}`;
  return clipped(`${time} ${text}`, 2 * TEXT_LENGTH_MAX);
}

/** `1 time`, `20 times`. */
export function times(count: number): string {
  return `${count} ${count === 1 ? 'time' : 'times'}`;
}

/** `0.4 s`, and never 0. */
export function seconds(ms: number): string {
  return `${Math.max(ms / 1000, 0.1).toFixed(1)} s`;
}
