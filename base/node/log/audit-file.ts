/**
 * An audit log's file, which is replaced when it is full. Others may delete, rename or truncate it
 * at any time, so each write first looks at what the path names now. Its volume may hang, so it
 * makes one call at a time.
 */
import {
  appendFile,
  close,
  fstat,
  fstatSync,
  mkdirSync,
  open,
  openSync,
  type BigIntStats,
} from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Clock } from '../../ports/clock';
import type { Logger } from '../../ports/logger';

const FOLDER = { recursive: true, mode: 0o700 } as const;
const FILE_MODE = 0o600;
const NEWLINE = 0x0a;

/** A descriptor, and the file that it was opened for. */
export interface OpenFile {
  readonly fd: number;
  readonly stats: BigIntStats;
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

/** Opens the log at the start, and creates it if it is missing. Throws if that fails. */
export function openAuditPath(path: string): OpenFile {
  /* eslint-disable keelson/no-blocking-file-call -- before the process serves */
  mkdirSync(dirname(path), FOLDER);
  const fd = openSync(path, 'a', FILE_MODE);
  return { fd, stats: fstatSync(fd, { bigint: true }) };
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
  /** The failures of the previous call, which are not logged again while they last. */
  #causes: readonly string[] = [];

  constructor(path: string, file: OpenFile, rotation: Rotation, context: Context) {
    this.#path = path;
    this.#file = file;
    this.#bytesMax = rotation.bytesMax;
    this.#backupsMax = rotation.backupsMax;
    this.#context = context;
  }

  /** Writes whole lines. A failure is logged, since no request may fail for it. */
  async append(lines: string): Promise<void> {
    const causes: string[] = [];
    const report = (message: string, error: unknown): void => {
      const { code = '', message: cause } = error as NodeJS.ErrnoException;
      causes.push(message + code);
      if (this.#causes.includes(message + code)) return;
      this.#context.logger.error(message, { path: this.#path, cause });
    };
    let rest = Buffer.from(lines);
    while (rest.length > 0) {
      const length = await this.#makeRoom(rest).catch((error: unknown) => {
        report('audit log rotation failed: writing on to the open file', error);
        return rest.length;
      });
      await promisify(appendFile)(this.#file.fd, rest.subarray(0, length)).catch((error: unknown) =>
        report('cannot write the audit log: events are lost', error),
      );
      rest = rest.subarray(length);
    }
    this.#causes = causes;
  }

  /** Returns the length of the lines that the file takes, which is at least the first line's. */
  async #makeRoom(lines: Buffer): Promise<number> {
    const firstLength = lines.indexOf(NEWLINE) + 1;
    let size = await this.#follow();
    if (size > 0 && size + firstLength > this.#bytesMax) size = await this.#rotate();
    const fitting = lines.subarray(0, Math.max(firstLength, this.#bytesMax - size));
    return fitting.lastIndexOf(NEWLINE) + 1;
  }

  /** Opens the path again if it no longer names the open file. Returns the file's size. */
  async #follow(): Promise<number> {
    const named = await stat(this.#path, { bigint: true }).catch(() => undefined);
    const { dev, ino } = this.#file.stats;
    return named?.dev === dev && named.ino === ino ? Number(named.size) : this.#reopen();
  }

  async #reopen(): Promise<number> {
    await mkdir(dirname(this.#path), FOLDER);
    const previous = this.#file.fd;
    const fd = await promisify(open)(this.#path, 'a', FILE_MODE);
    this.#file = { fd, stats: await promisify(fstat)(fd, { bigint: true }) };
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
