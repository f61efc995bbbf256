/** Converts keys, values and ranges as users write them to bytes. A mistake is a `TypeError`. */
import { types } from 'node:util';
import { checkArgument, isOptions, show, type Rule } from '../../base/arguments/check-fields';
import { essential, readFields } from '../../base/arguments/read-fields';
import { prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { asRange, subtractRanges, type RangeOrKey } from '../key-range';
import type { KeyRange } from '../kv';

/** A key or a value. A string is encoded as UTF-8. */
export type BytesInput = string | Uint8Array;

/** One key, all keys with a prefix, or those from `start` up to but excluding `end`. */
export type RangeInput =
  | { readonly key: BytesInput }
  | { readonly prefix: BytesInput }
  | { readonly start: BytesInput; readonly end?: BytesInput | undefined };

/** A key or a range. */
export type Target = BytesInput | RangeInput;

/**
 * Matches lone surrogates. UTF-8 cannot encode them, so different strings would get equal bytes.
 */
const LONE_SURROGATE = /\p{Surrogate}/u;

/** The rule for a {@link BytesInput}. */
export const STRICT_BYTES: Rule = {
  expected: 'a well-formed string, a Buffer or a Uint8Array',
  accepts: (value) =>
    typeof value === 'string' ? !LONE_SURROGATE.test(value) : types.isUint8Array(value),
};

/** Like {@link STRICT_BYTES}, but also accepts an array of bytes. */
export const BYTES: Rule = {
  ...STRICT_BYTES,
  accepts: (value) => STRICT_BYTES.accepts(value) || (Array.isArray(value) && value.every(isByte)),
};

/** What other APIs call the end of a range. */
export const END_ALIASES: readonly string[] = ['rangeEnd', 'range_end', 'endKey', 'stop', 'to'];

const RANGE_RULES = {
  key: BYTES,
  prefix: essential(BYTES),
  start: essential(BYTES),
  end: essential(BYTES, ...END_ALIASES),
};

/** The fields of a range. */
export const RANGE_FIELDS: readonly string[] = Object.keys(RANGE_RULES);

type Fields = Readonly<Record<string, unknown>>;

function isByte(value: unknown): boolean {
  return typeof value === 'number' && value === (value & 0xff);
}

/** Checks and encodes the argument `name`. */
export function toBytes(caller: string, name: string, value: unknown): Uint8Array {
  checkArgument(caller, name, value, BYTES);
  if (Array.isArray(value)) return Uint8Array.from(value as number[]);
  // A copy: a request is encoded only once it has a connection, and again for each retry.
  return typeof value === 'string' ? utf8(value) : Buffer.from(value as Uint8Array);
}

/** Checks and converts a {@link Target}. See `readFields` for its other fields. */
export function toTarget(
  caller: string,
  target: unknown,
  unsupported: readonly string[] = [],
  elsewhere: readonly string[] = [],
): RangeOrKey {
  if (!isOptions(target)) return { key: toBytes(caller, 'key', target) };
  const isKeyValue = 'createRevision' in target && 'modRevision' in target;
  if (isKeyValue) return { key: toBytes(caller, 'key', target['key']) };
  // In a range without an end, other bytes are probably that end.
  const bounds = isOpenEnded(target) ? namesOf(target, types.isUint8Array) : [];
  const fields = readFields(caller, target, RANGE_RULES, [...unsupported, ...bounds], elsewhere);
  const { key, prefix, start, end } = fields;
  const isRange =
    isBare(target) || hasBounds(target) || (start !== undefined && prefix === undefined);
  if (isRange && key === undefined) {
    const range = {
      start: toBytes(caller, 'start', start ?? ''),
      end: end === undefined ? undefined : toBytes(caller, 'end', end),
    };
    if (end === undefined) checkWithin(caller, range, prefix);
    return range;
  }
  if (Object.keys(fields).length !== 1 || (key ?? prefix) === undefined) {
    throw rangeError(caller, target);
  }
  if (key !== undefined) return { key: toBytes(caller, 'key', key) };
  return rangeOfPrefix(caller, prefix);
}

/** Throws if a `prefix` that is given beside a range would leave out some of its keys. */
export function checkWithin(caller: string, range: RangeOrKey, prefix: unknown): void {
  if (!isSet(prefix)) return;
  if (subtractRanges(asRange(range), [rangeOfPrefix(caller, prefix)]).length === 0) return;
  throw new TypeError(`${caller}: the range has keys outside "prefix". Pass only one of the two.`);
}

/** Checks and converts a {@link RangeInput}. A bare string could mean a key or a prefix. */
export function toRange(
  caller: string,
  range: unknown = {},
  unsupported?: string[],
  elsewhere?: string[],
): KeyRange {
  if (!isOptions(range)) {
    throw new TypeError(
      `${caller}: "range" must be { key }, { prefix } or { start, end }, but is ${show(range)}`,
    );
  }
  const keys = hasBounds(range) && 'key' in range ? { ...range, key: undefined } : range;
  return asRange(toTarget(caller, keys, unsupported, elsewhere));
}

/** Like {@link toTarget}, but an unset variable or a misspelled bound deletes nothing. */
export function toDeleteTarget(
  caller: string,
  target: unknown,
  unsupported: readonly string[],
): RangeOrKey {
  if (!isOptions(target)) return toTarget(caller, target);
  // Without an end, any other field may be meant to spare keys.
  const isExact = isOpenEnded(target) || (isSet(target['prefix']) && !hasBounds(target));
  const extra = isExact ? Object.keys(target) : [];
  const converted = toTarget(caller, target, [...unsupported, ...extra]);
  if (hasBounds(target)) checkWithin(caller, converted, target['prefix']);
  if ('key' in converted || converted.start.length > 0 || isSet(target['start'])) return converted;
  if (isSet(target['prefix'])) {
    throw new TypeError(`${caller}: "prefix" is empty. To delete every key, pass { start: '' }.`);
  }
  if ('start' in target || converted.end === undefined) throw rangeError(caller, target);
  return converted;
}

function rangeOfPrefix(caller: string, prefix: unknown): KeyRange {
  const start = toBytes(caller, 'prefix', prefix);
  return { start, end: prefixRangeEnd(start) };
}

/** Whether it has no field but bounds. `key` and `prefix` may be getters of its class. */
function isBare(target: Fields): boolean {
  if ('key' in target || 'prefix' in target) return false;
  return Object.keys(target).every((name) => name === 'start' || name === 'end');
}

/** Whether both bounds are written out. */
function hasBounds(target: Fields): boolean {
  return isSet(target['start']) && 'end' in target;
}

function isOpenEnded(target: Fields): boolean {
  return isSet(target['start']) && !('end' in target);
}

function isSet(value: unknown): boolean {
  return value !== undefined && value !== null;
}

function namesOf(target: Fields, accepts: (value: unknown) => boolean): string[] {
  return Object.keys(target).filter((name) => accepts(target[name]));
}

function rangeError(caller: string, target: Fields): TypeError {
  return new TypeError(
    `${caller}: the range must be { key }, { prefix } or { start, end }, but is ${show(target)}`,
  );
}
