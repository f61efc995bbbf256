/** Reads which store and revision a backup is of, in keelson's format or etcd's, also in gzip. */
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { systemCode } from '../../base/node/errors';
import { isStoreError } from '../../store';
import { stateHeaderIn } from '../../store/backup/snapshot-file';
import { END_BYTES, membersIn } from '../../store/backup/snapshot-members';
import { recordedLogs } from '../../store/replica/membership/log-mark';
import { SnapshotCheck } from '../../store/state';
import { readBackup } from '../cluster/backups/backup-files';
import type { BackupIdentity } from '../cluster/backups/own-backups';
import { decodeOrigin, hasOrigin } from '../etcd/snapshot/origin';
import { HEAD_BYTES, headOf, isGzip } from './backup-kind';

/** Undefined if the file is no such backup, or is too damaged to tell. */
export async function readBackupIdentity(path: string): Promise<BackupIdentity | undefined> {
  const head = await headOf(path);
  try {
    return await (isGzip(head) ? gzippedIdentity(path) : (notedIdentity(head) ?? readBackup(path)));
  } catch (error) {
    const isDamaged =
      isStoreError(error) || error instanceof SyntaxError || systemCode(error)?.startsWith('Z_');
    if (isDamaged === true) return undefined;
    throw error;
  }
}

/** The identity in the note of a file that keelson wrote in etcd's format. */
function notedIdentity(head: Buffer): BackupIdentity | undefined {
  const text = head.toString('latin1');
  if (!hasOrigin(text)) return undefined;
  const { clusterId, revision, logs = [] } = decodeOrigin(text);
  return { clusterId, revision, logs };
}

/** The members are at the end, so this inflates the whole file, and keeps both of its ends. */
async function gzippedIdentity(path: string): Promise<BackupIdentity | undefined> {
  let head = Buffer.alloc(0);
  let end = Buffer.alloc(0);
  await pipeline(
    createReadStream(path, { highWaterMark: END_BYTES }),
    createGunzip({ chunkSize: END_BYTES }),
    async (chunks: AsyncIterable<Buffer>) => {
      for await (const chunk of chunks) {
        if (head.length < HEAD_BYTES) head = Buffer.concat([head, chunk]).subarray(0, HEAD_BYTES);
        end = Buffer.concat([end, chunk]).subarray(-END_BYTES);
      }
    },
  );
  const header = stateHeaderIn(head);
  if (header === undefined) return notedIdentity(head);
  const { clusterId, applied } = new SnapshotCheck(header).header;
  return { clusterId, revision: applied.revision, logs: recordedLogs(membersIn(header, end)) };
}
