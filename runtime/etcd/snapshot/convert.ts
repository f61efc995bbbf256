/** Converts a file from `etcdctl snapshot save`: a bbolt database, followed by its SHA-256. */
import { createHash } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { CommandError } from '../../../base/failure';
import { installNativeCrc32 } from '../../../base/node';
import { readEtcdState } from '../../../store/backup/etcd-state';
import type { OnProgress } from '../../../store/backup/progress';
import { isEtcdSnapshot, writeSnapshotFile } from '../../../store/backup/snapshot-file';
import { buildSnapshot } from '../../../store/state';
import { withGuardedDirectory } from './guarded';
import { withTemporaryEtcd } from './temporary-etcd';

const HASH_BYTES = 32;
const SECTOR_BYTES = 512;

/** Runs `use` on `path`, or on a temporary keelson snapshot with its content if it is etcd's. */
export async function withKeelsonSnapshot<T>(
  path: string,
  use: (path: string) => Promise<T>,
  onProgress?: OnProgress,
): Promise<T> {
  if (!(await isEtcdSnapshot(path))) return use(path);
  installNativeCrc32();
  await verifyChecksum(path, onProgress);
  return withGuardedDirectory(async (directory) => {
    const converted = join(directory, 'snapshot');
    await withTemporaryEtcd(path, async (etcd) => {
      const { header, pieces } = await buildSnapshot(await readEtcdState(etcd, onProgress));
      await writeSnapshotFile(converted, { madeMs: statSync(path).mtimeMs, header }, pieces);
    });
    return use(converted);
  });
}

/** etcd's tools check this too, but advise flags that keelson does not have. */
async function verifyChecksum(path: string, onProgress?: OnProgress): Promise<void> {
  const length = statSync(path).size - HASH_BYTES;
  if (length <= 0 || length % SECTOR_BYTES !== 0) {
    throw new CommandError(
      `etcd snapshot ${path} has no checksum: it is truncated, or was copied from a data ` +
        'directory. Use a file written by etcdctl snapshot save.',
    );
  }
  const hash = createHash('sha256');
  const database = createReadStream(path, { end: length - 1 });
  for await (const chunk of database) {
    hash.update(chunk as Buffer);
    onProgress?.('checking', database.bytesRead);
  }
  if (hash.digest().equals(await buffer(createReadStream(path, { start: length })))) return;
  throw new CommandError(
    `etcd snapshot ${path} is corrupt: SHA-256 checksum mismatch. Use another copy, or an older ` +
      'snapshot.',
  );
}
