/** Unpacks a backup that a script has compressed, since its readers seek in the file. */
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { CommandError } from '../../base/failure';
import { systemCode } from '../../base/node';
import { writeBackup } from '../file/snapshot-file';
import { headOf, isGzip } from './backup-kind';

const CHUNK_BYTES = 1024 * 1024;

/** Returns `source`, or `target` after unpacking it there if it is a gzip file. */
export async function unpacked(source: string, target: string): Promise<string> {
  if (!isGzip(await headOf(source))) return source;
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
