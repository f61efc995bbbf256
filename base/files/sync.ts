/** Makes files and directories durable, for `RealDisk` and for files outside any `Disk`. */
import fs from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { promisify } from 'node:util';

/** `file.sync()`, which throws under Yarn Plug'n'Play because that replaces `FileHandle`. */
export function syncFile(file: FileHandle): Promise<void> {
  return promisify(fs.fsync)(file.fd);
}

/** Makes the creation, removal and renaming of a directory's entries durable. */
export async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await syncFile(directory);
  } finally {
    await directory.close();
  }
}
