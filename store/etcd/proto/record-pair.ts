/** Writes the store's record of a put or a delete as etcd's `KeyValue`, with no object between. */
import { copyRange } from '../../../base/encoding/bytes';
import { varintLength, writeVarint } from '../../../base/encoding/varint';
import type { ChangeCursor } from '../../mvcc';

/** The first bytes of the fields of `kv.proto`. */
export const PAIR_TAG = {
  key: 0x0a,
  create: 0x10,
  mod: 0x18,
  version: 0x20,
  value: 0x2a,
  lease: 0x30,
} as const;

/** The length of a record's message. */
export function recordPairBytes(record: ChangeCursor): number {
  const { keyAt, keyEnd, valueAt, end, leaseAt } = record;
  if (record.kind !== 'put') return fieldBytes(keyEnd - keyAt);
  const numbers =
    varintLength(record.createRevision) + varintLength(record.main) + varintLength(record.version);
  const value = end > valueAt ? fieldBytes(end - valueAt) : 0;
  const lease = leaseAt === 0 ? 0 : leaseBytes(record.bytes, leaseAt);
  return fieldBytes(keyEnd - keyAt) + 3 + numbers + value + lease;
}

/** Writes the message at `offset`, and returns the offset after it. */
export function writeRecordPair(record: ChangeCursor, target: Uint8Array, offset: number): number {
  const { bytes, keyAt, keyEnd, valueAt, end } = record;
  let at = writeField(target, offset, PAIR_TAG.key, keyEnd - keyAt);
  at = copyRange(bytes, keyAt, keyEnd, target, at);
  if (record.kind !== 'put') return at;
  at = writeField(target, at, PAIR_TAG.create, record.createRevision);
  at = writeField(target, at, PAIR_TAG.mod, record.main);
  at = writeField(target, at, PAIR_TAG.version, record.version);
  if (end > valueAt) {
    at = copyRange(
      bytes,
      valueAt,
      end,
      target,
      writeField(target, at, PAIR_TAG.value, end - valueAt),
    );
  }
  return record.leaseAt === 0 ? at : writeLease(bytes, record.leaseAt, target, at);
}

/** The size of a field of `length` bytes, whose tag has one byte. */
export function fieldBytes(length: number): number {
  return 1 + varintLength(length) + length;
}

/** Writes a tag and a number, which may be the length of what follows. */
export function writeField(target: Uint8Array, at: number, tag: number, value: number): number {
  target[at] = tag;
  return writeVarint(target, at + 1, value);
}

const scratch = new Uint8Array(11);

/** The size of the field for the ID in `bytes` at `leaseAt`. */
export function leaseBytes(bytes: Uint8Array, leaseAt: number): number {
  return writeLease(bytes, leaseAt, scratch, 0);
}

/** Writes that field. An ID has 64 bits, so its varint is made from two halves. */
export function writeLease(
  bytes: Uint8Array,
  leaseAt: number,
  target: Uint8Array,
  offset: number,
): number {
  let high = 0;
  let low = 0;
  for (let i = leaseAt; i < leaseAt + 4; i++) {
    high = (high << 8) | (bytes[i] as number);
    low = (low << 8) | (bytes[i + 4] as number);
  }
  let at = offset;
  target[at++] = PAIR_TAG.lease;
  for (; high !== 0 || low >>> 7 !== 0; high >>>= 7) {
    target[at++] = low | 0x80;
    low = (low >>> 7) | (high << 25);
  }
  target[at++] = low;
  return at;
}
