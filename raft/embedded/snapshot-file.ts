/**
 * The file `snapshot` in a member's directory, replaced atomically. Numbers are big-endian.
 *
 *   0   "KRS1" or "KRS2", after the format of the state
 *   4   CRC-32 of everything from byte 8
 *   8   length of the header
 *   12  the header, as JSON
 *   ..  the program's state (state-codec.ts)
 */
import { concatBytes, equalBytes, fromUtf8, utf8, viewOf } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import type { DiskFile } from '../../base/ports/disk';
import type { SnapshotMeta } from '../core';
import type { StoredTable } from './member-table';
import type { Outcomes } from './outcomes';
import { formatOf } from './state-codec';

/** Relative to the member's directory. */
export const SNAPSHOT_FILE = 'snapshot';

const MAGIC = { 1: utf8('KRS1'), 2: utf8('KRS2') } as const;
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
  /** Absent from the first snapshot, and from those that 0.3.0 wrote. */
  readonly outcomes?: Outcomes | undefined;
  readonly state: Uint8Array;
}

/** Returns the bytes of the file. */
export function encodeSnapshotFile({ state, ...fields }: StoredSnapshot): Uint8Array {
  const header = utf8(JSON.stringify(fields));
  const magic = MAGIC[formatOf(state)];
  const bytes = concatBytes(magic, new Uint8Array(HEADER_AT - CRC_AT), header, state);
  viewOf(bytes).setUint32(LENGTH_AT, header.length);
  viewOf(bytes).setUint32(CRC_AT, crc32(bytes.subarray(LENGTH_AT)));
  return bytes;
}

/** Undefined if the file is corrupt or has another format. */
export function decodeSnapshotFile(bytes: Uint8Array): StoredSnapshot | undefined {
  const isKnown = Object.values(MAGIC).some((each) => equalBytes(bytes.subarray(0, CRC_AT), each));
  if (bytes.length < HEADER_AT || !isKnown) return undefined;
  if (viewOf(bytes).getUint32(CRC_AT) !== crc32(bytes.subarray(LENGTH_AT))) return undefined;
  const stateAt = HEADER_AT + viewOf(bytes).getUint32(LENGTH_AT);
  const header = fromUtf8(bytes.subarray(HEADER_AT, stateAt));
  const fields = JSON.parse(header) as Omit<StoredSnapshot, 'state'>;
  return { ...fields, state: bytes.subarray(stateAt) };
}

/** A snapshot file that is read in pieces. */
export interface SnapshotReader {
  /** Not verified until `next` has reached the end. */
  readonly fields: Omit<StoredSnapshot, 'state'>;
  /** The next piece of the state; undefined at its end. Rejects there if the file is corrupt. */
  readonly next: (bytesMax: number) => Promise<Uint8Array | undefined>;
}

/** Reads the header. A large state in one piece would block the event loop, for its CRC and GC. */
export async function readSnapshotFile(file: DiskFile): Promise<SnapshotReader> {
  const prefix = await file.readAt(0, HEADER_AT);
  const headerBytes = Math.min(viewOf(prefix).getUint32(LENGTH_AT), await file.size());
  const header = await file.readAt(HEADER_AT, headerBytes);
  let offset = HEADER_AT + header.length;
  let crc = crc32(header, crc32(prefix.subarray(LENGTH_AT)));
  return {
    fields: JSON.parse(fromUtf8(header)) as SnapshotReader['fields'],
    next: async (bytesMax) => {
      const piece = await file.readAt(offset, bytesMax);
      offset += piece.length;
      crc = crc32(piece, crc);
      if (piece.length > 0) return piece;
      if (crc !== viewOf(prefix).getUint32(CRC_AT)) throw new RangeError('checksum mismatch');
      return undefined;
    },
  };
}
