/** Reads which store and history a backup is of, in keelson's format or etcd's, also in gzip. */
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { systemCode } from '../../base/node/errors';
import { isStoreError } from '../../store';
import { decodePadding, PADDING_BYTES_MAX } from '../file/padding';
import { stateHeaderIn, TRAILER_BYTES } from '../file/snapshot-file';
import { decodeSnapshotHeader } from '../../store/state';
import { readBackup } from './backup-files';
import type { BackupIdentity } from './own-backups';
import { decodeOrigin, hasOrigin } from '../etcd/origin';
import { headOf, inflated, isGzip } from './backup-kind';

const CHUNK_BYTES = 1024 * 1024;

/** Undefined if the file is no such backup, or is too damaged to tell. */
export async function readBackupIdentity(path: string): Promise<BackupIdentity | undefined> {
  const head = await headOf(path);
  try {
    return await (isGzip(head)
      ? gzippedIdentity(path, inflated(head))
      : (notedIdentity(head) ?? readBackup(path)));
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
  const { clusterId, lineage } = decodeOrigin(text);
  return { clusterId, lineage };
}

/** `head` is the start of the inflated file. */
async function gzippedIdentity(path: string, head: Buffer): Promise<BackupIdentity | undefined> {
  const header = stateHeaderIn(head);
  if (header === undefined) return notedIdentity(head);
  const { clusterId } = decodeSnapshotHeader(path, header);
  const end = await inflatedEnd(path, PADDING_BYTES_MAX + TRAILER_BYTES);
  return { clusterId, lineage: decodePadding(end.subarray(0, -TRAILER_BYTES)).lineage };
}

async function inflatedEnd(path: string, length: number): Promise<Buffer> {
  const gunzip = createGunzip({ chunkSize: CHUNK_BYTES });
  // An error of either stream ends the loop below.
  pipeline(createReadStream(path, { highWaterMark: CHUNK_BYTES }), gunzip, () => undefined);
  let end = Buffer.alloc(0);
  for await (const chunk of gunzip as AsyncIterable<Buffer>) {
    end = Buffer.concat([end, chunk.subarray(-length)]).subarray(-length);
  }
  return end;
}
