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
  realpathSync,
  type BigIntStats,
} from 'node:fs';
import { join } from 'node:path';
import { isMemberEntry } from '../../files/member-entries';

const DESCRIPTORS = '/proc/self/fd';

/** An open file or directory. Where there is `/proc`, `path` leads to it even after a rename. */
interface Entry {
  readonly fd: number;
  readonly path: string;
  readonly id: string;
  readonly stats: BigIntStats;
}

/**
 * If root opens a member whose WAL belongs to another user, gives root's new files there to that
 * user: when the returned function is called, or else when the process exits. Root's older files
 * stay its own, since they may be keys or programs that the user must not read or change. So do
 * the files of a project beside a store. A Raft node, which has no `member.json`, allows none.
 */
export function keepOwner(directory: string): () => void {
  if (process.geteuid?.() !== 0 || !existsSync(directory)) return () => undefined;
  const real = directory.startsWith(DESCRIPTORS) ? `${directory}/.` : realpathSync(directory);
  const isOwn = existsSync(join(real, 'member.json')) ? isMemberEntry : () => true;
  const namesIn = (path: string): string[] => readdirSync(path).filter(isOwn);
  const before = withEntry(real, ({ id, path }) => {
    const { uid, gid } = lstatSync(join(path, 'wal'));
    return uid === 0 ? undefined : { id, uid, gid, kept: olderEntriesOfRoot(path, namesIn(path)) };
  });
  if (before === undefined) return () => undefined;
  const give = ({ fd, id, stats }: Entry): boolean => {
    if (before.kept.has(id)) return false;
    const hasOneName = stats.isDirectory() || (stats.isFile() && stats.nlink === 1n);
    if (hasOneName && stats.uid === 0n) fchownSync(fd, before.uid, before.gid);
    return true;
  };
  const giveBack = (): void => {
    process.off('exit', giveBack);
    // The user may have put a link to a system directory in the place of the member's.
    withEntry(real, ({ id, path }) =>
      id === before.id ? walk(path, namesIn(path), give) : undefined,
    );
  };
  process.on('exit', giveBack);
  return giveBack;
}

/** Root's entries that predate this process, which may itself have written some before the lock. */
function olderEntriesOfRoot(directory: string, names: string[]): ReadonlySet<string> {
  const ids = new Set<string>();
  walk(directory, names, ({ id, stats }) => {
    if (stats.uid === 0n && stats.mtimeMs < performance.timeOrigin) ids.add(id);
    return !ids.has(id);
  });
  return ids;
}

/** Visits each entry, and enters the directories for which `visit` returns true. */
function walk(directory: string, names: string[], visit: (entry: Entry) => boolean): void {
  for (const name of names) {
    withEntry(join(directory, name), (entry) => {
      if (visit(entry) && entry.stats.isDirectory())
        walk(entry.path, readdirSync(entry.path), visit);
    });
  }
}

/** Opens an entry for `use`, following no link: the user could point one at a system file. */
function withEntry<T>(path: string, use: (entry: Entry) => T): T | undefined {
  let fd: number | undefined;
  try {
    fd = openSync(path, constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const stats = fstatSync(fd, { bigint: true });
    const heldPath = existsSync(DESCRIPTORS) ? `${DESCRIPTORS}/${fd}` : path;
    return use({ fd, path: heldPath, id: `${stats.dev} ${stats.ino}`, stats });
  } catch {
    // A link, a socket, a missing file, or a root that may not change owners.
    return undefined;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
