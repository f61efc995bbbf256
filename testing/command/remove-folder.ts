/** Removes the temporary folder of a command. */
import { chmodSync, existsSync, lstatSync, readdirSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { runToEnd } from '../../base/node/process/child-process';
import { runProgram, subordinateIds } from './user-namespace';

/** Also removes folders that the command made read-only, as Go does with its module cache. */
export function removeFolder(folder: string): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch {
    makeWritable(Buffer.from(folder));
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

/**
 * Like {@link removeFolder}, but it does not block, also removes the files of a container's users,
 * and leaves what it cannot remove.
 */
export async function discardFolder(folder: string): Promise<void> {
  // Unlike Node.js, these also manage a tree that is deeper than a path can name.
  const words = ['-c', 'chmod -R u+rwX "$0"; rm -rf "$0"', folder];
  await rm(folder, { recursive: true, force: true })
    .catch(() => runToEnd('/bin/sh', words))
    .catch(() => undefined);
  if (!existsSync(folder)) return;
  await subordinateIds()
    .then(({ enter }) => runProgram([...enter, 'rm', '-rf', resolve(folder)]))
    .catch(() => undefined);
}

/** Makes a tree of folders writable. Paths are bytes, because a name need not be UTF-8. */
function makeWritable(folder: Buffer): void {
  chmodSync(folder, 0o700);
  for (const name of readdirSync(folder, 'buffer')) {
    const path = Buffer.concat([folder, Buffer.from('/'), name]);
    if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true) makeWritable(path);
  }
}
