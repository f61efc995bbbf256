/** The ordering of CEL values. */
import { isKind, kindOf, type CelValue } from './values';

const ORDERED: ReadonlySet<string> = new Set([
  'bool',
  'bytes',
  'double',
  'duration',
  'int',
  'string',
  'timestamp',
  'uint',
]);

/** Whether values of this one's type have an order. */
export function isOrdered(value: CelValue): boolean {
  return ORDERED.has(kindOf(value));
}

/** Negative if `a` comes before `b`; undefined for NaN, and for types without a common order. */
export function compare(a: CelValue, b: CelValue): number | undefined {
  const left = numberOf(a);
  const right = numberOf(b);
  if (left !== undefined && right !== undefined) {
    // cel-go compares an integer with a double as a double, which above 2^53 is not exact.
    return typeof left === typeof right ? sign(left, right) : sign(Number(left), Number(right));
  }
  if (typeof a === 'string' && typeof b === 'string') return compareTexts(a, b);
  if (typeof a === 'boolean' && typeof b === 'boolean') return Number(a) - Number(b);
  if (a instanceof Uint8Array && b instanceof Uint8Array) return Buffer.compare(a, b);
  if (isKind(a, 'timestamp') && isKind(b, 'timestamp')) return sign(a.nanos, b.nanos);
  return isKind(a, 'duration') && isKind(b, 'duration') ? sign(a.nanos, b.nanos) : undefined;
}

/** The value of an int, a uint or a double. */
export function numberOf(value: CelValue): bigint | number | undefined {
  if (typeof value === 'bigint' || typeof value === 'number') return value;
  return isKind(value, 'uint') ? value.value : undefined;
}

function sign<Value extends bigint | number | string>(a: Value, b: Value): number | undefined {
  return a < b ? -1 : a > b ? 1 : a === b ? 0 : undefined;
}

/** By code point. UTF-16 puts surrogate pairs before U+E000 to U+FFFF. */
function compareTexts(a: string, b: string): number | undefined {
  const isPlain = !/[\ud800-\uffff]/.test(a) || !/[\ud800-\uffff]/.test(b);
  return isPlain ? sign(a, b) : Buffer.compare(Buffer.from(a), Buffer.from(b));
}
