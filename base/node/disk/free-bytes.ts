/** Free disk space. */
import { statfsSync, type StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';

/** The free bytes on a path's file system. Infinity for one without a size, such as ramfs. */
export function freeBytesAt(path: string): number {
  return freeBytesOf(statfsSync(path));
}

/** Like {@link freeBytesAt}, for a volume that may hang. */
export async function freeBytesElsewhere(path: string): Promise<number> {
  return freeBytesOf(await statfs(path));
}

/** Blocks are counted in `frsize`, where that is reported. On virtiofs, `bsize` is larger. */
function freeBytesOf({ blocks, bavail, frsize, bsize }: StatsFs): number {
  if (blocks === 0 && bavail === 0) return Infinity;
  return bavail * (frsize > 0 ? frsize : bsize);
}
