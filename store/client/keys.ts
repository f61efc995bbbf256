/** Converts keys, values and ranges as users write them to bytes. A mistake is a `TypeError`. */
import { types } from 'node:util';
import {
  checkArgument,
  checkFields,
  isOptions,
  show,
  type Rule,
} from '../../base/arguments/check-fields';
import { prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { asRange, type RangeOrKey } from '../key-range';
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
export const BYTES: Rule = {
  expected: 'a well-formed string, a Buffer or a Uint8Array',
  accepts: (value) =>
    typeof value === 'string' ? !LONE_SURROGATE.test(value) : types.isUint8Array(value),
};

const RANGE_RULES = { key: BYTES, prefix: BYTES, start: BYTES, end: BYTES };

/** Checks and encodes the argument `name`. */
export function toBytes(caller: string, name: string, value: unknown): Uint8Array {
  checkArgument(caller, name, value, BYTES);
  // A copy: a request is encoded only once it has a connection, and again for each retry.
  return typeof value === 'string' ? utf8(value) : Buffer.from(value as Uint8Array);
}

/** Checks and converts a {@link Target}. */
export function toTarget(caller: string, target: unknown): RangeOrKey {
  if (!isOptions(target)) return { key: toBytes(caller, 'key', target) };
  const fields = checkFields(caller, target, RANGE_RULES);
  switch (Object.keys(fields).join()) {
    case 'key':
      return { key: toBytes(caller, 'key', fields['key']) };
    case 'prefix': {
      const start = toBytes(caller, 'prefix', fields['prefix']);
      return { start, end: prefixRangeEnd(start) };
    }
    case 'start':
      return { start: toBytes(caller, 'start', fields['start']), end: undefined };
    case 'start,end':
      return {
        start: toBytes(caller, 'start', fields['start']),
        end: toBytes(caller, 'end', fields['end']),
      };
    default:
      throw rangeError(caller, target);
  }
}

/** Checks and converts a {@link RangeInput}. A bare string could mean a key or a prefix. */
export function toRange(caller: string, range: unknown): KeyRange {
  if (!isOptions(range)) throw rangeError(caller, range);
  return asRange(toTarget(caller, range));
}

/** Like {@link toTarget}, but an empty prefix, as from an unset variable, deletes nothing. */
export function toDeleteTarget(caller: string, target: unknown): RangeOrKey {
  const converted = toTarget(caller, target);
  const isPrefix = isOptions(target) && target['prefix'] !== undefined;
  if (isPrefix && asRange(converted).start.length === 0) {
    throw new TypeError(`${caller}: "prefix" is empty. To delete every key, pass { start: '' }.`);
  }
  return converted;
}

function rangeError(caller: string, range: unknown): TypeError {
  return new TypeError(
    `${caller}: the range must be { key }, { prefix } or { start, end }, but is ${show(range)}`,
  );
}
