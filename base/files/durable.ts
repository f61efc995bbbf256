/**
 * Creates, replaces and moves files and directories so that they survive a power cut (S61).
 * `RealDisk` and all code outside a `Disk` use it, and lint rejects the plain calls elsewhere. What
 * it creates is accessible only to its owner. As in `node:fs`, a function whose name ends in `Sync`
 * blocks.
 */
import fs from 'node:fs';
import { copyFile, link, mkdir, open, realpath, rename, rm, stat } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';

const FILE_MODE = 0o600;
const DIRECTORY_MODE = 0o700;
/** The process may not read the directory, or its file system has no sync for directories. */
const UNSYNCABLE = /^(EACCES|EPERM|ERR_ACCESS_DENIED|EINVAL|ENOTSUP|ENOSYS|EBADF|EISDIR)$/;

/** Makes the creation, removal and renaming of a directory's entries durable, where possible. */
export function syncDirectory(path: string): Promise<void> {
  return syncPath(path).catch(ignoreUnsyncable);
}

/** See {@link syncDirectory}. */
export function syncDirectorySync(path: string): void {
  let fd: number | undefined;
  try {
    fd = fs.openSync(path, 'r');
    fs.fsyncSync(fd);
  } catch (error) {
    ignoreUnsyncable(error);
  } finally {
    if (fd !== undefined) fs.closeSync(fd);
  }
}

/**
 * Creates a directory and its parents. An existing one is synced too, with its entries and parents:
 * a script or a killed process may have left them only in the page cache. It makes one call at a
 * time, so a volume that hangs holds a single one of libuv's threads.
 */
export async function makeDirectory(path: string): Promise<void> {
  await createWithParents(path);
  await syncWithParents(path);
}

/** Syncs an existing directory as {@link makeDirectory} does. */
export async function syncWithParents(path: string): Promise<void> {
  for (const each of await withParents(path)) await syncDirectory(each);
}

/** See {@link makeDirectory}. */
export function makeDirectorySync(path: string): void {
  createWithParentsSync(path);
  for (const each of withParentsSync(path)) syncDirectorySync(each);
}

/** Replaces `path` atomically with what `write` puts into the file `temporary` beside it. */
export async function replaceFile<T>(
  path: string,
  temporary: string,
  write: (file: FileHandle) => Promise<T>,
): Promise<T> {
  const file = await open(temporary, 'w', FILE_MODE);
  try {
    const result = await write(file)
      .then((written) => syncFile(file).then(() => written))
      .finally(() => file.close());
    await move(temporary, path);
    return result;
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

/** See {@link replaceFile}. Another `mode` than the default applies whatever the umask is. */
export function replaceFileSync(
  path: string,
  temporary: string,
  text: string | Uint8Array,
  mode = FILE_MODE,
): void {
  try {
    const fd = fs.openSync(temporary, 'w', FILE_MODE);
    try {
      if (mode !== FILE_MODE) fs.fchmodSync(fd, mode);
      fs.writeFileSync(fd, text);
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
    moveSync(temporary, path);
  } catch (error) {
    fs.rmSync(temporary, { force: true });
    throw error;
  }
}

/** Renames a file or directory whose content is durable already. */
export async function move(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const parent of parentsOf(to, from)) await syncDirectory(parent);
}

/** See {@link move}. */
export function moveSync(from: string, to: string): void {
  fs.renameSync(from, to);
  for (const parent of parentsOf(to, from)) syncDirectorySync(parent);
}

/** Gives a file a second name, or copies it where there are no hard links. */
export async function linkOrCopy(from: string, to: string): Promise<void> {
  await link(from, to).catch(() => copyFile(from, to, fs.constants.COPYFILE_EXCL));
  await syncPath(to);
  await syncDirectory(dirname(to));
}

/** Gives files of one directory a second name in another. Fails where there are no hard links. */
export async function linkAll(from: string, to: string, names: readonly string[]): Promise<void> {
  // A link takes a tenth of the time of a trip to another thread.
  for (const name of names) fs.linkSync(`${from}/${name}`, `${to}/${name}`);
  await syncDirectory(to);
}

/** Gives a file a second name without any sync, for work that starts over after a crash. */
export function linkToScratch(from: string, to: string): Promise<void> {
  return link(from, to);
}

/**
 * Copies a file or directory without any sync, for work that starts over after a crash. A file
 * whose path matches `linked` gets a symbolic link instead.
 */
export async function copyToScratch(from: string, to: string, linked?: RegExp): Promise<void> {
  if (fs.statSync(from).isDirectory()) {
    for (const name of fs.readdirSync(from))
      await copyToScratch(resolve(from, name), resolve(to, name), linked);
    return;
  }
  createWithParentsSync(dirname(to));
  if (linked?.test(from) === true) return fs.promises.symlink(from, to);
  const source = fs.createReadStream(from, { highWaterMark: 1024 * 1024 });
  await pipeline(source, fs.createWriteStream(to, { mode: FILE_MODE }));
}

/** Node's recursive `mkdir` never returns below a directory that is deleted but still open. */
async function createWithParents(path: string, mayLackParent = true): Promise<void> {
  try {
    await mkdir(path, DIRECTORY_MODE);
  } catch (error) {
    if (mayLackParent && lacksParent(path, error)) {
      await createWithParents(dirname(path));
      await createWithParents(path, false);
    } else if ((await stat(path).catch(() => undefined))?.isDirectory() !== true) throw error;
  }
}

function createWithParentsSync(path: string, mayLackParent = true): void {
  try {
    fs.mkdirSync(path, DIRECTORY_MODE);
  } catch (error) {
    if (mayLackParent && lacksParent(path, error)) {
      createWithParentsSync(dirname(path));
      createWithParentsSync(path, false);
    } else if (fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) throw error;
  }
}

function lacksParent(path: string, error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT' && dirname(path) !== path;
}

/** `file.sync()`, which throws under Yarn Plug'n'Play because that replaces `FileHandle`. */
export function syncFile(file: FileHandle): Promise<void> {
  return promisify(fs.fsync)(file.fd);
}

async function syncPath(path: string): Promise<void> {
  const file = await open(path, 'r');
  await syncFile(file).finally(() => file.close());
}

function parentsOf(...paths: readonly string[]): ReadonlySet<string> {
  return new Set(paths.map((path) => dirname(resolve(path))));
}

/** A directory and those above it, up to the root of its file system. */
async function withParents(path: string): Promise<readonly string[]> {
  const found = [path];
  try {
    const { dev } = await stat(path);
    for (let at = await realpath(path); at !== dirname(at); at = dirname(at)) {
      if ((await stat(dirname(at))).dev !== dev) break;
      found.push(dirname(at));
    }
  } catch (error) {
    ignoreUnsyncable(error);
  }
  return found;
}

function withParentsSync(path: string): readonly string[] {
  const found = [path];
  try {
    const { dev } = fs.statSync(path);
    for (let at = fs.realpathSync.native(path); at !== dirname(at); at = dirname(at)) {
      if (fs.statSync(dirname(at)).dev !== dev) break;
      found.push(dirname(at));
    }
  } catch (error) {
    ignoreUnsyncable(error);
  }
  return found;
}

function ignoreUnsyncable(error: unknown): void {
  if (!UNSYNCABLE.test(String((error as NodeJS.ErrnoException).code))) throw error;
}
