/** Decides whether `snapshot save` may replace a file. */
import type { Stats } from 'node:fs';
import { open, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { CommandError } from '../../base/failure';
import { linkOrCopy } from '../../base/files/durable';
import { systemCode } from '../../base/node/errors';
import { backupKindOf, HEAD_BYTES } from './backup-kind';

/**
 * Scripts save over their previous backup, which they may have compressed or encrypted, or over the
 * empty file that `mktemp` made. Throws for any other file, unless `force` is set. Returns the
 * name under which it has kept the file, if it has.
 */
export async function prepareTarget(
  path: string,
  force: boolean,
  remedy = 'pass --force to replace it',
): Promise<string | undefined> {
  const existing = await statIfPresent(path);
  if (existing === undefined) {
    const directory = dirname(resolve(path));
    if ((await statIfPresent(directory)) !== undefined) return undefined;
    throw new CommandError(`Cannot save to ${path}: directory ${directory} does not exist.`);
  }
  if (!existing.isFile()) throw new CommandError(`Cannot save to ${path}: not a regular file.`);
  if (force || existing.size === 0) return undefined;
  switch (backupKindOf(await headOf(path))) {
    case 'snapshot':
      return undefined;
    case 'opaque':
      return keep(path);
    case 'other':
      throw new CommandError(
        `${path} exists and is not a keelson snapshot. Choose another name, or ${remedy}.`,
      );
  }
}

function statIfPresent(path: string): Promise<Stats | undefined> {
  return stat(path).catch((error: unknown) => {
    if (['ENOENT', 'ENOTDIR'].includes(systemCode(error) ?? '')) return undefined;
    throw error;
  });
}

async function headOf(path: string): Promise<Buffer> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES));
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

/**
 * Keeps a copy of a file that is about to be replaced, in case the name was a mistake. Keeping each
 * would fill the disk of a script that saves under this name, so the first and the latest are kept.
 */
async function keep(path: string): Promise<string> {
  const first = `${path}.replaced`;
  const kept = (await statIfPresent(first)) === undefined ? first : `${first}.last`;
  await rm(kept, { force: true });
  await linkOrCopy(path, kept);
  return kept;
}
