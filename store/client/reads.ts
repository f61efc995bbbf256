/** Checks and converts the arguments of reads and watches. */
import { checkFields } from '../../base/arguments/check-fields';
import { asRange, type RangeOrKey } from '../key-range';
import type { KeyRange, ListOptions, ReadOptions, Selection, WatchOptions } from '../kv';
import { toBytes, toRange, toTarget } from './keys';
import {
  ITERATE_RULES,
  LIST_RULES,
  READ_RULES,
  WATCH_RULES,
  withSelection,
  type IterateOptions,
  type OrderOptions,
} from './options';
import { rangeAfter, type PageOptions } from './pages';

export function toGet(key: unknown, given: ReadOptions): [Uint8Array, ReadOptions] {
  const options = checkFields('get', given, READ_RULES);
  const target = toTarget('get', key);
  if ('key' in target) return [target.key, options];
  throw new TypeError('get: "key" must be one key. For a prefix or a range, use list().');
}

export function toList(range: unknown, given: ListOptions & OrderOptions): [KeyRange, ListOptions] {
  const options = withSelection('list', checkFields('list', given, LIST_RULES));
  const [keys, selection] = inOrder('list', toRange('list', range), options);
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

/** Converts the arguments of `iterate`, which yields all keys in their order. */
export function toIterate(range: unknown, given: IterateOptions): [KeyRange, PageOptions] {
  const { after, ...options } = checkFields('iterate', given, ITERATE_RULES);
  return [
    toRange('iterate', range),
    after === undefined ? options : { ...options, after: toBytes('iterate', 'after', after) },
  ];
}

export function toCount(range: unknown, given: ReadOptions): [KeyRange, ReadOptions] {
  return [toRange('count', range), checkFields('count', given, READ_RULES)];
}

export function toWatch(target: unknown, given: WatchOptions): [KeyRange, WatchOptions] {
  return [asRange(toTarget('watch', target)), checkFields('watch', given, WATCH_RULES)];
}
