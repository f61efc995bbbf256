/** Arithmetic and comparison. The order of an operator's overloads decides what `[][0] + x` is. */
import { concatBytes } from '../../../base/encoding/bytes';
import { joinLists } from '../collections';
import { compare } from '../order';
import {
  EvaluationError,
  type CelValue,
  type Duration,
  type Implementation,
  type Instant,
  type Library,
  type Unsigned,
} from '../values';
import { durationOf, int64, timestampAt, uint64 } from './ranges';

function divisor(value: bigint, what: string): bigint {
  if (value === 0n) throw new EvaluationError(`${what} by zero`);
  return value;
}

/** Fails where the quotient overflows. */
function remainder(a: bigint, b: bigint): bigint {
  if (b === -1n) int64(-a);
  return a % divisor(b, 'modulus');
}

const COMPARABLE = [
  'bool, bool',
  'int, int',
  'int, double',
  'int, uint',
  'uint, uint',
  'uint, double',
  'uint, int',
  'double, double',
  'double, int',
  'double, uint',
  'string, string',
  'bytes, bytes',
  'timestamp, timestamp',
  'duration, duration',
];

function comparison(name: string, holds: (order: number) => boolean): Library {
  const run = (a: CelValue, b: CelValue): boolean => {
    const order = compare(a, b);
    if (order === undefined) throw new EvaluationError('NaN values cannot be ordered');
    return holds(order);
  };
  return Object.fromEntries(COMPARABLE.map((pair) => [`${name}(${pair}): bool`, run]));
}

function unsigned(operate: (a: bigint, b: bigint) => bigint): Implementation {
  return (a: Unsigned, b: Unsigned) => uint64(operate(a.value, b.value));
}

function later({ nanos, offsetMinutes }: Instant, by: bigint): Instant {
  return timestampAt(nanos + by, offsetMinutes);
}

/** The operators, under the names that errors show. */
export const operators: Library = {
  ...comparison('_<_', (order) => order < 0),
  ...comparison('_<=_', (order) => order <= 0),
  ...comparison('_>_', (order) => order > 0),
  ...comparison('_>=_', (order) => order >= 0),
  '_+_(bytes, bytes): bytes': concatBytes,
  '_+_(double, double): double': (a: number, b: number) => a + b,
  '_+_(duration, duration): duration': (a: Duration, b: Duration) => durationOf(a.nanos + b.nanos),
  '_+_(duration, timestamp): timestamp': (a: Duration, b: Instant) => later(b, a.nanos),
  '_+_(timestamp, duration): timestamp': (a: Instant, b: Duration) => later(a, b.nanos),
  '_+_(int, int): int': (a: bigint, b: bigint) => int64(a + b),
  '_+_(list<A>, list<A>): list<A>': joinLists,
  '_+_(string, string): string': (a: string, b: string) => a + b,
  '_+_(uint, uint): uint': unsigned((a, b) => a + b),
  '_-_(double, double): double': (a: number, b: number) => a - b,
  '_-_(duration, duration): duration': (a: Duration, b: Duration) => durationOf(a.nanos - b.nanos),
  '_-_(int, int): int': (a: bigint, b: bigint) => int64(a - b),
  '_-_(timestamp, duration): timestamp': (a: Instant, b: Duration) => later(a, int64(-b.nanos)),
  '_-_(timestamp, timestamp): duration': (a: Instant, b: Instant) => durationOf(a.nanos - b.nanos),
  '_-_(uint, uint): uint': unsigned((a, b) => a - b),
  '_*_(double, double): double': (a: number, b: number) => a * b,
  '_*_(int, int): int': (a: bigint, b: bigint) => int64(a * b),
  '_*_(uint, uint): uint': unsigned((a, b) => a * b),
  '_/_(double, double): double': (a: number, b: number) => a / b,
  '_/_(int, int): int': (a: bigint, b: bigint) => int64(a / divisor(b, 'division')),
  '_/_(uint, uint): uint': unsigned((a, b) => a / divisor(b, 'division')),
  '_%_(int, int): int': remainder,
  '_%_(uint, uint): uint': unsigned(remainder),
  '-_(double): double': (a: number) => -a,
  '-_(int): int': (a: bigint) => int64(-a),
  '!_(bool): bool': (a: boolean) => !a,
};

/** What cel-go's checker does not know, but runs if the operand is `dyn`. */
export const undeclaredOperators: Library = {
  '-_(duration): duration': ({ nanos }: Duration) => durationOf(-nanos),
};
