/** Formats values as strings, as Go and cel-go do. */
import { isUtf8 } from 'node:buffer';
import { formatTime } from '../../machinery/time';
import { EvaluationError, isKind, kindOf, type CelValue, type Instant } from '../values';

/** `2e-09`, `1.5`, `+Inf`: with an exponent where Go's `%g` has one. */
export function doubleText(value: number): string {
  if (Number.isNaN(value)) return 'NaN';
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf';
  if (Object.is(value, -0)) return '-0';
  const [digits = '', power = '0'] = value.toExponential().split('e');
  const exponent = Number(power);
  if (exponent >= -4 && exponent < 6) return String(value);
  return `${digits}e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
}

/** A finite double with so many decimals. Unlike `toFixed` it rounds a tie to even, as Go does. */
export function fixedText(value: number, precision: number): string {
  let scaled = Math.abs(value);
  let places = 0;
  for (; !Number.isInteger(scaled); places += 32) scaled *= 2 ** 32;
  const shift = BigInt(places);
  const exact = BigInt(scaled) * 10n ** BigInt(precision);
  const floor = exact >> shift;
  const excess = 2n * (exact - (floor << shift)) - (1n << shift);
  const isUp = excess > 0n || (excess === 0n && floor % 2n === 1n);
  const digits = String(isUp ? floor + 1n : floor).padStart(precision + 1, '0');
  const point = digits.length - precision;
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  return sign + digits.slice(0, point) + (precision === 0 ? '' : `.${digits.slice(point)}`);
}

const second = 1_000_000_000n;

/** The fractional seconds: `.5` for half a second, empty for a whole one. */
function fractionText(nanos: bigint): string {
  const digits = String(nanos).padStart(9, '0').replace(/0+$/, '');
  return digits === '' ? '' : `.${digits}`;
}

/** `2026-01-31T12:00:00Z`. */
export function timeText(nanos: bigint): string {
  const part = ((nanos % second) + second) % second;
  const whole = formatTime(Number((nanos - part) / 1_000_000n));
  return `${whole.slice(0, -1)}${fractionText(part)}Z`;
}

/** `2026-01-31T07:00:00-05:00`. */
function instantText({ nanos, offsetMinutes }: Instant): string {
  if (offsetMinutes === 0) return timeText(nanos);
  const size = Math.abs(offsetMinutes);
  const offset = [Math.floor(size / 60), size % 60].map((each) => String(each).padStart(2, '0'));
  const local = timeText(nanos + BigInt(offsetMinutes * 60) * second).slice(0, -1);
  return `${local}${offsetMinutes < 0 ? '-' : '+'}${offset.join(':')}`;
}

/** `5400s`, `0.5s`. Go takes the seconds as a double, so a long duration loses nanoseconds. */
function durationText(nanos: bigint): string {
  const seconds = Number(nanos / second) + Number(nanos % second) / 1e9;
  const text = String(seconds);
  return `${text.includes('e') ? seconds.toFixed(9).replace(/0+$/, '') : text}s`;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** What `string(x)` gives. */
export function textOf(value: CelValue): string {
  const text = scalarText(value);
  if (text === undefined) throw new EvaluationError(`no such overload: string(${kindOf(value)})`);
  if (value instanceof Uint8Array && !isUtf8(value)) {
    throw new EvaluationError('invalid UTF-8 in bytes, cannot convert to string');
  }
  return text;
}

/** A value as an error message shows it. */
export function errorTextOf(value: CelValue): string {
  return scalarText(value) ?? kindOf(value);
}

function scalarText(value: CelValue): string | undefined {
  if (typeof value === 'number') return doubleText(value);
  if (typeof value !== 'object' || value === null) return String(value);
  if (value instanceof Uint8Array) return decoder.decode(value);
  if (isKind(value, 'uint')) return String(value.value);
  if (isKind(value, 'timestamp')) return instantText(value);
  if (isKind(value, 'duration')) return durationText(value.nanos);
  return isKind(value, 'type') ? value.name : undefined;
}

const escapes: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  '"': '\\"',
};

/** A string as a CEL literal. */
export function quoted(text: string): string {
  return `"${text.replace(/[\x07\b\f\n\r\t\v\\"]/g, (each) => escapes[each] ?? each)}"`;
}

/** As Go's `%q`, which also escapes characters that are not printable. */
export function goQuoted(text: string): string {
  return quoted(text).replace(/[^ \p{L}\p{M}\p{N}\p{P}\p{S}]/gu, (character) => {
    const code = character.codePointAt(0) ?? 0;
    const [letter, length] = code < 0x80 ? ['x', 2] : code <= 0xffff ? ['u', 4] : ['U', 8];
    return `\\${letter}${code.toString(16).padStart(length, '0')}`;
  });
}
