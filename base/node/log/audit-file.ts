/**
 * An audit log's file, which is replaced when it is full. Others may delete, rename or truncate it
 * at any time, so each write first looks at what the path names now. Its volume may hang, so it
 * makes one call at a time.
 */
import {
  close,
  closeSync,
  constants,
  fstat,
  fstatSync,
  mkdirSync,
  open,
  openSync,
  write,
  type BigIntStats,
} from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { promisify } from 'node:util';
import { diskSpaceElsewhere, type DiskSpace } from '../disk/free-bytes';
import { delay, type Clock } from '../../ports/clock';
import type { Logger } from '../../ports/logger';

const FOLDER = { recursive: true, mode: 0o700 } as const;
const FILE_MODE = 0o600;
/** Opening a pipe would wait for a reader. */
const UNTRUSTED =
  constants.O_WRONLY |
  constants.O_APPEND |
  constants.O_CREAT |
  constants.O_NOFOLLOW |
  constants.O_NONBLOCK;
const NEWLINE = 0x0a;
/** The pause before a failed write is repeated. */
export const RETRY_MS = 250;

/** A descriptor, and the file that it was opened for. */
export interface OpenFile {
  readonly fd: number;
  readonly stats: BigIntStats;
  /** How it was opened, and how its successors are. */
  readonly flags: 'a' | number;
}

/** When the file is replaced, and how many old ones stay. */
export interface Rotation {
  readonly bytesMax: number;
  /** 0 keeps all. */
  readonly backupsMax: number;
}

interface Context {
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Opens the log at the start, and creates it if it is missing. Throws if that fails. In an
 * untrusted folder it must be a regular file, and a link in its place is never followed.
 */
export function openAuditPath(path: string, folder: 'trusted' | 'untrusted'): OpenFile {
  /* eslint-disable keelson/no-blocking-file-call -- before the process serves */
  mkdirSync(dirname(path), FOLDER);
  const flags = folder === 'trusted' ? 'a' : UNTRUSTED;
  const fd = openSync(path, flags, FILE_MODE);
  const stats = fstatSync(fd, { bigint: true });
  if (folder === 'trusted' || stats.isFile()) return { fd, stats, flags };
  closeSync(fd);
  throw new Error('it is not a regular file');
  /* eslint-enable keelson/no-blocking-file-call */
}

/** Appends to the regular file that a path names. */
export class AuditFile {
  readonly #path: string;
  readonly #bytesMax: number;
  readonly #backupsMax: number;
  readonly #context: Context;
  #file: OpenFile;
  #rotatedMs = 0;
  /** Why the last rotation has failed, which is not logged again while it lasts. */
  #rotationCode: string | undefined;
  /** Ends with the last call that has begun. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The start of a line that a failed write has left at the end of a file. */
  #torn: { readonly file: OpenFile; readonly size: number; readonly length: number } | undefined;

  constructor(path: string, file: OpenFile, rotation: Rotation, context: Context) {
    this.#path = path;
    this.#file = file;
    this.#bytesMax = rotation.bytesMax;
    this.#backupsMax = rotation.backupsMax;
    this.#context = context;
  }

  /** The space of its volume. */
  readSpace(): Promise<DiskSpace> {
    return this.#inTurn(() => diskSpaceElsewhere(dirname(this.#path)));
  }

  /** Writes whole lines, and repeats a write that fails until the signal aborts. Never rejects. */
  async append(
    lines: string,
    signal: AbortSignal,
    onFailure: (error: Error) => void,
  ): Promise<void> {
    let rest = Buffer.from(lines);
    while (rest.length > 0) {
      try {
        rest = rest.subarray(await this.#inTurn(() => this.#writeSome(rest)));
      } catch (error) {
        onFailure(error as Error);
        if (signal.aborted) return;
        await delay(this.#context.clock, RETRY_MS, signal);
      }
    }
  }

  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(call);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  /** Returns the length of the lines that it has written. */
  async #writeSome(lines: Buffer): Promise<number> {
    let room = { length: lines.length, size: this.#torn?.size ?? 0 };
    try {
      room = await this.#makeRoom(lines);
      this.#rotationCode = undefined;
    } catch (error) {
      const { code = '', message: cause } = error as NodeJS.ErrnoException;
      if (code !== this.#rotationCode) {
        const message = 'audit log rotation failed: writing on to the open file';
        this.#context.logger.error(message, { path: this.#path, cause });
      }
      this.#rotationCode = code;
    }
    return this.#write(lines.subarray(0, room.length), room.size);
  }

  /** Makes one write to a file of `size` bytes. Returns the length of the lines now complete. */
  async #write(lines: Buffer, size: number): Promise<number> {
    const start = this.#tornLength(size);
    const { bytesWritten } = await promisify(write)(this.#file.fd, lines.subarray(start));
    const end = start + bytesWritten;
    const complete = lines.subarray(0, end).lastIndexOf(NEWLINE) + 1;
    this.#torn = { file: this.#file, size: size + bytesWritten, length: end - complete };
    return complete;
  }

  /** How much of the next line the file has. One that was replaced or truncated gets all of it. */
  #tornLength(size: number): number {
    const torn = this.#torn;
    return torn?.file === this.#file && torn.size === size ? torn.length : 0;
  }

  /** Returns the file's size, and the length of the lines that it takes: at least the first. */
  async #makeRoom(lines: Buffer): Promise<{ readonly length: number; readonly size: number }> {
    const firstLength = lines.indexOf(NEWLINE) + 1;
    let size = await this.#follow();
    const isFull = size > 0 && size + firstLength > this.#bytesMax;
    if (isFull && this.#tornLength(size) === 0) size = await this.#rotate();
    const fitting = lines.subarray(0, Math.max(firstLength, this.#bytesMax - size));
    return { length: fitting.lastIndexOf(NEWLINE) + 1, size };
  }

  /** Opens the path again if it no longer names the open file. Returns the file's size. */
  async #follow(): Promise<number> {
    const named = await stat(this.#path, { bigint: true }).catch(() => undefined);
    const { dev, ino } = this.#file.stats;
    return named?.dev === dev && named.ino === ino ? Number(named.size) : this.#reopen();
  }

  async #reopen(): Promise<number> {
    await mkdir(dirname(this.#path), FOLDER);
    const { fd: previous, flags } = this.#file;
    const fd = await promisify(open)(this.#path, flags, FILE_MODE);
    this.#file = { fd, flags, stats: await promisify(fstat)(fd, { bigint: true }) };
    await promisify(close)(previous);
    return Number(this.#file.stats.size);
  }

  async #rotate(): Promise<number> {
    // Within one millisecond, the second backup would replace the first.
    this.#rotatedMs = Math.max(this.#context.clock.wallMs(), this.#rotatedMs + 1);
    const { stem, extension } = splitPath(this.#path);
    const time = new Date(this.#rotatedMs).toISOString().slice(0, -1);
    await rename(this.#path, `${stem}-${time.replaceAll(':', '-')}${extension}`);
    const size = await this.#reopen();
    await this.#removeOldest();
    return size;
  }

  async #removeOldest(): Promise<void> {
    if (this.#backupsMax === 0) return;
    const { stem, extension } = splitPath(this.#path);
    const directory = dirname(this.#path);
    const prefix = `${basename(stem)}-`;
    const backups = (await readdir(directory)).filter((name) => {
      const time = name.slice(prefix.length, name.length - extension.length);
      return name.startsWith(prefix) && name.endsWith(extension) && /^[-\dT.]+$/.test(time);
    });
    // Their names sort by time.
    for (const name of backups.sort().slice(0, -this.#backupsMax)) await rm(join(directory, name));
  }
}

/** `logs/audit.log` as `logs/audit` and `.log`. */
function splitPath(path: string): { readonly stem: string; readonly extension: string } {
  const extension = extname(path);
  return { stem: path.slice(0, path.length - extension.length), extension };
}
