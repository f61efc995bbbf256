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
  READ_RULES,
  WATCH_RULES,
  withSelection,
  type IterateOptions,
} from './options';

/** With these options, other clients turn a key into a range. */
const WIDENING = ['prefix', 'withPrefix', 'recursive', 'rangeEnd', 'range_end'];

/** Of `get`. */
export function toGet(key: unknown, given: ReadOptions): [Uint8Array, ReadOptions] {
  const options = readFields('get', given, READ_RULES, widening(given));
  const target = toTarget('get', key, unsetOf(options, 'revision'));
  if ('key' in target) return [target.key, options];
  throw new TypeError('get: "key" must be one key. For a prefix or a range, use list().');
}

/** Of `list`. */
export function toList(range: unknown, given: ListOptions): [KeyRange, ListOptions] {
  const options = withSelection('list', readFields('list', given, LIST_RULES));
  return [toRange('list', range, unsetOf(options, 'revision', 'limit', 'selection')), options];
}

/** Of `iterate`, which yields all keys in their order. */
export function toIterate(range: unknown, given: IterateOptions): [KeyRange, IterateOptions] {
  const unsupported = ['limit', 'selection'];
  const options = readFields('iterate', given, ITERATE_RULES, unsupported);
  return [toRange('iterate', range, [...unsupported, ...unsetOf(options, 'revision')]), options];
}

/** Of `count`. The options of `list` are valid, unless they filter the keys. */
export function toCount(range: unknown, given: ReadOptions): [KeyRange, ReadOptions] {
  const filters = Object.keys(FILTER_RULES);
  const options = readFields('count', given, READ_RULES, filters);
  if (isOptions(given)) readFields('count selection', given['selection'], {}, filters);
  return [toRange('count', range, unsetOf(options, 'revision')), options];
}

/** Of `watch`. */
export function toWatch(target: unknown, given: WatchOptions): [KeyRange, WatchOptions] {
  const isKey = target !== undefined && !isOptions(target);
  const options = readFields('watch', given, WATCH_RULES, isKey ? widening(given) : []);
  if (isKey) return [asRange(toTarget('watch', target)), options];
  const unsupported = options.startRevision === undefined ? ['startRevision', 'revision'] : [];
  return [toRange('watch', target, unsupported), options];
}

/** A prefix that is text or bytes belongs to a query that is shared with `list`. */
function widening(given: unknown): string[] {
  if (!isOptions(given) || BYTES.accepts(given['prefix'])) return [];
  return WIDENING.filter((name) => given[name] !== false);
}

function unsetOf<Options>(options: Options, ...names: (keyof Options & string)[]): string[] {
  return names.filter((name) => options[name] === undefined);
}
