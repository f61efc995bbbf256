/** Lists, also as sets (k8s: apiserver/pkg/cel/library/lists.go; cel-go: ext/{lists,sets}.go). */
import { contains, equals } from '../equality';
import { compare, isOrdered } from '../order';
import {
  EvaluationError,
  isList,
  kindOf,
  noSuchOverload,
  textCost,
  type CelList,
  type CelValue,
  type Duration,
  type Library,
  type Metered,
  type Spend,
  type Unsigned,
} from '../values';
import { durationOf, int64, uint64 } from './ranges';

function has(list: CelList, item: CelValue, spend: Spend): boolean {
  return contains(list, item, spend) === true;
}

function hasAll(list: CelList, items: CelList, spend: Spend): boolean {
  return items.every((item) => {
    const isThere = contains(list, item, spend);
    if (isThere === undefined) throw noSuchOverload();
    return isThere;
  });
}

/** k8s: each item needs an order, but a pair that cannot be compared counts as equal. */
function orderOf(a: CelValue, b: CelValue, spend: Spend): number {
  if (!isOrdered(b)) throw noSuchOverload();
  spend(textCost(b));
  return compare(a, b) ?? 0;
}

function extreme(sign: 1 | -1, name: string): Metered {
  const find = (list: CelList, spend: Spend): CelValue => {
    const [first] = list;
    if (first === undefined) throw new EvaluationError(`${name} called on empty list`);
    return list.reduce(
      (best, each) => (orderOf(best, each, spend) * sign < 0 ? each : best),
      first,
    );
  };
  return { metered: (spend) => (list: CelList) => find(list, spend) };
}

const isSorted: Metered = {
  metered: (spend) => (list: CelList) =>
    list.every((each, at) => orderOf(list[at - 1] ?? each, each, spend) <= 0),
};

function sum<Item extends CelValue>(zero: Item, add: (a: Item, b: Item) => Item) {
  return (list: readonly Item[]): Item =>
    list.reduce((total, item) => {
      if (kindOf(item) !== kindOf(zero)) throw noSuchOverload();
      return add(total, item);
    }, zero);
}

function slice(list: CelList, start: bigint, end: bigint): CelList {
  const shown = `cannot slice(${String(start)}, ${String(end)})`;
  if (start < 0n || end < 0n) throw new EvaluationError(`${shown}, negative indexes not supported`);
  if (start > end) {
    const text = 'start index must be less than or equal to end index';
    throw new EvaluationError(`${shown}, ${text}`);
  }
  if (end > BigInt(list.length)) {
    throw new EvaluationError(`${shown}, list is length ${String(list.length)}`);
  }
  return list.slice(Number(start), Number(end));
}

function flatten(list: CelList, depth: bigint, spend: Spend): CelList {
  if (depth < 0n) throw new EvaluationError('level must be non-negative');
  // Each nested list is copied first.
  spend(5 * list.length);
  return list.flatMap((each) =>
    isList(each) && depth > 0n ? flatten(each, depth - 1n, spend) : [each],
  );
}

/** Sorts a list by keys, of which each item has one. */
export function sortBy(list: CelList, keys: CelList, spend: Spend): CelList {
  const [first] = keys;
  if (first === undefined) return list;
  if (!isOrdered(first)) throw new EvaluationError('list elements must be comparable');
  if (keys.some((key) => kindOf(key) !== kindOf(first))) {
    throw new EvaluationError('list elements must have the same type');
  }
  spend(list.length * Math.log2(list.length));
  return list
    .map((item, at) => ({ item, key: keys[at] ?? null }))
    .sort((a, b) => orderOf(a.key, b.key, spend))
    .map(({ item }) => item);
}

function distinct(list: CelList, spend: Spend): CelList {
  const found: CelValue[] = [];
  for (const each of list) if (!has(found, each, spend)) found.push(each);
  return found;
}

function range(count: bigint, spend: Spend): CelList {
  const length = Math.max(0, Number(count));
  spend(length);
  return Array.from({ length }, (_, i) => BigInt(i));
}

const comparable = ['int', 'uint', 'double', 'bool', 'duration', 'timestamp', 'string', 'bytes'];

/** Functions of lists whose items have an order. */
function orderedLists(): Library {
  const sort: Metered = { metered: (spend) => (list: CelList) => sortBy(list, list, spend) };
  const functions = comparable.map((type): Library => {
    const list = `list<${type}>`;
    return {
      [`${list}.isSorted(): bool`]: isSorted,
      [`${list}.min(): ${type}`]: extreme(-1, 'min'),
      [`${list}.max(): ${type}`]: extreme(1, 'max'),
      [`${list}.sort(): ${list}`]: sort,
    };
  });
  return Object.assign({}, ...functions) as Library;
}

/** The list and set functions of Kubernetes and cel-go. */
export const listFunctions: Library = {
  ...orderedLists(),
  'list<int>.sum(): int': sum<bigint>(0n, (a, b) => int64(a + b)),
  'list<uint>.sum(): uint': sum<Unsigned>(uint64(0n), (a, b) => uint64(a.value + b.value)),
  'list<double>.sum(): double': sum<number>(0, (a, b) => a + b),
  'list<duration>.sum(): duration': sum<Duration>(durationOf(0n), (a, b) =>
    durationOf(a.nanos + b.nanos),
  ),
  'dyn.includes(dyn): bool': {
    metered: (spend) => (values: CelValue, wanted: CelValue) =>
      (isList(values) ? values : [values]).some((each) => equals(each, wanted, spend) === true),
  },
  'list<A>.indexOf(A): int': {
    metered: (spend) => (list: CelList, item: CelValue) =>
      BigInt(list.findIndex((each) => equals(each, item, spend) === true)),
  },
  'list<A>.lastIndexOf(A): int': {
    metered: (spend) => (list: CelList, item: CelValue) =>
      BigInt(list.findLastIndex((each) => equals(each, item, spend) === true)),
  },
  'list<A>.slice(int, int): list<A>': slice,
  'list<A>.reverse(): list<A>': (list: CelList) => [...list].reverse(),
  'list<A>.distinct(): list<A>': { metered: (spend) => (list: CelList) => distinct(list, spend) },
  'list<list<A>>.flatten(): list<A>': {
    metered: (spend) => (list: CelList) => flatten(list, 1n, spend),
  },
  'list<dyn>.flatten(int): list<dyn>': {
    metered: (spend) => (list: CelList, depth: bigint) => flatten(list, depth, spend),
  },
  'lists::range(int): list<int>': { metered: (spend) => (count: bigint) => range(count, spend) },
  'sets::contains(list<A>, list<A>): bool': {
    metered: (spend) => (a: CelList, b: CelList) => hasAll(a, b, spend),
  },
  'sets::equivalent(list<A>, list<A>): bool': {
    metered: (spend) => (a: CelList, b: CelList) => hasAll(a, b, spend) && hasAll(b, a, spend),
  },
  'sets::intersects(list<A>, list<A>): bool': {
    metered: (spend) => (a: CelList, b: CelList) => a.some((item) => has(b, item, spend)),
  },
};
