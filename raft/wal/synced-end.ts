/**
 * The file `synced-end`: a batch whose sync is known to have returned (R70). Without it, zeros in
 * the last batch pass for a torn write (docs/internals/wal-format.md#the-synced-end).
 *
 * It is a file of its own, so that no write to it touches a block of the log, and no lost range of
 * a segment takes it along. Its two slots are written in turn, so a torn write leaves the other.
 */
import { viewOf } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import { hexIdFromBytes, writeHexId } from '../../base/encoding/hex-id';
import { readU64, writeU64 } from '../../base/encoding/safe-integer';
import type { Disk } from '../../base/ports/disk';
import type { LogEnd } from './batch';
import { BLOCK_BYTES } from './record';

/** The file's name in the log's directory. */
export const SYNCED_END = 'synced-end';
/** The number of slots. Each is a block. */
export const SLOTS = 2;

const CRC_AT = 40;

/** A batch of a log. A rewritten log numbers its batches from 1, but in a later segment. */
export interface BatchId {
  readonly logId: string;
  /** The sequence of its segment. */
  readonly sequence: number;
  readonly batch: number;
}

/** The content of a slot: a synced batch, and where the log ends after it. */
export interface SyncedEnd extends BatchId, LogEnd {}

/** Writes a slot at the start of `bytes`. */
export function encodeSlot(bytes: Uint8Array, end: SyncedEnd): void {
  const view = viewOf(bytes);
  writeHexId(bytes, 0, end.logId);
  writeU64(view, 8, end.sequence, true);
  writeU64(view, 16, end.batch, true);
  writeU64(view, 24, end.lastIndex, true);
  writeU64(view, 32, end.lastTerm, true);
  view.setUint32(CRC_AT, crc32(bytes.subarray(0, CRC_AT)), true);
}

/** The intact slots, newest first. A damaged one proves nothing, and is no damage to the log. */
export async function readSyncedEnds(disk: Disk, directory: string): Promise<SyncedEnd[]> {
  const bytes = await readUnlessDamaged(disk, `${directory}/${SYNCED_END}`);
  return Array.from({ length: SLOTS }, (_, slot) => bytes.subarray(slot * BLOCK_BYTES))
    .flatMap((slot) => decodeSlot(slot) ?? [])
    .sort((a, b) => compare(b, a));
}

/** Reads a file that the log can do without. It counts as empty if it is missing or unreadable. */
export async function readUnlessDamaged(disk: Disk, path: string): Promise<Uint8Array> {
  const read = await disk.readFile(path).catch((error: unknown) => {
    // A bad sector, or a block that fails the file system's checksum.
    if (!(error instanceof Error && 'code' in error && error.code === 'EIO')) throw error;
  });
  return read ?? new Uint8Array(0);
}

/** The newest of `ends` that a log lacks, if `last` is its last intact batch. */
export function findUnreached(ends: readonly SyncedEnd[], last: BatchId): SyncedEnd | undefined {
  return ends.find((end) => end.logId === last.logId && compare(end, last) > 0);
}

/** Says what is wrong with a log that lacks `end`. */
export function describeUnreached({ lastIndex }: SyncedEnd): string {
  return `its end is missing, although ${SYNCED_END} shows that it was synced up to index ${lastIndex}`;
}

function decodeSlot(bytes: Uint8Array): SyncedEnd | undefined {
  if (bytes.length < CRC_AT + 4) return undefined;
  const view = viewOf(bytes);
  if (crc32(bytes.subarray(0, CRC_AT)) !== view.getUint32(CRC_AT, true)) return undefined;
  return {
    logId: hexIdFromBytes(bytes, 0),
    sequence: readU64(view, 8, true),
    batch: readU64(view, 16, true),
    lastIndex: readU64(view, 24, true),
    lastTerm: readU64(view, 32, true),
  };
}

function compare(a: BatchId, b: BatchId): number {
  return a.sequence - b.sequence || a.batch - b.batch;
}
