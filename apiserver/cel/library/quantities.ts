/** Quantities of Kubernetes (k8s: apiserver/pkg/cel/library/quantity.go). */
import { parseQuantity, quantityProblem } from '../../machinery/quantity';
import { EvaluationError, type Library, type QuantityValue } from '../values';
import { isInt64 } from './ranges';

const unit = 1_000_000_000n;
const NANO_SCALE = -9;
const DECIMAL_SUFFIXES = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E'];

type Form = Pick<QuantityValue, 'scale' | 'isCompact'>;

function quantityOf(text: string): QuantityValue {
  const found = parseQuantity(text);
  if (found === undefined) throw new EvaluationError(quantityProblem(text.replace(/\s/g, '!')));
  const { nanos } = found;
  const compact = compactScale(text);
  const isCapped = found.family === 'binary' && (nanos < 0n ? -nanos : nanos) === INT64_MAX * unit;
  const scale = compact ?? (isCapped ? 0 : NANO_SCALE);
  return { kind: 'quantity', nanos, scale, isCompact: compact !== undefined, isComputed: false };
}

const INT64_MAX = 2n ** 63n - 1n;

/** k8s decides by the number of digits whether an int64 will do; undefined if it will not. */
function compactScale(text: string): number | undefined {
  const [, whole = '', fraction = '', suffix = ''] = /^[+-]?0*(\d*)\.?(\d*)(.*)$/.exec(text) ?? [];
  const digits = Math.max(1, whole.length) + fraction.length;
  if (suffix.endsWith('i')) {
    const suffixDigits = 3 * ('KMGTPE'.indexOf(suffix.charAt(0)) + 1);
    return fraction === '' && digits + suffixDigits <= 14 ? 0 : undefined;
  }
  const step = DECIMAL_SUFFIXES.indexOf(suffix);
  const power = step === -1 ? Math.min(1000, Number(suffix.slice(1))) : NANO_SCALE + 3 * step;
  const scale = power - fraction.length;
  return digits <= 18 && scale >= NANO_SCALE ? scale : undefined;
}

function digitsOf(nanos: bigint, scale: number): bigint {
  return nanos / 10n ** BigInt(scale - NANO_SCALE);
}

/** k8s: `2000m` and `2.5Gi` are whole numbers, but their form does not show it. */
function isInteger({ nanos, scale, isCompact }: QuantityValue): boolean {
  return isCompact && scale >= 0 && isInt64(nanos / unit);
}

function approximate({ nanos, scale }: QuantityValue): number {
  const power = Number(`1e${Math.abs(scale)}`);
  return Number(digitsOf(nanos, scale)) * (scale < 0 ? 1 / power : power);
}

function signOf(nanos: bigint): bigint {
  return nanos === 0n ? 0n : nanos > 0n ? 1n : -1n;
}

/** Changes a quantity by another one, or by an integer. */
function changed(sign: bigint): (a: QuantityValue, b: QuantityValue | bigint) => QuantityValue {
  return (a, by) => {
    const b = typeof by === 'bigint' ? { nanos: by * unit, scale: 0, isCompact: true } : by;
    const nanos = a.nanos + sign * b.nanos;
    const scale = Math.min(a.scale, b.scale);
    const isCompact = a.isCompact && b.isCompact;
    const fits = [a.nanos, b.nanos, nanos].every((each) => isInt64(digitsOf(each, scale)));
    // Zero takes the form of the other operand.
    const other = b.nanos === 0n ? a : a.nanos === 0n ? b : undefined;
    const form: Form = isCompact && other ? other : { scale, isCompact: isCompact && fits };
    return { ...form, kind: 'quantity', nanos, isComputed: true };
  };
}

const sign = ({ nanos }: QuantityValue): bigint => signOf(nanos);

/** The functions that parse, compare and convert quantities, and their arithmetic. */
export const quantityFunctions: Library = {
  'quantity(string): quantity': quantityOf,
  'isQuantity(string): bool': (text: string) => parseQuantity(text) !== undefined,
  'sign(quantity): int': sign,
  'quantity.isInteger(): bool': isInteger,
  'quantity.asInteger(): int': (quantity: QuantityValue) => {
    if (!isInteger(quantity)) throw new EvaluationError('cannot convert value to integer');
    return quantity.nanos / unit;
  },
  'quantity.asApproximateFloat(): double': approximate,
  'quantity.add(quantity): quantity': changed(1n),
  'quantity.add(int): quantity': changed(1n),
  'quantity.sub(quantity): quantity': changed(-1n),
  'quantity.sub(int): quantity': changed(-1n),
  'quantity.isLessThan(quantity): bool': (a: QuantityValue, b: QuantityValue) => a.nanos < b.nanos,
  'quantity.isGreaterThan(quantity): bool': (a: QuantityValue, b: QuantityValue) =>
    a.nanos > b.nanos,
  'quantity.compareTo(quantity): int': (a: QuantityValue, b: QuantityValue) =>
    signOf(a.nanos - b.nanos),
};
