/**
 * Decodes the journal of the preloaded library. Numbers are little-endian.
 *
 *   8 bytes   length of the text
 *   8 bytes   length of the data
 *   8 bytes   inode
 *   8 bytes   offset, size, mode or count, by kind
 *   text      kind, path and second path, separated by tabs
 *   data      the bytes of a write
 */
import type { Operation } from './disk-model';

const HEADER_BYTES = 32;

/** The operations of one segment. A SIGKILL may have torn the last record, which is skipped. */
export function* decodeJournal(segment: Buffer): Generator<Operation> {
  for (let rest = segment; rest.length >= HEADER_BYTES;) {
    const dataStart = HEADER_BYTES + Number(rest.readBigUInt64LE(0));
    const end = dataStart + Number(rest.readBigUInt64LE(8));
    if (end > rest.length) return;
    yield decodeRecord(rest.subarray(0, end), dataStart);
    rest = rest.subarray(end);
  }
}

function decodeRecord(record: Buffer, dataStart: number): Operation {
  const inode = record.readBigUInt64LE(16);
  const number = Number(record.readBigUInt64LE(24));
  const text = record.toString('utf8', HEADER_BYTES, dataStart);
  const [kind = '', path = '', to = ''] = text.split('\t');
  switch (kind) {
    case 'create':
    case 'mkdir':
      return { kind, path, inode, mode: number };
    case 'rename':
    case 'link':
      return { kind, path, to };
    case 'remove':
      return { kind, path };
    case 'write':
      // A copy, or one line that is never synced would retain the whole segment.
      return { kind, inode, offset: number, bytes: Buffer.from(record.subarray(dataStart)) };
    case 'truncate':
      return { kind, inode, size: number };
    case 'sync':
      return { kind, inode: path === '' ? 'root' : inode, overlapped: number };
    default:
      throw new Error(`Unknown operation in the disk's journal: ${text}`);
  }
}
