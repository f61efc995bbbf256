/** Finds a program as a shell does. */
import { delimiter, resolve } from 'node:path';
import { whichSync } from '../../bundled/which';

/** The absolute path of the first executable file of this name in a `PATH`, or in its folders. */
export function findProgram(
  name: string,
  path: string | readonly string[] = '',
): string | undefined {
  const folders = typeof path === 'string' ? path.split(delimiter) : path;
  if (folders.length === 0) return undefined;
  // No folder's name has a NUL.
  const found = whichSync(name, { path: folders.join('\0'), delimiter: '\0', nothrow: true });
  return found === null ? undefined : resolve(found);
}
