/**
 * Dispatches changes to the watchers that may match them (K19, K20, K23). Each watcher is indexed
 * by its most selective term: a name, an indexed field, a label's value or key, a shard, a
 * namespace, or everything. A change looks up only the terms of the object's old and new states, so
 * ten thousand watchers of one node's pods each add no cost to changes on other nodes.
 */
import type { Work } from '../../base/async/scheduler';
import { namespaceOfPath, scopePrefix, SHARD_FIELDS } from '../storage/index';
import type { CacheEntry } from './cache-entry';
import type { CacheWatcher } from './cache-watcher';
import type { ChangeEvent } from './change-event';
import type { ExactTerms } from './exact-terms';
import { bucketOf, bucketsOf } from './shard-buckets';
import { ValueIndex } from './value-index';

/** Where a watcher is registered: under each of `values` of a key of one index. */
interface Place {
  readonly index: ValueIndex<CacheWatcher>;
  readonly key: string;
  readonly values: readonly string[];
}

const NAMESPACE = 'namespace';
/** The operators, besides `in`, that only an object with the label can satisfy. */
const NEEDS_KEY: ReadonlySet<string> = new Set(['exists', 'greaterThan', 'lessThan']);
const WATCHERS_PER_STEP = 256;

/** All watchers of one resource. */
export class Dispatcher {
  readonly #terms: ExactTerms;
  readonly #everything = new Set<CacheWatcher>();
  readonly #byScope = new ValueIndex<CacheWatcher>();
  readonly #byLabel = new ValueIndex<CacheWatcher>();
  /** By a label's key, and then by the watcher's namespace, which is empty for all. */
  readonly #byLabelKey = new ValueIndex<CacheWatcher>();
  /** By the hashed field, and then by bucket. */
  readonly #byShard = new ValueIndex<CacheWatcher>();
  readonly #byTerm = new ValueIndex<CacheWatcher>();
  readonly #all = new Set<CacheWatcher>();
  #dispatches = 0;
  /** The change that has yet to reach some of its watchers. */
  #current: ChangeEvent | undefined;
  #delivered = 0;
  /** The watchers that a dispatch of several changes has reached. */
  #holding: Set<CacheWatcher> | undefined;

  constructor(terms: ExactTerms) {
    this.#terms = terms;
  }

  watchers(): readonly CacheWatcher[] {
    return [...this.#all];
  }

  /** Registers a watcher. Its initial events must include all changes whose dispatch has begun. */
  add(watcher: CacheWatcher): void {
    watcher.lastDispatch = this.#dispatches;
    this.#all.add(watcher);
    const place = this.#placeOf(watcher);
    if (place === undefined) this.#everything.add(watcher);
    for (const value of place?.values ?? []) place?.index.add(place.key, value, watcher);
  }

  remove(watcher: CacheWatcher): void {
    if (!this.#all.delete(watcher)) return;
    const place = this.#placeOf(watcher);
    if (place === undefined) this.#everything.delete(watcher);
    for (const value of place?.values ?? []) place?.index.remove(place.key, value, watcher);
  }

  /** Removes all watchers, and returns them. */
  clear(): readonly CacheWatcher[] {
    const all = this.watchers();
    this.#current = undefined;
    for (const each of [this.#all, this.#everything]) each.clear();
    for (const each of [this.#byScope, this.#byLabel, this.#byLabelKey, this.#byTerm]) each.clear();
    this.#byShard.clear();
    return all;
  }

  /**
   * Offers each change to the candidate watchers, and returns the number of deliveries. Only a
   * single change pauses, since a watcher holds each of several back until it knows the next.
   */
  *dispatch(changes: readonly ChangeEvent[]): Work<number> {
    let visited = 0;
    this.#delivered = 0;
    this.#holding = changes.length > 1 ? new Set() : undefined;
    for (const change of changes) {
      this.#dispatches += 1;
      this.#current = change;
      for (const watcher of this.#candidates(change)) {
        this.#offer(watcher);
        if (changes.length === 1 && ++visited % WATCHERS_PER_STEP === 0) yield;
      }
    }
    this.#current = undefined;
    for (const watcher of this.#holding ?? []) watcher.flush();
    this.#holding = undefined;
    return this.#delivered;
  }

  /** Lets a paused dispatch reach one watcher now. */
  catchUp(watcher: CacheWatcher): void {
    if (this.#all.has(watcher)) this.#offer(watcher);
  }

  #offer(watcher: CacheWatcher): void {
    if (this.#current === undefined || watcher.lastDispatch === this.#dispatches) return;
    watcher.lastDispatch = this.#dispatches;
    if (!watcher.offer(this.#current, this.#holding !== undefined)) return;
    this.#holding?.add(watcher);
    this.#delivered += 1;
  }

  *#candidates(change: ChangeEvent): IterableIterator<CacheWatcher> {
    yield* this.#everything;
    for (const [key, value] of this.#terms.ofChange(change)) {
      if (this.#byTerm.hasKey(key)) yield* this.#byTerm.members(key, [value]);
    }
    if (this.#byScope.hasKey(NAMESPACE)) {
      yield* this.#byScope.members(NAMESPACE, [namespaceOfPath(change.path)]);
    }
    if (change.previous !== undefined) yield* this.#byState(change.previous, change.path);
    if (change.current !== undefined) yield* this.#byState(change.current, change.path);
  }

  *#byState(entry: CacheEntry, path: string): IterableIterator<CacheWatcher> {
    for (const [key, value] of Object.entries(entry.labels)) {
      if (this.#byLabel.hasKey(key)) yield* this.#byLabel.members(key, [value]);
      if (this.#byLabelKey.hasKey(key)) {
        yield* this.#byLabelKey.members(key, ['', namespaceOfPath(path)]);
      }
    }
    for (const field of SHARD_FIELDS) {
      if (!this.#byShard.hasKey(field)) continue;
      const hash = entry.hashOf(field);
      yield* this.#byShard.members(field, [
        bucketOf('', hash),
        bucketOf(namespaceOfPath(path), hash),
      ]);
    }
  }

  /** Undefined: no term of the selection has an index. */
  #placeOf({ request: { scope, predicate } }: CacheWatcher): Place | undefined {
    const term = this.#terms.ofWatch({ scope, predicate });
    if (term !== undefined) return { index: this.#byTerm, key: term[0], values: [term[1]] };
    for (const { key, operator, values } of predicate.labels) {
      if (operator === 'in') return { index: this.#byLabel, key, values };
    }
    const namespace = scopePrefix(scope).slice(0, -1);
    const keyed = predicate.labels.find(({ operator }) => NEEDS_KEY.has(operator));
    if (keyed !== undefined)
      return { index: this.#byLabelKey, key: keyed.key, values: [namespace] };
    const { shard } = predicate;
    if (shard !== undefined)
      return { index: this.#byShard, key: shard.field, values: bucketsOf(namespace, shard) };
    if (namespace === '') return undefined;
    return { index: this.#byScope, key: NAMESPACE, values: [namespace] };
  }
}
