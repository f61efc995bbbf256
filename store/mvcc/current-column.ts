/**
 * The current column: the newest state of every live key, in key order, with its value. A list of
 * the present is one sequential scan of it; there is no index in memory.
 *
 *   key    10 ‖ key
 *   body   varint create · varint mod · varint modSub · varint version · lease · value
 */
import { assert } from '../../base/assert';
import { crc32 } from '../../base/encoding/crc32';
import {
  addHash128,
  emptyHash128,
  hash128,
  subtractHash128,
  type Hash128,
} from '../../base/encoding/hash128';
import { NO_ID, writeHexId } from '../../base/encoding/hex-id';
import { writeVarint } from '../../base/encoding/varint';
import type { KeyValue, Revision } from '../kv';
import { decodeBody } from './checked-record';
import { NAMESPACE } from './keyspace';

/** A live key, decoded and as engine bytes. */
export interface CurrentRecord {
  readonly keyValue: KeyValue;
  /** Which change of its revision wrote it. */
  readonly modSub: number;
  readonly engineKey: Uint8Array;
  readonly engineValue: Uint8Array;
}

/** Four varints of at most 8 bytes, a lease, a checksum. */
const OVERHEAD_BYTES_MAX = 4 * 8 + 9 + 4;
const SLAB_BYTES = 32 * 1024;

/**
 * Encodes records that own their bytes, because they outlive their log entry in caches and watch
 * queues. Small records share slabs that hold nothing else (R94).
 */
export class CurrentRecordMaker {
  #slab = new Uint8Array(0);
  #used = 0;

  make(fields: KeyValue, modSub: number): CurrentRecord {
    const most = bytesMaxOf(fields);
    if (most > SLAB_BYTES / 4) return encodeCurrent(new Uint8Array(most), 0, fields, modSub);
    this.#makeRoom(most);
    const record = encodeCurrent(this.#slab, this.#used, fields, modSub);
    this.#used += record.engineKey.length + record.engineValue.length;
    return record;
  }

  #makeRoom(bytes: number): void {
    if (this.#used + bytes <= this.#slab.length) return;
    this.#slab = new Uint8Array(SLAB_BYTES);
    this.#used = 0;
  }
}

/** Hashes the records that pairs would have, in one buffer that it reuses. */
export class CurrentRecordHasher {
  #bytes = new Uint8Array(0);

  /** What the pair adds to a state hash. */
  hash(fields: KeyValue, modSub: number): Hash128 {
    const most = bytesMaxOf(fields);
    if (most > this.#bytes.length) this.#bytes = new Uint8Array(most + SLAB_BYTES);
    const lanes = emptyHash128();
    hashRecord(encodeCurrent(this.#bytes, 0, fields, modSub), lanes);
    return lanes;
  }
}

function bytesMaxOf({ key, value }: KeyValue): number {
  return 1 + key.length + OVERHEAD_BYTES_MAX + value.length;
}

function encodeCurrent(
  bytes: Uint8Array,
  start: number,
  fields: KeyValue,
  modSub: number,
): CurrentRecord {
  const { key, value } = fields;
  bytes[start] = NAMESPACE.current;
  const keyStart = start + 1;
  bytes.set(key, keyStart);
  const bodyStart = keyStart + key.length;
  let at = writeVarint(bytes, bodyStart, fields.createRevision);
  at = writeVarint(bytes, at, fields.modRevision);
  at = writeVarint(bytes, at, modSub);
  at = writeVarint(bytes, at, fields.version);
  if (fields.leaseId === NO_ID) bytes[at++] = 0;
  else {
    bytes[at++] = 1;
    writeHexId(bytes, at, fields.leaseId);
    at += 8;
  }
  const valueStart = at;
  bytes.set(value, at);
  at += value.length;
  writeU32(bytes, at, crc32(bytes.subarray(start, at)));
  at += 4;
  assert(at <= bytes.length, 'a record fits into what was reserved for it', { at });
  return {
    keyValue: {
      key: bytes.subarray(keyStart, bodyStart),
      value: bytes.subarray(valueStart, valueStart + value.length),
      createRevision: fields.createRevision,
      modRevision: fields.modRevision,
      version: fields.version,
      leaseId: fields.leaseId,
    },
    modSub,
    engineKey: bytes.subarray(start, bodyStart),
    engineValue: bytes.subarray(bodyStart, at),
  };
}

/** Checks and reads a record of the current column. */
export function decodeCurrent(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
): CurrentRecord {
  return decodeBody(location, engineKey, engineValue, (body) => {
    const createRevision = body.next() as Revision;
    const modRevision = body.next() as Revision;
    const modSub = body.next();
    const version = body.next();
    const leaseId = body.optionalId();
    const keyValue = {
      key: engineKey.subarray(1),
      value: body.rest(),
      createRevision,
      modRevision,
      version,
      leaseId,
    };
    return { keyValue, modSub, engineKey, engineValue };
  });
}

const scratch: Hash128 = new Int32Array(4);

/** A record that the state hash covers: a live key, a user, a role or a session. */
export type HashedRecord = Pick<CurrentRecord, 'engineKey' | 'engineValue'>;

/** Adds a record to a state hash. */
export function addToStateHash(sum: Hash128, record: HashedRecord): void {
  hashRecord(record, scratch);
  addHash128(sum, scratch);
}

/** Takes a record out of a state hash. */
export function removeFromStateHash(sum: Hash128, record: HashedRecord): void {
  hashRecord(record, scratch);
  subtractHash128(sum, scratch);
}

/** Key, then body: the encoding is canonical, so equal states have equal bytes. */
export function hashRecord(record: HashedRecord, lanes: Hash128): void {
  lanes[0] = lanes[1] = lanes[2] = lanes[3] = 0;
  hash128(record.engineKey, lanes);
  hash128(record.engineValue, lanes);
}

function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}
