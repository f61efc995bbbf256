/**
 * Converts ids between hex digits and protobuf's 64 bits, never through a double (R90). Nearly
 * every message repeats the ids of a few members, so recent ones are cached.
 */
import type { Long } from 'protobufjs/minimal';
import { hexIdFromBytes, writeHexId } from '../encoding/hex-id';

const CACHED_IDS_MAX = 256;

const idBytes = new Uint8Array(8);
const idHalves = new DataView(idBytes.buffer);
const bitsById = new Map<string, IdBits>();
const idsByLow = new Map<number, { readonly high: number; readonly id: string }>();

/** An id as protobufjs takes 64 bits, and as the bytes of a `fixed64`. */
interface IdBits extends Long {
  readonly fixed: Uint8Array;
}

/** Throws a `RangeError` unless `id` is 16 hex digits. */
export function bitsOfId(id: string): IdBits {
  const cached = bitsById.get(id);
  if (cached !== undefined) return cached;
  writeHexId(idBytes, 0, id);
  return remember(bitsById, id, {
    low: idHalves.getInt32(4),
    high: idHalves.getInt32(0),
    unsigned: true,
    fixed: idBytes.toReversed(),
  });
}

/** The id with these halves, which are signed 32-bit integers. */
export function idOfBits(low: number, high: number): string {
  const cached = idsByLow.get(low);
  if (cached?.high === high) return cached.id;
  idHalves.setInt32(0, high);
  idHalves.setInt32(4, low);
  return remember(idsByLow, low, { high, id: hexIdFromBytes(idBytes) }).id;
}

function remember<Key, Value>(cache: Map<Key, Value>, key: Key, value: Value): Value {
  if (cache.size >= CACHED_IDS_MAX) cache.clear();
  cache.set(key, value);
  return value;
}
