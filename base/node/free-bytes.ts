/** Free disk space. */
import { statfsSync } from 'node:fs';

/** The free bytes on a path's file system. Infinity for one without a size, such as ramfs. */
export function freeBytesAt(path: string): number {
  const { blocks, bavail, bsize } = statfsSync(path);
  return blocks === 0 && bavail === 0 ? Infinity : bavail * bsize;
}
