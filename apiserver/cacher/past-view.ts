/**
 * The objects of a scope as they were at a past revision (K22): the present ones with the changes
 * since undone, merged on the fly in key order. A page of it costs the page and the number of
 * changes to undo, not a copy of the resource.
 */
import type { Work } from '../../base/async/scheduler';
import { OrderedMap } from '../../base/collections/ordered-map';
import { comparePaths, isInScope, narrowedScope } from '../storage/index';
import type { CacheEntry } from './cache-entry';
import {
  countAfter,
  endOfPage,
  entriesOf,
  take,
  type Entries,
  type Found,
  type Selection,
} from './store-snapshot';

/** For each path that has changed since: its past entry, or undefined if it had none. */
type Undone = ReadonlyMap<string, CacheEntry | undefined>;

/** Selects from a past state. `present` must be a snapshot. */
export function* selectPast(present: Entries, then: Undone, selection: Selection): Work<Found> {
  const { predicate, startPath, limit } = selection;
  const scope = narrowedScope(selection.scope, predicate);
  const restored = new OrderedMap<string, CacheEntry>(comparePaths);
  for (const [path, entry] of then) {
    if (entry !== undefined && isInScope(path, scope)) restored.set(path, entry);
    yield;
  }
  const selected = yield* take(
    merged(entriesOf(present, scope, startPath), entriesOf(restored, scope, startPath), then),
    (entry) => isInScope(entry.path, scope) && predicate.matchesAttributes(entry),
    limit,
  );
  const last = endOfPage(selected, limit);
  if (last === undefined) return { ...selected, index: 'exact', remaining: 0 };
  let remaining = countAfter(present, scope, last) + countAfter(restored, scope, last);
  for (const path of then.keys()) {
    if (comparePaths(path, last) > 0 && isInScope(path, scope) && present.has(path)) remaining -= 1;
    yield;
  }
  return { ...selected, index: 'exact', remaining };
}

function* merged(
  present: Iterable<[string, CacheEntry]>,
  restored: Iterable<[string, CacheEntry]>,
  then: Undone,
): Generator<[string, CacheEntry]> {
  const others = restored[Symbol.iterator]();
  let other = others.next();
  for (const pair of present) {
    for (; other.done !== true && comparePaths(other.value[0], pair[0]) <= 0; other = others.next())
      yield other.value;
    if (!then.has(pair[0])) yield pair;
  }
  for (; other.done !== true; other = others.next()) yield other.value;
}
