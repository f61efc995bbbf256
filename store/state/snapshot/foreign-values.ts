/**
 * Keeps another store's values out of the engine that sorts its changes, whose merges would copy
 * each many times. A current or superseded version there ends in a reference instead of its value:
 *
 *   f64 offset in the other store's file · u32 length · u32 crc32 · 4 × i32 hash
 *
 * The hash is what the version adds to the state hash while it is current. So the snapshot's header
 * is known before any value is read again.
 */
import { assert } from '../../../base/assert';
import { viewOf } from '../../../base/encoding/bytes';
import { crc32 } from '../../../base/encoding/crc32';
import type { Hash128 } from '../../../base/encoding/hash128';
import type { EngineEntry } from '../../engine';
import { checkedBody, CRC_BYTES, describeKey, NAMESPACE, sealRecord } from '../../mvcc';

const LENGTH_AT = 8;
const CRC_AT = 12;
const HASH_AT = 16;
const REFERENCE_BYTES = 32;

/** Fills `target` with the bytes at `offset` in the other store's file. */
export type ReadValue = (target: Uint8Array, offset: number) => void;

/** What is known of a value that is not in the engine. */
export interface Reference {
  readonly offset: number;
  readonly length: number;
  readonly crc: number;
  readonly hash: Hash128;
}

/** The bytes that replace a value. */
export function encodeReference({ offset, length, crc, hash }: Reference): Uint8Array {
  const bytes = Buffer.allocUnsafe(REFERENCE_BYTES);
  bytes.writeDoubleBE(offset);
  bytes.writeUInt32BE(length, LENGTH_AT);
  bytes.writeUInt32BE(crc, CRC_AT);
  hash.forEach((lane, index) => bytes.writeInt32BE(lane, HASH_AT + 4 * index));
  return bytes;
}

/** Reads what {@link encodeReference} wrote. */
export function decodeReference(bytes: Uint8Array): Reference {
  assert(bytes.length === REFERENCE_BYTES, 'a reference has a fixed length');
  const view = viewOf(bytes);
  const hash = new Int32Array(4);
  for (let lane = 0; lane < hash.length; lane++) hash[lane] = view.getInt32(HASH_AT + 4 * lane);
  const offset = view.getFloat64(0);
  return { offset, length: view.getUint32(LENGTH_AT), crc: view.getUint32(CRC_AT), hash };
}

/** A record of the sorting engine, as a snapshot has it. */
export class ForeignRecord {
  readonly key: Uint8Array;
  /** The length of the complete engine value. */
  readonly valueBytes: number;
  /** What precedes the reference, or the whole engine value if it has none. */
  readonly #stored: Uint8Array;
  readonly #reference: Reference | undefined;

  /** `location` is the engine's. */
  constructor(location: string, { key, value }: EngineEntry) {
    this.key = key;
    if (key[0] === NAMESPACE.current || key[0] === NAMESPACE.history) {
      const body = checkedBody(location, key, value);
      this.#stored = body.subarray(0, -REFERENCE_BYTES);
      this.#reference = decodeReference(body.subarray(-REFERENCE_BYTES));
      this.valueBytes = this.#stored.length + this.#reference.length + CRC_BYTES;
    } else {
      this.#stored = value;
      this.valueBytes = value.length;
    }
  }

  /** Writes the complete engine value. Throws a `RangeError` if the value has changed. */
  writeValue(target: Uint8Array, read: ReadValue): void {
    assert(target.length === this.valueBytes, 'a record fills its place');
    target.set(this.#stored);
    if (this.#reference === undefined) return;
    const value = target.subarray(this.#stored.length, -CRC_BYTES);
    read(value, this.#reference.offset);
    if (crc32(value) !== this.#reference.crc) {
      throw new RangeError(
        `the value of record ${describeKey(this.key)} changed while it was read`,
      );
    }
    sealRecord(this.key, target);
  }
}
