/**
 * Moves a directory onto its own small tmpfs, which can be filled. Needs Linux and root. The
 * contents are copied there and back, so the process that uses them must be stopped meanwhile.
 */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Free space before the disk is filled. */
const ROOM_BYTES = 64 * 1024 * 1024;
const BALLAST = 'ballast';

/** Why a tmpfs cannot be mounted here; undefined if it can. */
export function smallDiskObstacle(): string | undefined {
  if (process.platform !== 'linux') return 'it needs Linux';
  if (process.getuid?.() !== 0) return 'it needs root';
  const place = mkdtempSync(join(tmpdir(), 'keelson-mount-'));
  try {
    mount(place, 4096);
    unmount(place);
    return undefined;
  } catch (error) {
    return `no tmpfs can be mounted: ${(error as Error).message.split('\n')[0] ?? ''}`;
  } finally {
    rmdirSync(place);
  }
}

/** Puts a directory on a small disk of its own. */
export function moveToSmallDisk(directory: string, roomBytes = ROOM_BYTES): void {
  const aside = `${directory}.aside`;
  renameSync(directory, aside);
  mkdirSync(directory, { mode: 0o700 });
  mount(directory, roomBytes + bytesIn(aside));
  cpSync(aside, directory, { recursive: true });
  rmSync(aside, { recursive: true });
}

/** Moves the directory back to the ordinary file system. */
export function moveFromSmallDisk(directory: string): void {
  const aside = `${directory}.aside`;
  cpSync(directory, aside, { recursive: true });
  unmount(directory);
  rmdirSync(directory);
  renameSync(aside, directory);
}

/** Fills the disk with a ballast file, to the last byte. */
export function fill(directory: string): void {
  const ballast = openSync(join(directory, BALLAST), 'w');
  const zeros = Buffer.alloc(1024 * 1024);
  try {
    for (let size = zeros.length; size >= 4096;) {
      try {
        if (writeSync(ballast, zeros, 0, size) < size) size /= 2;
      } catch {
        // No space for a write of this size.
        size /= 2;
      }
    }
  } finally {
    closeSync(ballast);
  }
}

/** Removes the ballast file. */
export function empty(directory: string): void {
  rmSync(join(directory, BALLAST), { force: true });
}

function bytesIn(directory: string): number {
  const printed = execFileSync('du', ['-sk', directory], { encoding: 'utf8' });
  return Number.parseInt(printed, 10) * 1024;
}

function mount(directory: string, bytes: number): void {
  const options = `size=${bytes},mode=700`;
  execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'keelson-test', directory], {
    stdio: 'pipe',
  });
}

function unmount(directory: string): void {
  execFileSync('umount', [directory], { stdio: 'pipe' });
}
