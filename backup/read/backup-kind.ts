/** Recognizes a snapshot by its first bytes. It makes no guess about any other file. */
import { open } from 'node:fs/promises';
import { constants, gunzipSync } from 'node:zlib';
import { MAGIC } from '../file/snapshot-file';
import { hasOrigin } from '../etcd/origin';

/** How much of a file {@link isSnapshot} needs. It inflates to at most 8 MiB. */
export const HEAD_BYTES = 8192;

const SNAPSHOT = Buffer.from(MAGIC).toString('latin1');

/** A file's start. Empty for a directory or an unreadable file, which the backup's reader then reports. */
export async function headOf(path: string): Promise<Buffer> {
  const file = await open(path).catch(() => undefined);
  const read = await file?.read(Buffer.alloc(HEAD_BYTES)).catch(() => undefined);
  await file?.close();
  return read?.buffer.subarray(0, read.bytesRead) ?? Buffer.alloc(0);
}

export function isGzip(head: Buffer): boolean {
  return head[0] === 0x1f && head[1] === 0x8b;
}

/**
 * Whether keelson wrote this snapshot, which a script may have compressed with gzip. etcd's own
 * database does not count: it may be a member's only copy.
 */
export function isSnapshot(head: Buffer): boolean {
  const text = (isGzip(head) ? inflated(head) : head).toString('latin1', 0, HEAD_BYTES);
  return text.startsWith(SNAPSHOT) || hasOrigin(text);
}

/** What the start of a gzip file inflates to. Empty if the data is corrupt. */
export function inflated(head: Buffer): Buffer {
  try {
    return gunzipSync(head, { finishFlush: constants.Z_SYNC_FLUSH });
  } catch {
    return Buffer.alloc(0);
  }
}
