/** Verifies a file of `etcdctl snapshot save`. */
import { createReadStream, statSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { CommandError } from '../../base/failure';
import type { OnProgress } from '../file/progress';
import { isEtcdSnapshot, trailingDigest } from '../file/snapshot-file';
import { decodeOrigin, hasOrigin, ORIGIN_END, type Origin } from './origin';

/** The SHA-256 that follows the database. */
export const HASH_BYTES = 32;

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
  if ((await trailingDigest(path, length, onProgress)) !== undefined) return decodeOrigin(head);
  if (skipHashCheck) return undefined;
  throw new CommandError(
    `Snapshot ${path} is corrupt: SHA-256 checksum mismatch. Use another copy, or an older snapshot.`,
  );
}
