/**
 * Finds the end of etcd's Raft log. A segment of its WAL is a series of frames, and then zeros.
 *
 *   7 bytes   the record's length, little-endian
 *   1 byte    in its low 3 bits, the length of the padding
 *   ...       a WalRecord, and the padding
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { WalEntry, WalRecord } from './generated/records';
import { walOf } from '../../setup/data-dir/etcd/stopped-etcd';

interface Position {
  readonly term: number;
  readonly index: number;
}

const FRAME_HEADER_BYTES = 8;
const ENTRY_TYPE = 2;

/** Compares the logs that belong to two databases, as an election does (Raft §3.6.1). */
export async function hasLaterLog(database: string, other: string): Promise<boolean> {
  const own = await lastEntryOf(database);
  const { term, index } = await lastEntryOf(other);
  return own.term === term ? own.index > index : own.term > term;
}

async function lastEntryOf(database: string): Promise<Position> {
  const { wal, names } = walOf(database);
  const segments = names.filter((name) => name.endsWith('.wal')).sort();
  for (const name of segments.reverse()) {
    const last = lastEntryIn(await readFile(join(wal, name)));
    if (last !== undefined) return last;
  }
  return { term: 0, index: 0 };
}

function lastEntryIn(segment: Buffer): Position | undefined {
  let last: Position | undefined;
  try {
    for (let at = 0; at < segment.length;) {
      const length = segment.readUInt32LE(at);
      if (length === 0) break;
      const start = at + FRAME_HEADER_BYTES;
      const { type, data } = WalRecord.decode(segment.subarray(start, start + length));
      if (type === ENTRY_TYPE) last = WalEntry.decode(data);
      at = start + length + (segment.readUInt8(start - 1) & 7);
    }
  } catch (error) {
    // A crash may tear the last record, which etcd has then not acknowledged.
    if (!(error instanceof RangeError)) throw error;
  }
  return last;
}
