/** Converts a snapshot to the file of `etcdctl snapshot save`: a database and its SHA-256. */
import { createHash } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { RealDisk } from '../../base/node';
import { partialPath, writeBackup } from '../file/snapshot-file';
import type { BeforeReplace, SnapshotFileHead } from '../file/snapshot-file';
import { SnapshotCheck } from '../../store/state';
import { inCurrentFormat } from '../offline/current-format';
import { BboltWriter } from './bbolt-writer';
import { EtcdBuckets } from './etcd-buckets';
import { HASH_BYTES } from './etcd-file-check';
import { encodeOrigin } from './origin';
import { Spool } from './spool';

/** The content of a file whose size is known in advance. */
export interface SizedStream {
  readonly bytes: number;
  readonly pieces: AsyncIterable<Uint8Array>;
}

const WRITE_BYTES = 1024 * 1024;

/**
 * Reads and verifies all of `state` first, because the file begins with its size. The state must
 * have today's format. `spool` must be empty, and stay open while the result is read.
 */
export async function encodeEtcdFile(
  { madeMs, header, lineage }: SnapshotFileHead,
  state: AsyncIterable<Uint8Array>,
  spool: Spool,
): Promise<SizedStream> {
  const check = new SnapshotCheck(header);
  const { keys } = check;
  const { clusterId, applied } = check.header;
  const { revision, compactRevision } = applied;
  const writer = new BboltWriter();
  const buckets = new EtcdBuckets(writer, compactRevision);
  for await (const piece of state) {
    check.look(piece, (record, change) => buckets.add(record, change));
    if (writer.pendingBytes >= WRITE_BYTES) await spool.append(writer.take());
  }
  check.finish();
  buckets.finish();
  const logs = buckets.logs();
  const origin = { clusterId, madeMs, revision, compactRevision, keys, logs, lineage };
  const { bytes, head } = writer.finish(encodeOrigin(origin));
  await spool.append(writer.take());
  return { bytes: bytes + HASH_BYTES, pieces: withChecksum(head, await spool.finish()) };
}

/** Writes a snapshot of any release atomically, and resolves with the size once it is durable. */
export function writeEtcdFile(
  path: string,
  { madeMs, header, lineage }: SnapshotFileHead,
  state: AsyncIterable<Uint8Array>,
  beforeReplace?: BeforeReplace,
): Promise<number> {
  return inCurrentFormat({ header, pieces: () => state }, partialPath(path), async (current) => {
    const disk = new RealDisk(dirname(resolve(path)));
    const spool = new Spool(disk);
    try {
      const file = await encodeEtcdFile(
        { madeMs, header: current.header, lineage },
        current.pieces(),
        spool,
      );
      return await writeBackup(path, file.pieces, beforeReplace);
    } finally {
      await spool.close();
      await disk.close();
    }
  });
}

async function* withChecksum(
  head: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256').update(head);
  yield head;
  for await (const piece of rest) {
    hash.update(piece);
    yield piece;
  }
  yield hash.digest();
}
