/**
 * Decides whether a `db` file has all that its etcd acknowledged. etcd answers once a write is in
 * its WAL, and commits `db` later, at the latest when it shuts down.
 */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CommandError } from '../../../base/failure';

/** The database in etcd's data directory, or in its `member` or `snap` folder. */
export function findDatabase(directory: string): string {
  const found = databaseIn(directory);
  if (found !== undefined) return found;
  throw new CommandError(
    `${directory} is a directory without etcd's member/snap/db. Specify a snapshot file, or the directory of one member.`,
  );
}

/** Like {@link findDatabase}, but undefined if there is none. */
export function databaseIn(directory: string): string | undefined {
  const paths = ['member/snap/db', 'snap/db', 'db'].map((name) => join(directory, name));
  return paths.find((path) => existsSync(path));
}

/** The folder of the WAL that belongs to a database, and its files. */
export function walOf(database: string): {
  readonly wal: string;
  readonly names: readonly string[];
} {
  const wal = join(dirname(realpathSync(database)), '..', 'wal');
  return { wal, names: existsSync(wal) ? readdirSync(wal) : [] };
}

/**
 * etcd keeps its next WAL segment ready under this name, and removes it when it shuts down.
 * A `1.tmp` from a crash survives later runs, until one of them has filled a segment.
 */
export function spareSegmentOf(database: string): string | undefined {
  return walOf(database).names.find((name) => /^[01]\.tmp$/.test(name));
}

/** Throws if etcd runs or has crashed. Returns whether there is a WAL to show a clean shutdown. */
export function checkStopped(path: string): boolean {
  if (isLocked(path)) {
    throw new CommandError(
      `${path} is locked by a running etcd. Stop it first, or use etcdctl snapshot save.`,
    );
  }
  const { wal, names } = walOf(path);
  const spare = spareSegmentOf(path);
  if (spare === undefined) return names.some((name) => name.endsWith('.wal'));
  throw new CommandError(
    `etcd is running or did not shut down cleanly (${join(wal, spare)} exists), so its last ` +
      `writes may be missing from ${path}. Start etcd and use etcdctl snapshot save; without a ` +
      'quorum, start it on a copy with --force-new-cluster. To accept the loss instead, copy db ' +
      'to another directory and restore the copy. That loses nothing if the last shutdown was ' +
      'clean, and the file is from an earlier crash.',
  );
}

/** Node.js cannot test a `flock`, but Linux lists them by device and inode. */
export function isLocked(path: string): boolean {
  if (!existsSync('/proc/locks')) return false;
  const { dev, ino } = statSync(path, { bigint: true });
  const device = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
  const id = [...device.map((part) => part.toString(16).padStart(2, '0')), ino].join(':');
  return new RegExp(`FLOCK.* WRITE .* ${id} `).test(readFileSync('/proc/locks', 'utf8'));
}
