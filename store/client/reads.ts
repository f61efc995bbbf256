/**
 * Converts the arguments of reads and watches. One object may serve as both range and options, but
 * an option that is only in the range would have no effect, and is a `TypeError`.
 */
import { isOptions } from '../../base/arguments/check-fields';
import { FLAG, readFields } from '../../base/arguments/read-fields';
import { asRange, type RangeOrKey } from '../key-range';
import type { KeyRange, ListOptions, ReadOptions, Selection, WatchOptions } from '../kv';
import { BYTES, RANGE_FIELDS, toBytes, toRange, toTarget } from './keys';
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
  type OrderOptions,
} from './options';
import { rangeAfter, type PageOptions } from './pages';

/** With these options, other clients turn a key into a range. */
const WIDENING = ['prefix', 'withPrefix', 'recursive', 'rangeEnd', 'range_end'];

/** The options of `list` that cannot change a count. */
const PAGING = ['limit', 'keysOnly', 'withCount', 'selection', 'reverse'];

export function toGet(key: unknown, given: ReadOptions): [Uint8Array, ReadOptions] {
  const options = readFields('get', given, READ_RULES, widening(given), repeatedBounds(key, given));
  const target = toTarget('get', key, unsetOf(options, ['revision']), commonFields(key, given));
  if ('key' in target) return [target.key, options];
  throw new TypeError('get: "key" must be one key. For a prefix or a range, use list().');
}

export function toList(range: unknown, given: ListOptions & OrderOptions): [KeyRange, ListOptions] {
  const fields = readFields('list', given, LIST_RULES, [], repeatedBounds(range, given));
  const options = withSelection('list', fields);
  const whole = rangeOf('list', range, given, misplacedIn(range, options));
  const [keys, selection] = inOrder('list', whole, options);
  return [keys, { ...options, ...(selection !== undefined && { selection }) }];
}

/** Expresses `after` as a narrower range, and `reverse` as the order of the selection. */
export function inOrder<Keys extends RangeOrKey>(
  caller: string,
  keys: Keys,
  options: OrderOptions & { readonly selection?: Selection },
): [Keys | KeyRange, Selection | undefined] {
  const { reverse = false, after } = options;
  if (reverse && options.selection?.order === 'ascending') {
    throw new TypeError(`${caller}: "reverse" contradicts the order "ascending"`);
  }
  const selection: Selection | undefined = reverse
    ? { ...options.selection, order: 'descending' }
    : options.selection;
  if (after === undefined) return [keys, selection];
  if ((selection?.sortBy ?? 'key') !== 'key') {
    throw new TypeError(`${caller}: "after" needs the order by key`);
  }
  const key = toBytes(caller, 'after', after);
  return [rangeAfter(asRange(keys), key, selection?.order === 'descending'), selection];
}

/** The options of a list that would be lost as fields of its range. */
export function misplacedIn(range: unknown, options: object): string[] {
  const isReversed = isOptions(range) && FLAG.convert?.(range['reverse']) === true;
  const isResumed = isOptions(range) && BYTES.accepts(range['after']);
  const order = [...(isReversed ? ['reverse'] : []), ...(isResumed ? ['after'] : [])];
  return unsetOf(options, ['revision', ...NARROWING, ...order]);
}

/** Converts the arguments of `iterate`, which yields all keys in their order. */
export function toIterate(range: unknown, given: IterateOptions): [KeyRange, PageOptions] {
  const fields = readFields(
    'iterate',
    given,
    ITERATE_RULES,
    NARROWING,
    repeatedBounds(range, given),
  );
  const { after, ...options } = fields;
  return [
    rangeOf('iterate', range, given, misplacedIn(range, fields)),
    after === undefined ? options : { ...options, after: toBytes('iterate', 'after', after) },
  ];
}

/** Converts the arguments of `count`. The options of `list` are valid, unless they filter keys. */
export function toCount(range: unknown, given: ReadOptions): [KeyRange, ReadOptions] {
  const filters = Object.keys(FILTER_RULES);
  const options = readFields('count', given, READ_RULES, filters, [
    ...PAGING,
    ...repeatedBounds(range, given),
  ]);
  for (const each of [range, given]) {
    const selection = isOptions(each) ? each['selection'] : undefined;
    if (isOptions(selection))
      readFields<object>('count selection', selection, {}, filters, ['sortBy', 'order']);
  }
  return [rangeOf('count', range, given, unsetOf(options, ['revision', ...filters])), options];
}

export function toWatch(target: unknown, given: WatchOptions): [KeyRange, WatchOptions] {
  const isKey = target !== undefined && !isOptions(target);
  const options = readFields(
    'watch',
    given,
    WATCH_RULES,
    isKey ? widening(given) : [],
    repeatedBounds(target, given),
  );
  if (isKey) return [asRange(toTarget('watch', target)), options];
  const unsupported = unsetOf(options, ['startRevision', 'noPuts', 'noDeletes']);
  if (options.startRevision === undefined) unsupported.push('revision');
  return [rangeOf('watch', target, given, unsupported), options];
}

/** Converts a range. Unless it has an `end`, a bound that is only in the options is an error. */
function rangeOf(caller: string, range: unknown, given: unknown, unsupported: string[]): KeyRange {
  const converted = toRange(caller, range, unsupported, commonFields(range, given));
  const fields = isOptions(range) ? range : {};
  if (!isOptions(given) || BYTES.accepts(fields['end'])) return converted;
  const misplaced = ['prefix', 'start', 'end'].find((name) => {
    const bound = given[name] as { readonly length: number };
    return BYTES.accepts(bound) && bound.length > 0 && !BYTES.accepts(fields[name]);
  });
  if (misplaced === undefined) return converted;
  throw new TypeError(`${caller}: "${misplaced}" belongs in the range, not in the options`);
}

/** The fields of a range that the options repeat, as when one object serves as both. */
function repeatedBounds(range: unknown, given: unknown): string[] {
  return commonFields(range, given).filter((name) => RANGE_FIELDS.includes(name));
}

/** The fields that range and options have in common. An unknown one is reported for the options. */
function commonFields(range: unknown, given: unknown): string[] {
  if (!isOptions(range) || !isOptions(given)) return [];
  return Object.keys(range).filter((name) => range[name] === given[name]);
}

/**
 * The given options that would widen a key to a range. A text or bytes `prefix` is not one: it
 * belongs to a query that is shared with `list`.
 */
function widening(given: unknown): string[] {
  if (!isOptions(given) || BYTES.accepts(given['prefix'])) return [];
  return WIDENING.filter((name) => given[name] !== false);
}
