/**
 * The files in `data/`. Each is a tar archive under Brotli, whose large window finds what the
 * members of a cluster have in common. Their certificates and passwords protect nothing.
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { constants, createBrotliCompress, createBrotliDecompress } from 'node:zlib';
import { create, extract } from 'tar';
import { packageRoot } from '../../../base/node/package-info';

/** The folder of the archives, among the sources. */
export const ARCHIVES = join(packageRoot(), 'cluster-test', 'upgrade', 'frozen', 'data');

const WINDOW_BITS = 28;

/** The path of an archive, such as `0.4.0-etcd`. */
export function archivePath(name: string): string {
  return join(ARCHIVES, `${name}.tar.br`);
}

/** Writes the content of `folder` to a new archive. It never replaces one. */
export async function pack(folder: string, name: string): Promise<void> {
  const params = {
    [constants.BROTLI_PARAM_QUALITY]: 9,
    [constants.BROTLI_PARAM_LARGE_WINDOW]: 1,
    [constants.BROTLI_PARAM_LGWIN]: WINDOW_BITS,
  };
  await pipeline(
    create({ cwd: folder, portable: true }, ['.']),
    createBrotliCompress({ params }),
    createWriteStream(archivePath(name), { flags: 'wx' }),
  );
}

/** Extracts an archive into `folder`, which must exist. */
export async function unpack(name: string, folder: string): Promise<void> {
  const params = { [constants.BROTLI_DECODER_PARAM_LARGE_WINDOW]: 1 };
  await pipeline(
    createReadStream(archivePath(name)),
    createBrotliDecompress({ params }),
    (input: AsyncIterable<Uint8Array>) => extract({ input, cwd: folder, strict: true }),
  );
}
