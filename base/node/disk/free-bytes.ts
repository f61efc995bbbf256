/** Free disk space. */
import { statfsSync, type StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';

/** The space of a file system. Without a size, `freeBytes` is infinite. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

/** The space of a path's file system. */
export function diskSpaceAt(path: string): DiskSpace {
  return spaceOf(statfsSync(path));
}

/** Like {@link diskSpaceAt}, for a volume that may hang. */
export async function diskSpaceElsewhere(path: string): Promise<DiskSpace> {
  return spaceOf(await statfs(path));
}

/** The free bytes on a path's file system. Infinity for one without a size, such as ramfs. */
export function freeBytesAt(path: string): number {
  return freeBytesOf(statfsSync(path));
}

/** Like {@link freeBytesAt}, for a volume that may hang. */
export async function freeBytesElsewhere(path: string): Promise<number> {
  return freeBytesOf(await statfs(path));
}

function spaceOf(stats: StatsFs): DiskSpace {
  return { freeBytes: freeBytesOf(stats), sizeBytes: stats.blocks * blockBytesOf(stats) };
}

function freeBytesOf(stats: StatsFs): number {
  if (stats.blocks === 0 && stats.bavail === 0) return Infinity;
  return stats.bavail * blockBytesOf(stats);
}

/** Blocks are counted in `frsize`, where that is reported. On virtiofs, `bsize` is larger. */
function blockBytesOf({ frsize, bsize }: StatsFs): number {
  return frsize > 0 ? frsize : bsize;
}
