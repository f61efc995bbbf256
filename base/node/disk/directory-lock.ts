/**
 * An exclusive lock on a directory that ends with the process, however it ends. It has two guards:
 * a kernel lock on the file `lock`, which also names the holder, and a local socket named after the
 * directory's device and inode. The socket is all that a system without the addon and `flock` has;
 * it does not hold across network namespaces.
 *
 * Linux: a socket in the abstract namespace, which is atomic and leaves no file. Elsewhere (macOS):
 * a socket file in the directory for temporary files; one that accepts no connection is stale and
 * replaced, which two processes starting in the same millisecond could both do.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, fstatSync, ftruncateSync, writeFileSync } from 'node:fs';
import { readFile, rename, rm, stat } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DirectoryLock } from '../../ports/disk';
import { isNoSpace } from '../../no-space';
import { systemCode } from '../errors';
import { isLocked, lockByProgram, mayBeLocked, tryLockFile } from './file-lock';

/** Where the guard lives: `abstract` needs Linux. */
export type LockGuard = 'abstract' | 'file';

/** The guard of this system. */
export const DEFAULT_LOCK_GUARD: LockGuard = process.platform === 'linux' ? 'abstract' : 'file';

const HOLDER_FILE = 'lock';
/** A holder that is just taking or releasing the lock has no file. */
export const UNKNOWN_HOLDER = 'unknown process';

/** The process that this one is a helper of. */
let programId: number | undefined;

/** Makes this process's locks name its program first, which is the process that users know. */
export function lockOnBehalfOf(pid: number): void {
  programId = pid;
}

/** The process IDs of a holder that is a helper. */
export function helperOfHolder(holder: string): { program: number; helper: number } | undefined {
  const [, program, helper] = /^process (\d+), through process (\d+)/.exec(holder) ?? [];
  return helper === undefined ? undefined : { program: Number(program), helper: Number(helper) };
}

/** Locks an existing directory, or reports which process holds the lock. */
export async function lockDirectory(
  directory: string,
  guard: LockGuard = DEFAULT_LOCK_GUARD,
): Promise<DirectoryLock | { readonly heldBy: string | undefined }> {
  const socket = await lockName(await nameOf(directory), guard);
  let file: DirectoryLock | undefined;
  try {
    file = socket && lockHolderFile(join(directory, HOLDER_FILE));
  } finally {
    if (file === undefined) await socket?.release();
  }
  if (socket === undefined || file === undefined) return { heldBy: await readHolder(directory) };
  return { release: () => file.release().finally(() => socket.release()) };
}

/**
 * Locks without changing a file, so it does not keep out a process in another network namespace.
 */
export async function lockForReading(directory: string): ReturnType<typeof lockDirectory> {
  const isFree = !isLocked(join(directory, HOLDER_FILE));
  const socket = isFree ? await lockName(await nameOf(directory)) : undefined;
  return socket ?? { heldBy: await readHolder(directory) };
}

/**
 * Describes the process that has locked a directory, if any. Taking the lock to find out would
 * reject a process that starts meanwhile, and make this one look like the holder to others. That
 * is needed only if a holder has crashed, or is in another network namespace.
 */
export async function holderOf(
  directory: string,
  guard: LockGuard = DEFAULT_LOCK_GUARD,
): Promise<string | undefined> {
  if (await answers(socketPath(await nameOf(directory), guard))) {
    return (await readHolder(directory)) ?? UNKNOWN_HOLDER;
  }
  if (!existsSync(join(directory, HOLDER_FILE))) return undefined;
  const lock = await lockDirectory(directory, guard);
  if ('heldBy' in lock) return lock.heldBy ?? UNKNOWN_HOLDER;
  await lock.release();
  return undefined;
}

/** Whether a directory may have a holder. Unlike {@link holderOf}, it leaves a stale file alone. */
export async function mayBeHeld(directory: string): Promise<boolean> {
  const socket = socketPath(await nameOf(directory), DEFAULT_LOCK_GUARD);
  return (await answers(socket)) || mayBeLocked(join(directory, HOLDER_FILE));
}

/** Describes the holder that a directory is seen to have. It takes no lock, and changes no file. */
export async function seenHolderOf(directory: string): Promise<string | undefined> {
  const socket = socketPath(await nameOf(directory), DEFAULT_LOCK_GUARD);
  const isHeld = (await answers(socket)) || isLocked(join(directory, HOLDER_FILE));
  return isHeld ? ((await readHolder(directory)) ?? UNKNOWN_HOLDER) : undefined;
}

/** Picks one of the processes that would start a helper to lock a directory. It guards no file. */
export async function claimDirectory(directory: string): Promise<DirectoryLock | undefined> {
  return lockName(`${await nameOf(directory)}-next`);
}

async function nameOf(directory: string): Promise<string> {
  // As numbers, inodes above 2^53 are rounded, and two directories would share a name.
  const { dev, ino } = await stat(directory, { bigint: true });
  return `keelson-${dev}-${ino}`;
}

function socketPath(name: string, guard: LockGuard): string {
  return guard === 'abstract' ? `\0${name}` : join(tmpdir(), `${name}.sock`);
}

/** Locks a name among the processes of this network namespace; undefined if it is taken. */
export async function lockName(
  name: string,
  guard: LockGuard = DEFAULT_LOCK_GUARD,
): Promise<DirectoryLock | undefined> {
  const server = await (guard === 'abstract' ? bind : bindFile)(socketPath(name, guard));
  return server && { release: () => new Promise((resolve) => server.close(() => resolve())) };
}

function lockHolderFile(path: string): DirectoryLock | undefined {
  const fd = tryLockFile(path, lockByProgram);
  if (fd === undefined) return undefined;
  try {
    ftruncateSync(fd);
    writeFileSync(fd, `${describeSelf()}\n`);
  } catch (error) {
    // The text only names the holder in an error, and a full disk must not prevent a start (R67).
    if (!isNoSpace(error)) {
      closeSync(fd);
      throw error;
    }
  }
  const remove = async (): Promise<void> => {
    // The directory may have been replaced by one that has another holder.
    const found = await stat(path, { bigint: true }).catch(() => undefined);
    if (found?.ino === fstatSync(fd, { bigint: true }).ino) await rm(path, { force: true });
  };
  let releasing: Promise<void> | undefined;
  return { release: () => (releasing ??= remove().finally(() => closeSync(fd))) };
}

function describeSelf(): string {
  const program = programId === undefined ? '' : `process ${programId}, through `;
  return `${program}process ${process.pid}, started ${new Date().toISOString()}`;
}

async function readHolder(directory: string): Promise<string | undefined> {
  try {
    const text = (await readFile(join(directory, HOLDER_FILE), 'utf8')).trim();
    return text === '' ? undefined : text;
  } catch {
    // The holder may not have written the file yet; the lock is held either way.
    return undefined;
  }
}

/** Binds a local socket; undefined if another process has it. */
function bind(path: string): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error) => {
      if (systemCode(error) === 'EADDRINUSE') resolve(undefined);
      else reject(error);
    });
    // Without `exclusive`, all workers of node:cluster would share the primary's socket.
    server.listen({ path, exclusive: true }, () => {
      server.unref();
      resolve(server);
    });
  });
}

async function bindFile(path: string): Promise<Server | undefined> {
  for (let attempt = 0; attempt < 3; attempt++) {
    const server = await bind(path);
    if (server !== undefined) return server;
    if (await answers(path)) return undefined;
    // Moved aside first: two that both saw it stale do not remove each other's new socket.
    const aside = `${path}.${randomBytes(4).toString('hex')}`;
    await rename(path, aside).catch(() => undefined);
    await rm(aside, { force: true });
  }
  return undefined;
}

function answers(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path);
    const end = (isAlive: boolean) => {
      socket.destroy();
      resolve(isAlive);
    };
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
  });
}
