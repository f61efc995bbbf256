/**
 * Advisory locks on files. The kernel ties one to the open file, so it holds across containers and
 * ends with the process. Where the addon has no binary for the platform, every lock is granted,
 * unless the caller passes `lockByProgram`.
 */
import { closeSync, fstatSync, openSync, rmSync, statSync } from 'node:fs';
import { systemCode } from '../errors';
import { requireNative } from '../package-info';

type Addon = typeof import('fs-native-extensions');

/**
 * Opens and locks a file; undefined if it is locked already. Closing the descriptor unlocks it.
 * The holder may delete the file first.
 */
export function tryLockFile(path: string, fallback?: (fd: number) => boolean): number | undefined {
  for (;;) {
    const fd = openSync(path, 'a', 0o600);
    let isHeld = false;
    try {
      if ((loadAddon()?.tryLock(fd) ?? fallback?.(fd)) === false) return undefined;
      // The previous holder may have deleted the file between our open and our lock.
      const found = statSync(path, { bigint: true, throwIfNoEntry: false });
      isHeld = found?.ino === fstatSync(fd, { bigint: true }).ino;
      if (isHeld) return fd;
    } finally {
      if (!isHeld) closeSync(fd);
    }
  }
}

/** Holds the lock during `run`, and deletes the file after it. `wait` paces the attempts. */
export async function whileLocked<T>(
  path: string,
  wait: () => Promise<unknown>,
  run: () => Promise<T>,
): Promise<T> {
  let fd;
  while ((fd = tryLockFile(path)) === undefined) await wait();
  try {
    return await run();
  } finally {
    rmSync(path, { force: true });
    closeSync(fd);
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
  return findsLock(path, () => false);
}

/** Like {@link mayBeLocked}, but it sees the locks of `lockByProgram`, and is false if in doubt. */
export function isLocked(path: string): boolean {
  return findsLock(path, (fd) => lockByProgram(fd, '-s'));
}

/**
 * Locks an open file with `flock`, which Alpine's BusyBox has. The lock belongs to the descriptor,
 * so it outlasts the program. False if another process has it; true if the program cannot run.
 */
export function lockByProgram(fd: number, mode: '-x' | '-s' = '-x'): boolean {
  const { spawnSync } =
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- keeps startup short
    require('../process/child-process') as typeof import('../process/child-process');
  try {
    const { status, stderr } = spawnSync('flock', [mode, '-n', '0'], {
      stdio: [fd, 'ignore', 'pipe'],
      encoding: 'utf8',
    });
    // BusyBox exits with 1 after any failure, but is silent only about a conflict.
    return status !== 1 || stderr !== '';
  } catch (error) {
    if (systemCode(error) === 'ERR_ACCESS_DENIED') return true;
    throw error;
  }
}

function findsLock(path: string, fallback: (fd: number) => boolean): boolean {
  let fd: number;
  try {
    fd = openSync(path, 'r');
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return false;
    throw error;
  }
  try {
    return !(loadAddon()?.tryLock(fd, { shared: true }) ?? fallback(fd));
  } finally {
    closeSync(fd);
  }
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
  requireLockingRuntime();
  return addon;
}

/**
 * Throws under Deno. The addon calls functions of libuv that Deno lacks, so the linker would end
 * the process. Going without locks is unsafe: a process of Node.js would take this one for dead.
 */
export function requireLockingRuntime(): void {
  if (!('Deno' in globalThis)) return;
  throw new Error(
    'keelson cannot lock a directory under Deno. Open it with Node.js, or use connectStore.',
  );
}
