/** The converted objects of all resources of one API server, within one memory bound. */
import { LRUCache } from '../../base/bundled/lru-cache';
import type { EncodedObject } from '../storage';

const BYTES_MAX = 64 * 1024 * 1024;
/** An estimate of what an entry holds beside its JSON: key, wrappers and selector attributes. */
const ENTRY_OVERHEAD_BYTES = 1024;

/** A key space of the cache. Entries of one that is no longer used are evicted in time. */
export interface CachePartition {
  get(key: string): EncodedObject | undefined;
  set(key: string, object: EncodedObject): void;
}

/** The cache. It evicts the least recently used objects. */
export interface ConversionCache {
  newPartition(): CachePartition;
}

/** Creates an empty cache. */
export function conversionCache(bytesMax = BYTES_MAX): ConversionCache {
  const objects = new LRUCache<string, EncodedObject>({
    maxSize: bytesMax,
    sizeCalculation: ({ jsonLength }) => jsonLength + ENTRY_OVERHEAD_BYTES,
  });
  let partitions = 0;
  return {
    newPartition: () => {
      const prefix = `${String(partitions++)}/`;
      return {
        get: (key) => objects.get(prefix + key),
        set: (key, object) => void objects.set(prefix + key, object),
      };
    },
  };
}
