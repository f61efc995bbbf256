/** The functions of the language itself: sizes and conversions. */
import {
  charactersOf,
  EvaluationError,
  kindOf,
  type CelMap,
  type CelValue,
  type Duration,
  type Instant,
  type Library,
} from '../values';
import { int64, timestampAt } from './operators';
import { textOf } from './texts';
import { parseDuration, parseInstant } from './times';

const textSize = (text: string): bigint => BigInt(charactersOf(text).length);
const size = (value: { readonly length: number }): bigint => BigInt(value.length);
const mapSize = ({ keys }: CelMap): bigint => BigInt(keys.length);

function parsed<T>(value: T | undefined, text: string, type: string): T {
  if (value !== undefined) return value;
  throw new EvaluationError(`type conversion error from 'string' to '${type}': ${text}`);
}

function intOf(text: string): bigint {
  return int64(parsed(/^[-+]?0*\d{1,19}$/.test(text) ? BigInt(text) : undefined, text, 'int'));
}

function doubleOf(text: string): number {
  const value = text.trim() === '' ? Number.NaN : Number(text);
  return parsed(Number.isNaN(value) && text !== 'NaN' ? undefined : value, text, 'double');
}

/** The functions. */
export const standardFunctions: Library = {
  'size(string): int': textSize,
  'size(bytes): int': size,
  'size(list<A>): int': size,
  'size(map<A, B>): int': mapSize,
  'string.size(): int': textSize,
  'bytes.size(): int': size,
  'list<A>.size(): int': size,
  'map<A, B>.size(): int': mapSize,
  'dyn(A): dyn': (value: CelValue) => value,
  'type(A): type': (value: CelValue) => ({ kind: 'type', name: typeNameOf(value) }),
  'int(int): int': (value: bigint) => value,
  'int(double): int': (value: number) => {
    if (!Number.isFinite(value)) throw new EvaluationError('integer overflow');
    return int64(BigInt(Math.trunc(value)));
  },
  'int(string): int': intOf,
  'int(timestamp): int': ({ nanos }: Instant) => nanos / 1_000_000_000n,
  'double(double): double': (value: number) => value,
  'double(int): double': (value: bigint) => Number(value),
  'double(string): double': doubleOf,
  'string(string): string': (value: string) => value,
  'string(int): string': textOf,
  'string(double): string': textOf,
  'string(bool): string': textOf,
  'string(bytes): string': textOf,
  'string(timestamp): string': textOf,
  'string(duration): string': textOf,
  'bool(bool): bool': (value: boolean) => value,
  'bool(string): bool': (text: string) => {
    const isTrue = ['1', 't', 'T', 'true', 'TRUE', 'True'].includes(text);
    const isFalse = ['0', 'f', 'F', 'false', 'FALSE', 'False'].includes(text);
    return parsed(isTrue || isFalse ? isTrue : undefined, text, 'bool');
  },
  'bytes(string): bytes': (text: string) => new TextEncoder().encode(text),
  'bytes(bytes): bytes': (value: Uint8Array) => value,
  'timestamp(int): timestamp': (seconds: bigint) => timestampAt(seconds * 1_000_000_000n),
  'timestamp(string): timestamp': (text: string) => parsed(parseInstant(text), text, 'timestamp'),
  'timestamp(timestamp): timestamp': (value: Instant) => value,
  'duration(string): duration': (text: string) => parsed(parseDuration(text), text, 'duration'),
  'duration(duration): duration': (value: Duration) => value,
};

/** The kinds whose type has another name. */
const TYPE_NAMES: Readonly<Record<string, string>> = {
  null: 'null_type',
  optional: 'optional_type',
  duration: 'google.protobuf.Duration',
  timestamp: 'google.protobuf.Timestamp',
};

function typeNameOf(value: CelValue): string {
  const kind = kindOf(value);
  return TYPE_NAMES[kind] ?? kind;
}
