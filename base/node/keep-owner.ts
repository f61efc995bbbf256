/** Keeps root from locking a service out of its own member directory. */
import {
  closeSync,
  constants,
  existsSync,
  fchownSync,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
} from 'node:fs';
import { join } from 'node:path';

const DESCRIPTORS = '/proc/self/fd';

/**
 * If root opens a member whose WAL belongs to another user, gives root's files there to that user:
 * when the returned function is called, or else when the process exits.
 */
export function keepOwner(directory: string): () => void {
  const wal = join(directory, 'wal');
  const owner = process.geteuid?.() === 0 && existsSync(wal) ? lstatSync(wal) : undefined;
  if (owner === undefined || owner.uid === 0) return () => undefined;
  const giveBack = (): void => {
    process.off('exit', giveBack);
    if (existsSync(directory)) giveEntries(directory, owner);
  };
  process.on('exit', giveBack);
  return giveBack;
}

/** The owner can replace any entry, so no link is followed: it could lead to a system file. */
function giveEntries(
  directory: string,
  owner: { readonly uid: number; readonly gid: number },
): void {
  for (const name of readdirSync(directory).filter((each) => each !== 'lost+found')) {
    let fd: number | undefined;
    try {
      fd = openSync(join(directory, name), constants.O_NOFOLLOW | constants.O_NONBLOCK);
      const found = fstatSync(fd);
      const isOwn = found.isDirectory() || (found.isFile() && found.nlink === 1);
      if (isOwn && found.uid === 0) fchownSync(fd, owner.uid, owner.gid);
      const pinned = existsSync(DESCRIPTORS) ? `${DESCRIPTORS}/${fd}` : join(directory, name);
      if (found.isDirectory()) giveEntries(pinned, owner);
    } catch {
      // A link, a socket, a file that was just deleted, or a root that may not change owners.
    } finally {
      if (fd !== undefined) closeSync(fd);
    }
  }
}
