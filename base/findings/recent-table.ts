/** The bounded tables of detectors. */
import { LRUCache } from '../bundled/lru-cache';

/** Drops the least recently used entry. With the option `max`, it would allocate all at once. */
export class RecentTable<
  Key extends string | number,
  Value extends object | number | true,
> extends LRUCache<Key, Value> {
  constructor(entriesMax: number) {
    super({ maxSize: entriesMax, sizeCalculation: () => 1 });
  }
}
