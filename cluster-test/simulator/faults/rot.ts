/**
 * Describes and applies damage at rest in log files. The fault model has one exception: a lost
 * write of the newest batch is indistinguishable from a torn write, so only data that a later write
 * proves durable is ever lost. A bit may flip anywhere.
 */
import type { Random } from '../../../base/ports/random';
import type { SimDisk } from '../../../base/test-support/simulator/sim-disk';
import { SECTOR_BYTES, type Inode } from '../../../base/test-support/simulator/sim-inode';

/** Damage to stored bytes. Positions are fractions in [0, 1). */
export interface Rot {
  /** A bit flip, sectors that were never written, or sectors written to the wrong offset. */
  readonly how: 'flip' | 'lose' | 'misdirect';
  readonly file: number;
  readonly where: number;
  readonly from: number;
  /** Which bit, or how many sectors. */
  readonly size: number;
}

/** Draws random damage; half of all draws are bit flips. */
export function drawRot(random: Random): Rot {
  return {
    how: random.pick(['flip', 'flip', 'lose', 'misdirect']),
    file: random.unit(),
    where: random.unit(),
    from: random.unit(),
    size: 1 + random.below(8),
  };
}

/** Damages a file in `directory`; false if there is nothing to damage. */
export function rotFile(disk: SimDisk, directory: string, rot: Rot): boolean {
  const files = disk.paths().filter((path) => path.startsWith(`${directory}/`));
  const path = files[Math.floor(rot.file * files.length)];
  if (path === undefined) return false;
  const inode = disk.inode(path);
  return rot.how === 'flip' ? flip(inode, rot) : overwrite(inode, rot);
}

function flip(inode: Inode, { where, size }: Rot): boolean {
  const { length } = inode;
  if (length === 0) return false;
  // Files are zero-filled after the last write, where a flip would go unnoticed.
  const end = Math.min(length, Math.max(1, inode.lastWrite.to));
  inode.damage(Math.floor(where * end), 1, (bytes) => {
    bytes[0] = (bytes[0] as number) ^ (1 << (size - 1));
  });
  return true;
}

function overwrite(inode: Inode, { how, where, from, size }: Rot): boolean {
  const sectors = Math.floor(inode.lastWrite.from / SECTOR_BYTES);
  const count = Math.min(size, sectors);
  if (count === 0) return false;
  const place = (part: number): number => Math.floor(part * (sectors - count + 1)) * SECTOR_BYTES;
  const other = inode.current.slice(place(from), place(from) + count * SECTOR_BYTES);
  inode.damage(place(where), count * SECTOR_BYTES, (bytes) => {
    if (how === 'lose') bytes.fill(0);
    else bytes.set(other.subarray(0, bytes.length));
  });
  return true;
}
