/** Free disk space. */
import { statfsSync } from 'node:fs';

/** A file system without a size, such as ramfs, reports zeros and is not full. */
export function freeBytesAt(path: string): number {
  const { blocks, bavail, bsize } = statfsSync(path);
  return blocks === 0 && bavail === 0 ? Infinity : bavail * bsize;
}
