/**
 * A shard of a resource: the objects whose uid or namespace has a hash in certain ranges (k8s:
 * KEP-5866). Neither field can change, so an object stays in its shard.
 */
import { fnv1a64 } from '../../base/encoding/fnv';

/** The fields of `metadata` that can be hashed. */
export const SHARD_FIELDS = ['uid', 'namespace'] as const;

export type ShardField = (typeof SHARD_FIELDS)[number];

/** The hashes from `start` up to, and without, `end`. */
export interface HashRange {
  readonly start: bigint;
  readonly end: bigint;
}

/** A parsed `shardSelector`. Its ranges may overlap. */
export interface Shard {
  readonly field: ShardField;
  readonly ranges: readonly HashRange[];
}

/** The hash of a field's value, which clients compute in the same way. */
export function shardHash(value: string): bigint {
  return fnv1a64(Buffer.from(value));
}

/** Whether one of the shard's ranges has the hash. */
export function hasHash({ ranges }: Shard, hash: bigint): boolean {
  return ranges.some(({ start, end }) => hash >= start && hash < end);
}
