/**
 * Finds the synced watchers of a key. Single-key watches are in a map. Ranges are in an
 * interval tree. Watchers of the same range share one entry: 60 prefixes with 100 watchers each are
 * 60 entries.
 */
import { bytesId } from '../../base/encoding/bytes';
import type { KeyRange } from '../kv';
import { RangeTree } from './range-tree';
import { rangeId, singleKey } from './watch-range';
import type { WatcherState } from './watcher';

/** Watchers of one and the same range. */
interface Group {
  readonly id: string;
  readonly range: KeyRange;
  readonly watchers: Set<WatcherState>;
}

/** Finds watchers by key. */
export class WatcherIndex {
  readonly #byKey = new Map<string, Group>();
  readonly #ranges = new Map<string, Group>();
  readonly #tree = new RangeTree<Group>();

  /** The number of different ranges. */
  get size(): number {
    return this.#byKey.size + this.#ranges.size;
  }

  add(watcher: WatcherState): void {
    const key = singleKey(watcher.range);
    const groups = key === undefined ? this.#ranges : this.#byKey;
    const id = key === undefined ? rangeId(watcher.range) : bytesId(key);
    let group = groups.get(id);
    if (group === undefined) {
      group = { id, range: watcher.range, watchers: new Set() };
      groups.set(id, group);
      if (key === undefined) this.#tree.add(group);
    }
    group.watchers.add(watcher);
  }

  delete(watcher: WatcherState): void {
    const key = singleKey(watcher.range);
    const groups = key === undefined ? this.#ranges : this.#byKey;
    const id = key === undefined ? rangeId(watcher.range) : bytesId(key);
    const group = groups.get(id);
    if (group?.watchers.delete(watcher) !== true || group.watchers.size > 0) return;
    groups.delete(id);
    if (key === undefined) this.#tree.delete(group);
  }

  /** Calls `found` once for each set of watchers that `key` concerns. */
  match(key: Uint8Array, found: (watchers: ReadonlySet<WatcherState>) => void): void {
    if (this.#byKey.size > 0) {
      const group = this.#byKey.get(bytesId(key));
      if (group !== undefined) found(group.watchers);
    }
    this.#tree.match(key, ({ watchers }) => found(watchers));
  }
}
