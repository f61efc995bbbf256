/**
 * Quantities: `500m`, `1Gi`, `1e3` (K32). Built-in types write them back in canonical form: no
 * precision lost, no fraction, the largest suffix of the family the client used. The arithmetic is
 * exact, in nanos, the smallest unit there is. k8s: apimachinery/pkg/api/resource/quantity.go.
 */

/** Which suffixes a quantity is written with. */
type Family = 'binary' | 'decimal' | 'exponent';

/** A parsed quantity. */
export interface Quantity {
  /** Billionths; k8s rounds what is smaller away from zero. */
  readonly nanos: bigint;
  readonly family: Family;
}

const quantityFormatText =
  "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";

/** Longer strings are invalid: no real value needs them, and exact arithmetic on them is slow. */
export const quantityLengthMax = 1_000;

/** A suffix must start with a letter. If digits could start it, matching would be quadratic. */
const pattern = /^([+-]?)(\d*)(?:\.(\d*))?(|[eEinumkKMGTP]+[-+]?\d*)$/;
const binaryPowers = new Map([
  ['Ki', 10n],
  ['Mi', 20n],
  ['Gi', 30n],
  ['Ti', 40n],
  ['Pi', 50n],
  ['Ei', 60n],
]);
const decimalPowers = new Map([
  ['n', -9],
  ['u', -6],
  ['m', -3],
  ['', 0],
  ['k', 3],
  ['M', 6],
  ['G', 9],
  ['T', 12],
  ['P', 15],
  ['E', 18],
]);
const decimalSuffixes = new Map([...decimalPowers].map(([suffix, power]) => [power, suffix]));
const binarySuffixes = ['', ...binaryPowers.keys()];

const nano = 1_000_000_000n;
/** 2^63-1: larger values with a binary suffix become it. */
const nanosMax = 9_223_372_036_854_775_807n * nano;
/** Larger exponents count as this one, which bounds the cost of exact arithmetic. */
const exponentMax = 1_000;

/** Parses a quantity; undefined if it is invalid. */
export function parseQuantity(text: string): Quantity | undefined {
  const match = pattern.exec(text);
  if (match === null || text.length > quantityLengthMax) return undefined;
  const [, sign = '', whole = '', fraction = '', suffix = ''] = match;
  // k8s reads a sign, point or suffix without digits as zero, except for the largest suffixes.
  if (text === '' || (whole + fraction === '' && /^[PE]i$/.test(suffix))) return undefined;
  const scale = scaleOf(suffix);
  if (scale === undefined) return undefined;
  // digits * 10^(power - fraction.length) * 2^shift, in billionths.
  const exponent = scale.power + 9 - fraction.length;
  let nanos = BigInt(whole + fraction) << scale.shift;
  if (exponent >= 0) {
    nanos *= 10n ** BigInt(exponent);
  } else {
    const divisor = 10n ** BigInt(-exponent);
    nanos = (nanos + divisor - 1n) / divisor; // Away from zero; the sign comes after.
  }
  if (scale.family === 'binary' && nanos > nanosMax) nanos = nanosMax;
  return { nanos: sign === '-' ? -nanos : nanos, family: scale.family };
}

interface Scale {
  readonly family: Family;
  readonly power: number;
  readonly shift: bigint;
}

function scaleOf(suffix: string): Scale | undefined {
  const power = decimalPowers.get(suffix);
  if (power !== undefined) return { family: 'decimal', power, shift: 0n };
  const shift = binaryPowers.get(suffix);
  if (shift !== undefined) return { family: 'binary', power: 0, shift };
  const exponent = /^[eE]([+-]?\d+)$/.exec(suffix)?.[1];
  if (exponent === undefined) return undefined;
  const bounded = Math.max(-exponentMax, Math.min(exponentMax, Number(exponent)));
  return { family: 'exponent', power: bounded, shift: 0n };
}

/** The canonical text: `1000m` is `1`, `0.5` is `500m`, `1024Ki` is `1Mi`. */
export function formatQuantity({ nanos, family }: Quantity): string {
  if (nanos === 0n) return '0';
  if (family === 'binary' && isWholeAndLarge(nanos)) {
    let number = nanos / nano;
    let step = 0;
    while (number % 1024n === 0n && step < binarySuffixes.length - 1) {
      number /= 1024n;
      step++;
    }
    return `${number.toString()}${binarySuffixes[step] ?? ''}`;
  }
  const digits = nanos.toString();
  let end = digits.length;
  let power = -9;
  while (digits.endsWith('000', end) && power < (family === 'exponent' ? exponentMax - 2 : 18)) {
    end -= 3;
    power += 3;
  }
  const suffix = family === 'exponent' && power !== 0 ? `e${power}` : decimalSuffixes.get(power);
  return digits.slice(0, end) + (suffix ?? '');
}

/** Small or fractional values use decimal suffixes, since binary ones would lose digits. */
function isWholeAndLarge(nanos: bigint): boolean {
  const size = nanos < 0n ? -nanos : nanos;
  return size >= 1024n * nano && nanos % nano === 0n;
}

/** The string that Kubernetes stores for a quantity; undefined if it is invalid. */
export function canonicalQuantity(text: string): string | undefined {
  if (/^[1-9]\d{0,2}(?:m|[KMGT]i)?$/.test(text)) return text;
  const trimmed = text.trim();
  const quantity = parseQuantity(trimmed);
  if (quantity === undefined) return undefined;
  const canonical = keepsSpelling(trimmed) ? trimmed : formatQuantity(quantity);
  return canonical.length > quantityLengthMax ? undefined : canonical;
}

/** k8s keeps a short quantity's spelling if its rough check deems it canonical: `1.100`, `+1`. */
function keepsSpelling(text: string): boolean {
  const [, , whole = '', fraction = '', suffix = ''] = pattern.exec(text) ?? [];
  const scale = scaleOf(suffix);
  const significant = whole.replace(/^0+/, '');
  if (scale === undefined || significant === '') return false;
  const digits = significant + fraction;
  if (scale.family === 'binary') {
    const isShort = digits.length + (Number(scale.shift) * 3) / 10 <= 14;
    return isShort && fraction === '' && Number(digits) % 8 !== 0;
  }
  const power = scale.power - fraction.length;
  return digits.length <= 18 && power >= -9 && power % 3 === 0 && !digits.endsWith('000');
}

/** Kubernetes' error message for an invalid quantity. */
export function quantityProblem(text: string): string {
  const suffix = pattern.exec(text.trim())?.[4];
  if (suffix === undefined || suffix === '') return quantityFormatText;
  const part = scaleOf(suffix) === undefined ? "quantity's suffix" : 'numeric part of quantity';
  return `unable to parse ${part}`;
}
