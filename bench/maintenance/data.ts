/** The keys and values of a large store. */
import { randomBytes, randomInt } from 'node:crypto';
import { prefixRangeEnd } from '../../base/encoding/bytes';
import type { Pair } from '../clients/etcd-client';
import { groupKey, groupPrefix } from '../harness/keys';

/** With its key, a value nearly fills two of bbolt's pages. */
export const VALUE_BYTES = 8_000;

const PREFIX = groupPrefix('large');
/** The range of all its keys. */
export const ALL_KEYS = { key: PREFIX, rangeEnd: prefixRangeEnd(PREFIX) as Uint8Array } as const;

/** Far larger than a compressor's window, so that the values are incompressible. */
const NOISE_BYTES = 32 * 1024 * 1024;

let noise: Buffer | undefined;

/** The key with this number. */
export function keyOf(number: number): Uint8Array {
  return groupKey('large', number);
}

/** The key with this number, and a new value. */
export function pairOf(number: number, valueBytes = VALUE_BYTES): Pair {
  noise ??= randomBytes(NOISE_BYTES);
  const start = randomInt(NOISE_BYTES - valueBytes);
  return [keyOf(number), noise.subarray(start, start + valueBytes)];
}

/** How many keys a store with `bytes` of values has. */
export function keysOf(bytes: number, valueBytes = VALUE_BYTES): number {
  return Math.ceil(bytes / valueBytes);
}
