/**
 * The snapshot stream format. The header is one checked record:
 *
 *   varint 3 · varint schema · id clusterId · varint keys · `meta.applied` with its checksum
 *
 * and the pieces together are one stream of records in key order, each with its own checksum:
 *
 *   ( varint keyLength ≥ 1 · key · varint valueLength · value )*
 *   varint 0 · varint parts · ( u8 namespace · varint count )*
 *
 * The end marker has the record count of each namespace, so that a missing record is detected.
 *
 * Layouts 1 to 4 have format 1, whose header lacks the number of keys.
 *
 * A state that is sent as files (`engine/engine-files.ts`) has the header
 *
 *   varint 2 · varint schema · id clusterId · varint length of the stream · `meta.applied`
 */
import { copyBytes, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { varintLength, VarintReader, writeVarint } from '../../../base/encoding/varint';
import type { EngineEntry } from '../../engine';
import { isStoreError, storeError, type StoreError } from '../../errors';
import { HIGHEST_LIMITS } from '../../limits';
import { decodeApplied, decodeBody, NAMESPACE, RecordWriter, type AppliedRecord } from '../../mvcc';

const FORMAT_VERSION = 3;
const OLD_FORMAT_VERSION = 1;
const FILES_FORMAT_VERSION = 2;
/** The key that the header's checksum covers. It is never stored in an engine. */
const HEADER_KEY = Uint8Array.of(NAMESPACE.meta, 0x68);

/** What one request can store. A longer length is corrupt, and is not waited for. */
export const VALUE_BYTES_MAX: number = HIGHEST_LIMITS.requestBytesMax + 512 * 1024;
/** The name of a user or role is a record's key, and is limited only by its request. */
const KEY_BYTES_MAX = VALUE_BYTES_MAX;

/** The largest value of a namespace in a snapshot. Users and roles grow with each grant. */
function valueBytesMaxOf(namespace: number): number {
  return namespace === NAMESPACE.user || namespace === NAMESPACE.role ? Infinity : VALUE_BYTES_MAX;
}

/** The metadata that precedes the first piece. */
export interface SnapshotHeader {
  readonly schema: number;
  readonly clusterId: string;
  /** The number of keys. A header of files or of format 1 lacks it. */
  readonly keys?: number | undefined;
  readonly applied: AppliedRecord;
  /** `applied` as it is encoded in the engine. */
  readonly appliedValue: Uint8Array;
}

/** The header of a state that is sent as files. */
export interface FilesHeader extends SnapshotHeader {
  /** The length of the stream. */
  readonly bytes: number;
}

/** How many records of each namespace a stream has. */
export type RecordCounts = ReadonlyMap<number, number>;

/** Writes a header. */
export function encodeSnapshotHeader(header: Omit<SnapshotHeader, 'applied'>): Uint8Array {
  const writer = new RecordWriter();
  writer.key(NAMESPACE.meta).raw(HEADER_KEY.subarray(1)).body();
  writer.varint(FORMAT_VERSION).varint(header.schema).id(header.clusterId);
  return copyBytes(
    writer
      .varint(header.keys ?? 0)
      .raw(header.appliedValue)
      .finish().value,
  );
}

/** Decodes a header. Throws `STORE_CORRUPT` if corrupt, and `STORE_INVALID` for another format. */
export function decodeSnapshotHeader(location: string, bytes: Uint8Array): SnapshotHeader {
  return decodeBody(location, HEADER_KEY, bytes, (body) => {
    const format = body.next();
    if (format !== FORMAT_VERSION && format !== OLD_FORMAT_VERSION) throw otherFormat(format);
    const schema = body.next();
    const clusterId = body.id();
    const keys = format === FORMAT_VERSION ? body.next() : undefined;
    const appliedValue = body.rest();
    const applied = decodeApplied(location, appliedValue);
    return { schema, clusterId, keys, applied, appliedValue };
  });
}

export function encodeFilesHeader(header: Omit<FilesHeader, 'applied'>): Uint8Array {
  const writer = new RecordWriter();
  writer.key(NAMESPACE.meta).raw(HEADER_KEY.subarray(1)).body();
  writer.varint(FILES_FORMAT_VERSION).varint(header.schema).id(header.clusterId);
  return copyBytes(writer.varint(header.bytes).raw(header.appliedValue).finish().value);
}

/** Undefined for a header of another format. Throws `STORE_CORRUPT` if it is corrupt. */
export function decodeFilesHeader(location: string, header: Uint8Array): FilesHeader | undefined {
  return decodeBody(location, HEADER_KEY, header, (body) => {
    if (body.next() !== FILES_FORMAT_VERSION) return undefined;
    const fields = { schema: body.next(), clusterId: body.id(), bytes: body.next() };
    const appliedValue = body.rest();
    return { ...fields, applied: decodeApplied(location, appliedValue), appliedValue };
  });
}

/** The size of a record in a stream. */
export function encodedBytes({ key, value }: EngineEntry): number {
  return framedBytes(key.length) + framedBytes(value.length);
}

/** The size of a key or value of this length in a stream. */
function framedBytes(length: number): number {
  return varintLength(length) + length;
}

/** Encodes the end marker with the record counts. */
export function encodeEnd(counts: RecordCounts): Uint8Array {
  const bytes: number[] = [];
  const varint = (value: number): void => {
    const target = new Uint8Array(varintLength(value));
    writeVarint(target, 0, value);
    bytes.push(...target);
  };
  varint(0);
  varint(counts.size);
  for (const [namespace, count] of counts) {
    bytes.push(namespace);
    varint(count);
  }
  return Uint8Array.from(bytes);
}

/** The record that a parser has read last. Only the views of its getters may be kept. */
export class StreamRecord implements EngineEntry {
  bytes = EMPTY_BYTES;
  keyAt = 0;
  keyEnd = 0;
  valueAt = 0;
  valueEnd = 0;

  get namespace(): number {
    return this.bytes[this.keyAt] as number;
  }

  get key(): Uint8Array {
    return this.bytes.subarray(this.keyAt, this.keyEnd);
  }

  get value(): Uint8Array {
    return this.bytes.subarray(this.valueAt, this.valueEnd);
  }
}

/** Parses a stream that arrives in pieces. Throws a `RangeError` on malformed input. */
export class SnapshotStreamParser {
  /** The counts of the end marker, once it is read. */
  counts: RecordCounts | undefined;
  readonly #record = new StreamRecord();
  /** The parts of an incomplete item, and the bytes that it is known to lack. */
  #rest: Uint8Array[] = [];
  #missingBytes = 0;
  #taken = 0;
  #offset = 0;

  /** Where in the stream the item begins that was read last, or could not be read. */
  get offset(): number {
    return this.#offset;
  }

  /** Passes on the records that this piece completes. The piece must never change. */
  take(piece: Uint8Array, onRecord: (record: StreamRecord) => void): void {
    // Joining the parts of a large record again for each piece would take quadratic time.
    if (piece.length < this.#missingBytes) {
      this.#rest.push(copyBytes(piece));
      this.#missingBytes -= piece.length;
      return;
    }
    const joined = this.#rest.length === 0 ? piece : Buffer.concat([...this.#rest, piece]);
    // Views of a `Buffer` cost more.
    const bytes = new Uint8Array(joined.buffer, joined.byteOffset, joined.length);
    const reader = new VarintReader((this.#record.bytes = bytes));
    let start = 0;
    for (; start < bytes.length; start = reader.offset) {
      this.#offset = this.#taken + start;
      if (this.counts !== undefined) throw new RangeError('trailing bytes after the end marker');
      const keyLength = length(reader, KEY_BYTES_MAX);
      if (keyLength === 0) {
        if ((this.counts = readCounts(reader)) === undefined) break;
      } else if (keyLength !== undefined && readRecord(reader, keyLength, this.#record)) {
        onRecord(this.#record);
      } else break;
    }
    this.#taken += start;
    if (this.counts === undefined) this.#offset = this.#taken;
    this.#rest = start < bytes.length ? [copyBytes(bytes.subarray(start))] : [];
    this.#missingBytes = reader.offset - bytes.length;
  }
}

/** False if the bytes end inside the record. The reader is then past their end, as far as known. */
function readRecord(reader: VarintReader, keyLength: number, record: StreamRecord): boolean {
  record.keyAt = reader.offset;
  record.keyEnd = reader.offset += keyLength;
  const valueLength = length(reader, valueBytesMaxOf(record.namespace));
  if (valueLength === undefined) return false;
  record.valueAt = reader.offset;
  record.valueEnd = reader.offset += valueLength;
  return reader.offset <= reader.bytes.length;
}

function readCounts(reader: VarintReader): RecordCounts | undefined {
  const parts = length(reader, 256);
  if (parts === undefined) return undefined;
  const counts = new Map<number, number>();
  for (let i = 0; i < parts; i++) {
    const namespace = reader.bytes[reader.offset++];
    const count = length(reader, Number.MAX_SAFE_INTEGER);
    if (namespace === undefined || count === undefined) return undefined;
    counts.set(namespace, count);
  }
  return counts;
}

/** A varint; undefined if the bytes end inside it. */
function length(reader: VarintReader, max: number): number | undefined {
  const { bytes, offset } = reader;
  let end = offset;
  while (end < bytes.length && (bytes[end] as number) >= 0x80) end += 1;
  if (end >= bytes.length && end - offset < 8) return undefined;
  const value = reader.next();
  if (value > max)
    throw new RangeError(`length ${String(value)} exceeds the limit of ${String(max)}`);
  return value;
}

/** The error for a corrupt snapshot. `what` describes the defect, and is also in `details`. */
export function snapshotDamage(what: string, cause?: unknown): StoreError {
  const message = `The snapshot is corrupt: ${what}`;
  const details = { what };
  return storeError(
    'STORE_CORRUPT',
    message,
    cause === undefined ? { details } : { details, cause },
  );
}

/** Reports an unparsable stream as a corrupt snapshot. Any other error stays as it is. */
export function asSnapshotDamage(error: unknown): unknown {
  if (isStoreError(error) || !(error instanceof RangeError)) return error;
  return snapshotDamage(error.message, error);
}

function otherFormat(format: number): StoreError {
  return storeError(
    'STORE_INVALID',
    `Unsupported snapshot format version ${String(format)} (supported: ` +
      `up to ${String(FORMAT_VERSION)}). Run the same keelson version on both members`,
  );
}
