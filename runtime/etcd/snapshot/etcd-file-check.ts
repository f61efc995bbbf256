/** Verifies a file of `etcdctl snapshot save`. */
import { createHash } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { CommandError } from '../../../base/failure';
import type { OnProgress } from '../../../store/backup/progress';
import { isEtcdSnapshot } from '../../../store/backup/snapshot-file';
import { decodeOrigin, hasOrigin, ORIGIN_END, type Origin } from './origin';

/** The SHA-256 that follows the database. */
export const HASH_BYTES = 32;
const READ_BYTES = 1024 * 1024;

/** Verifies an etcd snapshot that keelson wrote. Undefined for any other, or an unverified one. */
export async function checkOrigin(
  path: string,
  {
    onProgress,
    skipHashCheck = false,
  }: { readonly onProgress: OnProgress | undefined; readonly skipHashCheck?: boolean },
): Promise<Origin | undefined> {
  if (!(await isEtcdSnapshot(path))) return undefined;
  const head = (await buffer(createReadStream(path, { end: ORIGIN_END - 1 }))).toString('latin1');
  if (!hasOrigin(head)) return undefined;
  const length = statSync(path).size - HASH_BYTES;
  if (await hasRightChecksum(path, length, onProgress)) return decodeOrigin(head);
  if (skipHashCheck) return undefined;
  throw new CommandError(
    `Snapshot ${path} is corrupt: SHA-256 checksum mismatch. Use another copy, or an older snapshot.`,
  );
}

/** Whether the first `length` bytes are followed by their SHA-256. */
export async function hasRightChecksum(
  path: string,
  length: number,
  onProgress?: OnProgress,
): Promise<boolean> {
  const hash = createHash('sha256');
  // One buffer for all: new ones would cost half as much again in garbage collection.
  const chunk = Buffer.allocUnsafe(READ_BYTES);
  const file = await open(path, 'r');
  try {
    for (let at = 0; at < length;) {
      const { bytesRead } = await file.read(chunk, 0, Math.min(READ_BYTES, length - at), at);
      if (bytesRead === 0) return false;
      hash.update(chunk.subarray(0, bytesRead));
      at += bytesRead;
      onProgress?.('checking', at);
    }
  } finally {
    await file.close();
  }
  return hash.digest().equals(await buffer(createReadStream(path, { start: length })));
}
