/** Reads records whose keys are known, in chunks of bounded size (S9). */
import { assert } from '../../../base/assert';
import { allowsSync, type EngineEntry, type EngineIterator, type KvEngine } from '../../engine';
import { corrupt, describeKey } from '../../mvcc';
import type { ReadView } from './read-view';

/** Iterates over the records of `items`. A missing one is corruption. */
export function iterateLookups<Item>(
  engine: KvEngine,
  { snapshot, tuning }: ReadView,
  items: readonly Item[],
  keyOf: (item: Item) => Uint8Array,
  limits = tuning.lookupChunk,
): EngineIterator {
  let done = 0;
  const entryOf = (key: Uint8Array, value: Uint8Array | undefined): EngineEntry => {
    if (value !== undefined) return { key, value };
    throw corrupt(engine.location, `record ${describeKey(key)} is missing`);
  };
  return {
    async next(count) {
      if (done === items.length) return [];
      const end = Math.min(done + count, done + limits.records, items.length);
      const keys = items.slice(done, Math.min(done + limits.leading, end)).map(keyOf);
      const values = await engine.getMany(keys, { snapshot });
      assert(values.length === keys.length, 'each lookup has a result');
      const entries = keys.map((key, at) => entryOf(key, values[at]));
      done += keys.length;
      // That gave the event loop a turn. Lookups on this thread can stop at an exact size.
      for (let bytes = 0; done < end && bytes < limits.bytes && allowsSync(engine, snapshot);) {
        const key = keyOf(items[done++] as Item);
        const entry = entryOf(key, engine.getSync(key, { snapshot }));
        entries.push(entry);
        bytes += entry.value.length;
      }
      return entries;
    },
    close: () => Promise.resolve(),
  };
}
