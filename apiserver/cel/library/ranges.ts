/** The ranges of CEL's numbers and times. Nothing wraps around: a value outside is an error. */
import { EvaluationError, type Duration, type Instant, type Unsigned } from '../values';

const INT_MIN = -(2n ** 63n);
const INT_END = 2n ** 63n;
const UINT_END = 2n ** 64n;

/** The start of the year 1. */
export const TIMESTAMP_MIN = -62_135_596_800n * 1_000_000_000n;
/** The start of the year 10000. */
const TIMESTAMP_END = 253_402_300_800n * 1_000_000_000n;

/** Whether an integer fits into 64 bits with its sign. */
export function isInt64(value: bigint): boolean {
  return value >= INT_MIN && value < INT_END;
}

/** Returns an `int`, or throws on overflow. */
export function int64(value: bigint): bigint {
  if (!isInt64(value)) throw new EvaluationError('integer overflow');
  return value;
}

/** Returns a `uint`, or throws on overflow. */
export function uint64(value: bigint): Unsigned {
  if (value < 0n || value >= UINT_END) throw new EvaluationError('unsigned integer overflow');
  return { kind: 'uint', value };
}

/** A duration, of at most 292 years. */
export function durationOf(nanos: bigint): Duration {
  return { kind: 'duration', nanos: int64(nanos) };
}

/** Returns a timestamp, or throws if it is outside the years 1 to 9999. */
export function timestampAt(nanos: bigint, offsetMinutes = 0): Instant {
  if (nanos < TIMESTAMP_MIN || nanos >= TIMESTAMP_END) {
    throw new EvaluationError('timestamp overflow');
  }
  return { kind: 'timestamp', nanos, offsetMinutes };
}
