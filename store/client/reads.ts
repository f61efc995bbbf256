/**
 * Converts the arguments of reads and watches. One object may serve as both range and options, but
 * an option that is only in the range would have no effect, and is a `TypeError`.
 */
import { isOptions } from '../../base/arguments/check-fields';
import { readFields } from '../../base/arguments/read-fields';
import { asRange } from '../key-range';
import type { KeyRange, ListOptions, ReadOptions, WatchOptions } from '../kv';
import { BYTES, toRange, toTarget } from './keys';
import {
  FILTER_RULES,
  ITERATE_RULES,
  LIST_RULES,
  NARROWING,
  READ_RULES,
  unsetOf,
  WATCH_RULES,
  withSelection,
  type IterateOptions,
} from './options';

/** With these options, other clients turn a key into a range. */
const WIDENING = ['prefix', 'withPrefix', 'recursive', 'rangeEnd', 'range_end'];

export function toGet(key: unknown, given: ReadOptions): [Uint8Array, ReadOptions] {
  const options = readFields('get', given, READ_RULES, widening(given));
  const target = toTarget('get', key, unsetOf(options, ['revision']));
  if ('key' in target) return [target.key, options];
  throw new TypeError('get: "key" must be one key. For a prefix or a range, use list().');
}

export function toList(range: unknown, given: ListOptions): [KeyRange, ListOptions] {
  const options = withSelection('list', readFields('list', given, LIST_RULES));
  return [rangeOf('list', range, given, unsetOf(options, ['revision', ...NARROWING])), options];
}

/** Of `iterate`, which yields all keys in their order. */
export function toIterate(range: unknown, given: IterateOptions): [KeyRange, IterateOptions] {
  const options = readFields('iterate', given, ITERATE_RULES, NARROWING);
  return [rangeOf('iterate', range, given, unsetOf(options, ['revision', ...NARROWING])), options];
}

/** Of `count`. The options of `list` are valid, unless they filter the keys. */
export function toCount(range: unknown, given: ReadOptions): [KeyRange, ReadOptions] {
  const filters = Object.keys(FILTER_RULES);
  const options = readFields('count', given, READ_RULES, filters);
  for (const each of [range, given]) {
    const selection = isOptions(each) ? each['selection'] : undefined;
    if (isOptions(selection)) readFields<object>('count selection', selection, {}, filters);
  }
  return [rangeOf('count', range, given, unsetOf(options, ['revision', ...filters])), options];
}

export function toWatch(target: unknown, given: WatchOptions): [KeyRange, WatchOptions] {
  const isKey = target !== undefined && !isOptions(target);
  const options = readFields('watch', given, WATCH_RULES, isKey ? widening(given) : []);
  if (isKey) return [asRange(toTarget('watch', target)), options];
  const unsupported = unsetOf(options, ['startRevision', 'noPuts', 'noDeletes']);
  if (options.startRevision === undefined) unsupported.push('revision');
  return [rangeOf('watch', target, given, unsupported), options];
}

/** Converts a range. Unless it has an `end`, a bound that is only in the options is an error. */
function rangeOf(caller: string, range: unknown, given: unknown, unsupported: string[]): KeyRange {
  const converted = toRange(caller, range, unsupported);
  const fields = isOptions(range) ? range : {};
  if (!isOptions(given) || BYTES.accepts(fields['end'])) return converted;
  const misplaced = ['prefix', 'start', 'end'].find((name) => {
    const bound = given[name] as { readonly length: number };
    return BYTES.accepts(bound) && bound.length > 0 && !BYTES.accepts(fields[name]);
  });
  if (misplaced === undefined) return converted;
  throw new TypeError(`${caller}: "${misplaced}" belongs in the range, not in the options`);
}

/** A prefix that is text or bytes belongs to a query that is shared with `list`. */
function widening(given: unknown): string[] {
  if (!isOptions(given) || BYTES.accepts(given['prefix'])) return [];
  return WIDENING.filter((name) => given[name] !== false);
}
