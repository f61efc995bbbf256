/**
 * A resource's current objects in key order, indexed by label, indexed field and namespace (K23). A
 * selection uses its most selective term. Indexes change what a list costs, never what it returns.
 *
 * Negative terms (`!a`, `a!=b`) select nearly everything, so they scan the cached labels, unless
 * the index shows that nothing matches.
 */
import type { Work } from '../../base/async/scheduler';
import { OrderedMap } from '../../base/collections/ordered-map';
import {
  comparePaths,
  isInScope,
  namespaceOfPath,
  narrowedScope,
  pointPath,
  scopePrefix,
  type KvResource,
  type LabelRequirement,
  type Scope,
  type SelectableField,
  type SelectionPredicate,
} from '../storage/index';
import type { CacheEntry } from './cache-entry';
import {
  countAfter,
  endOfPage,
  entriesOf,
  OBJECTS_PER_STEP,
  take,
  type Entries,
  type Found,
  type Selected,
  type Selection,
} from './store-snapshot';
import { ValueIndex } from './value-index';

/** An index entry. It is stable across updates of its object, so most updates touch no index. */
interface Slot {
  entry: CacheEntry;
}

/** An index lookup for candidates, and how many it would return. */
interface Route {
  readonly index: 'label' | 'field';
  readonly estimate: number;
  slots(): Iterable<Slot>;
}

/** Sorting candidates costs about as much as walking over this many objects each. */
const SORT_FACTOR = 4;
/**
 * The most candidates taken from an index: it has no snapshot, so they are copied at once (1 ms).
 */
const CANDIDATES_MAX = 20_000;

/** The objects of one resource. */
export class WatchStore {
  readonly #isNamespaced: boolean;
  readonly #indexedFields: readonly SelectableField[];
  readonly #entries = new OrderedMap<string, CacheEntry>(comparePaths);
  readonly #slots = new Map<string, Slot>();
  readonly #labels = new ValueIndex<Slot>();
  readonly #fields = new ValueIndex<Slot>();
  readonly #namespaces = new Map<string, number>();

  constructor(options: Pick<KvResource, 'isNamespaced' | 'selectable'>) {
    this.#isNamespaced = options.isNamespaced;
    this.#indexedFields = options.selectable.filter(({ isIndexed }) => isIndexed);
  }

  get size(): number {
    return this.#slots.size;
  }

  get(path: string): CacheEntry | undefined {
    return this.#slots.get(path)?.entry;
  }

  /** Puts an object; returns the one before. */
  set(entry: CacheEntry): CacheEntry | undefined {
    this.#entries.set(entry.path, entry);
    const slot = this.#slots.get(entry.path);
    if (slot === undefined) {
      const added = { entry };
      this.#slots.set(entry.path, added);
      this.#index(added, undefined, entry);
      this.#countNamespace(entry.path, 1);
      return undefined;
    }
    const previous = slot.entry;
    slot.entry = entry;
    this.#index(slot, previous, entry);
    return previous;
  }

  /** Removes an object; returns it. */
  delete(path: string): CacheEntry | undefined {
    const slot = this.#slots.get(path);
    if (slot === undefined) return undefined;
    this.#slots.delete(path);
    this.#entries.delete(path);
    this.#index(slot, slot.entry, undefined);
    this.#countNamespace(path, -1);
    return slot.entry;
  }

  clear(): void {
    this.#entries.clear();
    this.#slots.clear();
    this.#labels.clear();
    this.#fields.clear();
    this.#namespaces.clear();
  }

  /** Objects of a scope, whatever the selection. */
  count({ namespace }: Scope): number {
    if (namespace === undefined || namespace === '') return this.size;
    return this.#namespaces.get(namespace) ?? 0;
  }

  /** The present objects, which later changes do not affect. */
  snapshot(): Entries {
    return this.#entries.snapshot();
  }

  /** Selects from the objects as they are at this call, whenever the work is done. */
  select(wanted: Selection): Work<Found> {
    const selection = { ...wanted, scope: narrowedScope(wanted.scope, wanted.predicate) };
    const last = this.#lastIndexed(selection);
    const selecting = this.#select(selection);
    return last === undefined ? selecting : endingAt(last, selecting);
  }

  /** The last path in the index from which Kubernetes would read this page, if it has one. */
  #lastIndexed({ scope, predicate, startPath, limit, isExact }: Selection): string | undefined {
    if (limit === 0 || startPath !== undefined || isExact === true) return undefined;
    const indexed = this.#indexedFields.find((each) => each.isIndexedUpstream === true)?.name;
    const term = predicate.fields.find(
      (each) => each.field === indexed && each.operator === 'equal',
    );
    if (term === undefined) return undefined;
    if (this.#fields.count(term.field, [term.value]) > CANDIDATES_MAX) return undefined;
    let last = '';
    for (const { entry } of this.#fields.members(term.field, [term.value])) {
      const isInRange = entry.path.startsWith(scopePrefix(scope));
      if (isInRange && comparePaths(entry.path, last) > 0) last = entry.path;
    }
    return last;
  }

  #select(selection: Selection): Work<Found> {
    const { scope, predicate, startPath, limit } = selection;
    const entries = this.snapshot();
    const named = this.#byName(scope, predicate);
    if (named !== undefined)
      return foundIn(entries, selection, 'point', sortedSelection(named, selection));
    const walked = this.count(scope);
    const route = this.#bestRoute(predicate);
    if (walked === 0 || this.#selectsNothing(predicate))
      return foundIn(
        entries,
        selection,
        route?.index ?? '',
        take([], () => false, limit),
      );
    if (route !== undefined && route.estimate < Math.min(walked / SORT_FACTOR, CANDIDATES_MAX)) {
      const candidates = Array.from(route.slots(), ({ entry }) => entry);
      return foundIn(entries, selection, route.index, sortedSelection(candidates, selection));
    }
    const walk = take(
      entriesOf(entries, scope, startPath),
      (entry) => predicate.isEverything || predicate.matchesAttributes(entry),
      limit,
    );
    return foundIn(entries, selection, scopePrefix(scope) === '' ? '' : 'namespace', walk);
  }

  /** The entries with the selected name, at most one per namespace; undefined without a name. */
  #byName(scope: Scope, predicate: SelectionPredicate): CacheEntry[] | undefined {
    const name = scope.name ?? predicate.name;
    if (name === undefined) return undefined;
    const path = pointPath({ ...scope, name }, this.#isNamespaced);
    const paths =
      path === undefined
        ? Array.from(this.#namespaces.keys(), (each) => `${each}/${name}`)
        : [path];
    return paths.map((each) => this.get(each)).filter((entry) => entry !== undefined);
  }

  #bestRoute(predicate: SelectionPredicate): Route | undefined {
    let best: Route | undefined;
    const consider = (route: Route | undefined): void => {
      if (route !== undefined && (best === undefined || route.estimate < best.estimate)) {
        best = route;
      }
    };
    for (const requirement of predicate.labels) consider(this.#labelRoute(requirement));
    for (const { field, operator, value } of predicate.fields) {
      if (operator !== 'equal' || !this.#indexedFields.some(({ name }) => name === field)) continue;
      consider({
        index: 'field',
        estimate: this.#fields.count(field, [value]),
        slots: () => this.#fields.members(field, [value]),
      });
    }
    return best;
  }

  #labelRoute({ key, operator, values }: LabelRequirement): Route | undefined {
    switch (operator) {
      case 'in':
        return {
          index: 'label',
          estimate: this.#labels.count(key, values),
          slots: () => this.#labels.members(key, values),
        };
      case 'exists':
      case 'greaterThan':
      case 'lessThan':
        return {
          index: 'label',
          estimate: this.#labels.countKey(key),
          slots: () => this.#labels.members(key),
        };
      case 'notIn':
      case 'doesNotExist':
        return undefined;
    }
  }

  /** Whether the index alone shows that a negative term leaves nothing. */
  #selectsNothing(predicate: SelectionPredicate): boolean {
    return predicate.labels.some(({ key, operator, values }) => {
      if (operator === 'doesNotExist') return this.#labels.countKey(key) === this.size;
      return operator === 'notIn' && this.#labels.count(key, values) === this.size;
    });
  }

  #index(slot: Slot, previous: CacheEntry | undefined, entry: CacheEntry | undefined): void {
    const before = previous?.labels ?? {};
    const now = entry?.labels ?? {};
    for (const [key, value] of Object.entries(before)) {
      if (now[key] !== value) this.#labels.remove(key, value, slot);
    }
    for (const [key, value] of Object.entries(now)) {
      if (before[key] !== value) this.#labels.add(key, value, slot);
    }
    for (const { name } of this.#indexedFields) {
      const from = previous?.get(name);
      const to = entry?.get(name);
      if (from === to) continue;
      if (from !== undefined) this.#fields.remove(name, from, slot);
      if (to !== undefined) this.#fields.add(name, to, slot);
    }
  }

  #countNamespace(path: string, by: number): void {
    const namespace = namespaceOfPath(path);
    const count = (this.#namespaces.get(namespace) ?? 0) + by;
    if (count === 0) this.#namespaces.delete(namespace);
    else this.#namespaces.set(namespace, count);
  }
}

/** The candidates that are selected, in key order. Inserting them is a sort that can pause. */
function* sortedSelection(
  candidates: readonly CacheEntry[],
  { scope, predicate, startPath, limit }: Selection,
): Work<Selected> {
  const sorted = new OrderedMap<string, CacheEntry>(comparePaths);
  let fetched = 0;
  for (const entry of candidates) {
    if (++fetched % OBJECTS_PER_STEP === 0) yield;
    if (isInScope(entry.path, scope) && predicate.matchesAttributes(entry))
      sorted.set(entry.path, entry);
  }
  const { objects } = yield* take(sorted.entries({ from: startPath }), () => true, limit);
  return { objects, fetched };
}

/** Nothing remains after a page that ends with `last`. */
function* endingAt(last: string, selecting: Work<Found>): Work<Found> {
  const found = yield* selecting;
  return found.objects.at(-1)?.path === last ? { ...found, remaining: 0 } : found;
}

function* foundIn(
  entries: Entries,
  { scope, limit }: Selection,
  index: Found['index'],
  selecting: Work<Selected>,
): Work<Found> {
  const selected = yield* selecting;
  const last = endOfPage(selected, limit);
  const remaining = last === undefined ? 0 : countAfter(entries, scope, last);
  return { objects: selected.objects, fetched: selected.fetched, index, remaining };
}
