/** Unpacks a backup that a script has compressed, since its readers seek in the file. */
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node';
import { writeBackup } from '../../store/backup/snapshot-file';
import { backupKindOf, HEAD_BYTES } from './backup-kind';

const CHUNK_BYTES = 1024 * 1024;

export function isGzip(head: Buffer): boolean {
  return head[0] === 0x1f && head[1] === 0x8b;
}

/** Returns `source`, or `target` after unpacking it there if it is a gzip file. */
export async function unpacked(source: string, target: string): Promise<string> {
  const head = await headOf(source);
  if (head.length > 0 && backupKindOf(head) === 'opaque') {
    throw new CommandError(
      `${source} is compressed, encrypted or an archive. Unpack it first: only gzip of a single ` +
        'file is read directly.',
    );
  }
  if (!isGzip(head)) return source;
  try {
    await pipeline(
      createReadStream(source),
      createGunzip({ chunkSize: CHUNK_BYTES }),
      (content: AsyncIterable<Buffer>) => writeBackup(target, content),
    );
  } catch (error) {
    const advice = systemCode(error)?.startsWith('Z_')
      ? 'Use another copy, or an older backup.'
      : 'Free space, or set TMPDIR.';
    throw new CommandError(`Cannot unpack ${source}: ${(error as Error).message}. ${advice}`);
  }
  return target;
}

/** Empty for a directory or an unreadable file, which the backup's reader then reports. */
export async function headOf(path: string): Promise<Buffer> {
  const file = await open(path).catch(() => undefined);
  const read = await file?.read(Buffer.alloc(HEAD_BYTES)).catch(() => undefined);
  await file?.close();
  return read?.buffer.subarray(0, read.bytesRead) ?? Buffer.alloc(0);
}
