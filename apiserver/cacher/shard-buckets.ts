/**
 * Divides the hashes into buckets, by which dispatch finds the shards that may have an object. A
 * change then costs the same however many shards divide a resource, up to the number of buckets.
 */
import type { Shard } from '../storage/index';

/** Leaves 8 bits, so a watcher is registered in 256 buckets at most. */
const SHIFT = 56n;

/** The name of a hash's bucket. `namespace` is that of the watchers, and empty for all. */
export function bucketOf(namespace: string, hash: bigint): string {
  return `${namespace}/${Number(hash >> SHIFT)}`;
}

/** The buckets that a shard overlaps, each once. */
export function bucketsOf(namespace: string, { ranges }: Shard): readonly string[] {
  const buckets: string[] = [];
  let next = 0n;
  // In order, so that overlapping ranges do not visit a bucket again.
  for (const { start, end } of ranges.toSorted((a, b) => Number(a.start - b.start))) {
    if (next < start) next = (start >> SHIFT) << SHIFT;
    for (; next < end; next += 1n << SHIFT) buckets.push(bucketOf(namespace, next));
  }
  return buckets;
}
