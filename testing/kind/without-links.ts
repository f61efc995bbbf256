/**
 * Opens paths whose links are already resolved. A Pod, also one of another cluster, may put a new
 * link in the way at any time, so the check is made on the descriptor.
 */
import { closeSync, constants, fstatSync, openSync, readFileSync, readlinkSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { createBelow } from '../images/paths';

/** Only Linux tells where a descriptor leads, and only there are Pods confined. */
const HAS_PROC = process.platform === 'linux';

/** Reads a regular file. Throws if its path has a link. */
export function readWithoutLinks(path: string): Buffer {
  const descriptor = openWithoutLinks(path);
  try {
    if (!fstatSync(descriptor).isFile()) throw new Error(`${path} is not a regular file`);
    return readFileSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Returns a path of the same file that stays in its present folder, whatever replaces that. Creates
 * the folder, and keeps it open until the process ends. Throws if the folder's path has a link.
 */
export function pinFolderOf(path: string): string {
  const folder = createBelow('/', relative('/', dirname(path)), 'folder', 0o700);
  if (!HAS_PROC) return path;
  return join(`/proc/${process.pid}/fd/${openWithoutLinks(folder)}`, basename(path));
}

function openWithoutLinks(path: string): number {
  // Opening a pipe would wait for a writer.
  const descriptor = openSync(path, constants.O_NOFOLLOW | constants.O_NONBLOCK);
  if (!HAS_PROC || readlinkSync(`/proc/self/fd/${descriptor}`) === path) return descriptor;
  closeSync(descriptor);
  throw new Error(`${path} leads through a symbolic link`);
}
