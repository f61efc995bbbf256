/** Free disk space. */
import { closeSync, openSync, statfsSync, statSync, type StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { spawnSync } from './child-process';

/** The usual unit of blocks. A larger `bsize` may be only the preferred size of a transfer. */
const PAGE_BYTES = 4096;
const FUSE = 0x65735546;
const STAT_TIMEOUT_MS = 2_000;

/** The units that `stat` has reported, by device and `bsize`. */
const units = new Map<string, number>();

/** The free bytes on a path's file system. Infinity for one without a size, such as ramfs. */
export function freeBytesAt(path: string): number {
  const found = statfsSync(path);
  return hasNoSize(found) ? Infinity : found.bavail * unitOf(path, found);
}

/**
 * Like {@link freeBytesAt}, for a volume that may hang. Finding a unit can block, so this takes
 * that of `ownPath` if both have one `bsize`. Otherwise the result may be too high.
 */
export async function freeBytesElsewhere(path: string, ownPath: string): Promise<number> {
  const found = await statfs(path);
  if (hasNoSize(found)) return Infinity;
  const own = statfsSync(ownPath);
  return found.bavail * (found.bsize === own.bsize ? unitOf(ownPath, own) : found.bsize);
}

function hasNoSize({ blocks, bavail }: StatsFs): boolean {
  return blocks === 0 && bavail === 0;
}

/** Linux counts in `frsize`, which Node.js 20 and 22 lack. On virtiofs, `bsize` is larger. */
function unitOf(path: string, { frsize, bsize, type }: StatsFs & { frsize?: number }): number {
  if (frsize !== undefined && frsize > 0) return frsize;
  if (process.platform !== 'linux' || bsize <= PAGE_BYTES) return bsize;
  const key = `${statSync(path).dev} ${bsize}`;
  // On NFS and ZFS a large `bsize` is the unit, and a smaller guess would report a full disk.
  const unit = units.get(key) ?? askStat(path) ?? (type === FUSE ? PAGE_BYTES : bsize);
  units.set(key, unit);
  return unit;
}

function askStat(path: string): number | undefined {
  try {
    // The path may lead through one of this process's descriptors, which the child lacks.
    const descriptor = openSync(path, 'r');
    try {
      const { stdout } = spawnSync('stat', ['-f', '-c', '%S', '/proc/self/fd/0'], {
        stdio: [descriptor, 'pipe', 'ignore'],
        encoding: 'utf8',
        timeout: STAT_TIMEOUT_MS,
      });
      return Number(stdout) || undefined;
    } finally {
      closeSync(descriptor);
    }
  } catch {
    // The process may not read the directory, or may not start a program.
    return undefined;
  }
}
