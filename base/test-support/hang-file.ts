/** A named pipe stands in for a file on a volume that hangs. */
import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { open } from 'node:fs/promises';

/**
 * Makes reads of `path` hang from now on, and resolves once one does. The result puts the file
 * back, and ends that read without any content.
 */
export async function hangFile(path: string): Promise<() => Promise<void>> {
  renameSync(path, `${path}.kept`);
  execFileSync('mkfifo', [path]);
  const writer = await open(path, 'w');
  return () => {
    renameSync(`${path}.kept`, path);
    return writer.close();
  };
}
