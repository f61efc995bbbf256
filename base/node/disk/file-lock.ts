/**
 * Advisory locks on files. The kernel ties one to the open file, so it holds across containers and
 * ends with the process. Where the addon has no binary for the platform, every lock is granted.
 */
import { closeSync, fstatSync, openSync, statSync } from 'node:fs';
import { systemCode } from '../errors';
import { requireNative } from '../package-info';

type Addon = typeof import('fs-native-extensions');

/**
 * Opens and locks a file; undefined if it is locked already. Closing the descriptor unlocks it.
 * The holder may delete the file first.
 */
export function tryLockFile(path: string): number | undefined {
  for (;;) {
    const fd = openSync(path, 'a', 0o600);
    let isHeld = false;
    try {
      if (loadAddon()?.tryLock(fd) === false) return undefined;
      // The previous holder may have deleted the file between our open and our lock.
      const found = statSync(path, { bigint: true, throwIfNoEntry: false });
      isHeld = found?.ino === fstatSync(fd, { bigint: true }).ino;
      if (isHeld) return fd;
    } finally {
      if (!isHeld) closeSync(fd);
    }
  }
}

/** Runs a short critical section, blocking the thread until the lock is free. The file stays. */
export function withFileLock<T>(path: string, run: () => T): T {
  const fd = openSync(path, 'a', 0o600);
  try {
    loadAddon()?.waitForLockSync(fd);
    return run();
  } finally {
    closeSync(fd);
  }
}

/** Whether a file may be locked; changes nothing. Where every lock is granted, any file may be. */
export function mayBeLocked(path: string): boolean {
  let fd: number;
  try {
    fd = openSync(path, 'r');
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return false;
    throw error;
  }
  try {
    return loadAddon()?.tryLock(fd, { shared: true }) !== true;
  } finally {
    closeSync(fd);
  }
}

/** Like {@link mayBeLocked}, but false where every lock is granted. */
export function isLocked(path: string): boolean {
  return loadAddon() !== undefined && mayBeLocked(path);
}

function loadAddon(): Addon | undefined {
  let addon: Addon;
  try {
    addon = requireNative('fs-native-extensions') as Addon;
  } catch (error) {
    const code = systemCode(error);
    if (code === 'ADDON_NOT_FOUND' || code === 'CANNOT_LOAD') return undefined;
    throw error;
  }
  // The addon calls functions of libuv that Deno lacks, so the linker would end the process. Going
  // without locks is unsafe here: a process of Node.js would take this one for dead.
  if ('Deno' in globalThis) {
    throw new Error(
      'keelson cannot lock a directory under Deno. Open it with Node.js, or use connectStore.',
    );
  }
  return addon;
}
