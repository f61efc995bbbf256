/** Arithmetic and comparison. Integers have 64 bits, and nothing wraps around. */
import { concatBytes } from '../../../base/encoding/bytes';
import {
  type Implementation,
  EvaluationError,
  joinLists,
  type CelMap,
  type Duration,
  type Instant,
  type Library,
} from '../values';

const least = -(2n ** 63n);
const most = 2n ** 63n - 1n;

/** An integer of 64 bits; fails for any other. */
export function int64(value: bigint): bigint {
  if (value < least || value > most) throw new EvaluationError('integer overflow');
  return value;
}

function divisor(value: bigint, what: string): bigint {
  if (value === 0n) throw new EvaluationError(`${what} by zero`);
  return value;
}

type Number2 = readonly [string, string];
const numbers: readonly Number2[] = [
  ['int', 'int'],
  ['double', 'double'],
  ['int', 'double'],
  ['double', 'int'],
];
const ordered: readonly Number2[] = [...numbers, ['string', 'string'], ['bool', 'bool']];
const timed: readonly Number2[] = [
  ['timestamp', 'timestamp'],
  ['duration', 'duration'],
];

type Compare = (a: bigint | number | string, b: bigint | number | string) => boolean;
const comparisons: Readonly<Record<string, Compare>> = {
  '_<_': (a, b) => a < b,
  '_<=_': (a, b) => a <= b,
  '_>_': (a, b) => a > b,
  '_>=_': (a, b) => a >= b,
};

function comparisonLibrary(): Library {
  const entries = Object.entries(comparisons).flatMap(([name, compare]) => [
    ...ordered.map(([a, b]) => [`${name}(${a}, ${b}): bool`, compare] as const),
    [
      `${name}(bytes, bytes): bool`,
      (a: Uint8Array, b: Uint8Array) => compare(Buffer.compare(a, b), 0),
    ] as const,
    ...timed.map(([a, b]) => {
      const run = (x: Instant, y: Instant): boolean => compare(x.nanos, y.nanos);
      return [`${name}(${a}, ${b}): bool`, run] as const;
    }),
  ]);
  return Object.fromEntries<Implementation>(entries);
}

/** The start of the year 1 and of the year 10000. */
const TIMESTAMP_MIN = -62_135_596_800n * 1_000_000_000n;
const TIMESTAMP_END = 253_402_300_800n * 1_000_000_000n;

/** A timestamp within CEL's range; fails for any other. */
export function timestampAt(nanos: bigint): Instant {
  if (nanos < TIMESTAMP_MIN || nanos >= TIMESTAMP_END)
    throw new EvaluationError('timestamp overflow');
  return { kind: 'timestamp', nanos };
}

const later = ({ nanos }: Instant, by: bigint): Instant => timestampAt(nanos + by);
const lasting = (nanos: bigint): Duration => ({ kind: 'duration', nanos: int64(nanos) });

/** The operators, under the names that errors show. */
export const operators: Library = {
  ...comparisonLibrary(),
  '_+_(int, int): int': (a: bigint, b: bigint) => int64(a + b),
  '_+_(double, double): double': (a: number, b: number) => a + b,
  '_+_(string, string): string': (a: string, b: string) => a + b,
  '_+_(bytes, bytes): bytes': concatBytes,
  '_+_(list<A>, list<A>): list<A>': joinLists,
  '_+_(timestamp, duration): timestamp': (a: Instant, b: Duration) => later(a, b.nanos),
  '_+_(duration, timestamp): timestamp': (a: Duration, b: Instant) => later(b, a.nanos),
  '_+_(duration, duration): duration': (a: Duration, b: Duration) => lasting(a.nanos + b.nanos),
  '_-_(int, int): int': (a: bigint, b: bigint) => int64(a - b),
  '_-_(double, double): double': (a: number, b: number) => a - b,
  '_-_(timestamp, timestamp): duration': (a: Instant, b: Instant) => lasting(a.nanos - b.nanos),
  '_-_(timestamp, duration): timestamp': (a: Instant, b: Duration) => later(a, -b.nanos),
  '_-_(duration, duration): duration': (a: Duration, b: Duration) => lasting(a.nanos - b.nanos),
  '_*_(int, int): int': (a: bigint, b: bigint) => int64(a * b),
  '_*_(double, double): double': (a: number, b: number) => a * b,
  '_/_(int, int): int': (a: bigint, b: bigint) => int64(a / divisor(b, 'division')),
  '_/_(double, double): double': (a: number, b: number) => a / b,
  '_%_(int, int): int': (a: bigint, b: bigint) => a % divisor(b, 'modulus'),
  '-_(int): int': (a: bigint) => int64(-a),
  '-_(double): double': (a: number) => -a,
  '!_(bool): bool': (a: boolean) => !a,
  '@in(A, map<A, B>): bool': (key: string, map: CelMap) => map.get(key) !== undefined,
};
