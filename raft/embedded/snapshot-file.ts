/**
 * The file `snapshot` in a member's directory, replaced atomically. Numbers are big-endian.
 *
 *   0   "KRS1"
 *   4   CRC-32 of everything from byte 8
 *   8   length of the header
 *   12  the header, as JSON
 *   ..  the program's state (value-codec.ts)
 */
import { concatBytes, equalBytes, fromUtf8, utf8, viewOf } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import type { SnapshotMeta } from '../core';
import type { StoredTable } from './member-table';

/** Relative to the member's directory. */
export const SNAPSHOT_FILE = 'snapshot';

const MAGIC = utf8('KRS1');
const CRC_AT = 4;
const LENGTH_AT = 8;
const HEADER_AT = 12;

/** The content of the file. */
export interface StoredSnapshot {
  readonly clusterId: string;
  readonly name: string;
  readonly meta: SnapshotMeta;
  /** Whether it came from the leader, so that the WAL may still lack its mark (R44). */
  readonly isInstalled: boolean;
  readonly table: StoredTable;
  readonly state: Uint8Array;
}

/** Returns the bytes of the file. */
export function encodeSnapshotFile({ state, ...fields }: StoredSnapshot): Uint8Array {
  const header = utf8(JSON.stringify(fields));
  const bytes = concatBytes(MAGIC, new Uint8Array(HEADER_AT - CRC_AT), header, state);
  viewOf(bytes).setUint32(LENGTH_AT, header.length);
  viewOf(bytes).setUint32(CRC_AT, crc32(bytes.subarray(LENGTH_AT)));
  return bytes;
}

/** Undefined if the file is corrupt or has another format. */
export function decodeSnapshotFile(bytes: Uint8Array): StoredSnapshot | undefined {
  if (bytes.length < HEADER_AT || !equalBytes(bytes.subarray(0, CRC_AT), MAGIC)) return undefined;
  if (viewOf(bytes).getUint32(CRC_AT) !== crc32(bytes.subarray(LENGTH_AT))) return undefined;
  const stateAt = HEADER_AT + viewOf(bytes).getUint32(LENGTH_AT);
  const header = fromUtf8(bytes.subarray(HEADER_AT, stateAt));
  const fields = JSON.parse(header) as Omit<StoredSnapshot, 'state'>;
  return { ...fields, state: bytes.subarray(stateAt) };
}
