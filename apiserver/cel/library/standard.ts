/** The functions of the language itself: sizes and conversions. */
import { fullTypeName } from '../cel-type';
import {
  characterCount,
  EvaluationError,
  kindOf,
  type CelMap,
  type CelValue,
  type Duration,
  type Instant,
  type Library,
  type Unsigned,
} from '../values';
import { int64, isInt64, timestampAt, uint64 } from './ranges';
import { textOf } from './texts';
import { parseDuration, parseInstant } from './times';

const SECOND = 1_000_000_000n;

const textSize = (text: string): bigint => BigInt(characterCount(text));
const size = (value: { readonly length: number }): bigint => BigInt(value.length);
const mapSize = ({ keys }: CelMap): bigint => BigInt(keys.length);
const same = (value: CelValue): CelValue => value;

function conversionError(from: string, to: string): EvaluationError {
  return new EvaluationError(`type conversion error from '${from}' to '${fullTypeName(to)}'`);
}

function fromText(type: string, parse: (text: string) => CelValue | undefined) {
  return (text: string): CelValue => {
    const value = parse(text);
    if (value === undefined) throw conversionError('string', type);
    return value;
  };
}

function parseInt64(text: string): bigint | undefined {
  return /^[-+]?0*\d{1,19}$/.test(text) && isInt64(BigInt(text)) ? BigInt(text) : undefined;
}

function parseUint64(text: string): Unsigned | undefined {
  return /^0*\d{1,20}$/.test(text) && BigInt(text) < 2n ** 64n ? uint64(BigInt(text)) : undefined;
}

/** As Go's `strconv.ParseFloat`. */
function parseDouble(text: string): number | undefined {
  if (/^nan$/i.test(text)) return Number.NaN;
  const sign = text.startsWith('-') ? -1 : 1;
  if (/^[-+]?inf(inity)?$/i.test(text)) return sign * Infinity;
  const isHex = /^[-+]?0x/i.test(text);
  const digits = text.replace(isHex ? /(?<=[\da-fx])_(?=[\da-f])/gi : /(?<=\d)_(?=\d)/g, '');
  const [, whole = '', fraction = '', power] =
    /^[-+]?0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?p([-+]?\d+)$/i.exec(digits) ?? [];
  const isDecimal = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i.test(digits);
  const value = isDecimal
    ? Number(digits)
    : sign * Number(`0x${whole}${fraction}`) * 2 ** (Number(power) - 4 * fraction.length);
  return Number.isFinite(value) ? value : undefined;
}

function parseBool(text: string): boolean | undefined {
  if (['1', 't', 'T', 'true', 'TRUE', 'True'].includes(text)) return true;
  return ['0', 'f', 'F', 'false', 'FALSE', 'False'].includes(text) ? false : undefined;
}

function parseTimestamp(text: string): Instant | undefined {
  const instant = parseInstant(text);
  return instant && timestampAt(instant.nanos, instant.offsetMinutes);
}

/** `size` and the type conversions. */
export const standardFunctions: Library = {
  'size(bytes): int': size,
  'size(list<A>): int': size,
  'size(map<A, B>): int': mapSize,
  'size(string): int': textSize,
  'bytes.size(): int': size,
  'list<A>.size(): int': size,
  'map<A, B>.size(): int': mapSize,
  'string.size(): int': textSize,
  'dyn(A): dyn': same,
  'type(A): type<A>': (value: CelValue) => ({ kind: 'type', name: fullTypeName(kindOf(value)) }),
  'int(int): int': same,
  'int(double): int': (value: number) => {
    // cel-go excludes both ends, though the lower one is an int.
    if (Math.abs(value) < 2 ** 63) return BigInt(Math.trunc(value));
    throw new EvaluationError('integer overflow');
  },
  'int(duration): int': ({ nanos }: Duration) => nanos,
  'int(string): int': fromText('int', parseInt64),
  'int(timestamp): int': ({ nanos }: Instant) => nanos / SECOND - (nanos % SECOND < 0n ? 1n : 0n),
  'int(uint): int': ({ value }: Unsigned) => int64(value),
  'uint(uint): uint': same,
  'uint(double): uint': (value: number) =>
    uint64(value >= 0 && Number.isFinite(value) ? BigInt(Math.trunc(value)) : -1n),
  'uint(int): uint': uint64,
  'uint(string): uint': fromText('uint', parseUint64),
  'double(double): double': same,
  'double(int): double': (value: bigint) => Number(value),
  'double(string): double': fromText('double', parseDouble),
  'double(uint): double': ({ value }: Unsigned) => Number(value),
  'string(string): string': same,
  'string(bool): string': textOf,
  'string(bytes): string': textOf,
  'string(double): string': textOf,
  'string(duration): string': textOf,
  'string(int): string': textOf,
  'string(timestamp): string': textOf,
  'string(uint): string': textOf,
  'bool(bool): bool': same,
  'bool(string): bool': fromText('bool', parseBool),
  'bytes(bytes): bytes': same,
  'bytes(string): bytes': (text: string) => new TextEncoder().encode(text),
  'timestamp(timestamp): timestamp': same,
  'timestamp(int): timestamp': (seconds: bigint) => timestampAt(seconds * SECOND),
  'timestamp(string): timestamp': fromText('timestamp', parseTimestamp),
  'duration(duration): duration': same,
  // cel-go declares this conversion and does not implement it.
  'duration(int): duration': () => {
    throw conversionError('int', 'duration');
  },
  'duration(string): duration': fromText('duration', parseDuration),
};
