/**
 * Reads the records of `change-record.ts` in place. One cursor serves any number of them, so a
 * scan or a range allocates nothing for a record.
 */
import { copyRange, EMPTY_BYTES, ScratchViews } from '../../base/encoding/bytes';
import { crc32Between } from '../../base/encoding/crc32';
import { hexIdFromBytes, NO_ID } from '../../base/encoding/hex-id';
import { PAIR_OVERHEAD_BYTES } from '../answer-size';
import { corrupt } from '../errors';
import type { KeyValue, Revision } from '../kv';
import { KINDS, LAST, type StoredChange, type StoredPut } from './change-record';
import { BodyReader, CRC_BYTES, describeKey, recordCrc } from './checked-record';
import { CHANGE_KEY_BYTES, mainOfKey, subOfKey } from './keyspace';

type Mutable<T> = { -readonly [Name in keyof T]: T[Name] };

const NO_REVISION = 0 as Revision;
const ID_BYTES = 8;
const COPIES_BYTES_MAX = 32 * 1024;

const keys = new ScratchViews();
const values = new ScratchViews();
const lentPair: Mutable<KeyValue> = {
  key: EMPTY_BYTES,
  value: EMPTY_BYTES,
  createRevision: NO_REVISION,
  modRevision: NO_REVISION,
  version: 0,
  leaseId: NO_ID,
};
const lentPut: Mutable<StoredPut> = {
  kind: 'put',
  main: NO_REVISION,
  sub: 0,
  isLast: false,
  keyValue: lentPair,
};

/**
 * The record that was read last. A callback that gets a cursor must be done with it, and `bytes`,
 * when the call returns. Only {@link pair} and {@link change} give something to keep.
 */
export class ChangeCursor {
  kind: StoredChange['kind'] = 'put';
  main = NO_REVISION;
  sub = 0;
  /** How many subs the change takes. */
  count = 1;
  isLast = false;
  createRevision = NO_REVISION;
  version = 0;
  /** The body is `bytes` from `start` to `end`. The other positions are in `bytes` too. */
  bytes = EMPTY_BYTES;
  start = 0;
  end = 0;
  /** For a range delete, the key is the range's start, and the value its end. */
  keyAt = 0;
  keyEnd = 0;
  valueAt = 0;
  /** 0 without a lease. */
  leaseAt = 0;
  /** Whether `bytes` will be overwritten, as a slab of the cache is. */
  isBorrowed = false;
  readonly #reader = new BodyReader(EMPTY_BYTES);
  #copies = EMPTY_BYTES;
  #copiedBytes = 0;

  get modRevision(): Revision {
    return this.main;
  }

  /** The length of the record's key and value in the engine. */
  get recordBytes(): number {
    return CHANGE_KEY_BYTES + this.end - this.start + CRC_BYTES;
  }

  /** What `pairBytes` of `answer-size.ts` gives for the pair. */
  get pairBytes(): number {
    return this.keyEnd - this.keyAt + this.end - this.valueAt + PAIR_OVERHEAD_BYTES;
  }

  /** Verifies and reads an engine's record. Throws `STORE_CORRUPT`. */
  check(location: string, key: Uint8Array, value: Uint8Array): this {
    return this.checkAt(location, key, 0, key.length, value, 0, value.length);
  }

  /** Like {@link check}, for a key and a value within longer bytes. */
  checkAt(
    location: string,
    keyBytes: Uint8Array,
    keyAt: number,
    keyEnd: number,
    bytes: Uint8Array,
    start: number,
    valueEnd: number,
  ): this {
    const end = valueEnd - CRC_BYTES;
    const keyCrc = crc32Between(keyBytes, keyAt, keyEnd, 0);
    if (end < start || crc32Between(bytes, start, end, keyCrc) !== recordCrc(bytes, valueEnd)) {
      const name = describeKey(keyBytes.subarray(keyAt, keyEnd));
      throw corrupt(location, `checksum mismatch in record ${name}`);
    }
    try {
      if (keyEnd - keyAt !== CHANGE_KEY_BYTES) throw new RangeError('Not the key of a change');
      this.read(mainOfKey(keyBytes, keyAt), subOfKey(keyBytes, keyAt), bytes, start, end);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      const name = describeKey(keyBytes.subarray(keyAt, keyEnd));
      throw corrupt(location, `record ${name} cannot be decoded`, error);
    }
    this.isBorrowed = false;
    return this;
  }

  /** Borrows a body that has been verified. `lastSub` is that of the record's key. */
  read(main: number, lastSub: number, bytes: Uint8Array, start: number, end: number): void {
    const reader = this.#reader;
    this.bytes = reader.bytes = bytes;
    this.start = reader.offset = start;
    this.end = end;
    this.isBorrowed = true;
    const first = reader.u8();
    this.isLast = first >= LAST;
    this.count = 1;
    if ((first & ~LAST) === KINDS.put) {
      this.kind = 'put';
      this.#readKey(reader.next());
      this.createRevision = reader.next() as Revision;
      this.version = reader.next();
      this.#readLease();
    } else if ((first & ~LAST) === KINDS.delete) {
      this.kind = 'delete';
      this.#readKey(Math.max(0, end - reader.offset));
      this.leaseAt = 0;
    } else if ((first & ~LAST) === KINDS.deleteRange) {
      this.kind = 'deleteRange';
      this.count = reader.next();
      this.#readLease();
      this.#readKey(reader.next());
    } else throw new RangeError('Unknown kind of change');
    this.main = main as Revision;
    this.sub = lastSub + 1 - this.count;
    this.valueAt = reader.offset;
    if (reader.offset > end) throw new RangeError('Truncated record: expected more bytes');
  }

  /** The key, until any cursor lends again. */
  lendKey(): Uint8Array {
    return keys.of(this.bytes, this.keyAt, this.keyEnd);
  }

  /** The pair of a put, until any cursor lends again. */
  lendPair(): KeyValue {
    lentPair.key = this.lendKey();
    lentPair.value = values.of(this.bytes, this.valueAt, this.end);
    lentPair.createRevision = this.createRevision;
    lentPair.modRevision = this.main;
    lentPair.version = this.version;
    lentPair.leaseId = this.#leaseId();
    return lentPair;
  }

  /** The change, until any cursor lends again. */
  lend(): StoredChange {
    if (this.kind !== 'put') return this.change();
    this.lendPair();
    lentPut.main = this.main;
    lentPut.sub = this.sub;
    lentPut.isLast = this.isLast;
    return lentPut;
  }

  /** The pair of a put, as views on bytes that stay. */
  pair(): KeyValue {
    if (this.isBorrowed) this.#copy();
    const { bytes, createRevision, main: modRevision, version } = this;
    const key = bytes.subarray(this.keyAt, this.keyEnd);
    const value = bytes.subarray(this.valueAt, this.end);
    return { key, value, createRevision, modRevision, version, leaseId: this.#leaseId() };
  }

  /** The change, as views on bytes that stay. */
  change(): StoredChange {
    const { kind, main, sub, isLast, count } = this;
    const keyValue = this.pair();
    if (kind === 'put') return { kind, main, sub, isLast, keyValue };
    const { key, value, leaseId } = keyValue;
    if (kind === 'delete') return { kind, main, sub, isLast, key };
    const range = { start: key, end: value.length === 0 ? undefined : value };
    return { kind, main, sub, isLast, range, leaseId, count };
  }

  #readKey(length: number): void {
    this.keyAt = this.#reader.offset;
    this.keyEnd = this.#reader.offset += length;
  }

  #readLease(): void {
    const reader = this.#reader;
    this.leaseAt = reader.u8() === 0 ? 0 : reader.offset;
    if (this.leaseAt !== 0) reader.offset += ID_BYTES;
  }

  #leaseId(): string {
    return this.leaseAt === 0 ? NO_ID : hexIdFromBytes(this.bytes, this.leaseAt);
  }

  #copy(): void {
    const { bytes, start, end } = this;
    const length = end - start;
    if (this.#copiedBytes + length > this.#copies.length) {
      // A buffer costs more than a small record, so many share one. A lone copy has its own.
      const size = Math.min(4 * this.#copies.length, COPIES_BYTES_MAX);
      this.#copies = new Uint8Array(length * Math.max(1, Math.floor(size / length)));
      this.#copiedBytes = 0;
    }
    const at = this.#copiedBytes;
    this.#copiedBytes = copyRange(bytes, start, end, this.#copies, at);
    this.read(this.main, this.sub + this.count - 1, this.#copies, at, this.#copiedBytes);
    this.isBorrowed = false;
  }
}

/** Checks and reads a record. Its bytes are views on `engineValue`. */
export function decodeChange(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
): StoredChange {
  return new ChangeCursor().check(location, engineKey, engineValue).change();
}
