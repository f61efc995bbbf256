/** Converts a snapshot to the file of `etcdctl snapshot save`: a database and its SHA-256. */
import { createHash } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { RealDisk } from '../../../base/node';
import { writeBackup } from '../../../store/backup/snapshot-file';
import type { BeforeReplace, SnapshotFileHead } from '../../../store/backup/snapshot-file';
import { SnapshotCheck } from '../../../store/state';
import { encodeBbolt, type SizedStream } from './bbolt-writer';
import { EntrySorter } from './entry-sorter';
import { EtcdBuckets } from './etcd-buckets';
import { HASH_BYTES } from './etcd-file-check';
import { encodeOrigin } from './origin';

/**
 * Reads and verifies all of `state` first, because keelson orders versions by key and etcd by
 * revision. `sorter` must be empty, and stay open while the result is read.
 */
export async function encodeEtcdFile(
  { madeMs, header }: SnapshotFileHead,
  state: AsyncIterable<Uint8Array>,
  sorter: EntrySorter,
): Promise<SizedStream> {
  const check = new SnapshotCheck(header);
  const { clusterId, applied } = check.header;
  const { revision, compactRevision } = applied;
  const buckets = new EtcdBuckets(sorter, compactRevision);
  for await (const piece of state) {
    for (const record of check.take(piece)) await buckets.add(record);
  }
  check.finish();
  const note = encodeOrigin({
    clusterId,
    madeMs,
    revision,
    compactRevision,
    keys: check.keys,
    logs: buckets.logs(),
  });
  const { bytes, pieces } = await encodeBbolt(await buckets.finish(), note);
  return { bytes: bytes + HASH_BYTES, pieces: withChecksum(pieces) };
}

/** Writes the file atomically, and resolves with its size once it is durable. */
export async function writeEtcdFile(
  path: string,
  head: SnapshotFileHead,
  state: AsyncIterable<Uint8Array>,
  beforeReplace?: BeforeReplace,
): Promise<number> {
  const disk = new RealDisk(dirname(resolve(path)));
  const sorter = new EntrySorter(disk);
  try {
    const { pieces } = await encodeEtcdFile(head, state, sorter);
    return await writeBackup(path, pieces, beforeReplace);
  } finally {
    await sorter.close();
    await disk.close();
  }
}

async function* withChecksum(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  for await (const piece of pieces) {
    hash.update(piece);
    yield piece;
  }
  yield hash.digest();
}
