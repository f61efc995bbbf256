/** The objects of a watch cache at one moment, which can be read in slices while it changes. */
import type { Work } from '../../base/async/scheduler';
import type { ReadonlyOrderedMap } from '../../base/collections/ordered-map';
import {
  scopePrefix,
  type EncodedObject,
  type Scope,
  type SelectionPredicate,
} from '../storage/index';
import type { CacheEntry } from './cache-entry';

/** Objects examined between two yields. Examining one takes less time than reading the clock. */
export const OBJECTS_PER_STEP = 128;

/** Objects by path. */
export type Entries = ReadonlyOrderedMap<string, CacheEntry>;

/** Which objects to read. */
export interface Selection {
  readonly scope: Scope;
  readonly predicate: SelectionPredicate;
  /** The first path that may be returned; undefined for the first page. */
  readonly startPath: string | undefined;
  /** 0 for all. */
  readonly limit: number;
  /** The request names this very revision, which Kubernetes reads without its indexes. */
  readonly isExact?: boolean;
}

/** The objects that were selected, in key order. */
export interface Selected {
  readonly objects: readonly EncodedObject[];
  /** How many objects were examined. */
  readonly fetched: number;
}

/** A selection that may be a page. */
export interface Found extends Selected {
  /** Which index was used; empty for a walk over the whole resource. */
  readonly index: '' | 'point' | 'label' | 'field' | 'namespace' | 'exact';
  /** If the limit was reached: how many objects of the scope, selected or not, follow. Else 0. */
  readonly remaining: number;
}

/** The objects of a scope's namespace in key order, from `startPath` on if one is given. */
export function entriesOf(
  entries: Entries,
  scope: Scope,
  startPath: string | undefined,
): Iterable<[string, CacheEntry]> {
  const { from, to } = rangeOf(scope);
  return entries.entries({ from: startPath ?? from, to });
}

/** How many objects of a scope's namespace follow a path, without walking over them. */
export function countAfter(entries: Entries, scope: Scope, path: string): number {
  return entries.count(`${path}\0`, rangeOf(scope).to);
}

/** The first `limit` entries (0: all) that are selected. */
export function* take(
  entries: Iterable<[string, CacheEntry]>,
  isSelected: (entry: CacheEntry) => boolean,
  limit: number,
): Work<Selected> {
  const objects: EncodedObject[] = [];
  let fetched = 0;
  for (const [, entry] of entries) {
    if (++fetched % OBJECTS_PER_STEP === 0) yield;
    if (isSelected(entry) && objects.push(entry.object) === limit) break;
  }
  return { objects, fetched };
}

/** The path of the last object, if it is the last that the limit allows. */
export function endOfPage({ objects }: Selected, limit: number): string | undefined {
  return objects.length === limit ? objects.at(-1)?.path : undefined;
}

/** The paths of a namespace: what follows `ns/` and is below `ns0`, the next after the slash. */
function rangeOf(scope: Scope): { readonly from?: string; readonly to?: string } {
  const prefix = scopePrefix(scope);
  return prefix === '' ? {} : { from: prefix, to: `${prefix.slice(0, -1)}0` };
}
