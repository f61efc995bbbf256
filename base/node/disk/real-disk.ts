/**
 * Files of a real directory tree as a `Disk`. Log writes (`writeAndSync`) go through a dedicated
 * thread (`disk-worker.ts`, R91); all other I/O may share libuv's pool. Files are
 * readable by their owner alone. A failure of a write, sync or close is final for the file: the
 * caller ends the process and never syncs again (R61).
 */
import * as fs from 'node:fs';
import { open, readdir, rename, rm, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { assert } from '../../assert';
import { compareBytes, utf8 } from '../../encoding/bytes';
import { makeDirectory, replaceFile, syncDirectory } from '../../files/durable';
import type { Cancel } from '../../ports/clock';
import type { DirectoryLock, Disk, DiskFile, HeldPath } from '../../ports/disk';
import { withDescriptors, type DescriptorWait } from './descriptor-wait';
import { lockDirectory } from './directory-lock';
import { freeBytesAt } from './free-bytes';
import { HeldDirectory } from './held-directory';
import { keepOwner } from './keep-owner';
import { DiskWorker } from './disk-worker';
import { systemCode } from '../errors';

const readAsync = promisify(fs.read);
const writeAsync = promisify(fs.write);
const openAsync = promisify(fs.open);
const closeAsync = promisify(fs.close);
const fdatasyncAsync = promisify(fs.fdatasync);
const ftruncateAsync = promisify(fs.ftruncate);
const fstatAsync = promisify(fs.fstat);

const FILE_MODE = 0o600;
/** One read of {@link RealDisk.readFile}. */
const READ_BYTES = 256 * 1024;
/** The suffix of the temporary file that {@link RealDisk.replaceFile} writes first. */
const ASIDE = '.tmp';
/** The folders that are held too. Users may delete the others, such as a damaged WAL's copy. */
const HELD_FOLDERS = ['wal', 'state'];

/** What makes log writes durable. */
type LogWriter = Pick<DiskWorker, 'writeAndSync' | 'close'>;

/** How a disk writes its log. */
export interface RealDiskOptions {
  /** Called with the duration of each log write, including its sync. */
  readonly onLogSync?: (seconds: number) => void;
  /** @internal Replaces the thread. The disk closes it. */
  readonly writer?: LogWriter | undefined;
}

/** A directory tree on the machine's disk. While it is locked, it stays the same directory. */
export class RealDisk implements Disk {
  readonly isFsyncWeak: boolean = process.platform === 'darwin';
  readonly #root: string;
  readonly #onLogSync: RealDiskOptions['onLogSync'];
  #held: HeldDirectory | undefined;
  #worker: LogWriter | undefined;
  #wait: DescriptorWait | undefined;

  /** `root` need not exist yet: `makeDirectory('')` makes it. */
  constructor(root: string, options: RealDiskOptions = {}) {
    this.#worker = options.writer;
    this.#root = root;
    this.#onLogSync = options.onLogSync;
  }

  /** @internal A disk that works only in `directory`, which the caller closes afterwards. */
  static on(directory: HeldDirectory, options?: RealDiskOptions): RealDisk {
    const disk = new RealDisk(directory.path, options);
    disk.#held = directory;
    return disk;
  }

  /** @internal The directory given to `on`, or else the one that `lock('')` holds. */
  get directory(): HeldDirectory {
    assert(this.#held !== undefined, 'a disk is locked before its directory is used');
    return this.#held;
  }

  /** Until it is cancelled, an operation that gets no descriptor waits for one. */
  waitForDescriptors({ clock, logger }: Omit<DescriptorWait, 'signal'>): Cancel {
    const stop = new AbortController();
    this.#wait = { clock, logger, signal: stop.signal };
    return () => stop.abort();
  }

  async open(path: string, options: Parameters<Disk['open']>[1]): Promise<DiskFile> {
    const flags = fs.constants.O_RDWR | (options.create ? fs.constants.O_CREAT : 0);
    const wait = options.neverWaits === true ? undefined : this.#wait;
    const fd = await withDescriptors(wait, () =>
      this.#atEntry(path, (at) => openAsync(at, flags, FILE_MODE)),
    );
    return new RealFile(fd, () => this.#writer());
  }

  /** @internal Starts the log writer thread now, so that the first write need not wait for it. */
  prepareWriter(): void {
    this.#writer();
  }

  async readFile(path: string): Promise<Uint8Array | undefined> {
    let handle: FileHandle;
    try {
      handle = await withDescriptors(this.#wait, () => this.#atEntry(path, (at) => open(at, 'r')));
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return undefined;
      throw error;
    }
    try {
      return await readSparsely(handle);
    } finally {
      await handle.close();
    }
  }

  async replaceFile(path: string, bytes: Uint8Array): Promise<void> {
    await withDescriptors(this.#wait, () =>
      this.#atEntry(path, (at) => replaceFile(at, at + ASIDE, (file) => file.writeFile(bytes))),
    );
  }

  async list(path: string): Promise<readonly string[]> {
    try {
      const names = await withDescriptors(this.#wait, () =>
        this.#inside(path, (at) => readdir(at)),
      );
      return names.sort((a, b) => compareBytes(utf8(a), utf8(b)));
    } catch (error) {
      if (systemCode(error) === 'ENOENT') return [];
      throw error;
    }
  }

  async makeDirectory(path: string): Promise<void> {
    await withDescriptors(this.#wait, () => this.#inside(path, makeDirectory));
  }

  async rename(from: string, to: string): Promise<void> {
    this.#held?.forget(from);
    this.#held?.forget(to);
    await this.#atEntry(from, (source) => this.#atEntry(to, (target) => rename(source, target)));
  }

  async remove(path: string): Promise<void> {
    assert(path !== '' || this.#held === undefined, 'a held directory is not removed');
    this.#held?.forget(path);
    await withDescriptors(this.#wait, () =>
      this.#atEntry(path, (at) => rm(at, { recursive: true, force: true })),
    );
  }

  async syncDirectory(path: string): Promise<void> {
    await withDescriptors(this.#wait, () => this.#inside(path, syncDirectory));
  }

  /** Synchronous inside, which is cheaper than the thread pool: it precedes LevelDB's writes. */
  freeBytes(path: string): Promise<number> {
    return this.#inside(path, (at) => Promise.resolve(freeBytesAt(at)));
  }

  async lock(path: string): Promise<DirectoryLock | { readonly heldBy: string | undefined }> {
    if (path !== '') return new RealDisk(join(this.#root, checked(path))).lock('');
    const given = this.#held;
    const held = given ?? HeldDirectory.hold(this.#root);
    const letGo = given?.retain() ?? (() => held.close());
    const lock = await lockHeld(held).catch((error: unknown) => {
      letGo();
      throw error;
    });
    if ('heldBy' in lock) {
      letGo();
      return lock;
    }
    this.#held = held;
    let releasing: Promise<void> | undefined;
    const release = (): Promise<void> =>
      lock.release().finally(() => {
        this.#held = given;
        letGo();
      });
    return { release: () => (releasing ??= release()) };
  }

  /** @internal */
  pin(path: string): HeldPath | undefined {
    return this.#held && pathIn(this.#held, path, true);
  }

  /** Stops the log writer thread. Open files keep working for other operations. */
  async close(): Promise<void> {
    await this.#worker?.close();
    this.#worker = undefined;
  }

  #writer(): LogWriter {
    return (this.#worker ??= new DiskWorker(this.#onLogSync));
  }

  /** Runs a call on an entry of a directory. */
  #atEntry<T>(path: string, call: (at: string) => Promise<T>): Promise<T> {
    return this.#run(path, path.includes('/'), call);
  }

  /** Runs a call on a directory's content. */
  #inside<T>(path: string, call: (at: string) => Promise<T>): Promise<T> {
    return this.#run(path, path !== '', call);
  }

  /** Unlike `HeldDirectory.use`, it goes on after a loss, so that a member can close its files. */
  async #run<T>(path: string, isBelow: boolean, call: (at: string) => Promise<T>): Promise<T> {
    if (this.#held === undefined) return call(join(this.#root, checked(path)));
    const at = pathIn(this.#held, path, isBelow);
    try {
      return await call(at.path);
    } catch (error) {
      throw at.explain(error);
    } finally {
      at.release();
    }
  }
}

/** `isBelow`: the call works inside the first folder of `path`, and not on its name. */
function pathIn(held: HeldDirectory, path: string, isBelow: boolean): HeldPath {
  const [first = '', ...rest] = checked(path).split('/');
  const folder = isBelow && HELD_FOLDERS.includes(first) ? held.subdirectory(first) : undefined;
  return {
    path: folder === undefined ? join(held.anchored, path) : join(folder.anchored, ...rest),
    explain: (error) => held.explain(error),
    release: (folder ?? held).retain(),
  };
}

function checked(path: string): string {
  assert(
    !path.startsWith('/') && !path.split('/').includes('..'),
    'a path stays inside the directory of its disk',
    { path },
  );
  return path;
}

function lockHeld(held: HeldDirectory): ReturnType<Disk['lock']> {
  return held.use(async (directory) => {
    const lock = await lockDirectory(directory);
    if ('heldBy' in lock) return lock;
    const giveBack = keepOwner(directory);
    return {
      release: () =>
        Promise.resolve()
          .then(giveBack)
          .finally(() => lock.release()),
    };
  });
}

/**
 * Reads a whole file without touching the memory pages of its zero ranges. A log segment is mostly
 * zeros, and a replica that has just started would otherwise hold 64 MiB more.
 */
async function readSparsely(handle: FileHandle): Promise<Uint8Array> {
  const { size } = await handle.stat();
  const bytes = new Uint8Array(size);
  const chunk = Buffer.allocUnsafeSlow(Math.min(READ_BYTES, size));
  const zeros = Buffer.alloc(chunk.length);
  let at = 0;
  while (at < size) {
    const { bytesRead } = await handle.read(chunk, 0, chunk.length, at);
    if (bytesRead === 0) break;
    if (chunk.compare(zeros, 0, bytesRead, 0, bytesRead) !== 0) {
      bytes.set(chunk.subarray(0, Math.min(bytesRead, size - at)), at);
    }
    at += bytesRead;
  }
  return at < size ? bytes.subarray(0, at) : bytes;
}

class RealFile implements DiskFile {
  readonly #fd: number;
  readonly #worker: () => LogWriter;
  #users = 0;
  /** Set by `close`. */
  #onUnused: (() => void) | undefined;

  constructor(fd: number, worker: () => LogWriter) {
    this.#fd = fd;
    this.#worker = worker;
  }

  readAt(offset: number, length: number, spare?: Uint8Array): Promise<Uint8Array> {
    return this.#use(async (fd) => {
      // Memory of its own: a slice of Node's pool would pin 8 KiB for each kept record (R94).
      const bytes =
        spare !== undefined && spare.length >= length ? spare : Buffer.allocUnsafeSlow(length);
      let done = 0;
      while (done < length) {
        const { bytesRead } = await readAsync(fd, bytes, done, length - done, offset + done);
        if (bytesRead === 0) break;
        done += bytesRead;
      }
      return done === bytes.length ? bytes : bytes.subarray(0, done);
    });
  }

  writeAt(offset: number, bytes: Uint8Array): Promise<void> {
    return this.#use(async (fd) => {
      let done = 0;
      while (done < bytes.length) {
        const rest = bytes.length - done;
        done += (await writeAsync(fd, bytes, done, rest, offset + done)).bytesWritten;
      }
    });
  }

  writeAndSync(offset: number, bytes: Uint8Array): Promise<void> {
    this.#assertOpen();
    return this.#use((fd) => this.#worker().writeAndSync(fd, offset, bytes));
  }

  sync(): Promise<void> {
    return this.#use(fdatasyncAsync);
  }

  truncate(length: number): Promise<void> {
    return this.#use((fd) => ftruncateAsync(fd, length));
  }

  size(): Promise<number> {
    return this.#use(async (fd) => (await fstatAsync(fd)).size);
  }

  /** Waits for pending calls: another thread may not have begun their system call yet. */
  async close(): Promise<void> {
    this.#assertOpen();
    await new Promise<void>((resolve) => {
      this.#onUnused = resolve;
      if (this.#users === 0) resolve();
    });
    await closeAsync(this.#fd);
  }

  async #use<T>(call: (fd: number) => Promise<T>): Promise<T> {
    this.#assertOpen();
    this.#users += 1;
    try {
      return await call(this.#fd);
    } finally {
      if (--this.#users === 0) this.#onUnused?.();
    }
  }

  /** Descriptor numbers are reused, so a use after close would hit another file. */
  #assertOpen(): void {
    assert(this.#onUnused === undefined, 'a file is used before it is closed', { fd: this.#fd });
  }
}
