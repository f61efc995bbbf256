/** Removes the temporary folder of a command. */
import { chmodSync, lstatSync, readdirSync, rmSync } from 'node:fs';

/** Also removes folders that the command made read-only, as Go does with its module cache. */
export function removeFolder(folder: string): void {
  try {
    rmSync(folder, { recursive: true, force: true });
  } catch {
    makeWritable(Buffer.from(folder));
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** By bytes, because a name need not be UTF-8. */
function makeWritable(folder: Buffer): void {
  chmodSync(folder, 0o700);
  for (const name of readdirSync(folder, 'buffer')) {
    const path = Buffer.concat([folder, Buffer.from('/'), name]);
    if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true) makeWritable(path);
  }
}
