/**
 * The state hash is a sum over the live keys, users, roles and sessions. Members of different
 * releases compare it, so its definition never changes. A key's share is the hash of
 *
 *   10 ‖ key, and then of
 *   varint create · varint mod · varint sub · varint version · lease · value · crc32 of all that
 */
import { viewOf } from '../../base/encoding/bytes';
import { crc32Between } from '../../base/encoding/crc32';
import { addHash128, emptyHash128, hash128, subtractHash128 } from '../../base/encoding/hash128';
import type { Hash128 } from '../../base/encoding/hash128';
import { NO_ID, writeHexId } from '../../base/encoding/hex-id';
import { writeVarint } from '../../base/encoding/varint';
import type { KeyValue } from '../kv';

/** A user, a role or a session, as it is stored. */
export interface HashedRecord {
  readonly engineKey: Uint8Array;
  readonly engineValue: Uint8Array;
}

const KEY_TAG = 0x10;
/** The tag, four varints, a lease and a checksum. */
const OVERHEAD_BYTES_MAX = 1 + 4 * 8 + 9 + 4;

const lanes = emptyHash128();
/** The buffer grows to the largest pair so far. */
let bytes = new Uint8Array(0);
let view = viewOf(bytes);

/** A pair's share of the state hash. The next call of a function here overwrites the result. */
export function hashPair(pair: KeyValue, sub: number): Hash128 {
  const { key, value } = pair;
  const bytesMax = key.length + value.length + OVERHEAD_BYTES_MAX;
  if (bytesMax > bytes.length) {
    bytes = new Uint8Array(Math.ceil(1.25 * bytesMax));
    view = viewOf(bytes);
  }
  bytes[0] = KEY_TAG;
  bytes.set(key, 1);
  const keyEnd = 1 + key.length;
  let at = writeVarint(bytes, keyEnd, pair.createRevision);
  at = writeVarint(bytes, at, pair.modRevision);
  at = writeVarint(bytes, at, sub);
  at = writeVarint(bytes, at, pair.version);
  bytes[at++] = pair.leaseId === NO_ID ? 0 : 1;
  if (pair.leaseId !== NO_ID) {
    writeHexId(bytes, at, pair.leaseId);
    at += 8;
  }
  bytes.set(value, at);
  at += value.length;
  view.setUint32(at, crc32Between(bytes, 0, at, 0));
  lanes[0] = lanes[1] = lanes[2] = lanes[3] = 0;
  hash128(bytes, lanes, 0, keyEnd);
  hash128(bytes, lanes, keyEnd, at + 4);
  return lanes;
}

/** Adds a record to a state hash. */
export function addToStateHash(sum: Hash128, record: HashedRecord): void {
  hashRecord(record, lanes);
  addHash128(sum, lanes);
}

/** Takes a record out of a state hash. */
export function removeFromStateHash(sum: Hash128, record: HashedRecord): void {
  hashRecord(record, lanes);
  subtractHash128(sum, lanes);
}

/** Key, then body: the encoding is canonical, so equal states have equal bytes. */
export function hashRecord(record: HashedRecord, target: Hash128): void {
  target[0] = target[1] = target[2] = target[3] = 0;
  hash128(record.engineKey, target);
  hash128(record.engineValue, target);
}
